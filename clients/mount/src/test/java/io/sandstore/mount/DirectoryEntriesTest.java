package io.sandstore.mount;

import static io.sandstore.mount.DirectoryEntries.FIRST_WAIT;
import static io.sandstore.mount.DirectoryEntries.LOCKED_WAIT;
import static io.sandstore.mount.DirectoryEntries.UNLOCKED_WAIT;
import static org.assertj.core.api.Assertions.assertThat;

import io.sandstore.host.Clock;
import io.sandstore.mount.DirectoryEntries.Entry;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeoutException;
import java.util.function.LongSupplier;
import org.junit.jupiter.api.Test;

class DirectoryEntriesTest {

  private static final int PID = 7;
  private static final Entry A = new Entry(2, "x");
  private static final Entry B = new Entry(3, "x");
  private static final Entry C = new Entry(4, "x");

  /** Its drops do not finish until the test says so. */
  private static final class Kernel implements KernelNotifier, Clock {
    final List<Entry> dropped = new ArrayList<>();
    final CompletableFuture<Void> unlocked = new CompletableFuture<>();
    final List<Duration> waits = new ArrayList<>();
    long now;

    @Override
    public CompletableFuture<Void> dropEntry(long parent, String name) {
      dropped.add(new Entry(parent, name));
      return unlocked;
    }

    @Override
    public <T> T await(CompletableFuture<T> future, Duration limit) throws TimeoutException {
      waits.add(limit);
      throw new TimeoutException();
    }

    @Override
    public boolean invalidateAttributes(long node) {
      return true;
    }

    @Override
    public void dropPages(long node, LongSupplier minimumSize) {}

    @Override
    public long nanos() {
      return now;
    }

    @Override
    public long millis() {
      return 0;
    }

    @Override
    public void sleep(Duration time) {}
  }

  private final Kernel kernel = new Kernel();
  private final DirectoryEntries entries =
      new DirectoryEntries(new NodeIds(0), kernel, kernel, Optional.empty());

  @Test
  void ownRenamesAndNewNamesInOneParentDropNothing() {
    entries.found(A, 10, PID);
    entries.found(C, 11, PID);
    entries.renamed(A, B, false);
    entries.renamed(B, C, true);
    entries.found(B, 11, PID);
    entries.found(C, 10, PID);
    entries.found(new Entry(C.parent(), "y"), 10, PID);
    assertThat(kernel.dropped).isEmpty();
  }

  @Test
  void entryThatNowNamesAnotherDirectoryStays() {
    entries.found(A, 10, PID);
    entries.found(A, 11, PID);
    entries.found(B, 10, PID);
    assertThat(kernel.dropped).isEmpty();
  }

  @Test
  void onlyTheCallerOfAMovedDirectoryWaitsInOtherLookups() {
    entries.found(A, 10, PID);
    entries.found(B, 10, PID);
    entries.found(C, 11, PID + 1);
    assertThat(kernel.waits).containsExactly(FIRST_WAIT);
    entries.found(C, 11, PID);
    kernel.unlocked.complete(null);
    entries.found(C, 11, PID);
    assertThat(kernel.waits).containsExactly(FIRST_WAIT, UNLOCKED_WAIT);
  }

  @Test
  void renameIntoTheOldParentWaitsOnlyBriefly() {
    entries.found(A, 10, PID);
    entries.found(B, 10, PID);
    entries.found(new Entry(A.parent(), "target"), 11, PID);
    assertThat(kernel.waits).containsExactly(FIRST_WAIT, FIRST_WAIT);
  }

  @Test
  void allWaitsForADropShareOneDeadline() {
    entries.found(A, 10, PID);
    entries.found(B, 10, PID);
    kernel.now = UNLOCKED_WAIT.minusSeconds(1).toNanos();
    entries.found(C, 11, PID);
    kernel.now = UNLOCKED_WAIT.plusSeconds(1).toNanos();
    entries.found(B, 10, PID);
    assertThat(kernel.waits).containsExactly(FIRST_WAIT, Duration.ofSeconds(1), Duration.ZERO);
  }

  @Test
  void everyCallerOfAMovedDirectoryWaitsLongestWhereItHoldsNoLock() {
    entries.found(A, 10, PID);
    entries.found(B, 10, PID);
    entries.found(B, 10, PID);
    entries.found(B, 10, PID + 1);
    entries.found(C, 11, PID + 1);
    assertThat(kernel.waits).containsExactly(FIRST_WAIT, LOCKED_WAIT, LOCKED_WAIT, UNLOCKED_WAIT);
    assertThat(kernel.dropped).containsExactly(A);
  }

  @Test
  void forgetsTheLeastRecentlyUsedEntryAtTheBound() {
    for (int i = 0; i <= DirectoryEntries.ENTRIES_MAX; i++) {
      entries.found(new Entry(2, "d" + i), 100 + i, PID);
    }
    entries.found(B, 101, PID);
    entries.found(C, 100, PID);
    assertThat(kernel.dropped).containsExactly(new Entry(2, "d1"));
  }
}
