package io.sandstore.replication;

import io.sandstore.wire.Batch;
import io.sandstore.wire.Command;
import io.sandstore.wire.Configuration;
import io.sandstore.wire.Outcome;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.util.List;
import java.util.function.Consumer;

/**
 * What the log drives. Called by one thread, in the order of the log, on every member alike: the
 * same entries must lead to the same state and the same outcomes.
 */
public interface StateMachine {

  /** Applies commands; one outcome for each. */
  List<Outcome> apply(long index, Batch batch);

  /** Applies commands, and passes on their outcomes before any work that they do not depend on. */
  default void apply(long index, Batch batch, Consumer<List<Outcome>> onApplied) {
    onApplied.accept(apply(index, batch));
  }

  /**
   * What a restart has to do for commands that were just applied, beside reading them: as many
   * bytes of log as take that long to read.
   */
  default long effort(int commands) {
    return 0;
  }

  /**
   * Returns the cluster's feature level as of the last applied entry, which limits the {@link
   * Format formats} that the log may write. The default allows all of them. Thread-safe.
   */
  default int featureLevel() {
    return Integer.MAX_VALUE;
  }

  /** The members from here on. */
  void configure(Configuration configuration);

  /** Starts over from a snapshot that another call of {@link Frozen#writeTo} wrote. */
  void restore(InputStream snapshot) throws IOException;

  /**
   * Makes durable what applied entries left outside of snapshots. Other threads apply.
   *
   * @throws io.sandstore.host.NoRoomException if some of it waits for room on the disk
   */
  void force() throws IOException;

  /** Captures the state as it is now, cheaply: it is written out while more is applied. */
  Frozen freeze();

  /**
   * Returns true if most of the state is on disk. Then any command may be slow, changes take memory
   * until the next snapshot, and another member can use a snapshot only after {@link #export}.
   */
  default boolean isOnDisk() {
    return false;
  }

  /** Returns true if the last snapshot was converted on loading, so that a new one is due now. */
  default boolean wantsSnapshot() {
    return false;
  }

  /** Copies a local snapshot, together with the files that it refers to. Thread-safe. */
  default void export(InputStream snapshot, OutputStream out) throws IOException {
    snapshot.transferTo(out);
  }

  /** About how many bytes of memory the state takes. */
  default long bytes() {
    return 0;
  }

  /** Returns the memory in bytes that a snapshot would release. */
  default long unwrittenBytes() {
    return 0;
  }

  /** Returns true if applying a command may take longer than a heartbeat, however small it is. */
  default boolean isSlow(Command command) {
    return false;
  }

  /** Returns the most memory in bytes that applying a command takes; 0 if it only frees some. */
  default long growth(Command command) {
    return 0;
  }

  /** So much at most the bytes take that come with a command and lie outside of the state. */
  default long brings(Command command) {
    return 0;
  }

  /** Bytes of that for which there is room, whatever else is written. Any thread may ask. */
  default long room() {
    return Long.MAX_VALUE;
  }

  /** The state at one moment. */
  interface Frozen extends AutoCloseable {

    /**
     * Writes it all, and makes durable whatever lives outside the snapshot. Other threads apply.
     */
    void writeTo(OutputStream out) throws IOException;

    /** Tells that the written snapshot is durable and has replaced the previous one. */
    default void published() throws IOException {}

    /** Lets go of it; whoever is writing it out fails. */
    @Override
    void close();
  }
}
