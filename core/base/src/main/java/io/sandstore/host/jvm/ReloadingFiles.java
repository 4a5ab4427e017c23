package io.sandstore.host.jvm;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.BasicFileAttributes;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.function.LongSupplier;

/**
 * Holds a value that is parsed from files, and parses it again when they change. Callers check for
 * changes, at most twice a second. If the changed files are unusable, the old value stays.
 * Thread-safe.
 */
final class ReloadingFiles<T> {

  private static final long CHECK_NANOS = Duration.ofMillis(500).toNanos();

  /** Rejected files can become usable without a change, by a chmod or when their time comes. */
  private static final long RETRY_NANOS = Duration.ofSeconds(10).toNanos();

  /** The files and their meaning. */
  interface Source<T> {
    List<Path> files();

    /**
     * Parses the files.
     *
     * @param previous the value that the result replaces; empty at the first call
     */
    T load(Optional<T> previous) throws IOException;

    /** Reports changed files that cannot be used, once per change. */
    void rejected(IOException reason);
  }

  private final Source<T> source;
  private final int silentFailures;
  private final LongSupplier nanos;

  // Guarded by this.
  private T value;
  private List<Object> loaded;
  private List<Object> rejected = List.of();
  private long failures;
  private long checkedAt;
  private long failedAt;

  /**
   * Loads the first value.
   *
   * @param silentFailures how many checks may fail on the same files before that is reported
   */
  ReloadingFiles(Source<T> source, int silentFailures, LongSupplier nanos) throws IOException {
    this.source = source;
    this.silentFailures = silentFailures;
    this.nanos = nanos;
    this.checkedAt = nanos.getAsLong();
    this.loaded = versions(source.files());
    this.value = source.load(Optional.empty());
  }

  synchronized T current() {
    long now = nanos.getAsLong();
    if (now - checkedAt < CHECK_NANOS) {
      return value;
    }
    checkedAt = now;
    List<Object> found = versions(source.files());
    if (!found.equals(rejected)) {
      failures = 0;
    }
    if (found.equals(loaded) || (failures > silentFailures && now - failedAt < RETRY_NANOS)) {
      return value;
    }
    try {
      value = source.load(Optional.of(value));
      loaded = found;
    } catch (IOException e) {
      rejected = found;
      failedAt = now;
      if (failures++ == silentFailures) {
        source.rejected(e);
      }
    }
    return value;
  }

  /** Follows symbolic links, which is how Kubernetes and certbot replace files. */
  private static List<Object> versions(List<Path> files) {
    List<Object> versions = new ArrayList<>();
    for (Path path : files) {
      try {
        BasicFileAttributes file = Files.readAttributes(path, BasicFileAttributes.class);
        versions.add(List.of(file.lastModifiedTime(), file.size(), String.valueOf(file.fileKey())));
      } catch (IOException e) {
        versions.add("missing");
      }
    }
    return versions;
  }
}
