package io.sandstore.client.internal.io;

import io.sandstore.client.internal.commit.CompoundPacker;
import io.sandstore.client.internal.commit.GroupCommit;
import io.sandstore.client.internal.metadata.MetadataClient;
import io.sandstore.client.internal.session.Fence;
import io.sandstore.client.internal.session.HandoverState;
import io.sandstore.client.internal.writeback.WriteBackCache;
import io.sandstore.host.Host;
import io.sandstore.rpc.PosixException;
import io.sandstore.wire.Command;
import io.sandstore.wire.Compound;
import io.sandstore.wire.Outcome;
import io.sandstore.wire.SetAttributes;
import io.sandstore.wire.Write;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Commits the writes of one open file: alone, together with concurrent flushes, or through
 * write-back. Each method takes the number of written bytes that the command commits, and records
 * it for a successor process.
 *
 * <p>The caller must hold the file's lock, except where a method states otherwise.
 */
public final class WriteCommitter {

  private final GroupCommit groupCommit;
  private final CompoundPacker packer;
  private final MetadataClient metadata;
  private final FileFences.File file;

  /** The file's fence, then those under which the unflushed data was written. */
  private final List<Fence> fences = new ArrayList<>(1);

  private final LayoutSource layouts;
  private final long inode;
  private final HandoverState.@Nullable Open handoverRecord;

  /** Null if small reads are not cached. */
  private @Nullable WrittenExtents written;

  /** Whether the file had no name at its creation or its last commit. */
  private volatile boolean nameless;

  /** {@code Journal.losses} before this file first wrote back; negative if it never has. */
  private volatile long lossesBefore = -1;

  /**
   * @param layouts is notified of each commit
   * @param handoverRecord null if there will be no successor process
   */
  public WriteCommitter(
      GroupCommit groupCommit,
      CompoundPacker packer,
      MetadataClient metadata,
      FileFences.File file,
      LayoutSource layouts,
      long inode,
      HandoverState.@Nullable Open handoverRecord) {

    this.groupCommit = groupCommit;
    this.packer = packer;
    this.metadata = metadata;
    this.file = file;
    fences.add(file);
    this.layouts = layouts;
    this.inode = inode;
    this.handoverRecord = handoverRecord;
  }

  /** Makes the commits depend on the calling thread's fences, until {@link #flushed}. */
  void addCallersFences() {
    for (Fence fence : metadata.fences()) {
      if (!fences.contains(fence)) {
        fences.add(fence);
      }
    }
  }

  void flushed() {
    fences.subList(1, fences.size()).clear();
  }

  void dataLost(IOException cause) {
    file.dataLost(cause);
  }

  /** Returns true if no handle that has the file open with this one can commit. Needs no lock. */
  boolean isFencedOff() {
    return file.hasFailed();
  }

  /** Applies a command of its own, after all written-back changes, unless data was lost. */
  Outcome send(Command.Builder command, long bytes, WriteLoss loss) throws IOException {
    layouts.recordLocalChange();
    return apply(command, fences, bytes, loss);
  }

  /** Like {@link #send}, in the background. A failure is recorded immediately. */
  BackgroundCommit start(Host host, Command.Builder command, long bytes, WriteLoss loss) {
    layouts.recordLocalChange();
    List<Fence> current = List.copyOf(fences);
    var commit =
        new BackgroundCommit(
            host,
            () -> {
              try {
                return apply(command, current, bytes, loss);
              } catch (IOException e) {
                dataLost(e);
                loss.record(e);
                throw e;
              }
            });
    file.track(commit);
    return commit;
  }

  /** Needs no lock. */
  private Outcome apply(Command.Builder command, List<Fence> fences, long bytes, WriteLoss loss)
      throws IOException {
    awaitWrittenBack();
    checkWrittenBack(loss, "write"); // A write must not be committed if an earlier one is lost.
    Outcome outcome = metadata.mutate(command, fences, handoverRecord, bytes);
    if (outcome.hasAttributes()) {
      nameless = outcome.getAttributes().getLinks() == 0;
    }
    return outcome;
  }

  void useSmallReadCache(ReadPieces cache) {
    written = new WrittenExtents(metadata, cache);
  }

  /** Offers the inline data of a committed write to the small-read cache. */
  void cache(Write write, Outcome outcome) throws IOException {
    if (written != null && !write.getInlineData().isEmpty()) {
      written.committed(write, outcome);
    }
  }

  // --- Shared commands ---

  /** Returns true if a write may be a step of a durable compound command. */
  boolean combinesCommands() {
    return metadata.combinesCommands();
  }

  /**
   * Returns a command that writes and then changes attributes. Uploads the write's inline data if
   * it is too long for the log.
   */
  Command.Builder combine(Write write, SetAttributes change) throws IOException {
    List<CompoundPacker.Item> steps =
        Stream.of(
                Compound.Step.newBuilder().setWrite(write),
                Compound.Step.newBuilder().setSetAttributes(change))
            .map(step -> new CompoundPacker.Item(metadata, step.build()))
            .toList();
    return Command.newBuilder().setCompound(packer.upload(steps));
  }

  /**
   * A write under a lock must run in that lock's session, which a shared command may not. That of a
   * new file must first learn the outcome of the file's earlier changes.
   */
  boolean isShareable(int dataBytes) {
    return dataBytes <= CompoundPacker.WRITE_BYTES_MAX
        && fences.stream().noneMatch(Fence::isActive)
        && !isUnfinished();
  }

  /** Returns true if no other flush is in progress. Call {@link #endFlush} in either case. */
  boolean beginFlush() {
    return groupCommit.beginFlush();
  }

  void endFlush() {
    groupCommit.endFlush();
  }

  /** Commits inline data together with concurrent flushes. */
  void sendInGroup(Write write, long bytes) throws IOException {
    layouts.recordLocalChange();
    groupCommit.write(metadata, write);
    recordStored(bytes);
  }

  private void recordStored(long bytes) {
    if (handoverRecord != null) {
      handoverRecord.setStored(handoverRecord.stored() + bytes);
    }
  }

  // --- Write-back ---

  boolean writesBack() {
    return metadata.writesBack();
  }

  /** See {@link WriteBackCache#isNew}. Needs no lock. */
  boolean isNew() {
    WriteBackCache writeBack = metadata.writeBack();
    return writeBack != null && writeBack.isNew(inode);
  }

  /** See {@link WriteBackCache#isUnfinished}. Needs no lock. */
  boolean isUnfinished() {
    WriteBackCache writeBack = metadata.writeBack();
    return writeBack != null && writeBack.isUnfinished(inode);
  }

  /** Starts to commit the create of a new file, so that it overlaps with the upload of blocks. */
  void hurry() {
    WriteBackCache writeBack = metadata.writeBack();
    if (writeBack != null && writeBack.isNew(inode)) {
      writeBack.hurry();
    }
  }

  /** Makes a new file durable, and throws if it has lost a change. */
  void finish(WriteLoss loss) throws IOException {
    WriteBackCache writeBack = metadata.writeBack();
    if (writeBack != null && !writeBack.defersAll()) {
      writeBack.finish(inode);
      checkWrittenBack(loss, "flush");
    }
  }

  private void checkWrittenBack(WriteLoss loss, String operation) throws PosixException {
    if (writeBackLoss() != null) {
      file.checkNotFailed(); // It has the more exact error if the name was lost.
    }
    loss.check(operation);
  }

  /** The writes to a locked file are the ones that others wait for, so they are committed. */
  boolean mayWriteBack(int dataBytes) {
    return (writesBack() || isNew())
        && dataBytes <= CompoundPacker.WRITE_BYTES_MAX
        && !file.isActive();
  }

  /**
   * Hands a write with inline data, or a change of size, over to write-back. Returns empty if it
   * must be committed instead.
   */
  Optional<Outcome> writeBack(Command.Builder command, long bytes) throws IOException {
    WriteBackCache writeBack = metadata.writeBack();
    if (writeBack == null) {
      return Optional.empty();
    }
    long losses = writeBack.journal().losses();
    Optional<Outcome> outcome =
        writeBack.complete(metadata, command.build(), fences, handoverRecord, bytes);
    if (outcome.isPresent() && lossesBefore < 0) {
      watchLossesAfter(losses);
    }
    return outcome;
  }

  void watchLossesAfter(long losses) {
    lossesBefore = losses;
    file.watchWriteBack(this::writeBackLoss);
  }

  /** Assumes that a predecessor process has written back through this handle. */
  void inherit() {
    watchLossesAfter(0);
  }

  /** Waits until everything that was written back is committed or lost. */
  private void awaitWrittenBack() throws IOException {
    WriteBackCache writeBack = metadata.writeBack();
    if (writeBack != null) {
      writeBack.drain();
      file.noticeWriteBackLoss();
    }
  }

  /** Returns why data that this handle has written back was lost, or null. Needs no lock. */
  @Nullable IOException writeBackLoss() {
    WriteBackCache writeBack = metadata.writeBack();
    return (writeBack == null || lossesBefore < 0)
        ? null
        : writeBack.journal().lossSince(inode, lossesBefore);
  }

  /** Needs no lock. */
  boolean isNameless() {
    return nameless;
  }

  void setNameless(boolean nameless) {
    this.nameless = nameless;
  }
}
