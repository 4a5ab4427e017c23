package io.sandstore.experiment;

import io.sandstore.bench.internal.load.Shell;
import io.sandstore.devcluster.LocalCluster;
import io.sandstore.experiment.internal.runner.Checkout;
import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.Comparator;
import java.util.List;
import java.util.stream.Stream;

/** Builds git trees in {@code target/versions}, and keeps those that were used last. */
final class Builds {

  /** Twice the versions of one experiment. */
  private static final int KEPT = 2 * Sides.VERSIONS_MAX;

  /** Marks a complete build, and has the time of its last use. */
  private static final String USED = ".used";

  private Builds() {}

  /** Returns a directory with a version's sources and jars, and builds it if necessary. */
  static Path of(Version version) throws IOException {
    Path cache = Files.createDirectories(Checkout.resolve("target/versions"));
    Path home = cache.resolve(version.source());
    try (FileChannel lock =
        FileChannel.open(
            cache.resolve("lock"), StandardOpenOption.CREATE, StandardOpenOption.WRITE)) {
      lock.lock();
      if (!Files.exists(home.resolve(USED))) {
        System.out.printf("building %s, which takes a minute or two%n", version.label());
        evict(cache);
        build(version, home);
      }
      Files.writeString(home.resolve(USED), version.description());
    }
    return home;
  }

  private static void build(Version version, Path home) throws IOException {
    LocalCluster.wipe(home);
    try {
      String script = Checkout.resolve("tools/build-tree.sh").toString();
      Shell.HERE.run(script, version.source(), home.toString());
      Shell.HERE.run(home.resolve("tools/create-aot-caches.sh").toString(), "0");
    } catch (IOException e) {
      throw new IOException("cannot build %s: %s".formatted(version.label(), e.getMessage()), e);
    }
    // Git ignores the user's extensions, and a profile may need them.
    LocalCluster.wipe(home.resolve("extensions"));
    Files.createSymbolicLink(home.resolve("extensions"), Checkout.resolve("extensions"));
  }

  private static void evict(Path cache) throws IOException {
    Comparator<Path> byUse =
        Comparator.comparingLong(home -> home.resolve(USED).toFile().lastModified());
    List<Path> unused;
    try (Stream<Path> homes = Files.list(cache)) {
      unused = homes.filter(Files::isDirectory).sorted(byUse.reversed()).skip(KEPT - 1).toList();
    }
    for (Path home : unused) {
      LocalCluster.wipe(home);
    }
  }
}
