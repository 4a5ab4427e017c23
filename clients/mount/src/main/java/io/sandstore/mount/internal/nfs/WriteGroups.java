package io.sandstore.mount.internal.nfs;

import io.sandstore.host.internal.ScopedLock;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.Deque;
import java.util.List;
import java.util.concurrent.locks.Condition;
import org.jspecify.annotations.Nullable;

/**
 * Group commit for the writes to one file. Those that arrive while a group is being stored form the
 * next group. Thread-safe.
 */
final class WriteGroups {

  /** Half of what macOS has in flight, so that it sends one group while another is stored. */
  static final int GROUP_BYTES_MAX = 16 << 20;

  record Write(ByteBuffer data, long offset) {}

  interface Store {
    /** Stores writes, which are sorted by offset so that they do not fragment the file. */
    void store(List<Write> group) throws IOException;
  }

  private static final class Call {
    final Write write;
    boolean done;
    @Nullable IOException failure;

    Call(Write write) {
      this.write = write;
    }
  }

  private final Store store;
  private final ScopedLock lock = new ScopedLock();
  private final Condition groupEnded = lock.newCondition();

  // Guarded by the lock. The limit on calls in flight bounds the queue.
  private final Deque<Call> waiting = new ArrayDeque<>();
  private boolean storing;

  WriteGroups(Store store) {
    this.store = store;
  }

  /** Returns when the write is stored. A group's failure is thrown for each of its writes. */
  void write(ByteBuffer data, long offset) throws IOException {
    Call own = new Call(new Write(data, offset));
    try (var _ = lock.hold()) {
      waiting.add(own);
    }
    for (List<Call> group = awaitTurn(own); !group.isEmpty(); group = awaitTurn(own)) {
      run(group);
    }
    if (own.failure != null) {
      throw own.failure;
    }
  }

  /** Returns the group that this thread must store, which is empty once its own call is done. */
  private List<Call> awaitTurn(Call own) {
    try (var _ = lock.hold()) {
      while (storing && !own.done) {
        groupEnded.awaitUninterruptibly();
      }
      if (own.done) {
        return List.of();
      }
      List<Call> group = new ArrayList<>();
      int bytes = 0;
      while (!waiting.isEmpty() && bytes < GROUP_BYTES_MAX) {
        group.add(waiting.remove());
        bytes += group.getLast().write.data().remaining();
      }
      storing = true;
      return group;
    }
  }

  private void run(List<Call> group) {
    try {
      store.store(
          group.stream()
              .map(call -> call.write)
              .sorted(Comparator.comparingLong(Write::offset))
              .toList());
      end(group, null);
    } catch (IOException e) {
      end(group, e);
    } catch (RuntimeException | Error e) {
      end(group, new IOException(e));
      throw e;
    }
  }

  private void end(List<Call> group, @Nullable IOException failure) {
    try (var _ = lock.hold()) {
      for (Call call : group) {
        call.failure = failure;
        call.done = true;
      }
      storing = false;
      groupEnded.signalAll();
    }
  }
}
