package io.sandstore.namespace;

import static io.sandstore.namespace.TestTrees.cloneOf;
import static io.sandstore.namespace.TestTrees.command;
import static io.sandstore.namespace.TestTrees.link;
import static io.sandstore.namespace.TestTrees.mkdir;
import static io.sandstore.namespace.TestTrees.put;
import static io.sandstore.namespace.TestTrees.quota;
import static io.sandstore.namespace.TestTrees.rename;
import static io.sandstore.namespace.TestTrees.restore;
import static io.sandstore.namespace.TestTrees.rmdir;
import static io.sandstore.namespace.TestTrees.snapshot;
import static io.sandstore.namespace.TestTrees.unlink;
import static org.assertj.core.api.Assertions.assertThat;

import io.sandstore.namespace.internal.state.NamespaceState;
import io.sandstore.namespace.internal.state.QuotaTable;
import io.sandstore.namespace.internal.state.Usage;
import io.sandstore.namespace.internal.table.Inode;
import io.sandstore.wire.Command;
import io.sandstore.wire.Errno;
import io.sandstore.wire.Outcome;
import io.sandstore.wire.QuotaRecord;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Setting and removing the quota of a tree that is too large for one command. */
class QuotaStepsTest {
  private static final int SEEDS = Math.max(30, Integer.getInteger("model.seeds", 0) / 100);
  private static final int SMALL_STEP = 4;
  private static final Command ADVANCE = command("advance_quotas {}");

  private TestTrees trees = new TestTrees();

  private static Command inSteps(String path, long files) {
    Command.Builder command = quota(path, 0, files).toBuilder();
    command.getSetQuotaBuilder().setInSteps(true);
    return command.build();
  }

  private void fill(String directory, int files) {
    trees.ok(mkdir(directory));
    for (int i = 0; i < files; i++) {
      trees.ok(put(directory + "/" + i, ""));
    }
  }

  private int finish() {
    int steps = 0;
    while (trees.apply(ADVANCE).getValue() != 0) {
      steps++;
    }
    return steps;
  }

  @Test
  @Tag("long")
  @Tag("scenarios")
  void treeAboveTheLimitOfOneCommandIsCountedInBoundedSteps() {
    trees.ok(mkdir("/q"));
    for (int i = 0; i < 101; i++) {
      fill("/q/" + i, 1000);
    }
    trees.fails(Errno.E2BIG, quota("/q", 0, 1));

    trees.ok(inSteps("/q", 1));
    int steps = 0;
    for (long counted = 1; trees.state.quotas.move() != null; steps++) {
      trees.ok(put("/q/new", ""), unlink("/q/new"), ADVANCE);
      assertThat(trees.usage("/q").files() - counted).isLessThanOrEqualTo(1024 + 64);
      counted = trees.usage("/q").files();
    }
    assertThat(steps).isBetween(90, 110);
    assertThat(trees.usage("/q").files()).isEqualTo(1 + 101 * 1001);
    trees.fails(Errno.EDQUOT, put("/q/new", ""));

    trees.reap();
    trees.ok(inSteps("/q", 0), put("/q/new", ""), link("/q/99/0", "/outside"));
    assertThat(finish()).isBetween(90, 110);
    assertThat(trees.state.quotas.records.size()).isZero();
  }

  @Test
  void nameOutsideTheTreeUndoesTheSteps() {
    trees.state.tree.walkLimit = SMALL_STEP;
    fill("/q", 10);
    trees.ok(link("/q/9", "/outside"), inSteps("/q", 1));
    finish();
    trees.fails(
        Errno.EXDEV,
        command("advance_quotas { directory: %d limited: true }", trees.inode("/q").id()));
    assertThat(trees.state.quotas.records.size()).isZero();
  }

  @Test
  void linksAndRenamesInsideTheTreeWorkBetweenSteps() {
    trees.state.tree.walkLimit = SMALL_STEP;
    fill("/q", 6);
    fill("/q/z", 0);
    fill("/q/z/d", 10);
    trees.ok(inSteps("/q", 99), ADVANCE);
    trees.ok(link("/q/0", "/q/z/l"), link("/q/z/d/0", "/q/!l"), rename("/q/z/d", "/q/!d"));
    trees.fails(Errno.EXDEV, link("/q/!d/1", "/outside"));
    finish();
    assertThat(trees.usage("/q").files()).isEqualTo(21);
  }

  @Test
  void restoreBetweenStepsKeepsHardLinks() {
    trees.ok(mkdir("/q"));
    fill("/q/a", 0);
    fill("/q/m", 10);
    trees.ok(mkdir("/q/z"), mkdir("/q/z/new"), put("/q/a/f", "x"), link("/q/a/f", "/q/z/new/f"));
    for (int i = 0; i < 10; i++) {
      trees.ok(put("/q/b" + i, ""));
    }
    trees.ok(snapshot("/q", "s"), unlink("/q/a/f"), unlink("/q/z/new/f"), rmdir("/q/z/new"));
    trees.state.tree.walkLimit = SMALL_STEP;
    trees.ok(inSteps("/q", 99), ADVANCE);
    assertThat(trees.inode("/q/a").project()).isNotEqualTo(trees.inode("/q/z").project());
    trees.state.tree.walkLimit = 100;
    trees.ok(restore("/q", "s"));
    assertThat(trees.inode("/q/a/f")).isEqualTo(trees.inode("/q/z/new/f"));
    finish();
    assertThat(trees.usage("/q").files()).isEqualTo(27);
  }

  @Test
  void secondLargeTreeWaitsButASmallOneDoesNot() {
    trees.state.tree.walkLimit = SMALL_STEP;
    fill("/a", 10);
    fill("/b", 10);
    fill("/c", 1);
    trees.ok(inSteps("/a", 99), inSteps("/c", 2));
    trees.fails(Errno.EDQUOT, put("/c/more", ""));
    Outcome second = trees.apply(inSteps("/b", 99));
    assertThat(second.getPostponed()).isTrue();
    assertThat(second.getValue()).isEqualTo(trees.inode("/a").id());
  }

  @Test
  void olderFeatureLevelTakesNoSteps() {
    trees = new TestTrees(FeatureLevel.RELEASE_0_3);
    trees.state.tree.walkLimit = SMALL_STEP;
    fill("/q", 10);
    trees.fails(Errno.E2BIG, inSteps("/q", 99));
  }

  @Test
  void usageEqualsARecountInRandomHistoriesOnBothEngines(@TempDir Path home) throws IOException {
    int duringMoves = 0;
    for (int seed = 1; seed <= SEEDS; seed++) {
      trees = new TestTrees();
      trees.state.tree.walkLimit = SMALL_STEP;
      Random random = new Random(seed);
      for (int i = 0; i < 500; i++) {
        boolean moving = trees.state.quotas.move() != null;
        Command command = next(random, i < 60);
        boolean applied = !trees.apply(command).hasFault();
        if (command.hasRestoreSnapshot()) {
          trees.reap(); // A large tree that it removed counts until then.
        }
        duringMoves += moving && applied ? 1 : 0;
        assertRecount(trees.state, seed);
        if (random.nextInt(50) == 0) {
          byte[] checkpoint = DiskNamespace.write(trees.namespace.freeze());
          trees.namespace.restore(new ByteArrayInputStream(checkpoint));
        }
      }
      finish();
      assertRecount(trees.state, seed);
      assertThat(trees.state.quotas.visits.size()).isZero();
      if (seed % 10 == 0) {
        replayOnDisk(home.resolve("seed-" + seed), seed);
      }
    }
    assertThat(duringMoves).isGreaterThan(50 * SEEDS);
  }

  private void replayOnDisk(Path home, int seed) throws IOException {
    DiskNamespace disk = new DiskNamespace(home);
    for (int i = 0; i < trees.log.size(); i++) {
      disk.namespace.state.tree.walkLimit = SMALL_STEP;
      disk.namespace.apply(i + 1, trees.log.get(i));
      if (i % 100 == 99) {
        byte[] checkpoint = DiskNamespace.write(disk.namespace.freeze());
        disk.close();
        disk = new DiskNamespace(home, checkpoint);
        assertRecount(disk.namespace.state, seed);
      }
    }
    assertThat(disk.namespace.digest()).isEqualTo(trees.namespace.digest());
    assertThat(disk.namespace.state.quotas.usage).isEqualTo(trees.state.quotas.usage);
    disk.close();
  }

  private Command next(Random random, boolean grows) {
    List<String> directories = new ArrayList<>(List.of(""));
    List<String> files = new ArrayList<>(List.of("/none"));
    below(trees.state, Inode.ROOT, "")
        .forEach((path, inode) -> (inode.isDirectory() ? directories : files).add(path));
    String directory = directories.get(random.nextInt(directories.size()));
    String high = directories.get(random.nextInt(Math.min(4, directories.size()))) + "/";
    String file = files.get(random.nextInt(files.size()));
    String name = directories.get(random.nextInt(directories.size())) + "/" + random.nextInt(9);
    return switch (random.nextInt(grows ? 4 : 24)) {
      case 0, 1 -> mkdir(name);
      case 2, 3, 4 -> put(name, "x".repeat(random.nextInt(9)));
      case 5 -> link(file, random.nextBoolean() ? name : file + "l");
      case 6, 7 -> rename(file, name);
      case 8, 9, 10 -> rename(directory, name);
      case 11 ->
          command("exchange { first { path: '%s' } second { path: '%s' } }", directory, name);
      case 12, 13 -> unlink(file);
      case 14 ->
          random.nextBoolean()
              ? rmdir(directory)
              : command("reap_orphans { unused_since_ms: 9999999999999 }");
      case 15, 16 ->
          inSteps(random.nextBoolean() ? high : directory + "/", 1000L * random.nextInt(2));
      case 17 -> snapshot(high, "s" + random.nextInt(3));
      case 18 -> restore(high, "s" + random.nextInt(3));
      case 19 -> cloneOf(directory + "/", name);
      default -> ADVANCE;
    };
  }

  private static Map<String, Inode> below(NamespaceState state, long directory, String path) {
    Map<String, Inode> all = new LinkedHashMap<>();
    state
        .tree
        .entries(directory)
        .forEach(
            (key, id) -> {
              if (!state.tree.inode(id).has(Inode.EXEMPT)) {
                all.put(path + "/" + key.name(), state.tree.inode(id));
                all.putAll(below(state, id, path + "/" + key.name()));
              }
            });
    return all;
  }

  /** Checks every quota that is in force, and that no hard link crosses its boundary. */
  private static void assertRecount(NamespaceState state, int seed) {
    for (QuotaRecord quota : state.quotas.records.live.values()) {
      if (QuotaTable.isLimited(quota) && state.tree.inodes.get(quota.getDirectory()) != null) {
        Map<String, Inode> entries = below(state, quota.getDirectory(), "");
        Map<Inode, Integer> files = new HashMap<>();
        entries.values().stream()
            .filter(Inode::isRegular)
            .forEach(file -> files.merge(file, 1, Integer::sum));
        Usage usage = state.quotas.usage(quota.getId());
        assertThat(usage.files()).as("seed %d", seed).isEqualTo(1 + entries.size());
        assertThat(usage.bytes())
            .as("seed %d", seed)
            .isEqualTo(files.keySet().stream().mapToLong(Inode::size).sum());
        files.forEach(
            (file, names) -> assertThat(names).as("seed %d", seed).isEqualTo(file.links()));
      }
    }
  }
}
