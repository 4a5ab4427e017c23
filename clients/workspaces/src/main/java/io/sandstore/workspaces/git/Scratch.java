package io.sandstore.workspaces.git;

import io.sandstore.host.internal.Digests;
import io.sandstore.host.jvm.PrivateFiles;
import io.sandstore.host.jvm.StateDirectory;
import java.io.Closeable;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.time.Duration;
import java.time.Instant;
import java.util.HexFormat;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.Stream;
import org.apache.commons.io.FileUtils;

/** A private local directory for one operation. Closing deletes it. Thread-safe. */
final class Scratch implements Closeable {

  /** For what a killed process has left, and for the caches of repositories that are not in use. */
  private static final Duration KEPT = Duration.ofDays(7);

  private final Path home = StateDirectory.resolve("git");
  private final Path directory;
  private final AtomicLong names = new AtomicLong();

  Scratch() throws IOException {
    var _ = Git.program(); // A machine without git may have no writable directory either.
    PrivateFiles.createDirectory(home);
    Instant oldest = Instant.now().minus(KEPT);
    try (Stream<Path> entries = Files.list(home)) {
      entries
          .map(Path::toFile)
          .filter(entry -> entry.lastModified() < oldest.toEpochMilli())
          .forEach(FileUtils::deleteQuietly);
    }
    directory = Files.createTempDirectory(home, "work-");
  }

  /** Returns a path that does not exist yet. */
  Path newPath() {
    return directory.resolve(Long.toString(names.incrementAndGet()));
  }

  Path newDirectory() throws IOException {
    return Files.createDirectory(newPath());
  }

  /** Returns a directory that later operations find again. */
  Path cache(String key) throws IOException {
    Path cache = home.resolve("cache-" + HexFormat.of().formatHex(Digests.sha256(key), 0, 16));
    return Files.setLastModifiedTime(Files.createDirectories(cache), FileTime.from(Instant.now()));
  }

  @Override
  public void close() {
    FileUtils.deleteQuietly(directory.toFile());
  }
}
