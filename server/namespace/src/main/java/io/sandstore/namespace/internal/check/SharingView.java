package io.sandstore.namespace.internal.check;

import io.sandstore.namespace.internal.state.ExtentGenerations;
import io.sandstore.namespace.internal.state.NamespaceState;
import io.sandstore.namespace.internal.table.Keys;
import java.util.concurrent.locks.Lock;
import java.util.function.Supplier;

/** Tells background rewrites which extents snapshots and other files may share. Thread-safe. */
public final class SharingView {
  private final NamespaceState state;
  private final Lock lock;

  SharingView(NamespaceState state, Lock lock) {
    this.state = state;
    this.lock = lock;
  }

  /** See {@link ExtentGenerations}. */
  public long generation(Keys.Offset at) {
    return reading(() -> state.extents.generations.of(at));
  }

  public long savedRows() {
    return reading(() -> state.history.saved.rows.size());
  }

  /** Returns false if no two extents refer to the same byte of a block. */
  public boolean mayBeCopied(long id) {
    return reading(
        () -> {
          Keys.Block block =
              state.blocks.copied.mayContain(id) ? state.blocks.blocks.get(id) : null;
          return block != null && block.references() > 1;
        });
  }

  /** Returns a number for {@link #isUntouchedSince}. */
  public long copyVersion() {
    return reading(() -> state.blocks.copied.version());
  }

  /** Returns true if an extent is still live, and its block was not copied since a version. */
  public boolean isUntouchedSince(Keys.Offset at, Keys.Run run, long copyVersion) {
    return reading(
        () ->
            !state.blocks.copied.mayHaveAddedSince(run.block(), copyVersion)
                && run.equals(state.extents.runs.get(at)));
  }

  private <T> T reading(Supplier<T> read) {
    lock.lock();
    try {
      return read.get();
    } finally {
      lock.unlock();
    }
  }
}
