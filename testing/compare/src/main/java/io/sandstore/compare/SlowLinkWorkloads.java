package io.sandstore.compare;

import io.sandstore.devcluster.LocalCluster;
import io.sandstore.testkit.faults.Laptop;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.EnumMap;
import java.util.Locale;
import java.util.Map;
import java.util.Set;

/** Runs one round of a peer of {@link CompareSlowLink}, and verifies what it has copied. */
final class SlowLinkWorkloads {
  /** The mounts use this share of the source tree of the other workloads. */
  private static final double MOUNT_SCALE = 0.25;

  /** The tree commands use this many copies of that. */
  private static final int COPIES = 16;

  enum Row implements Comparison.Metric {
    COLD_LIST,
    COLD_DIFF,
    REMOVE,
    TAR_X,
    TREE_UPLOAD,
    TREE_DOWNLOAD,
    TREE_SYNC,
    TREE_LIST,
    TREE_REMOVE;

    @Override
    public String unit() {
      return "files/s";
    }

    @Override
    public String toString() {
      return name().toLowerCase(Locale.ROOT);
    }
  }

  /** Stores a local tree in the root directory, without the measured mount. */
  interface Loader {
    void load(Path tree, String name) throws IOException;
  }

  private final Rig rig;
  private final Laptop laptop;
  private final WorkloadInputs inputs;
  private final Path cold;
  private final Path tree;
  private final Path empty;
  private final Path download;

  SlowLinkWorkloads(Rig rig, Laptop laptop, double scale) throws IOException, InterruptedException {
    this.rig = rig;
    this.laptop = laptop;
    inputs =
        new WorkloadInputs(
            rig.path("inputs"), scale * MOUNT_SCALE, Set.of(), new Commands(rig.path("home")));
    cold = copies("cold", 2);
    tree = copies("tree", COPIES);
    empty = copies("empty", 0);
    download = rig.path("download");
  }

  private Path copies(String name, int count) throws IOException {
    Path directory = Files.createDirectory(rig.path(name));
    for (int i = 0; i < count; i++) {
      rig.run("cp -r %s %s/%s", inputs.repository(), directory, i);
    }
    return directory;
  }

  Map<Row, Double> onMount(Path point, String name, Loader loader)
      throws IOException, InterruptedException {
    loader.load(cold, name);
    Path top = point.resolve(name);
    rig.await(() -> rig.run("test -d %s", top));
    Map<Row, Double> rates = new EnumMap<>(Row.class);
    rates.put(Row.COLD_LIST, rate(1, () -> rig.run("ls -lR %s/1", top)));
    rates.put(Row.COLD_DIFF, rate(1, () -> rig.run("diff -r %s/0 %s/0", cold, top)));
    rates.put(Row.REMOVE, rate(1, () -> rig.run("rm -r %s/0", top)));
    rig.run("sync %s", top);
    rates.put(Row.TAR_X, rate(1, () -> rig.run("tar -xf %s -C %s", inputs.archive(), top)));
    rig.run("sync %s", top);
    return rates;
  }

  Map<Row, Double> withCommands(DefaultCluster cluster, String path)
      throws IOException, InterruptedException {
    return onTree(
        Map.of(
            Row.TREE_UPLOAD, () -> cluster.run("put -q %s %s", tree, path),
            Row.TREE_DOWNLOAD, () -> cluster.run("get -q %s %s", path, download),
            Row.TREE_SYNC, () -> cluster.run("sync -q %s sand:%s", tree, path),
            Row.TREE_LIST, () -> cluster.run("find %s", path),
            Row.TREE_REMOVE, () -> cluster.run("rm -r %s", path)));
  }

  Map<Row, Double> withRsync(String url, Path served) throws IOException, InterruptedException {
    return onTree(
        Map.of(
            Row.TREE_UPLOAD, () -> mirrorDurably(tree, url, served),
            Row.TREE_DOWNLOAD, () -> rig.run("rsync -rtp %s/ %s", url, download),
            Row.TREE_SYNC, () -> rig.run("rsync -rtp %s/ %s", tree, url),
            Row.TREE_LIST, () -> rig.run("rsync -r --list-only %s", url),
            Row.TREE_REMOVE, () -> mirrorDurably(empty, url, served)));
  }

  private String mirrorDurably(Path source, String url, Path served) throws IOException {
    rig.run("rsync -rtp --delete %s/ %s", source, url);
    return rig.run("sync --file-system %s", served);
  }

  private Map<Row, Double> onTree(Map<Row, Rig.Action<String>> commands)
      throws IOException, InterruptedException {
    Map<Row, Double> rates = new EnumMap<>(Row.class);
    for (var command : new EnumMap<>(commands).entrySet()) {
      rig.run("sync --file-system %s", tree); // No row pays for the dirty pages of an earlier one.
      rates.put(command.getKey(), rate(COPIES, command.getValue()));
    }
    rig.run("diff -r %s %s", tree, download);
    LocalCluster.wipe(download);
    return rates;
  }

  /** Runs commands on the laptop, and returns files per second. */
  private double rate(int copies, Rig.Action<String> commands)
      throws IOException, InterruptedException {
    long start = System.nanoTime();
    rig.with(laptop::host, commands);
    return 1e9 * copies * inputs.files() / (System.nanoTime() - start);
  }
}
