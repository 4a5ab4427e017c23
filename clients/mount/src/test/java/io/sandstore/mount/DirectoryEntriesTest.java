package io.sandstore.mount;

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
    int waits;

    @Override
    public CompletableFuture<Void> dropEntry(long parent, String name) {
      dropped.add(new Entry(parent, name));
      return unlocked;
    }

    @Override
    public <T> T await(CompletableFuture<T> future, Duration limit) throws TimeoutException {
      waits++;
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
      return 0;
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
  void onlyTheThreadThatStartedADropWaitsForIt() {
    entries.found(A, 10, PID);
    entries.found(B, 10, PID);
    entries.found(C, 11, PID + 1);
    assertThat(kernel.waits).isEqualTo(1);
    entries.found(C, 11, PID);
    kernel.unlocked.complete(null);
    entries.found(C, 11, PID);
    assertThat(kernel.waits).isEqualTo(2);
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
