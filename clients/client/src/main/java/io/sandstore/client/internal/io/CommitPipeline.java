package io.sandstore.client.internal.io;

import io.sandstore.host.Host;
import io.sandstore.rpc.PosixException;
import io.sandstore.wire.Command;
import io.sandstore.wire.Errno;
import io.sandstore.wire.Outcome;
import io.sandstore.wire.Write;
import java.io.IOException;
import org.jspecify.annotations.Nullable;

/**
 * Commits the writes of one open file in order. While the file is being written, its uploaded
 * blocks are committed in the background, as many per command as are ready.
 *
 * <p>At most one command is in flight, and the next starts only after a caller has collected its
 * success, so no data is committed after a failure. Blocks count as pending until then.
 *
 * <p>The caller must hold the file's lock, and must call {@link #discard} after any exception.
 */
final class CommitPipeline {

  /** A file with fewer blocks needs only the commit of its flush. */
  private static final int STREAM_BLOCKS_MIN = 4;

  /** A writer waits for a commit once this many upload windows of blocks are pending. */
  private static final int PENDING_WINDOWS_MAX = 2;

  private record InFlight(Write write, long bytes, BackgroundCommit commit) {}

  private final Host host;
  private final BlockUploads uploads;
  private final WriteCommitter committer;
  private final WriteLoss loss;
  private final AppendPosition position;
  private final long inode;
  private final boolean append;
  private @Nullable InFlight inFlight;

  CommitPipeline(
      Host host,
      BlockUploads uploads,
      WriteCommitter committer,
      WriteLoss loss,
      AppendPosition position,
      long inode,
      boolean append) {
    this.host = host;
    this.uploads = uploads;
    this.committer = committer;
    this.loss = loss;
    this.position = position;
    this.inode = inode;
    this.append = append;
  }

  Write.Builder newWrite() {
    return Write.newBuilder().setInode(inode).setAppend(append);
  }

  int pendingBlocks() {
    return uploads.count();
  }

  /** Waits until another block may be uploaded, and starts to commit those that are ready. */
  void advance() throws IOException {
    try {
      uploads.awaitWindow();
    } catch (PosixException e) {
      if (e.errno() == Errno.ENOSPC) {
        commitBlocks(uploads.countStored()); // The file keeps what did fit.
      }
      throw e;
    }
    if (hasOutcome()) {
      collect();
    }
    commitAtLeast(uploads.count() - PENDING_WINDOWS_MAX * uploads.window() + 1);
    if (inFlight == null && uploads.count() >= Math.min(STREAM_BLOCKS_MIN, uploads.window())) {
      start(uploads.await(uploads.countStored()));
    }
  }

  private void start(int blocks) {
    if (blocks > 0) {
      Write.Builder write = newWrite();
      long bytes = uploads.describe(blocks, write);
      BackgroundCommit commit =
          committer.start(host, Command.newBuilder().setWrite(write), bytes, loss);
      inFlight = new InFlight(write.build(), bytes, commit);
    }
  }

  /** Returns true if a background commit has ended, so that {@link #collect} does not wait. */
  boolean hasOutcome() {
    return inFlight != null && inFlight.commit.isDone();
  }

  /** Waits for the background commit, if any, and returns the number of its blocks. */
  int collect() throws IOException {
    InFlight sent = inFlight;
    if (sent == null) {
      return 0;
    }
    committed(sent.commit.await(), sent.bytes);
    inFlight = null;
    uploads.remove(sent.write);
    return sent.write.getExtentsCount();
  }

  /** Like {@link #commitBlocks}, but a command that is needed takes all blocks that are ready. */
  void commitAtLeast(int count) throws IOException {
    if (count > 0 && uploads.await(count - collect()) > 0) {
      commitBlocks(uploads.countStored());
    }
  }

  /** Waits for the {@code count} oldest uploads and commits the complete records among them. */
  void commitBlocks(int count) throws IOException {
    int left = count <= 0 ? 0 : uploads.await(count - collect());
    while (left > 0) {
      Write.Builder builder = newWrite();
      long bytes = uploads.describe(left, builder);
      Write write = builder.build();
      try {
        commit(write, bytes);
      } finally {
        uploads.remove(write);
      }
      left -= write.getExtentsCount();
    }
  }

  /** Commits the oldest unflushed bytes on the calling thread. */
  void commit(Write write, long bytes) throws IOException {
    assert inFlight == null : "commands in flight together could be reordered";
    Outcome outcome = committer.send(Command.newBuilder().setWrite(write), bytes, loss);
    committed(outcome, bytes);
    committer.cache(write, outcome);
  }

  void committed(Outcome outcome, long bytes) {
    if (append) {
      position.committed(outcome.getValue(), bytes);
    }
  }

  /** Gives up all pending blocks, after the background commit has ended. */
  void discard() {
    if (inFlight != null) {
      inFlight.commit.awaitEnd();
      inFlight = null;
    }
    uploads.discard();
  }
}
