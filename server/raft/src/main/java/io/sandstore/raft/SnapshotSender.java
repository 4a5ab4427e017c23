package io.sandstore.raft;

import io.sandstore.replication.CorruptLogException;
import io.sandstore.replication.StateMachine;
import io.sandstore.rpc.LostException;
import io.sandstore.wire.SnapshotChunk;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.Optional;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.BooleanSupplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Sends the newest snapshot to a member, piece by piece, from where the member has it. The file is
 * read and checked as a whole before the first byte leaves: sent damaged, it would be refused at
 * its end, again and again.
 */
final class SnapshotSender {

  private static final Logger log = LoggerFactory.getLogger(SnapshotSender.class);

  /** Takes a new snapshot and waits until it is durable. */
  @FunctionalInterface
  interface Renewal {
    void renew(String why) throws IOException, InterruptedException;
  }

  private final SnapshotStore snapshots;
  private final Optional<StateMachine> onDisk;
  private final Transport transport;
  private final Renewal renewal;
  private final ReentrantLock exporting = new ReentrantLock();
  private final long self;
  private final int pieceBytes;

  /**
   * If the state is on disk, each member gets a temporary copy of the snapshot that includes it.
   */
  SnapshotSender(
      SnapshotStore snapshots,
      Optional<StateMachine> onDisk,
      Transport transport,
      Renewal renewal,
      long self,
      int pieceBytes) {
    this.onDisk = onDisk;
    this.snapshots = snapshots;
    this.transport = transport;
    this.renewal = renewal;
    this.self = self;
    this.pieceBytes = pieceBytes;
  }

  /**
   * Returns the index of the snapshot when the member has all of it.
   *
   * @param wanted asked between two pieces
   * @throws IOException if the member refuses it or is silent, or no snapshot here is intact
   */
  long send(String name, long to, long term, BooleanSupplier wanted)
      throws IOException, InterruptedException {
    try {
      return sendNewest(name, to, term, wanted);
    } catch (CorruptLogException damaged) {
      renewal.renew(String.valueOf(damaged.getMessage()));
      return sendNewest(name, to, term, wanted);
    }
  }

  private long sendNewest(String name, long to, long term, BooleanSupplier wanted)
      throws IOException, InterruptedException {
    SnapshotStore.Stored stored = snapshots.newest().orElseThrow();
    SnapshotChunk header =
        SnapshotChunk.newBuilder()
            .setFrom(self)
            .setTo(to)
            .setTerm(term)
            .setIndex(stored.index())
            .setOnDisk(onDisk.isPresent())
            .build();
    if (onDisk.isEmpty()) {
      return sendFile(stored.path(), name, header, wanted);
    }
    // Probe first: an export is too expensive to repeat for a member that is down.
    var _ = transport.sendChunk(name, header, ByteBuffer.allocate(0));
    String path = SnapshotStore.temporary("export-" + Long.toHexString(to));
    try {
      export(onDisk.get(), stored.path(), path);
      return sendFile(path, name, header, wanted);
    } finally {
      snapshots.discard(path);
    }
  }

  private void export(StateMachine machine, String from, String to) throws IOException {
    exporting.lock(); // One at a time, so that each sees how much space is left.

    try (SnapshotStore.Reader reader = snapshots.read(from);
        SnapshotStore.Writer writer = snapshots.write(to, reader.meta(), machine.featureLevel())) {
      machine.export(reader, writer);
      writer.finish();
    } finally {
      exporting.unlock();
    }
  }

  private long sendFile(String path, String name, SnapshotChunk header, BooleanSupplier wanted)
      throws IOException, InterruptedException {
    try (SnapshotStore.Reader file = snapshots.read(path)) {
      int crc = file.verify();
      SnapshotChunk.Builder piece = header.toBuilder().setSize(file.size()).setCrc(crc);
      long next = transport.sendChunk(name, piece.build(), ByteBuffer.allocate(0));
      log.info(
          "sending the snapshot at index {} to {}, starting at byte {}",
          header.getIndex(),
          name,
          next);
      while (next < file.size()) {
        if (!wanted.getAsBoolean()) {
          throw new LostException("this node is no longer the leader");
        }
        ByteBuffer bytes = file.at(next, (int) Math.min(pieceBytes, file.size() - next));
        long end = next + bytes.remaining();
        piece.setOffset(next).setLast(end == file.size());
        next = transport.sendChunk(name, piece.build(), bytes);
        if (next != end) {
          throw new LostException("the receiver expects the snapshot from byte " + next);
        }
      }
      return header.getIndex();
    }
  }
}
