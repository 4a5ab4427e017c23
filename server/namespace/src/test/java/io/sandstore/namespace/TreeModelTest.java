package io.sandstore.namespace;

import static io.sandstore.namespace.TestTrees.as;
import static io.sandstore.namespace.TestTrees.cloneOf;
import static io.sandstore.namespace.TestTrees.command;
import static io.sandstore.namespace.TestTrees.deleteSnapshot;
import static io.sandstore.namespace.TestTrees.discard;
import static io.sandstore.namespace.TestTrees.link;
import static io.sandstore.namespace.TestTrees.mkdir;
import static io.sandstore.namespace.TestTrees.promote;
import static io.sandstore.namespace.TestTrees.put;
import static io.sandstore.namespace.TestTrees.quota;
import static io.sandstore.namespace.TestTrees.rename;
import static io.sandstore.namespace.TestTrees.restore;
import static io.sandstore.namespace.TestTrees.rmdir;
import static io.sandstore.namespace.TestTrees.set;
import static io.sandstore.namespace.TestTrees.snapshot;
import static io.sandstore.namespace.TestTrees.unlink;
import static io.sandstore.namespace.TestTrees.userQuota;
import static io.sandstore.namespace.TestTrees.xattr;
import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import io.sandstore.namespace.internal.state.History;
import io.sandstore.namespace.internal.state.NamespaceState;
import io.sandstore.namespace.internal.state.QuotaTable;
import io.sandstore.namespace.internal.state.Usage;
import io.sandstore.namespace.internal.table.Inode;
import io.sandstore.namespace.internal.table.Keys;
import io.sandstore.namespace.internal.table.Moment;
import io.sandstore.wire.Batch;
import io.sandstore.wire.Command;
import io.sandstore.wire.Location;
import io.sandstore.wire.Outcome;
import io.sandstore.wire.QuotaRecord;
import io.sandstore.wire.TreeRecord;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Random;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.Predicate;
import java.util.stream.LongStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * Runs random commands, and compares those on trees with a model that maps paths to contents. After
 * each command it recounts the quotas, block references and links, and compares every snapshot with
 * its original.
 */
@Tag("seeds")
class TreeModelTest {
  private static final int SEEDS = Integer.getInteger("tree.seeds", 500);
  private static final int COMMANDS = 250;

  private final Random random = new Random();
  private final Set<String> results = new TreeSet<>();
  private TestTrees trees;

  /** By inode: what a snapshot must contain, and what the source of a clone contained. */
  private final Map<Long, Map<String, String>> originals = new HashMap<>();

  @Test
  void randomCommandsMatchTheModel() throws IOException {
    for (int seed = 1; seed <= SEEDS; seed++) {
      batches(seed);
    }
    assertThat(results)
        .contains(
            "RESTORE_SNAPSHOT OK",
            "PROMOTE_CLONE OK",
            "PROMOTE_CLONE ESTALE",
            "DISCARD_CLONE OK",
            "DELETE_TREE OK",
            "DELETE_TREE ENOTEMPTY",
            "DELETE_TREE EROFS",
            "CLONE_TREE EDQUOT",
            "RENAME EDQUOT",
            "WRITE EDQUOT",
            "WRITE EROFS",
            "LINK EXDEV");
  }

  @Test
  void deletedSnapshotOfLevel10FreesItsCopy() {
    trees = new TestTrees(FeatureLevel.RELEASE_0_3);
    trees.ok(mkdir("/a"), put("/a/b", "data"));
    long before = trees.state.liveBytes();
    trees.ok(snapshot("/a", "s"), deleteSnapshot("/a", "s"));
    trees.reap();
    assertThat(trees.state.liveBytes()).isEqualTo(before);
  }

  /** Runs one seed against the model, and returns its log. */
  List<Batch> batches(int seed) throws IOException {
    random.setSeed(seed);
    trees = new TestTrees();
    originals.clear();
    trees.ok(set("/", "mode: 0777"), mkdir("/a"), mkdir("/a/a"), put("/a/b", "data"));
    for (int i = 0; i < COMMANDS; i++) {
      Command command = random.nextInt(4) == 0 ? as(7, next()) : next();
      try {
        step(command);
      } catch (AssertionError | RuntimeException e) {
        throw new AssertionError("seed %d, step %d: %s".formatted(seed, i, command), e);
      }
      if (i % 50 == 49) {
        restart();
      }
    }
    assertAllSpaceReturns();
    return trees.log;
  }

  // --- Commands ---

  private Command next() {
    Map<String, Inode> all = walk(trees.inode("/"), true);
    String any = pick(all, _ -> true);
    String file = pick(all, Inode::isRegular);
    String directory = pick(all, inode -> inode.isDirectory() && !inode.has(Inode.READ_ONLY));
    String place = (random.nextInt(4) == 0 ? "" : pick(all, Inode::isDirectory)) + "/" + name();
    String clone =
        pick(all, inode -> originals.containsKey(inode.id()) && !inode.has(Inode.READ_ONLY));
    String saved = pick(all, inode -> trees.state.tree.snapshotsOf(inode).isPresent());
    List<Long> ids = List.copyOf(trees.state.tree.inodes.all().keySet());
    long id = random.nextInt(8) == 0 ? trees.inode(file).id() : ids.get(random.nextInt(ids.size()));
    int n = random.nextInt(12);
    return switch (random.nextInt(all.size() > 60 ? 27 : 31)) {
      case 0 -> mkdir(place);
      case 1, 2 -> put(place, "x".repeat(n));
      case 3 -> unlink(file);
      case 4 -> n < 6 ? rmdir(any) : TestTrees.deleteTree(any);
      case 5, 6 -> rename(any, place);
      case 7 -> command("exchange { first { path: '%s' } second { path: '%s' } }", any, directory);
      case 8 -> link(file, place);
      case 9 -> command("link { inode: %d to { path: '%s' } }", id, place);
      case 10 ->
          command("publish { inode: %d to { path: '%s' } keep { mode_mask: 0777 } }", id, place);
      case 11, 12 -> command("write { inode: %d inline_offset: %d inline_data: 'abc' }", id, n);
      case 13 -> set(any, List.of("size: " + n, "mode: 0755", "mode: 0777", "uid: 8").get(n % 4));
      case 14 -> xattr(any, "user.a", name());
      case 15 ->
          command(
              "copy_range { source: %d target: %d target_offset: %d length: 9 }",
              trees.inode(file).id(), id, n);
      case 16 -> command("allocate { inode: %d offset: %d length: 3 how: ZERO }", id, n);
      case 17 -> command("retain_orphans { inodes: %d closed: %s }", id, n < 4);
      case 18 ->
          command(
              "reap_orphans { unused_since_ms: %d snapshots: %s }",
              trees.namespace.ageMs() - 3L * n, random.nextBoolean());
      case 19 ->
          n < 6
              ? command("create_unnamed { directory { path: '%s' } mode: 0644 }", any)
              : command("symlink { location { path: '%s' } target: 'nowhere%d' }", place, n);
      case 20 ->
          n < 9 ? quota(directory, n / 3 * 15L, n % 3 * 6L) : userQuota(7, n % 3 * 15L, n % 2 * 8L);
      case 21 -> restore(saved, name());
      case 22 ->
          command(
              "restore_snapshot { directory { path: '%s' } name: '%s' save_as: '%s' }",
              saved, name(), n < 6 ? "" : name());
      case 23 -> deleteSnapshot(saved, name());
      case 24 -> discard(clone);
      case 25, 26 -> {
        TreeRecord origin = trees.state.copies.get(trees.inode(clone).id());
        yield promote(
            clone, pick(all, inode -> origin != null && inode.id() == origin.getSource()), n < 4);
      }
      case 27 -> snapshot(directory, name());
      case 28 ->
          command(
              "create_snapshot { directory { path: '%s' } name: '%s' purpose: %s }",
              directory, name(), n < 8 ? "BEFORE_DELETE" : "NAMED");
      default -> cloneOf(pick(all, inode -> inode.isDirectory() && inode.mode() != 0555), place);
    };
  }

  private String name() {
    return "" + (char) ('a' + random.nextInt(4));
  }

  private String pick(Map<String, Inode> all, Predicate<Inode> wanted) {
    List<String> paths = all.keySet().stream().filter(path -> wanted.test(all.get(path))).toList();
    return paths.isEmpty() ? "" : paths.get(random.nextInt(paths.size()));
  }

  // --- The model ---

  private Map<String, Inode> walk(Inode top, boolean snapshots) {
    Map<String, Inode> all = new TreeMap<>();
    trees
        .state
        .tree
        .entries(top.id())
        .forEach(
            (key, id) -> {
              if (snapshots || !key.name().equals(".snapshots")) {
                Inode inode = trees.state.tree.inode(id);
                all.put("/" + key.name(), inode);
                walk(inode, snapshots)
                    .forEach((path, below) -> all.put("/" + key.name() + path, below));
              }
            });
    return all;
  }

  /** Blocks are immutable, so extents stand for bytes. */
  private Map<String, String> contents(Inode top) {
    Map<String, String> all = new TreeMap<>();
    walk(top, false).forEach((path, inode) -> all.put(path, describe(inode)));
    return all;
  }

  /** Returns what a diff against a snapshot compares. */
  private Map<String, String> withOwnersAndTop(Inode top) {
    Map<String, Inode> inodes = walk(top, false);
    inodes.put("/.", top);
    Map<String, String> all = new TreeMap<>();
    inodes.forEach(
        (path, inode) -> all.put(path, describe(inode) + inode.uid() + ":" + inode.gid()));
    return all;
  }

  private String describe(Inode inode) {
    return List.of(
            inode.type(),
            inode.mode(),
            inode.size(),
            inode.target(),
            trees.state.xattrs.of(inode.id()).values().stream()
                .map(ByteString::toStringUtf8)
                .toList(),
            TestTrees.layout(trees.state, inode.id()))
        .toString();
  }

  private static Map<String, String> below(Map<String, String> all, Location top) {
    Map<String, String> part = new TreeMap<>();
    all.forEach(
        (path, content) -> {
          if (path.startsWith(top.getPath() + "/")) {
            part.put(path.substring(top.getPath().length()), content);
          }
        });
    return part;
  }

  private static void replace(Map<String, String> all, Location top, Map<String, String> part) {
    all.keySet().removeIf(path -> path.startsWith(top.getPath() + "/"));
    part.forEach((path, content) -> all.put(top.getPath() + path, content));
  }

  private static void remove(Map<String, String> all, Location top) {
    replace(all, top, Map.of());
    all.remove(top.getPath());
  }

  private void step(Command command) {
    Map<String, String> model = contents(trees.inode("/"));
    Map<Long, Inode> inodes = new HashMap<>(trees.state.tree.inodes.all());
    Map<Keys.Dentry, Long> names = new HashMap<>(trees.state.tree.dentries.all());
    Map<QuotaRecord, Usage> usage = new HashMap<>();
    trees.state.quotas.records.live.forEach(
        (id, quota) -> usage.put(quota, trees.state.quotas.usage(id)));
    List<Long> snapshots =
        trees.state.copies.live.values().stream()
            .filter(copy -> !copy.getName().isEmpty())
            .map(TreeRecord::getRoot)
            .toList();
    Touched touched = trees.namespace.leases().touched(command);
    long promoted = trees.inode(command.getPromoteClone().getWorkspace().getPath()).id();

    Outcome outcome = trees.apply(command);

    results.add(command.getOpCase() + " " + outcome.getFault().getErrno());
    Map<String, String> actual = contents(trees.inode("/"));
    if (outcome.hasFault()) {
      if (command.getRestoreSnapshot().getSaveAs().isEmpty()) { // That touches `.snapshots`.
        assertThat(trees.state.tree.inodes.all()).isEqualTo(inodes);
      }
      assertThat(actual).isEqualTo(model);
    } else if (TreeCommands.includes(command)) {
      if (command.getPromoteClone().getForce()) {
        Location source = command.getPromoteClone().getSource();
        String saved = source.getPath() + "/.snapshots/before-promote-" + outcome.getValue();
        originals.put(trees.inode(saved).id(), below(model, source));
      }
      predict(
          model,
          actual,
          command,
          command.hasPromoteClone() ? promoted : outcome.getAttributes().getInode());
      assertThat(actual).isEqualTo(model);
      assertTouched(touched, inodes, names);
    }
    if (!command.hasRetainOrphans()) {
      usage.forEach(this::assertNoGrowthBeyond);
    }
    if (!command.hasDeleteSnapshot()) {
      assertThat(trees.state.copies.live.keySet()).containsAll(snapshots);
    }
    assertSnapshotsAndDiffs();
    assertCounts();
  }

  private void predict(
      Map<String, String> model, Map<String, String> actual, Command command, long copy) {
    switch (command.getOpCase()) {
      case CREATE_SNAPSHOT ->
          originals.put(copy, below(model, command.getCreateSnapshot().getDirectory()));
      case RESTORE_SNAPSHOT -> {
        var op = command.getRestoreSnapshot();
        Inode saved = trees.inode(op.getDirectory().getPath() + "/.snapshots/" + op.getName());
        String removed = removedPath(saved);
        String path = op.getDirectory().getPath() + (removed.isEmpty() ? "" : "/" + removed);
        if (copy != 0) {
          originals.put(copy, below(model, TestNamespace.at(path)));
        }
        if (!removed.isEmpty()) {
          replace(model, TestNamespace.at(path), originals.get(saved.id()));
          model.put(path, describe(saved));
          return;
        }
        replace(model, op.getDirectory(), originals.get(saved.id()));
        int uid = command.getCredentials().getUid();
        if (uid == 0 || uid == trees.inode(op.getDirectory().getPath()).uid()) {
          model.replace(op.getDirectory().getPath(), describe(saved));
        }
      }
      case CLONE_TREE -> {
        var op = command.getCloneTree();
        originals.put(copy, contents(trees.inode(op.getSource().getPath())));
        replace(model, op.getTarget(), originals.get(copy));
        model.put(op.getTarget().getPath(), actual.get(op.getTarget().getPath()));
      }
      case PROMOTE_CLONE -> {
        var op = command.getPromoteClone();
        if (!op.getForce()) {
          assertThat(below(model, op.getSource())).isEqualTo(originals.get(copy));
        }
        replace(model, op.getSource(), below(model, op.getWorkspace()));
        remove(model, op.getWorkspace());
      }
      case DELETE_TREE -> remove(model, command.getDeleteTree().getLocation());
      case DISCARD_CLONE -> remove(model, command.getDiscardClone().getWorkspace());
      default -> {}
    }
  }

  private String removedPath(Inode snapshot) {
    return Objects.requireNonNull(trees.state.copies.get(snapshot.id())).getRemovedPath();
  }

  // --- Invariants ---

  private void assertTouched(
      Touched touched, Map<Long, Inode> inodes, Map<Keys.Dentry, Long> names) {
    assertThat(touched.everything()).isFalse();
    inodes.forEach(
        (id, inode) -> {
          if (!inode.attributes().equals(trees.namespace.attributesOf(id))) {
            assertThat(touched.inodes()).contains(id);
          }
        });
    Stream.concat(names.keySet().stream(), trees.state.tree.dentries.all().keySet().stream())
        .filter(
            name ->
                inodes.containsKey(name.parent())
                    && !Objects.equals(names.get(name), trees.state.tree.dentries.get(name)))
        .forEach(
            name ->
                assertThat(touched.changed())
                    .containsAnyOf(
                        new Touched.Name(name.parent(), name.name()),
                        new Touched.Name(name.parent(), "")));
  }

  private void assertNoGrowthBeyond(QuotaRecord quota, Usage before) {
    Usage now = trees.state.quotas.usage(quota.getId());
    if (quota.getBytesMax() != 0) {
      assertThat(now.bytes()).isLessThanOrEqualTo(Math.max(before.bytes(), quota.getBytesMax()));
    }
    if (quota.getFilesMax() != 0) {
      assertThat(now.files()).isLessThanOrEqualTo(Math.max(before.files(), quota.getFilesMax()));
    }
  }

  private void assertSnapshotsAndDiffs() {
    walk(trees.inode("/"), true)
        .forEach(
            (path, inode) -> {
              if (path.matches(".*/\\.snapshots/[^/]+")) {
                assertThat(contents(inode)).isEqualTo(originals.get(inode.id()));
                assertOnlyItsInodesAreVisible(inode);
                if (!removedPath(inode).isEmpty()) {
                  return;
                }
                Map<String, String> saved = withOwnersAndTop(inode);
                String source = path.substring(0, path.lastIndexOf("/.snapshots"));
                Map<String, String> now = withOwnersAndTop(trees.inode(source));
                assertThat(
                        trees.diff(path, source).stream()
                            .map(found -> "/" + found.getPath())
                            .toList())
                    .isEqualTo(
                        Stream.concat(saved.keySet().stream(), now.keySet().stream())
                            .distinct()
                            .sorted()
                            .filter(each -> !Objects.equals(saved.get(each), now.get(each)))
                            .toList());
              }
            });
  }

  /** Inode numbers can be guessed. Also checks what diffs between snapshots and backups skip. */
  private void assertOnlyItsInodesAreVisible(Inode top) {
    History history = trees.state.history;
    Moment moment = history.moments.of(top.id());
    Set<Long> expected = new TreeSet<>(Set.of(top.id()));
    walk(top, true).values().forEach(inode -> expected.add(inode.id()));
    assertThat(
            LongStream.range(moment.base(), moment.base() + moment.number())
                .filter(id -> trees.state.tree.inodes.get(id) != null))
        .containsExactlyElementsOf(expected);
    Moment newest = history.moments.get(history.moments.newest());
    for (long id : expected) {
      long other = history.inSnapshot(newest.root(), id);
      if (other != id && newest.keepsData() && history.areSame(id, other)) {
        Inode one = trees.state.tree.inode(id);
        assertThat(withOwnersAndTop(trees.state.tree.inode(other)))
            .isEqualTo(withOwnersAndTop(one));
      }
    }
  }

  private void assertCounts() {
    NamespaceState state = trees.state;
    Map<Long, Integer> references = new HashMap<>();
    state
        .extents
        .runs
        .all()
        .values()
        .forEach(run -> references.merge(run.block(), 1, Integer::sum));
    for (Object saved : state.history.saved.rows.all().values()) {
      if (saved instanceof Keys.Run run) {
        references.merge(run.block(), 1, Integer::sum);
      }
    }
    assertThat(state.blocks.blocks.all().keySet()).isEqualTo(references.keySet());
    references.forEach(
        (block, count) -> assertThat(state.blocks.require(block).references()).isEqualTo(count));

    Collection<Inode> named = walk(trees.inode("/"), true).values();
    for (Inode inode : named) {
      long subdirectories =
          state.tree.entries(inode.id()).values().stream()
              .map(state.tree::inode)
              .filter(child -> child.isDirectory() && !child.isHiddenIn(inode))
              .count();
      if (inode.has(Inode.READ_ONLY) && !inode.isDirectory()) {
        // In a snapshot the count includes names outside of it.
        assertThat(inode.links()).isGreaterThanOrEqualTo(Collections.frequency(named, inode));
        continue;
      }
      assertThat((long) inode.links())
          .isEqualTo(
              inode.isDirectory() ? 2 + subdirectories : Collections.frequency(named, inode));
    }
    assertThat(state.tree.directories)
        .isEqualTo(state.tree.inodes.all().values().stream().filter(Inode::isDirectory).count());
    state.quotas.records.live.values().stream()
        .filter(QuotaTable::isLimited)
        .forEach(this::assertRecount);
  }

  /** Counts the names below the directory, and the open files that were last there. */
  private void assertRecount(QuotaRecord quota) {
    NamespaceState state = trees.state;
    boolean ofUser = quota.getDirectory() == 0;
    Inode top = state.tree.inodes.get(ofUser ? Inode.ROOT : quota.getDirectory());
    if (top == null) {
      return;
    }
    List<Inode> counted = new ArrayList<>(walk(top, false).values());
    counted.add(top);
    state.tree.inodes.all().values().stream()
        .filter(
            inode -> inode.links() == 0 && !inode.has(Inode.DELETED) && !inode.has(Inode.READ_ONLY))
        .filter(inode -> ofUser || state.quotas.projects(inode.project()).contains(quota))
        .forEach(counted::add);
    counted.removeIf(inode -> ofUser && inode.uid() != 7);
    Usage usage = state.quotas.usage(quota.getId());
    assertThat(usage.files()).as("%s", quota).isEqualTo(counted.size());
    assertThat(usage.bytes())
        .isEqualTo(
            counted.stream().distinct().filter(Inode::isRegular).mapToLong(Inode::size).sum());
  }

  private void restart() throws IOException {
    long digest = trees.namespace.digest();
    ByteArrayOutputStream out = new ByteArrayOutputStream();
    try (var frozen = trees.namespace.freeze()) {
      frozen.writeTo(out);
    }
    trees.state.quotas.recount(List.of());
    trees.namespace.restore(new ByteArrayInputStream(out.toByteArray()));
    assertThat(trees.namespace.digest()).isEqualTo(digest);
    assertCounts();
  }

  private void assertAllSpaceReturns() {
    new TreeMap<>(walk(trees.inode("/"), true))
        .descendingMap()
        .forEach(
            (path, inode) -> {
              String[] snapshot = path.split("/\\.snapshots/", -1);
              if (snapshot.length == 2 && !snapshot[1].contains("/")) {
                trees.ok(deleteSnapshot(snapshot[0], snapshot[1]));
              } else if (!inode.has(Inode.READ_ONLY)) {
                trees.ok(inode.isDirectory() ? rmdir(path) : unlink(path));
              }
            });
    trees.ok(quota("/", 0, 0), userQuota(7, 0, 0));
    trees.reap();
    trees.state.xattrs.removeAll(Inode.ROOT);
    assertThat(trees.state.liveBytes()).isEqualTo(new TestTrees().state.liveBytes());
  }
}
