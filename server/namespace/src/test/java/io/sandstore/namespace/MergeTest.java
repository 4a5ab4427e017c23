package io.sandstore.namespace;

import static io.sandstore.namespace.TestTrees.as;
import static io.sandstore.namespace.TestTrees.cloneOf;
import static io.sandstore.namespace.TestTrees.command;
import static io.sandstore.namespace.TestTrees.deleteSnapshot;
import static io.sandstore.namespace.TestTrees.link;
import static io.sandstore.namespace.TestTrees.mkdir;
import static io.sandstore.namespace.TestTrees.promote;
import static io.sandstore.namespace.TestTrees.put;
import static io.sandstore.namespace.TestTrees.rename;
import static io.sandstore.namespace.TestTrees.rmdir;
import static io.sandstore.namespace.TestTrees.set;
import static io.sandstore.namespace.TestTrees.snapshot;
import static io.sandstore.namespace.TestTrees.unlink;
import static org.assertj.core.api.Assertions.assertThat;

import io.sandstore.namespace.internal.table.Inode;
import io.sandstore.wire.Command;
import io.sandstore.wire.Errno;
import io.sandstore.wire.Outcome;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Random;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** Promotions that merge, and those of trees that are too large to walk. */
class MergeTest {
  private TestTrees trees;

  private static Command merge(String clone) {
    return command(
        "promote_clone { workspace { path: '%s' } source { path: '/t' } merge: true }", clone);
  }

  @BeforeEach
  void createSource() {
    trees = new TestTrees();
    trees.ok(set("/", "mode: 0777"), mkdir("/t"), mkdir("/t/d"), mkdir("/t/d/e"));
    trees.ok(put("/t/a", "a"), put("/t/b", "b"), put("/t/d/a", "da"), put("/t/d/e/a", "dea"));
  }

  /** Each write has its own block, so extents stand for contents. */
  private Map<String, String> contents(String top) {
    Map<String, String> all = new TreeMap<>();
    for (var name : trees.state.tree.entries(trees.inode(top).id()).keySet()) {
      if (!name.name().equals(".snapshots")) {
        String path = "/" + name.name();
        Inode inode = trees.inode(top + path);
        all.put(
            path, inode.type() + " " + inode.mode() + trees.state.extents.of(inode.id()).values());
        if (inode.isDirectory()) {
          contents(top + path).forEach((below, value) -> all.put(path + below, value));
        }
      }
    }
    return all;
  }

  @Test
  void changesToDifferentPathsAllLand() {
    trees.ok(as(7, cloneOf("/t", "/one")), cloneOf("/t", "/two"));
    trees.ok(as(7, put("/one/a", "1")), as(7, mkdir("/one/new")), as(7, put("/one/new/x", "1")));
    trees.ok(put("/two/b", "22"), mkdir("/two/new"), put("/two/new/y", "22"), unlink("/two/d/a"));
    long untouched = trees.inode("/t/d/e/a").id();
    trees.ok(promote("/two", "/t", false));
    assertThat(trees.apply(promote("/one", "/t", false)).getFault().getMessage())
        .contains("--merge");

    trees.ok(as(7, merge("/one")));
    assertThat(contents("/t"))
        .containsOnlyKeys("/a", "/b", "/d", "/d/e", "/d/e/a", "/new", "/new/x", "/new/y");
    assertThat(trees.inode("/t/a").uid()).isEqualTo(7);
    assertThat(trees.inode("/t/b").size()).isEqualTo(2);
    assertThat(trees.inode("/t/d/e/a").id()).isEqualTo(untouched);
    trees.reap();
    assertThat(trees.state.history.moments.all.size()).isZero();
  }

  @Test
  void conflictListsItsPathsAndChangesNothing() {
    trees.ok(
        cloneOf("/t", "/w"),
        put("/w/a", "1"),
        unlink("/w/b"),
        put("/w/d/e/n", ""),
        put("/w/fine", ""));
    trees.ok(put("/t/a", "2"), put("/t/b", "2"), unlink("/t/d/e/a"), rmdir("/t/d/e"));
    var before = List.of(contents("/t"), contents("/w"));
    Outcome outcome = trees.apply(merge("/w"));
    assertThat(outcome.getFault().getErrno()).isEqualTo(Errno.ESTALE);
    assertThat(outcome.getFault().getMessage()).contains("3").endsWith(": a, b, d/e/n");
    assertThat(List.of(contents("/t"), contents("/w"))).isEqualTo(before);
  }

  @Test
  void replacementWithTheSameSizeAndTimeConflicts() {
    trees.ok(set("/t/a", "mtime_ms: 5"), set("/t/b", "mtime_ms: 5"), cloneOf("/t", "/w"));
    trees.ok(rename("/t/b", "/t/a"), put("/w/a", "ours"));
    trees.fails(Errno.ESTALE, merge("/w"));
  }

  @Test
  void cloneOfASnapshotMergesAgainstThatSnapshot() {
    trees.ok(
        set("/t/a", "mtime_ms: 5"),
        snapshot("/t", "s"),
        put("/t/a", "A"),
        set("/t/a", "mtime_ms: 5"));
    trees.ok(
        cloneOf("/t/.snapshots/s", "/w"),
        cloneOf("/t/.snapshots/s", "/x"),
        deleteSnapshot("/t", "s"));
    trees.ok(put("/w/a", "ours"), put("/x/b", "ours"));
    trees.fails(Errno.ESTALE, merge("/w"));
    trees.ok(merge("/x"));
  }

  @Test
  void editInAQuotaDirectoryThatTheSourceReplacedIsRejected() {
    trees.ok(
        TestTrees.quota("/t/d", 100, 0),
        cloneOf("/t", "/w"),
        rename("/t/d", "/t/old"),
        mkdir("/t/d"));
    trees.ok(put("/w/d/e/a", "ours"));
    trees.fails(Errno.EPERM, merge("/w"));
  }

  @Test
  void swapOfDirectoriesWithLookalikeFilesConflicts() {
    trees.ok(
        mkdir("/t/next"),
        put("/t/next/a", "NEW"),
        set("/t/next/a", "mtime_ms: 5"),
        set("/t/d/e/a", "mtime_ms: 5"));
    trees.ok(
        cloneOf("/t", "/w"),
        rename("/t/d/e", "/t/old"),
        rename("/t/next", "/t/d/e"),
        unlink("/w/d/e/a"));
    trees.fails(Errno.ESTALE, merge("/w"));
  }

  @Test
  void newHardLinkStaysOne() {
    trees.ok(cloneOf("/t", "/w"), link("/w/d/a", "/w/c"), put("/t/other", ""), merge("/w"));
    assertThat(trees.inode("/t/c")).isEqualTo(trees.inode("/t/d/a"));
  }

  @Test
  void mergeExcludesForce() {
    trees.ok(cloneOf("/t", "/w"));
    Command.Builder both = merge("/w").toBuilder();
    both.getPromoteCloneBuilder().setForce(true);
    trees.fails(Errno.EINVAL, both.build());
  }

  @Test
  void limitCountsTheChangesAndNotTheTree() {
    for (int i = 0; i < 300; i++) {
      trees.ok(put("/t/d/" + i, "x"));
    }
    trees.ok(cloneOf("/t", "/w"), put("/w/d/7", "ours"), put("/t/d/8", "theirs"));
    trees.state.tree.walkLimit = 100;
    trees.ok(merge("/w"));
    assertThat(trees.inode("/t/d/7").size()).isEqualTo(4);
    assertThat(trees.inode("/t/d/8").size()).isEqualTo(6);
  }

  @Test
  void randomMergesMatchAModelOfPaths() {
    Set<Errno> results = new TreeSet<>();
    for (int seed = 0; seed < 400; seed++) {
      createSource();
      Random random = new Random(seed);
      trees.ok(cloneOf("/t", "/w"));
      Map<String, String> base = contents("/t");
      Set<String> touchedByUs = change("/w", random);
      Set<String> touchedByThem = change("/t", random);
      Map<String, String> ours = contents("/w");
      Map<String, String> theirs = contents("/t");
      Map<String, String> expected = new TreeMap<>(theirs);
      boolean conflict = false;
      for (String path : touchedByUs) {
        if (!Objects.equals(base.get(path), ours.get(path))) {
          conflict |=
              !Objects.equals(base.get(path), theirs.get(path))
                  && !Objects.equals(ours.get(path), theirs.get(path));
          expected.compute(path, (_, _) -> ours.get(path));
        }
      }
      Errno errno = trees.apply(merge("/w")).getFault().getErrno();
      results.add(errno);
      if (errno == Errno.OK) {
        assertThat(conflict).as("seed %d", seed).isFalse();
        assertThat(contents("/t")).as("seed %d", seed).isEqualTo(expected);
      } else {
        assertThat(contents("/t")).as("seed %d", seed).isEqualTo(theirs);
        assertThat(overlap(touchedByUs, touchedByThem)).as("seed %d", seed).isTrue();
      }
    }
    assertThat(results).containsExactlyInAnyOrder(Errno.OK, Errno.ESTALE);
  }

  private static boolean overlap(Set<String> some, Set<String> others) {
    return some.stream()
        .anyMatch(
            one ->
                others.stream().anyMatch(other -> one.startsWith(other) || other.startsWith(one)));
  }

  /** Makes a few random changes, and returns every path that differed at some time. */
  private Set<String> change(String top, Random random) {
    Set<String> touched = new TreeSet<>();
    for (int i = random.nextInt(8); i >= 0; i--) {
      Map<String, String> before = contents(top);
      List<String> paths = new ArrayList<>(before.keySet());
      paths.add("/c");
      String path = top + paths.get(random.nextInt(paths.size()));
      String other = top + List.of("/a", "/c", "/d/c", "/d/e/c", "/c/c").get(random.nextInt(5));
      trees.apply(
          switch (random.nextInt(8)) {
            case 0 -> put(path, "x");
            case 1 -> put(other, "x");
            case 2 -> mkdir(other);
            case 3, 4 -> unlink(path);
            case 5 -> rmdir(path);
            case 6 -> rename(path, other);
            default -> set(path, "mode: 07%d0".formatted(random.nextInt(2)));
          });
      Map<String, String> after = contents(top);
      paths.addAll(after.keySet());
      paths.stream()
          .filter(each -> !Objects.equals(before.get(each), after.get(each)))
          .forEach(touched::add);
    }
    return touched;
  }
}
