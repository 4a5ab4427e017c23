package io.sandstore.client.internal.io;

import com.google.protobuf.ByteString;
import com.google.protobuf.UnsafeByteOperations;
import io.sandstore.client.FileStat;
import io.sandstore.client.internal.commit.CompoundPacker;
import io.sandstore.client.internal.session.Numbers;
import io.sandstore.client.internal.transport.FromWire;
import io.sandstore.host.Host;
import io.sandstore.host.internal.IoCall;
import io.sandstore.host.internal.IoTask;
import io.sandstore.rpc.PosixException;
import io.sandstore.task.internal.Uninterrupted;
import io.sandstore.wire.Command;
import io.sandstore.wire.FileRange;
import io.sandstore.wire.Outcome;
import io.sandstore.wire.SetAttributes;
import io.sandstore.wire.Write;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Flushes one open file by the cheapest route: write-back, inline in the log, in a command shared
 * with other files, or as blocks. A failure discards all unflushed data and fails the handle.
 *
 * <p>The caller must hold the file's lock.
 */
final class HandleFlusher {

  private final Host host;
  private final int inlineBytes;
  private final Numbers numbers;
  private final CurrentBuffer buffer;
  private final CommitPipeline pipeline;
  private final WriteCommitter committer;
  private final WriteLoss loss;
  private final boolean append;
  private boolean uninterruptible;
  private boolean deferredForStat;

  /** See {@link #whenSettled}. At most one for each other handle of the file. */
  private final List<Consumer<@Nullable IOException>> borrowers = new ArrayList<>();

  /** The last small write of a new file, for the small-read cache once it is committed. */
  private @Nullable Deferred deferred;

  private record Deferred(Write write, Outcome outcome) {}

  HandleFlusher(
      Host host,
      int inlineBytes,
      Numbers numbers,
      CurrentBuffer buffer,
      CommitPipeline pipeline,
      WriteCommitter committer,
      WriteLoss loss,
      boolean append) {
    this.host = host;
    this.inlineBytes = inlineBytes;
    this.numbers = numbers;
    this.buffer = buffer;
    this.pipeline = pipeline;
    this.committer = committer;
    this.loss = loss;
    this.append = append;
  }

  void deferInterrupts() {
    uninterruptible = true;
  }

  <T> T runBlocking(IoCall<T> action) throws IOException {
    return uninterruptible ? Uninterrupted.run(host, action) : action.run();
  }

  /** Runs a step whose failure loses accepted data. */
  private <T> T runOrFail(IoCall<T> action) throws IOException {
    try {
      return runBlocking(action);
    } catch (IOException e) {
      fail(e);
      throw e;
    }
  }

  private void doOrFail(IoTask task) throws IOException {
    runOrFail(task.asCall());
  }

  /** See {@link CommitPipeline#advance}. */
  void advance() throws IOException {
    doOrFail(pipeline::advance);
  }

  /** Throws if data was lost, which includes a background commit that has failed by now. */
  void checkCommits(String operation) throws IOException {
    if (pipeline.hasOutcome() || loss.find() != null) {
      runOrFail(pipeline::collect);
      loss.check(operation);
    }
  }

  /** See {@link CommitPipeline#commitAtLeast}. */
  void commitAtLeast(int count) throws IOException {
    checkCommits("flush");
    doOrFail(() -> pipeline.commitAtLeast(count));
  }

  /** See {@link CommitPipeline#commitBlocks}. */
  void commitBlocks(int count) throws IOException {
    if (count > 0) {
      doOrFail(() -> pipeline.commitBlocks(count));
    }
  }

  /** Makes all accepted bytes visible, and durable unless they are written back. */
  void flush() throws IOException {
    checkCommits("flush");
    flushData();
    finish();
    settle(null);
  }

  private void finish() throws IOException {
    Deferred last = deferred;
    deferred = null;
    if (committer.isUnfinished()) {
      try {
        committer.finish(loss); // It only waits, so it needs no thread of its own.
      } catch (IOException e) {
        doOrFail(() -> finishAfter(e));
      }
    }
    loss.check("flush");
    if (last != null) {
      committer.cache(last.write, last.outcome);
    }
  }

  private void finishAfter(IOException first) throws IOException {
    if (!(first instanceof InterruptedIOException)) {
      throw first;
    }
    committer.finish(loss);
  }

  /**
   * Orders all accepted bytes of a new file before its next change, without a commit.
   *
   * @return false if they must be flushed instead
   */
  boolean defer() throws IOException {
    if (!committer.isNew() || !committer.mayWriteBack(0) || hasBorrowers()) {
      return false;
    }
    checkCommits("flush");
    DirtyRanges rest = buffer.getIfAlone();
    return rest == null ? buffer.get() == null && pipeline.pendingBlocks() == 0 : writeBack(rest);
  }

  /** As {@link #defer}, for a stat. Only once, since each would add an extent. */
  boolean deferOnce() throws IOException {
    boolean first = !deferredForStat;
    deferredForStat = true;
    return first && defer();
  }

  /** Changes the size of a file without unflushed data locally. Returns false if it cannot. */
  boolean resize(Command.Builder command) throws IOException {
    committer.addCallersFences();
    return committer.mayWriteBack(0) && committer.writeBack(command, 0).isPresent();
  }

  private void flushData() throws IOException {
    DirtyRanges rest = buffer.getIfAlone();
    if (rest == null) {
      flushBlocks();
      return;
    }
    if (writeBack(rest)) {
      return;
    }
    boolean shareable = fitsInStep(rest) && committer.isShareable(rest.bytes());
    if (rest.bytes() <= inlineBytes) {
      Write.Builder write = inline(rest, true);
      buffer.release();
      doOrFail(() -> pipeline.commit(write.build(), rest.writtenBytes()));
    } else if (shareable && !append && committer.combinesCommands() && !numbers.isNoted()) {
      // A successor cannot tell whether a shared commit happened, so a noted write has its own.
      flushWithOthers(rest);
    } else {
      flushBlocks();
    }
  }

  /** A step of a compound command has one range, and no time of its own. */
  private static boolean fitsInStep(DirtyRanges data) {
    return data.isContiguous() && data.reportedMs() == 0;
  }

  private void flushBlocks() throws IOException {
    committer.hurry();
    buffer.upload(true);
    commitBlocks(pipeline.pendingBlocks());
  }

  /**
   * @param copy false if the command is not used after the buffer is released
   */
  private Write.Builder inline(DirtyRanges data, boolean copy) {
    List<FileRange> ranges = data.sort();
    ByteBuffer bytes = data.memory().duplicate().flip();
    Write.Builder write = pipeline.newWrite().setTimeMs(data.reportedMs());
    write.setInlineData(copy ? ByteString.copyFrom(bytes) : UnsafeByteOperations.unsafeWrap(bytes));
    return ranges.size() == 1
        ? write.setInlineOffset(data.start())
        : write.addAllInlineRanges(ranges);
  }

  private void flushWithOthers(DirtyRanges rest) throws IOException {
    boolean alone = committer.beginFlush();
    try {
      if (alone) {
        flushBlocks();
      } else {
        committer.sendInGroup(inline(rest, false).build(), rest.writtenBytes());
        buffer.release();
      }
    } catch (IOException e) {
      fail(e);
      throw e;
    } finally {
      committer.endFlush();
    }
  }

  /** Hands a small buffer over to write-back. Returns false if it must be committed instead. */
  private boolean writeBack(DirtyRanges rest) throws IOException {
    if (!fitsInStep(rest) || !committer.mayWriteBack(rest.bytes())) {
      return false;
    }
    Write write = inline(rest, true).build();
    Optional<Outcome> outcome;
    try {
      outcome = committer.writeBack(Command.newBuilder().setWrite(write), rest.writtenBytes());
    } catch (IOException e) {
      fail(e);
      throw e;
    }
    if (outcome.isPresent()) {
      pipeline.committed(outcome.get(), rest.writtenBytes());
      boolean cacheable = !committer.writesBack() && rest.bytes() <= inlineBytes;
      deferred = cacheable ? new Deferred(write, outcome.get()) : null;
      buffer.release();
    }
    return outcome.isPresent();
  }

  /**
   * Flushes a buffer of up to 1 MiB and changes the file's attributes with one command.
   *
   * @return empty if that is not possible; nothing was done then
   */
  Optional<FileStat> flushAndSet(SetAttributes change) throws IOException {
    checkCommits("flush");
    DirtyRanges rest = buffer.getIfAlone();
    if (rest == null
        || rest.bytes() > CompoundPacker.WRITE_BYTES_MAX
        || !(change.hasMtimeMs() ? rest.isContiguous() : fitsInStep(rest))
        || append
        || !committer.combinesCommands()) {
      return Optional.empty();
    }
    committer.addCallersFences();
    boolean small = rest.bytes() <= inlineBytes;
    Write write = inline(rest, small).clearTimeMs().build();
    Command.Builder both = runOrFail(() -> committer.combine(write, change));
    buffer.release();
    Outcome outcome = runOrFail(() -> committer.send(both, rest.writtenBytes(), loss));
    if (outcome.hasStepFault() && outcome.getValue() == 0) {
      fail(PosixException.of(outcome.getStepFault()));
    }
    settle(null);
    if (outcome.hasStepFault()) {
      throw PosixException.of(outcome.getStepFault());
    }
    if (small) {
      committer.cache(write, outcome);
    }
    return Optional.of(FromWire.stat(outcome.getAttributes()));
  }

  /** Calls a borrower once: with null after the next flush, or with the cause of a loss. */
  void whenSettled(Consumer<@Nullable IOException> borrower) {
    borrowers.add(borrower);
  }

  private void settle(@Nullable IOException cause) {
    borrowers.forEach(borrower -> borrower.accept(cause));
    borrowers.clear();
    committer.flushed();
  }

  boolean hasBorrowers() {
    return !borrowers.isEmpty();
  }

  void fail(IOException cause) {
    committer.dataLost(cause);
    loss.record(cause);
    buffer.release();
    pipeline.discard();
    settle(cause);
  }
}
