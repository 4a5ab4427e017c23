package io.sandstore.namespace;

import static io.sandstore.namespace.TestTrees.command;
import static io.sandstore.namespace.TestTrees.link;
import static io.sandstore.namespace.TestTrees.mkdir;
import static io.sandstore.namespace.TestTrees.put;
import static io.sandstore.namespace.TestTrees.quota;
import static io.sandstore.namespace.TestTrees.snapshot;
import static io.sandstore.namespace.TestTrees.unlink;
import static io.sandstore.namespace.TestTrees.xattr;
import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import io.sandstore.namespace.internal.check.Scans;
import io.sandstore.namespace.internal.state.NamespaceState;
import io.sandstore.namespace.internal.state.QuotaTable;
import io.sandstore.namespace.internal.state.Usage;
import io.sandstore.namespace.internal.table.Inode;
import io.sandstore.namespace.internal.table.Keys;
import io.sandstore.namespace.internal.table.Moment;
import io.sandstore.namespace.internal.table.Saved;
import io.sandstore.replication.BlockUsage;
import io.sandstore.wire.Batch;
import io.sandstore.wire.CheckNodeReply;
import io.sandstore.wire.Command;
import io.sandstore.wire.FileType;
import io.sandstore.wire.MetadataFinding;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.function.Consumer;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Damages the tables, and expects fsck to find it. {@link ConcurrentScan} covers the opposite: that
 * no command causes a finding.
 */
class MetadataScanTest {
  private static final Command NO_EFFECT = command("raise_block_floor { floor: 1 }");

  private record Damage(String code, long inode, String text, Consumer<NamespaceState> inject) {}

  @TempDir Path directory;
  private final TestTrees trees = new TestTrees();

  @BeforeEach
  void fill() {
    trees.ok(
        mkdir("/d"),
        mkdir("/d/sub"),
        quota("/d", 1000, 100),
        put("/d/f", "data"),
        link("/d/f", "/d/link"),
        put("/d/gone", "old"),
        xattr("/d/f", "user.a", "b"),
        snapshot("/d", "s"),
        unlink("/d/gone"));
    trees.reap();
  }

  private List<Damage> damages() {
    Inode top = trees.inode("/d");
    Inode sub = trees.inode("/d/sub");
    Inode file = trees.inode("/d/f");
    long d = top.id();
    long f = file.id();
    long root = trees.inode("/d/.snapshots/s").id();
    long hidden = trees.inode("/d/.snapshots").id();
    Moment moment = trees.state.history.moments.of(root);
    long gone = trees.inode("/d/.snapshots/s/gone").id() - moment.base();
    Saved.Key savedInode = Saved.Key.of(gone, Saved.Kind.INODE).in(moment.number());
    Saved.Key savedExtent = Saved.Key.of(gone, Saved.Kind.EXTENT).in(moment.number());
    long savedBlock = ((Keys.Run) trees.state.history.saved.rows.get(savedExtent)).block();
    Keys.Offset start = new Keys.Offset(f, 0);
    long block = trees.state.extents.runs.get(start).block();
    Keys.Run oneByte = new Keys.Run(1, block, 0);
    Usage more = new Usage(5, 1, 5, 1);
    return List.of(
        new Damage("link-count", f, "1 too high", s -> replace(s, file.withLinks(3, 0))),
        new Damage("link-count", f, "1 too low", s -> replace(s, file.withLinks(1, 0))),
        new Damage("link-count", f, "not being deleted", s -> replace(s, file.withLinks(0, 0))),
        new Damage("link-count", f, "about to be deleted", s -> s.orphans.put(f, 0L)),
        new Damage("link-count", d, "2 too high", s -> replace(s, top.withLinks(5, 0))),
        new Damage("link-count", 1, "1 too low", s -> replace(s, s.tree.inode(1).withLinks(2, 0))),
        new Damage("link-count", sub.id(), "more than one name", s -> name(s, d, "x", sub.id())),
        new Damage(
            "unreachable-inode",
            sub.id(),
            "no directory",
            s -> s.tree.dentries.stored().remove(new Keys.Dentry(d, "sub"))),
        new Damage("dangling-entry", d, "does not exist", s -> s.tree.inodes.stored().remove(f)),
        new Damage("dangling-entry", f, "no directory", s -> name(s, f, "x", f)),
        new Damage("wrong-parent", d, "another parent", s -> replace(s, sub.movedTo(1, 0))),
        new Damage("directory-cycle", d, "own ancestor", s -> replace(s, top.movedTo(sub.id(), 0))),
        new Damage("unallocated-id", f, "inode", s -> s.tree.nextInode = f),
        new Damage("unallocated-id", 0, "block", s -> s.blocks.next = block),
        new Damage(
            "stray-row",
            999,
            "attribute",
            s -> s.xattrs.values.put(new Keys.Xattr(999, "user.a"), ByteString.EMPTY)),
        new Damage("stray-row", 999, "extent", s -> extent(s, 999, 0, oneByte)),
        new Damage("bad-extent", f, "outside the file", s -> extent(s, f, 4, oneByte)),
        new Damage("bad-extent", f, "overlaps", s -> extent(s, f, 3, oneByte)),
        new Damage(
            "bad-extent", f, "outside block", s -> extent(s, f, 0, new Keys.Run(4, block, 1))),
        new Damage("dangling-extent", f, "block " + block, s -> s.blocks.release(block)),
        new Damage("dangling-extent", gone, "snapshot's", s -> s.blocks.release(savedBlock)),
        new Damage("block-references", 0, "1 too high", s -> s.blocks.reference(block)),
        new Damage("block-references", 0, "1 too low", s -> extent(s, f, 3, oneByte)),
        new Damage(
            "quota-total",
            d,
            "off by 5 bytes and 1 files",
            s -> s.quotas.usage.merge((long) top.project(), more, Usage::plus)),
        new Damage(
            "quota-total", 0, "uid 9", s -> s.quotas.usage.put(QuotaTable.idOfUser(9), more)),
        new Damage("quota-total", 0, "uid 0", s -> s.quotas.usage.remove(QuotaTable.idOfUser(0))),
        new Damage(
            "quota-total", f, "does not exist", s -> s.quotas.records.remove((long) top.project())),
        new Damage("wrong-total", 0, "directories is 1 too high", s -> s.tree.directories++),
        new Damage("wrong-total", 0, "cache marks", s -> s.xattrs.marked.add(f)),
        new Damage("wrong-total", 0, "blocks", s -> s.blocks.masks.put(6L, BlockUsage.of(1))),
        new Damage("broken-snapshot", d, "no record", s -> s.copies.remove(root)),
        new Damage("broken-snapshot", hidden, "does not exist", s -> s.history.delete(root)),
        new Damage(
            "broken-snapshot",
            d,
            "no directory entry",
            s -> s.tree.dentries.stored().remove(new Keys.Dentry(hidden, "s"))),
        new Damage(
            "broken-snapshot", root, "does not have", s -> s.history.saved.rows.remove(savedInode)),
        new Damage(
            "broken-snapshot",
            root,
            "does not have",
            s -> s.history.saved.rows.remove(Saved.Key.of(gone, Saved.Kind.PIN))),
        new Damage(
            "broken-snapshot",
            gone,
            "index",
            s -> s.history.saved.index.remove(new Saved.Indexed(savedExtent))),
        new Damage(
            "snapshot-total",
            root,
            "bytes is 3 too high",
            s -> s.history.saved.rows.remove(savedExtent)),
        new Damage(
            "snapshot-total",
            root,
            "files is 2 too low",
            s -> s.history.moments.all.put(moment.number(), moment.holding(0, -2))));
  }

  private static void replace(NamespaceState state, Inode inode) {
    state.tree.inodes.stored().put(inode.id(), inode);
  }

  private static void name(NamespaceState state, long parent, String name, long inode) {
    state.tree.dentries.stored().put(new Keys.Dentry(parent, name), inode);
  }

  private static void extent(NamespaceState state, long inode, long offset, Keys.Run run) {
    state.extents.runs.stored().put(new Keys.Offset(inode, offset), run);
  }

  private static void replay(List<Batch> log, Namespace namespace) {
    for (int i = 0; i < log.size(); i++) {
      namespace.apply(i + 1, log.get(i));
    }
  }

  @Test
  void eachKindOfDamageIsFoundOnBothEngines() throws IOException {
    Namespace heap = trees.namespace;
    try (DiskNamespace disk = new DiskNamespace(directory)) {
      replay(trees.log, disk.namespace);
      byte[] onHeap = DiskNamespace.write(heap.freeze());
      byte[] onDisk = DiskNamespace.write(disk.namespace.freeze());
      for (Damage damage : damages()) {
        heap.restore(new ByteArrayInputStream(onHeap));
        disk.namespace.restore(new ByteArrayInputStream(onDisk));
        assertThat(heap.scans().checkAll()).isEmpty();
        assertThat(disk.namespace.scans().checkAll()).isEmpty();

        damage.inject.accept(heap.state);
        damage.inject.accept(disk.namespace.state);

        assertThat(heap.scans().checkAll())
            .as("%s", damage)
            .isEqualTo(disk.namespace.scans().checkAll())
            .anyMatch(
                found ->
                    found.getCode().equals(damage.code)
                        && found.getInode() == damage.inode
                        && found.getMessage().contains(damage.text));
      }
    }
  }

  /** Each engine scans at its own pace, and the one on disk commits its changes in between. */
  @Test
  void enginesAgreeAtEveryIndexWhateverTheirScansSaw() throws IOException {
    List<Batch> log = new TreeModelTest().batches(1);
    Random random = new Random(1);
    Namespace heap = TestNamespace.empty();
    int compared = 0;
    try (DiskNamespace disk = new DiskNamespace(directory)) {
      for (int index = 1; index <= log.size(); index++) {
        heap.apply(index, log.get(index - 1));
        disk.namespace.apply(index, log.get(index - 1));
        if (index % 20 == 0) {
          DiskNamespace.write(disk.namespace.freeze());
        }
        long scan = index / 100;
        CheckNodeReply one = heap.scans().advance(scan, 1 + random.nextInt(30), () -> false, index);
        CheckNodeReply other = disk.namespace.scans().advance(scan, 9, () -> false, index);
        assertThat(other.getFindingsList()).isEmpty();
        if (one.getDigestsCount() > 0 && other.getDigestsCount() > 0) {
          assertThat(other.getDigestsMap()).as("index %d", index).isEqualTo(one.getDigestsMap());
          compared++;
        }
      }
    }
    assertThat(compared).isGreaterThan(log.size() / 3);
  }

  @Test
  void consistentDifferenceChangesOnlyTheDigestOfItsTable() {
    Namespace other = TestNamespace.empty();
    replay(trees.log, other);
    replace(other.state, trees.inode("/d/f").withMode(0600));
    List.of(other, trees.namespace).forEach(each -> finish(each, 1, 0));

    trees.ok(NO_EFFECT);
    long index = trees.log.size();
    other.apply(index, trees.log.getLast());

    Map<String, Long> right = finish(trees.namespace, 1, index).getDigestsMap();
    assertThat(finish(other, 1, index).getDigestsMap().entrySet())
        .filteredOn(digest -> !digest.getValue().equals(right.get(digest.getKey())))
        .map(Map.Entry::getKey)
        .containsExactly("inodes");
  }

  private static CheckNodeReply finish(Namespace namespace, long scan, long digestsAt) {
    return namespace.scans().advance(scan, Scans.PAGE_ROWS, () -> true, digestsAt);
  }

  @Test
  void damageIsFoundWhileTheDamagedFileChanges() {
    Namespace namespace = TestNamespace.empty();
    replay(trees.log, namespace);
    replace(namespace.state, trees.inode("/d/f").withLinks(3, 0));
    CheckNodeReply reply;
    int index = trees.log.size();
    do {
      Command change = index % 2 == 0 ? link("/d/f", "/d/more") : unlink("/d/more");
      namespace.apply(++index, Batch.newBuilder().addCommands(change).build());
      reply = namespace.scans().advance(1, 1, () -> false, 0);
    } while (!reply.getComplete());

    assertThat(reply.getFindingsList())
        .map(MetadataFinding::getMessage)
        .containsExactly("the link count of inode " + trees.inode("/d/f").id() + " is 1 too high");
  }

  @Test
  void pageIsBoundedInRowsAndInBytes() {
    for (int i = 0; i < 600; i++) {
      trees.ok(put("/" + i, ""), xattr("/" + i, "user.a", "v".repeat(8192)));
    }
    long rows = 0;
    int pages = 0;
    for (CheckNodeReply reply = CheckNodeReply.getDefaultInstance();
        !reply.getComplete();
        pages++) {
      reply = trees.namespace.scans().advance(1, Scans.PAGE_ROWS, () -> false, 0);
      assertThat(reply.getRows() - rows).isLessThanOrEqualTo(Scans.PAGE_ROWS);
      rows = reply.getRows();
    }
    assertThat(pages).isGreaterThan(600 * 8192 / (256 << 10));
  }

  @Test
  void massiveDamageGivesABoundedReport() {
    for (long id = 1000; id < 11_000; id++) {
      addFile(id, 0);
    }

    assertThat(trees.namespace.scans().checkAll())
        .hasSizeLessThanOrEqualTo(102)
        .anyMatch(found -> found.getMessage().startsWith("too many"));
  }

  @Test
  void ownersBeyondTheLimitAreSkippedAndNotReportedAsDamage() {
    for (int id = 1000; id < 34_000; id++) {
      addFile(id, id);
      name(trees.state, Inode.ROOT, "f" + id, id);
    }

    CheckNodeReply reply = finish(trees.namespace, 1, 0);

    assertThat(reply.getFindingsList()).isEmpty();
    assertThat(reply.getSkippedList()).singleElement().asString().contains("first 32768");
  }

  private void addFile(long id, int uid) {
    replace(trees.state, Inode.create(id, new Inode.Draft(FileType.REGULAR, 0, uid, 0), 1, 0));
    trees.state.tree.nextInode = id + 1;
  }

  @Test
  void scanIsDroppedWhenIdleReplacedOrOutdated() throws IOException {
    Namespace namespace = TestNamespace.empty();
    Batch.Builder batch = Batch.newBuilder().setTimeMs(1).addCommands(NO_EFFECT);
    assertThat(finish(namespace, 0, 0).getStarted()).isTrue();
    namespace.apply(1, batch.setElapsedMs(10 * Scans.IDLE_MS_MAX).build());
    namespace.apply(2, batch.setElapsedMs(Scans.IDLE_MS_MAX).build());
    assertThat(finish(namespace, 0, 0).getStarted()).isFalse();
    namespace.apply(3, batch.setElapsedMs(1).build());
    namespace.apply(4, batch.setElapsedMs(Scans.IDLE_MS_MAX + 1).build());
    assertThat(finish(namespace, 0, 0).getStarted()).isTrue();

    for (int scan = 1; scan <= Scans.SCANS_MAX; scan++) {
      finish(namespace, scan, 0);
    }
    assertThat(finish(namespace, 1, 0).getStarted()).isFalse();
    assertThat(finish(namespace, 0, 0).getStarted()).isTrue();

    namespace.restore(new ByteArrayInputStream(DiskNamespace.write(namespace.freeze())));
    assertThat(finish(namespace, 0, 0).getStarted()).isTrue();
  }
}
