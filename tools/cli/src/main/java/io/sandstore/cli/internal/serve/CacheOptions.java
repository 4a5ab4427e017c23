package io.sandstore.cli.internal.serve;

import io.sandstore.cli.internal.connection.Location;
import io.sandstore.client.DiskCache;
import io.sandstore.host.Host;
import io.sandstore.text.Units;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import org.slf4j.LoggerFactory;
import picocli.CommandLine.Option;

/** The disk cache of a mount or gateway. */
final class CacheOptions {

  private static final String DEFAULT_SIZE = "100GiB";

  @Option(
      names = "--cache-dir",
      paramLabel = "DIR",
      description =
          "cache the data that is read in this local directory, across restarts. See "
              + "docs/guides/disk-cache.md")
  Optional<String> directory = Optional.empty();

  @Option(
      names = "--cache-size",
      paramLabel = "SIZE",
      description =
          "limit of that cache, such as 500GiB; it also leaves some of the disk free (default: "
              + DEFAULT_SIZE
              + ")")
  Optional<String> size = Optional.empty();

  /** The cache, if there is one. Closing it logs its statistics. */
  static final class Opened implements AutoCloseable {
    private final Optional<DiskCache> cache;
    private boolean closed;

    private Opened(Optional<DiskCache> cache) {
      this.cache = cache;
    }

    Optional<DiskCache> cache() {
      return cache;
    }

    @Override
    public synchronized void close() {
      if (cache.isPresent() && !closed) {
        closed = true;
        cache.get().close();
        DiskCache.Stats stats = cache.get().stats();
        LoggerFactory.getLogger(CacheOptions.class)
            .info(
                "disk cache: read {} bytes from the cache and {} from the cluster; it holds {}",
                stats.hitBytes(),
                stats.missBytes(),
                stats.sizeBytes());
      }
    }
  }

  Opened open(Host host) {
    return new Opened(path().map(path -> DiskCache.open(host, path, bytes())));
  }

  void check() {
    path().ifPresent(_ -> bytes());
  }

  /** Validates these options and returns them for another process. */
  List<String> arguments() {
    return path()
        .map(path -> List.of("--cache-dir=" + path, "--cache-size=" + bytes()))
        .orElse(List.of());
  }

  private Optional<Path> path() {
    if (directory.filter(String::isBlank).isPresent()) {
      throw new IllegalArgumentException("--cache-dir is empty: give a directory, or omit it");
    }
    if (directory.isEmpty() && size.isPresent()) {
      throw new IllegalArgumentException("--cache-size needs --cache-dir");
    }
    return directory.map(text -> Location.local(text).toAbsolutePath());
  }

  /** Rejects a cache below a mount point, where the mount would wait for itself. */
  void requireOutside(Path mountPoint) throws IOException {
    Optional<Path> path = path();
    if (path.isPresent()
        && path.get().toFile().getCanonicalFile().toPath().startsWith(mountPoint)) {
      throw new IllegalArgumentException(
          "--cache-dir must be outside the mount point " + mountPoint);
    }
  }

  private long bytes() {
    return Units.BYTES.parse(
        "--cache-size", size.orElse(DEFAULT_SIZE), DiskCache.BYTES_MIN, DiskCache.BYTES_MAX);
  }
}
