package io.sandstore.cli.internal.connection;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.sandstore.cli.internal.connection.Context.Setting;
import io.sandstore.host.internal.LocalFiles;
import io.sandstore.host.jvm.Certificates;
import io.sandstore.rpc.PosixException;
import io.sandstore.text.TextFile;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.PosixFilePermission;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Duration;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.locks.LockSupport;

/**
 * The user's private file of contexts, and the certificates that were fetched for them. Readers
 * take no lock, because every file is replaced atomically.
 */
public final class ContextFile {

  /** Has no underscore, because nodes reject the SANDSTORE_ variables that they do not know. */
  public static final String VARIABLE = "SANDSTORECONFIG";

  /** The file with the CAs of a gateway, next to a context's fetched certificate. */
  public static final String S3_AUTHORITIES = "s3-ca.pem";

  static final int BYTES_MAX = 1 << 20;

  private static final Duration LOCK_WAIT = Duration.ofSeconds(10);
  private static final Duration LOCK_RETRY = Duration.ofMillis(20);
  private static final List<String> STORED =
      List.of(
          Certificates.AUTHORITIES,
          Certificates.KEY,
          Certificates.CERTIFICATE,
          Certificates.REVOKED,
          S3_AUTHORITIES);

  /** Computes the new contents while the file is locked. */
  @FunctionalInterface
  public interface Edit {
    Contexts apply(Contexts before) throws IOException;
  }

  private final Path path;
  private final String home;

  private ContextFile(Path path, String home) {
    this.path = path.toAbsolutePath();
    this.home = home;
  }

  /** Returns the file that an environment selects; none if contexts are off or there is no HOME. */
  public static Optional<ContextFile> of(Map<String, String> environment) {
    String named = environment.getOrDefault(VARIABLE, "").strip();
    String base = environment.getOrDefault("XDG_CONFIG_HOME", "");
    String home = environment.getOrDefault("HOME", "");
    if (!named.isEmpty()) {
      return named.equals("off")
          ? Optional.empty()
          : Optional.of(new ContextFile(expand(named, home), home));
    }
    if (base.startsWith("/")) {
      return Optional.of(new ContextFile(Path.of(base, "sandstore", "contexts"), home));
    }
    return home.isEmpty()
        ? Optional.empty()
        : Optional.of(new ContextFile(Path.of(home, ".config", "sandstore", "contexts"), home));
  }

  /** Like {@link #of}, but throws {@link IllegalArgumentException} if there is none. */
  public static ContextFile require(Map<String, String> environment) {
    return of(environment)
        .orElseThrow(
            () ->
                new IllegalArgumentException(
                    "contexts are disabled, because %s is 'off' or HOME is not set: set %s to a file"
                        .formatted(VARIABLE, VARIABLE)));
  }

  private static Path expand(String text, String home) {
    return Path.of(text.startsWith("~/") && !home.isEmpty() ? home + text.substring(1) : text);
  }

  public Path path() {
    return path;
  }

  /** Returns the path in a setting. A relative one starts at the file's directory. */
  Optional<Path> resolve(Context context, Setting setting) {
    return Optional.of(context.get(setting))
        .filter(text -> !text.isEmpty())
        .map(text -> path.resolveSibling(expand(text, home)));
  }

  /**
   * Reads the file. A missing one has no contexts.
   *
   * @throws IllegalArgumentException if it is malformed, or not private enough
   */
  public Contexts read() throws IOException {
    Contexts contexts = parse();
    if (!contexts.all().isEmpty()) {
      Set<PosixFilePermission> mode = Files.getPosixFilePermissions(path);
      boolean secret =
          contexts.all().stream().anyMatch(each -> !each.get(Setting.S3_SECRET_KEY).isEmpty());
      boolean readable =
          mode.contains(PosixFilePermission.GROUP_READ)
              || mode.contains(PosixFilePermission.OTHERS_READ);
      if (mode.contains(PosixFilePermission.OTHERS_WRITE) || (secret && readable)) {
        throw new IllegalArgumentException(
            "context file %s is accessible to other users: run chmod 600 %s".formatted(path, path));
      }
    }
    return contexts;
  }

  private Contexts parse() throws IOException {
    try {
      return new Contexts(path.toString(), TextFile.read(path, BYTES_MAX));
    } catch (NoSuchFileException _) {
      return Contexts.empty(path.toString());
    }
  }

  /**
   * Changes the file, and then deletes the fetched certificates that no context uses any more.
   * Processes take turns; the threads of one process must not call this concurrently.
   *
   * @return the new contents
   */
  public Contexts update(Edit edit) throws IOException {
    createPrivately(path.resolveSibling("."));
    try (FileChannel lock =
        FileChannel.open(sibling(".lock"), StandardOpenOption.CREATE, StandardOpenOption.WRITE)) {
      acquire(lock);
      Contexts before = parse();
      Contexts after = edit.apply(before);
      byte[] bytes = after.text().getBytes(UTF_8);
      if (bytes.length > BYTES_MAX) {
        throw new IllegalArgumentException(
            "%s would exceed the limit of %d bytes: remove a context".formatted(path, BYTES_MAX));
      }
      LocalFiles.replacePrivate(
          Files.exists(path) ? path.toRealPath() : path, bytes); // A symbolic link stays one.
      for (Context context : before.all()) {
        deleteIfUnused(certificateDirectory(context.name()), after);
      }
      return after;
    }
  }

  /** Closing the channel releases the lock. */
  private void acquire(FileChannel lock) throws IOException {
    long begin = System.nanoTime();
    while (lock.tryLock() == null) {
      if (System.nanoTime() - begin > LOCK_WAIT.toNanos()) {
        throw new PosixException(
            Errno.EAGAIN,
            "another process has locked %s for %d s".formatted(path, LOCK_WAIT.toSeconds()));
      }
      LockSupport.parkNanos(LOCK_RETRY.toNanos());
    }
  }

  /**
   * Stores the fetched certificates of a context. Call it within {@link #update}.
   *
   * @param files contents by the names of {@link Certificates}, or {@link #S3_AUTHORITIES}
   * @return their directory
   */
  public Path storeCertificates(String context, Map<String, byte[]> files) throws IOException {
    Path directory = certificateDirectory(context);
    createPrivately(directory);
    for (String name : STORED) {
      byte[] bytes = files.get(name);
      if (bytes == null) {
        Files.deleteIfExists(directory.resolve(name));
      } else {
        LocalFiles.replacePrivate(directory.resolve(name), bytes);
      }
    }
    return directory;
  }

  /** Returns true if certificates were fetched for a context. */
  public boolean hasCertificates(String context) {
    return Files.isDirectory(certificateDirectory(context));
  }

  private Path certificateDirectory(String context) {
    return sibling(".certs").resolve(context.toLowerCase(Locale.ROOT));
  }

  private void deleteIfUnused(Path directory, Contexts contexts) throws IOException {
    for (Context context : contexts.all()) {
      for (Setting setting : List.of(Setting.CERTS, Setting.S3_CA_BUNDLE)) {
        Optional<Path> used = resolve(context, setting).map(Path::normalize);
        if (used.isPresent() && used.get().startsWith(directory.normalize())) {
          return;
        }
      }
    }
    for (String name : STORED) {
      Files.deleteIfExists(directory.resolve(name));
    }
    var _ = directory.toFile().delete(); // It stays if the user has put other files there.
  }

  private Path sibling(String suffix) {
    return path.resolveSibling(path.getFileName() + suffix);
  }

  private static void createPrivately(Path directory) throws IOException {
    Files.createDirectories(
        directory.normalize(),
        PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rwx------")));
  }
}
