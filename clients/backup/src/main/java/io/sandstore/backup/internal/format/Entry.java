package io.sandstore.backup.internal.format;

import io.sandstore.wire.DirectoryEntry;
import io.sandstore.wire.FileType;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * A directory entry in a backup.
 *
 * @param metadata everything but the extents
 * @param contents the top page of a directory; null if it is empty or in format 1
 * @param below the totals of a directory's contents
 */
public record Entry(
    DirectoryEntry metadata, List<Piece> pieces, @Nullable StoredRange contents, Totals below) {

  /**
   * An extent of a file.
   *
   * @param range contains the bytes; null if the cluster had lost them
   */
  public record Piece(long offset, int length, @Nullable StoredRange range, int rangeOffset) {}

  /**
   * Counts the entries of a tree.
   *
   * @param files the entries other than directories
   * @param bytes their data without holes, once for each name
   */
  public record Totals(long names, long files, long bytes) {
    public static final Totals NONE = new Totals(0, 0, 0);

    public Totals plus(Entry entry) {
      return new Totals(
          names + 1 + entry.below.names,
          files + (entry.isDirectory() ? entry.below.files : 1),
          bytes + entry.below.bytes + entry.bytes());
    }
  }

  public Entry(DirectoryEntry metadata, List<Piece> pieces) {
    this(metadata, pieces, null, Totals.NONE);
  }

  public Entry with(DirectoryEntry other) {
    return new Entry(other, pieces, contents, below);
  }

  public String name() {
    return metadata.getName();
  }

  public long inode() {
    return metadata.getAttributes().getInode();
  }

  public long size() {
    return metadata.getAttributes().getSize();
  }

  boolean isDirectory() {
    return metadata.getAttributes().getType() == FileType.DIRECTORY;
  }

  /** Returns true for a file with hard links, whose other names may be outside the backup. */
  public boolean isLinked() {
    return !isDirectory() && metadata.getAttributes().getLinks() > 1;
  }

  /** Returns the size of a file without its holes. */
  public long bytes() {
    return pieces.stream().mapToLong(Piece::length).sum();
  }

  /** Estimates the encoded size. It bounds the entries that are in memory together. */
  public long weight() {
    return metadata.getSerializedSize() + 48L * pieces.size();
  }
}
