package io.sandstore.namespace;

import static io.sandstore.namespace.TestTrees.as;
import static io.sandstore.namespace.TestTrees.cloneOf;
import static io.sandstore.namespace.TestTrees.command;
import static io.sandstore.namespace.TestTrees.deleteSnapshot;
import static io.sandstore.namespace.TestTrees.discard;
import static io.sandstore.namespace.TestTrees.link;
import static io.sandstore.namespace.TestTrees.mkdir;
import static io.sandstore.namespace.TestTrees.put;
import static io.sandstore.namespace.TestTrees.query;
import static io.sandstore.namespace.TestTrees.rename;
import static io.sandstore.namespace.TestTrees.restore;
import static io.sandstore.namespace.TestTrees.set;
import static io.sandstore.namespace.TestTrees.snapshot;
import static io.sandstore.namespace.TestTrees.unlink;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.tuple;

import io.sandstore.namespace.internal.table.Keys;
import io.sandstore.wire.Answer;
import io.sandstore.wire.DirectoryEntry;
import io.sandstore.wire.Errno;
import io.sandstore.wire.PathDifference;
import io.sandstore.wire.TreeRecord;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** What copy-on-write snapshots cost. {@link TreeModelTest} compares them with full copies. */
class CopyOnWriteTest {
  private final TestTrees trees = new TestTrees();

  @BeforeEach
  void createTree() {
    trees.ok(
        mkdir("/t"), mkdir("/t/d"), put("/t/d/f", "data"), mkdir("/other"), put("/other/f", "x"));
  }

  private long savedRows() {
    return trees.state.history.saved.rows.size();
  }

  private void addFiles(int directories, int filesEach) {
    for (int d = 0; d < directories; d++) {
      trees.ok(mkdir("/t/" + d));
      for (int f = 0; f < filesEach; f++) {
        trees.ok(put("/t/%d/%d".formatted(d, f), "x"));
      }
    }
  }

  private TreeRecord listed(String name) {
    return trees
        .namespace
        .ask(query("list_snapshots { directory { path: '/t' } }"))
        .getTreesList()
        .stream()
        .filter(each -> each.getName().equals(name))
        .findFirst()
        .orElseThrow();
  }

  @Test
  void creationDiffAndRestoreCostWhatChanged() {
    addFiles(20, 250);
    trees.state.tree.walkLimit = 100;
    long before = trees.state.liveBytes();
    trees.ok(snapshot("/t", "s"));
    assertThat(trees.state.liveBytes() - before).isLessThan(1500);

    trees.ok(set("/t/3/7", "mode: 0600"));
    assertThat(savedRows()).as("the file and two directories").isEqualTo(3);
    trees.ok(set("/t/3/7", "mode: 0400"), put("/other/g", "x"));
    assertThat(savedRows()).isEqualTo(3);

    Answer page =
        trees.namespace.ask(
            query("diff_trees { before { path: '/t/.snapshots/s' } now { path: '/t' } }"));
    assertThat(page.getMore()).as("5,000 visits would need two pages").isFalse();
    assertThat(page.getDifferencesList())
        .extracting(PathDifference::getPath)
        .containsExactly("3/7");
    trees.ok(restore("/t", "s"));
    assertThat(trees.inode("/t/3/7").mode()).isEqualTo(0644);
    assertThat(listed("s").getFiles()).as("too large to count").isZero();
  }

  @Test
  void listingShowsSizesAndWhatIsHeld() {
    trees.ok(snapshot("/t", "s"));
    assertThat(listed("s").getHeldBytes()).isZero();
    trees.ok(unlink("/t/d/f"));
    trees.reap();
    assertThat(listed("s"))
        .extracting(TreeRecord::getFiles, TreeRecord::getBytes, TreeRecord::getHeldBytes)
        .containsExactly(3L, 4L, 4L);
  }

  @Test
  void temporaryNamesLeaveNoRows() {
    trees.ok(snapshot("/t", "s"));
    for (int i = 0; i < 50; i++) {
      trees.ok(put("/t/tmp" + i, "x"), unlink("/t/tmp" + i));
    }
    trees.reap();
    assertThat(savedRows()).isEqualTo(1);
  }

  @Test
  void fileWithAReservedNumberIsNotInAnEarlierSnapshot() {
    trees.ok(command("open_session { nonce: 1 }"));
    long reserved =
        trees.apply(command("session: 1 sequence: 1 reserve_inodes { count: 4 }")).getValue();
    trees.ok(snapshot("/t", "s"));
    trees.ok(
        command(
            "session: 1 sequence: 2 compound { steps { inode: %d create { location { base: %d path: 'late' } exclusive: true } } }",
            reserved, trees.inode("/t").id()));
    long base = trees.inode("/t/.snapshots/s").id() - trees.inode("/t").id();
    assertThat(trees.state.tree.inodes.get(base + reserved)).isNull();
    assertThat(trees.state.tree.entries(base + trees.inode("/t").id())).hasSize(1);
    trees.ok(snapshot("/t", "later"));
    assertThat(trees.inode("/t/.snapshots/later/late").isRegular()).isTrue();
  }

  @Test
  void olderSnapshotStaysWholeWhileANewerOneIsTrimmed() {
    addFiles(3, 5);
    trees.ok(snapshot("/t", "old"), snapshot("/t", "new"));
    var extents = List.copyOf(trees.state.extents.of(trees.inode("/t/1/1").id()).values());
    trees.ok(unlink("/t/1/1"), rename("/t/2", "/other/2"), put("/other/2/3", "changed"));
    trees.reap();
    var expected = trees.diff("/t/.snapshots/old", "/t");
    trees.ok(deleteSnapshot("/t", "new"));
    while (trees.state.history.needsTrim()) {
      trees.state.history.trim(1);
      assertThat(trees.diff("/t/.snapshots/old", "/t")).isEqualTo(expected);
    }
    assertThat(trees.state.extents.of(trees.inode("/t/.snapshots/old/1/1").id()).values())
        .containsExactlyElementsOf(extents);
    trees.ok(deleteSnapshot("/t", "old"));
    trees.reap();
    assertThat(savedRows()).isZero();
    assertThat(trees.namespace.blockLength(extents.getFirst().block())).isZero();
  }

  @Test
  void removalUnderASnapshotIsChargedAndOutsideIsNot() {
    trees.ok(snapshot("/t", "s"), cloneOf("/other", "/w"));
    for (var command : List.of(unlink("/t/d/f"), set("/t/d/f", "mode: 0600"))) {
      assertThat(trees.namespace.admission().cost(command).kind()).isEqualTo(Cost.Kind.ADJUSTS);
      assertThat(trees.namespace.admission().cost(command).heapBytes()).isPositive();
    }
    for (var command : List.of(unlink("/other/f"), deleteSnapshot("/t", "s"), discard("/w"))) {
      assertThat(trees.namespace.admission().cost(command).kind()).isEqualTo(Cost.Kind.FREES);
    }
  }

  @Test
  void truncationIsChargedForEveryExtent() {
    long file = trees.inode("/t/d/f").id();
    for (int i = 0; i < 500; i++) {
      trees.ok(command("write { inode: %d append: true inline_data: 'x' }", file));
    }
    trees.ok(snapshot("/t", "s"));
    long before = trees.state.liveBytes();
    long cost = trees.namespace.admission().cost(set("/t/d/f", "size: 0")).heapBytes();
    trees.ok(set("/t/d/f", "size: 0"));
    assertThat(trees.state.liveBytes() - before).isNegative();
    assertThat(cost).isGreaterThan(20_000L);
  }

  @Test
  void compactionMovesSavedExtentsAndSavesNothing() {
    trees.ok(snapshot("/t", "s"), set("/t/d/f", "size: 2"));
    List<Namespace.Piece> saved = new ArrayList<>();
    assertThat(trees.namespace.savedPiecesFrom(0, 0, 100, saved)).isEmpty();
    assertThat(saved).hasSize(1);
    long old = saved.getFirst().block();
    long rows = savedRows();
    long block = trees.apply(command("allocate_blocks { count: 1 }")).getValue();
    trees.ok(
        command(
            "compact { block: %d length: 4 where: 1 moves { inode: %d offset: 2 length: 2 old_block: %d old_offset: 2 new_offset: 2 } moves { inode: %d length: 2 old_block: %d } }",
            block, saved.getFirst().inode(), old, trees.inode("/t/d/f").id(), old));
    assertThat(trees.namespace.blockLength(old)).isZero();
    assertThat(savedRows()).isEqualTo(rows);
    assertThat(trees.state.extents.of(trees.inode("/t/.snapshots/s/d/f").id()).values())
        .containsExactly(new Keys.Run(2, block, 0), new Keys.Run(2, block, 2));
  }

  @Test
  void restoreLinksToAFileInASkippedDirectory() {
    trees.ok(
        mkdir("/t/e"), link("/t/d/f", "/t/e/g"), snapshot("/t", "s"), rename("/t/e", "/t/moved"));
    trees.ok(restore("/t", "s"));
    assertThat(trees.inode("/t/e/g")).isEqualTo(trees.inode("/t/d/f"));
  }

  @Test
  void listingMarksWhatIsUnchangedSinceAnotherSnapshot() {
    trees.ok(
        mkdir("/t/e"), put("/t/e/f", "x"), snapshot("/t", "one"), set("/t/e/f", "atime_ms: 1"));
    trees.ok(put("/t/new", ""), snapshot("/t", "two"), unlink("/t/d/f"));
    Answer listing =
        trees.namespace.ask(
            query(
                "read_directory { location { path: '/t/.snapshots/two' } since: %d }",
                trees.inode("/t/.snapshots/one").id()));
    assertThat(listing.getEntriesList())
        .extracting(DirectoryEntry::getName, DirectoryEntry::getUnchanged)
        .containsExactly(tuple("d", true), tuple("e", false), tuple("new", false));
  }

  @Test
  void userReadsOnlyWhatTheSavedModesAllow() {
    trees.ok(set("/t/d/f", "mode: 0600"), as(7, snapshot("/t", "s")), set("/t/d/f", "mode: 0644"));
    trees.fails(Errno.EACCES, as(7, cloneOf("/t/.snapshots/s", "/other/w")));
  }

  @Test
  void snapshotOfTheRootOmitsTreeCopies() {
    long copy =
        trees
            .apply(command("copy_tree { location { path: '/t' } bytes_max: 100000 }"))
            .getAttributes()
            .getInode();
    trees.ok(snapshot("/", "all"));
    assertThat(trees.state.history.inSnapshot(trees.inode("/.snapshots/all").id(), copy)).isZero();
    trees.fails(
        Errno.EROFS, command("rename { from { base: %d path: 'd' } to { path: '/d' } }", copy));
    trees.reap();
    assertThat(savedRows()).isZero();
  }

  /** Applying a command asserts that it takes no more than it was charged. */
  @Test
  void reapingIsChargedForFilesThatCameFromASnapshot() {
    addFiles(2, 100);
    trees.ok(snapshot("/t", "s"), cloneOf("/other", "/w"), rename("/t/1", "/w/big"));
    trees.state.tree.walkLimit = 50;
    trees.ok(discard("/w"));
    trees.reap();
    assertThat(trees.state.tree.entries(trees.inode("/t/.snapshots/s/1").id())).hasSize(100);
  }

  @Test
  void cloningSavesNothingOfItsSource() {
    trees.ok(
        command("write { inode: %d append: true inline_data: 'x' }", trees.inode("/t/d/f").id()));
    trees.ok(snapshot("/t", "s"), cloneOf("/t", "/one"), cloneOf("/t", "/two"));
    assertThat(savedRows()).isZero();
  }

  @Test
  void fullCopyOfLevel10WorksBesideCopyOnWrite() {
    TestTrees old = new TestTrees(FeatureLevel.RELEASE_0_3);
    old.ok(mkdir("/t"), put("/t/f", "one"), snapshot("/t", "copy"), put("/t/f", "second"));
    old.state.setLevel(FeatureLevel.RELEASE_0_4);
    old.ok(snapshot("/t", "cow"), snapshot("/", "all"), restore("/t", "copy"));
    assertThat(old.inode("/t/f").size()).isEqualTo(3);
    assertThat(old.diff("/t/.snapshots/copy", "/t/.snapshots/cow")).hasSize(1);
    old.ok(deleteSnapshot("/t", "copy"), restore("/t", "cow"));
    old.reap();
    assertThat(old.inode("/t/f").size()).isEqualTo(6);
    assertThat(old.state.tree.entries(old.inode("/.snapshots/all/t").id())).hasSize(1);
  }
}
