package io.sandstore.backup.internal.format;

import io.sandstore.wire.BackupBlock;

/**
 * A range of a cluster's block, and its location in a pack. A page has block 0.
 *
 * @param block the cluster's block ID
 * @param start the offset in that block
 * @param offset the offset in the pack
 * @param crc the CRC32C of the range
 */
public record StoredRange(long block, int start, int length, String pack, long offset, int crc) {

  public static StoredRange of(String pack, BackupBlock record) {
    return new StoredRange(
        record.getSourceBlock() == 0 ? record.getBlock() : record.getSourceBlock(),
        record.getSourceOffset(),
        record.getLength(),
        pack,
        Integer.toUnsignedLong(record.getOffset()),
        record.getCrc());
  }

  /** Returns the offset in the pack that follows the range. */
  long packEnd() {
    return offset + length;
  }

  /** Returns the same range in a copy of its file. */
  StoredRange in(String file) {
    return new StoredRange(block, start, length, file, offset, crc);
  }

  /** Returns the record of this range under the ID that its extents use. */
  public BackupBlock.Builder toRecord(long id) {
    BackupBlock.Builder record =
        BackupBlock.newBuilder().setBlock(id).setOffset((int) offset).setLength(length).setCrc(crc);
    return id == block ? record : record.setSourceBlock(block).setSourceOffset(start);
  }
}
