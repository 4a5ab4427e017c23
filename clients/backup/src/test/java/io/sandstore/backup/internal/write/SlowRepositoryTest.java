package io.sandstore.backup.internal.write;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.sandstore.backup.BackupPlace;
import io.sandstore.backup.Backups;
import io.sandstore.backup.MemoryPlace;
import io.sandstore.backup.Progress;
import io.sandstore.backup.Prune;
import io.sandstore.backup.RepositoryUnavailableException;
import io.sandstore.backup.Retention;
import io.sandstore.backup.WaitingPlace;
import io.sandstore.backup.internal.format.BackupFiles;
import io.sandstore.backup.internal.format.Catalog;
import io.sandstore.backup.internal.format.Entry;
import io.sandstore.backup.internal.format.Pages;
import io.sandstore.backup.internal.format.StoredRange;
import io.sandstore.backup.internal.format.TreePath;
import io.sandstore.host.internal.IoCall;
import io.sandstore.host.jvm.JvmClock;
import io.sandstore.host.jvm.JvmThreads;
import io.sandstore.task.internal.Parallel;
import io.sandstore.wire.Attributes;
import io.sandstore.wire.BackupTree;
import io.sandstore.wire.DirectoryEntry;
import io.sandstore.wire.TreeRecord;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.NavigableMap;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.locks.LockSupport;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** Counts the requests that wait for each other in a repository behind a slow link. */
class SlowRepositoryTest {

  private static final int BACKUPS = Integer.getInteger("backup.count", 64);
  private static final int PARALLEL = 16;
  private static final Retention LAST = new Retention(1, 0, 0, 0, 0, 0, Duration.ZERO);

  private final MemoryPlace store = new MemoryPlace();
  private final Random random = new Random(1);
  private final AtomicInteger inSeries = new AtomicInteger();
  private final AtomicInteger failedRequests = new AtomicInteger();
  private boolean failsFromFirstRead;
  private volatile boolean down;

  private final class SlowPlace implements BackupPlace {
    private <T> T request(IoCall<T> action) throws IOException {
      if (down) {
        failedRequests.incrementAndGet();
        throw new RepositoryUnavailableException(new IOException("no response"));
      }
      int position = inSeries.get() + 1;
      LockSupport.parkNanos(Duration.ofMillis(4).toNanos());
      inSeries.accumulateAndGet(position, Math::max);
      synchronized (store) {
        return action.run();
      }
    }

    @Override
    public NavigableMap<String, Long> list(String folder) throws IOException {
      return request(() -> store.list(folder));
    }

    @Override
    public void put(String name, byte[] bytes, int length) throws IOException {
      request(
          () -> {
            store.put(name, bytes, length);
            return true;
          });
    }

    @Override
    public byte[] read(String name, long offset, int length) throws IOException {
      down = failsFromFirstRead;
      return request(() -> store.read(name, offset, length));
    }

    @Override
    public boolean supportsDelete() {
      return true;
    }

    @Override
    public void delete(String name) throws IOException {
      request(() -> store.files.remove(name) != null);
    }
  }

  /** Returns a writer that stores each range as a file. */
  private PackWriter writer(String folder) {
    return new PackWriter(
        "cluster",
        1,
        () -> BackupFiles.name(folder, Instant.EPOCH, random) + "-00000000",
        (name, bytes, length, _) -> store.put(name, bytes, length));
  }

  @BeforeEach
  void writeBackupsThatShareNothing() throws IOException {
    DirectoryEntry file =
        DirectoryEntry.newBuilder()
            .setName("file")
            .setAttributes(Attributes.newBuilder().setSize(10))
            .build();
    for (int i = 1; i <= BACKUPS; i++) {
      StoredRange data = writer("packs").add(i, new LiveBlock.Range(i, 0, 10), new byte[10]);
      PageWriter pages = new PageWriter(writer("pages"), new TreePath("/"));
      pages.add(new Entry(file, List.of(new Entry.Piece(0, 10, data, 0))), null);
      Entry top = pages.finish(DirectoryEntry.getDefaultInstance());
      BackupTree.Builder tree = BackupTree.newBuilder().setTop(Pages.ofEntries(List.of(top)));
      tree.setTimeMs(i).setSnapshot(TreeRecord.getDefaultInstance());
      String name = BackupFiles.name("trees", Instant.ofEpochMilli(i), random);
      Catalog.add(store, BackupFiles.nameOf(name), tree.build());
    }
  }

  @Test
  void listingOverlapsTheTwoReadsOfEachManifest() throws Exception {
    assertThat(Backups.list(new SlowPlace(), PARALLEL, _ -> {}))
        .hasSize(BACKUPS)
        .isEqualTo(Backups.list(store));
    assertThat(inSeries.get()).isLessThan(BACKUPS);
  }

  @Test
  void resumedBackupOverlapsTheTwoReadsOfEachIndex() throws Exception {
    try (ReusableRanges reusable = new ReusableRanges(new SlowPlace(), "cluster")) {
      reusable.addPacks(
          store.list("packs"), List.of(), _ -> false, new Parallel(new JvmThreads(), PARALLEL));
      assertThat(reusable.packs()).hasSize(BACKUPS);
    }
    assertThat(inSeries.get()).isLessThan(BACKUPS);
  }

  @Test
  void pruneOverlapsTheFourteenRequestsOfEachBackup() throws Exception {
    new Prune(new SlowPlace(), () -> Instant.ofEpochSecond(100_000), random, PARALLEL)
        .run(LAST, Set.of(), Set.of());
    assertThat(store.list("packs")).hasSize(1);
    assertThat(store.list("locks")).isEmpty();
    assertThat(Backups.verify(store, Progress.NONE).restorable()).isOne();
    assertThat(inSeries.get()).isLessThan(5 * BACKUPS);
  }

  /** The names of these packs show a lock, but their indexes let release 0.4.0 reuse them. */
  @Test
  void packsWithoutTheLabelStayIfAClientWithoutLocksUsesTheRepository() throws Exception {
    store.put(BackupFiles.name("packs", Instant.EPOCH, random), new byte[1], 1);
    Prune prune = new Prune(new SlowPlace(), () -> Instant.ofEpochSecond(100), random, PARALLEL);
    assertThat(prune.run(LAST, Set.of(), Set.of()).postponed()).isTrue();
    assertThat(store.list("packs")).hasSize(BACKUPS + 1);
    assertThat(store.list("pages")).hasSize(BACKUPS);
    prune.run(LAST, Set.of(), Set.of(Prune.Option.ASSUME_IDLE));
    assertThat(store.list("packs")).hasSize(1);
  }

  @Test
  void interruptDuringAnOutageEndsTheWaitsOfWorkersAndOfTheCleanup() {
    failsFromFirstRead = true;
    Thread caller = Thread.currentThread();
    BackupPlace place =
        new WaitingPlace(
            new SlowPlace(), new JvmClock(), Duration.ofSeconds(20), _ -> caller.interrupt());
    Prune prune = new Prune(place, () -> Instant.ofEpochSecond(100), random, 2);
    assertThatThrownBy(() -> prune.run(LAST, Set.of(), Set.of()))
        .isInstanceOf(InterruptedException.class);
    assertThat(failedRequests.get()).as("a full wait sends 20 probes").isLessThan(20);
  }
}
