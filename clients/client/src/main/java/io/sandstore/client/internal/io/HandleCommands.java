package io.sandstore.client.internal.io;

import io.sandstore.client.AttributeChange;
import io.sandstore.client.FileStat;
import io.sandstore.client.internal.metadata.MetadataClient;
import io.sandstore.client.internal.session.Fence;
import io.sandstore.wire.Allocate;
import io.sandstore.wire.Command;
import io.sandstore.wire.CopyRange;
import io.sandstore.wire.Outcome;
import io.sandstore.wire.SetAttributes;
import java.io.IOException;
import java.util.Optional;

/**
 * Sends the commands of an open file other than writes. Each follows the buffered writes that it
 * could affect, and fails if a lock of the file or of the caller is lost. {@code SandFile}
 * documents them. The caller must hold the file's lock.
 */
public record HandleCommands(
    MetadataClient metadata, Fence fence, LayoutSource layouts, HandleWriter writer, long inode) {

  public FileStat setAttributes(AttributeChange change) throws IOException {
    SetAttributes.Builder op = SetAttributes.newBuilder().setInode(inode);
    if (!writer.defer()) {
      Optional<FileStat> combined =
          writer.flushAndSet(metadata.withChange(op.clone(), change).build());
      if (combined.isPresent()) {
        return combined.get();
      }
      writer.flush();
    }
    return metadata.setattr(op, change, metadata.fences(fence));
  }

  public void truncate(long size) throws IOException {
    resize(
        Command.newBuilder()
            .setSetAttributes(SetAttributes.newBuilder().setInode(inode).setSize(size)));
  }

  private void resize(Command.Builder command) throws IOException {
    if (!writer.flushAndResize(command)) {
      changeLayout(command);
    }
  }

  /** Returns the number of bytes copied. One command copies a limited number of extents. */
  public long copyFrom(long source, long sourceOffset, long offset, long length, boolean prepaid)
      throws IOException {
    writer.flush();
    long wanted = Math.min(length, HandleWriter.FILE_BYTES_MAX - Math.max(sourceOffset, offset));
    long copied = 0;
    while (copied < wanted) {
      CopyRange.Builder range =
          CopyRange.newBuilder()
              .setSource(source)
              .setSourceOffset(sourceOffset + copied)
              .setTarget(inode)
              .setTargetOffset(offset + copied)
              .setLength(wanted - copied)
              .setPrepaid(prepaid);
      long more = changeLayout(Command.newBuilder().setCopyRange(range)).getValue();
      if (more == 0) {
        break;
      }
      copied += more;
    }
    return copied;
  }

  public void allocate(long offset, long length, Allocate.How how, boolean keepSize)
      throws IOException {
    Allocate.Builder op =
        Allocate.newBuilder()
            .setInode(inode)
            .setOffset(offset)
            .setLength(length)
            .setHow(how)
            .setKeepSize(keepSize);
    Command.Builder command = Command.newBuilder().setAllocate(op);
    if (how == Allocate.How.EXTEND && mayGrowWithoutFlush()) {
      changeLayout(command);
    } else {
      resize(command);
    }
  }

  /** Programs that preallocate as they write would otherwise commit twice per step. */
  private boolean mayGrowWithoutFlush() throws IOException {
    return writer.isDirty()
        && layouts
            .leasedStat()
            .filter(file -> writer.commutesWithGrowthFrom(file.size()))
            .isPresent();
  }

  private Outcome changeLayout(Command.Builder command) throws IOException {
    layouts.recordLocalChange();
    return metadata.mutate(command, metadata.fences(fence), null, 0);
  }
}
