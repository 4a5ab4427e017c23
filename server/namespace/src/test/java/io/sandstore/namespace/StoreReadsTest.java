package io.sandstore.namespace;

import static io.sandstore.namespace.TestTrees.command;
import static io.sandstore.namespace.TestTrees.deleteSnapshot;
import static io.sandstore.namespace.TestTrees.deleteTree;
import static io.sandstore.namespace.TestTrees.mkdir;
import static io.sandstore.namespace.TestTrees.promote;
import static io.sandstore.namespace.TestTrees.put;
import static io.sandstore.namespace.TestTrees.rename;
import static io.sandstore.namespace.TestTrees.restore;
import static io.sandstore.namespace.TestTrees.snapshot;
import static org.assertj.core.api.Assertions.assertThat;

import io.sandstore.namespace.internal.command.AffectedRows;
import io.sandstore.namespace.internal.command.Operations;
import io.sandstore.wire.Command;
import io.sandstore.wire.Outcome;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.nio.file.Path;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Counts the reads from RocksDB for which other commands wait, and compares with the heap. */
class StoreReadsTest {
  private static final int FILES = Integer.getInteger("reads.files", 3000);
  private static final int PER_DIRECTORY = 100;

  private final TestNamespace heap = new TestNamespace();
  private final AtomicInteger reads = new AtomicInteger();
  private DiskNamespace disk;

  @TempDir Path directory;

  @BeforeEach
  void open() throws IOException {
    disk = new DiskNamespace(directory, store -> DiskTableTest.counting(store, reads));
    apply(mkdir("/d"));
  }

  @AfterEach
  void close() {
    disk.close();
  }

  @Test
  void trimReadsTheRowsOfALargeDirectoryInRuns() throws IOException {
    deleteSnapshotWithSavedNames();

    while (disk.namespace.anySnapshotToTrim()) {
      apply(command("reap_orphans { snapshots: true }"));
      assertThat(reads).hasValueLessThan(2048 / 8);
    }

    assertThat(disk.namespace.digest()).isEqualTo(heap.namespace.digest());
    assertThat(disk.namespace.state.history.saved.index.size())
        .isGreaterThanOrEqualTo(FILES)
        .isEqualTo(heap.namespace.state.history.saved.index.size());
  }

  @Test
  void smallTrimStepReleases256RowsAlsoAfterARestart() throws IOException {
    deleteSnapshotWithSavedNames();
    long rows = heap.namespace.state.history.saved.index.size();

    long steps = 0;
    while (disk.namespace.anySnapshotToTrim()) {
      apply(command("reap_orphans { snapshots: true small_step: true }"));
      assertThat(reads).hasValueLessThan(256 / 8);
      if (++steps == 3) {
        reload();
      }
    }

    assertThat(steps).isEqualTo(rows / 256 + 1);
    assertThat(disk.namespace.digest()).isEqualTo(heap.namespace.digest());
  }

  @Test
  void restartedNodeTrimsTheSameRowsAndPinsInEachStep() throws IOException {
    for (int i = 0; i < FILES / 10; i++) {
      apply(put("/d/" + i, "x"));
    }
    apply(snapshot("/d", "older"));
    apply(snapshot("/d", "newer"));
    for (int i = 0; i < FILES / 10; i++) {
      apply(rename("/d/" + i, "/" + i));
    }
    apply(deleteSnapshot("/d", "newer"));

    for (int step = 0; heap.namespace.anySnapshotToTrim(); step++) {
      apply(command("reap_orphans { snapshots: true small_step: true }"));
      apply(step == 2 ? deleteSnapshot("/d", "older") : rename("/" + step, "/d/" + step));
      reload();
      assertThat(disk.namespace.digest()).isEqualTo(heap.namespace.digest());
    }

    assertThat(disk.namespace.state.history.saved.index.size()).isZero();
  }

  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void admissionLoadsTheRowsOfAPromotionOrRestore(boolean promotes) throws IOException {
    Command replace = changeOneFilePerDirectory(promotes);

    assertThat(disk.namespace.admission().affectedBytes(replace)).isPositive();
    apply(replace);

    assertThat(reads).hasValueLessThan(FILES / PER_DIRECTORY);
    assertThat(disk.namespace.digest()).isEqualTo(heap.namespace.digest());
  }

  @Test
  void comparingAFileWithItsSnapshotReadsNoExtentsUntilTheyChange() throws IOException {
    apply(put("/d/f", "x"));
    apply(snapshot("/d", "s"));
    apply(rename("/d/f", "/d/g"));
    reload();
    var state = disk.namespace.state;
    long live = heap.namespace.state.tree.child(parent(), "g").orElseThrow().id();
    long saved = state.history.inSnapshot(state.copies.live.firstKey(), live);
    reads.set(0);

    assertThat(state.extents.areEqual(saved, live)).isTrue();
    assertThat(reads).hasValue(0); // The file's saved rows are one page, which is loaded.

    apply(command("set_attributes { inode: %d size: 0 }", live));
    assertThat(state.extents.areEqual(saved, live)).isFalse();
  }

  private long parent() {
    return heap.namespace.state.tree.child(1, "d").orElseThrow().id();
  }

  @Test
  void admissionPausesEvery128NamesAndSurvivesTheDeletionOfItsTree() {
    for (int i = 0; i < 256; i++) {
      apply(mkdir("/d/" + i));
    }
    apply(snapshot("/d", "s"));
    for (int i = 0; i < 256; i++) {
      apply(put("/d/" + i + "/new", "x"));
    }
    Command restore = restore("/d", "s");
    AffectedRows.Estimate estimate = Operations.of(restore).affectedRows(true);
    AtomicInteger pauses = new AtomicInteger();
    Runnable pause =
        () -> {
          if (pauses.incrementAndGet() == 3) {
            apply(deleteSnapshot("/d", "s"));
            apply(deleteTree("/d"));
            apply(command("reap_orphans { snapshots: true }"));
          }
        };

    long bytes = AffectedRows.heapBytes(disk.namespace.state, true, restore, estimate, pause);

    assertThat(bytes).isPositive();
    assertThat(pauses).hasValue(3); // The complete walk has four.
  }

  private void deleteSnapshotWithSavedNames() throws IOException {
    apply(snapshot("/d", "older"));
    apply(snapshot("/d", "newer"));
    for (int i = 0; i < FILES; i++) {
      apply(put("/d/" + i, "x"));
    }
    apply(deleteSnapshot("/d", "newer"));
    reload();
  }

  private Command changeOneFilePerDirectory(boolean inClone) throws IOException {
    for (int i = 0; i < FILES; i++) {
      if (i % PER_DIRECTORY == 0) {
        apply(mkdir("/d/" + i / PER_DIRECTORY));
      }
      apply(put("/d/%d/%d".formatted(i / PER_DIRECTORY, i % PER_DIRECTORY), "x"));
    }
    if (inClone) {
      cloneInSteps();
    } else {
      apply(snapshot("/d", "s"));
    }
    for (int i = 0; i < FILES / PER_DIRECTORY; i++) {
      apply(put((inClone ? "/clone/" : "/d/") + i + "/50", "changed"));
    }
    reload();
    return inClone ? promote("/clone", "/d", false) : restore("/d", "s");
  }

  /** Clones as a client does. Without steps there is no base, so a promotion hashes the source. */
  private void cloneInSteps() {
    String target = "target { path: '/clone' }";
    long root =
        apply(command("clone_tree { source { path: '/d' } %s in_steps: true }", target)).getValue();
    boolean more = true;
    while (more) {
      more = apply(command("continue_clone { root: %d }", root)).getValue() != 0;
    }
    apply(command("continue_clone { root: %d %s }", root, target));
  }

  /** Moves all rows to the store and empties the caches. */
  private void reload() throws IOException {
    disk.namespace.restore(new ByteArrayInputStream(DiskNamespace.write(disk.namespace.freeze())));
  }

  /** Applies a command to both engines, and leaves its number of reads in {@link #reads}. */
  private Outcome apply(Command command) {
    Outcome outcome = heap.apply(command.toBuilder());
    assertThat(outcome.getFault().getMessage()).isEmpty();
    reads.set(0);
    assertThat(disk.namespace.apply(heap.log.size(), heap.log.getLast())).containsExactly(outcome);
    return outcome;
  }
}
