package io.sandstore.namespace.internal.checkpoint;

import com.google.protobuf.CodedOutputStream;
import io.sandstore.namespace.internal.table.Inode;
import io.sandstore.namespace.internal.table.Keys;
import io.sandstore.wire.BlockRecord;
import io.sandstore.wire.DentryRecord;
import io.sandstore.wire.ExtentRecord;
import io.sandstore.wire.InodeRecord;
import io.sandstore.wire.NamespaceHeader;
import io.sandstore.wire.SnapshotRecord;
import java.io.IOException;
import java.io.OutputStream;

/**
 * Writes version 2 of the namespace encoding, the newest that release 0.1.0 reads: length-delimited
 * protobuf records, the header first. Not thread-safe.
 */
final class RecordStream {

  private static final int BUFFER_BYTES = 64 << 10;

  private final CodedOutputStream out;

  /** Starts the stream with the header, less the entry counts that only frames need. */
  RecordStream(OutputStream out, NamespaceHeader header) throws IOException {
    this.out = CodedOutputStream.newInstance(out, BUFFER_BYTES);
    NamespaceHeader.Builder withoutCounts =
        header.toBuilder().clearInodes().clearDentries().clearExtents().clearBlocks();
    write(SnapshotRecord.newBuilder().setHeader(withoutCounts).build());
  }

  void write(SnapshotRecord record) throws IOException {
    out.writeMessageNoTag(record);
  }

  void flush() throws IOException {
    out.flush();
  }

  static SnapshotRecord inode(Long id, Inode inode) {
    return SnapshotRecord.newBuilder()
        .setInode(
            InodeRecord.newBuilder()
                .setAttributes(inode.attributes())
                .setParent(inode.parent())
                .setTarget(inode.target()))
        .build();
  }

  static SnapshotRecord dentry(Keys.Dentry key, Long inode) {
    return SnapshotRecord.newBuilder()
        .setDentry(
            DentryRecord.newBuilder().setParent(key.parent()).setName(key.name()).setInode(inode))
        .build();
  }

  static SnapshotRecord extent(Keys.Offset key, Keys.Run run) {
    return SnapshotRecord.newBuilder()
        .setExtent(
            ExtentRecord.newBuilder()
                .setInode(key.inode())
                .setOffset(key.offset())
                .setLength(run.length())
                .setBlock(run.block())
                .setBlockOffset(run.blockOffset()))
        .build();
  }

  static SnapshotRecord block(Long id, Keys.Block block) {
    return SnapshotRecord.newBuilder()
        .setBlock(
            BlockRecord.newBuilder()
                .setBlock(id)
                .setLength(block.length())
                .setReferences(block.references())
                .setWhere(block.where()))
        .build();
  }
}
