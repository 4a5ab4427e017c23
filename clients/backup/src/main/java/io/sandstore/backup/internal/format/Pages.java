package io.sandstore.backup.internal.format;

import io.sandstore.backup.DamagedBackupException;
import io.sandstore.wire.BackupBlock;
import io.sandstore.wire.BackupExtent;
import io.sandstore.wire.BackupItem;
import io.sandstore.wire.BackupPage;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/**
 * Encodes and decodes the pages of format 2. Decoding validates, because anyone who can write to a
 * plaintext repository can compute checksums.
 */
public final class Pages {

  /** A page ends early after a large entry, so this limits the extents of one file. */
  public static final int BYTES_MAX = 64 << 20;

  private Pages() {}

  public static BackupPage ofEntries(List<Entry> entries) {
    BackupPage.Builder page = BackupPage.newBuilder();
    Map<String, Integer> files = new LinkedHashMap<>();
    for (Entry entry : entries) {
      BackupItem.Builder item =
          BackupItem.newBuilder()
              .setEntry(entry.metadata())
              .setNames(entry.below().names())
              .setFiles(entry.below().files())
              .setBytes(entry.below().bytes());
      if (entry.contents() != null) {
        item.setContents(encode(entry.contents(), files));
      }
      for (Entry.Piece piece : entry.pieces()) {
        BackupExtent.Builder extent =
            BackupExtent.newBuilder()
                .setOffset(piece.offset())
                .setLength(piece.length())
                .setRangeOffset(piece.rangeOffset());
        item.addExtents(
            piece.range() == null ? extent : extent.setRange(encode(piece.range(), files)));
      }
      page.addItems(item);
    }
    return page.addAllFiles(files.keySet()).build();
  }

  public static BackupPage ofChildren(List<StoredRange> children) {
    BackupPage.Builder page = BackupPage.newBuilder();
    Map<String, Integer> files = new LinkedHashMap<>();
    children.forEach(child -> page.addChildren(encode(child, files)));
    return page.addAllFiles(files.keySet()).build();
  }

  private static BackupBlock.Builder encode(StoredRange range, Map<String, Integer> files) {
    return range
        .toRecord(range.block())
        .setSourceOffset(range.start())
        .setPack(files.computeIfAbsent(range.pack(), _ -> files.size()));
  }

  /**
   * @param file the file that has the page, for errors
   */
  public static List<Entry> entries(String file, BackupPage page) throws DamagedBackupException {
    List<Entry> entries = new ArrayList<>();
    for (BackupItem item : page.getItemsList()) {
      if (!BackupFiles.isPlain(item.getEntry().getName())) {
        throw Bounds.unsafe(file);
      }
      entries.add(entry(file, page, item));
    }
    return entries;
  }

  static Entry entry(String file, BackupPage page, BackupItem item) throws DamagedBackupException {
    List<Entry.Piece> pieces = new ArrayList<>(item.getExtentsCount());
    long end = 0;
    for (BackupExtent extent : item.getExtentsList()) {
      StoredRange range =
          extent.hasRange()
              ? decode(file, page, extent.getRange(), BackupFiles.PACKS, Bounds.BLOCK_BYTES_MAX)
              : null;
      int available = range == null ? Bounds.BLOCK_BYTES_MAX : range.length();
      if (extent.getOffset() < end
          || !Bounds.fits(
              extent.getOffset(), extent.getLength(), item.getEntry().getAttributes().getSize())
          || !Bounds.fits(extent.getRangeOffset(), extent.getLength(), available)) {
        throw Bounds.invalid(file);
      }
      end = extent.getOffset() + extent.getLength();
      pieces.add(
          new Entry.Piece(extent.getOffset(), extent.getLength(), range, extent.getRangeOffset()));
    }
    return new Entry(
        item.getEntry(),
        pieces,
        item.hasContents()
            ? decode(file, page, item.getContents(), BackupFiles.PAGES, BYTES_MAX)
            : null,
        new Entry.Totals(item.getNames(), item.getFiles(), item.getBytes()));
  }

  static List<StoredRange> children(String file, BackupPage page) throws DamagedBackupException {
    List<StoredRange> children = new ArrayList<>();
    for (BackupBlock child : page.getChildrenList()) {
      children.add(decode(file, page, child, BackupFiles.PAGES, BYTES_MAX));
    }
    return children;
  }

  private static StoredRange decode(
      String file, BackupPage page, BackupBlock record, String folder, int bytesMax)
      throws DamagedBackupException {
    if (!Bounds.fits(record.getPack(), 1, page.getFilesCount())
        || !Bounds.fits(record.getSourceOffset(), record.getLength(), bytesMax)) {
      throw Bounds.invalid(file);
    }
    String name = page.getFiles(record.getPack());
    if (!BackupFiles.isIn(folder, name)) {
      throw Bounds.unsafe(file);
    }
    return StoredRange.of(name, record);
  }
}
