package io.sandstore.client.internal.io;

import io.sandstore.client.FileStat;
import io.sandstore.client.internal.session.WriteClock;
import java.io.IOException;
import java.nio.ByteBuffer;

/**
 * Shows a handle the committed file, overlaid with its own unflushed writes. The caller must hold
 * the file's lock.
 */
public final class UnflushedView {

  private static final int SET_IDS = 06000;

  private final WriteClock clock;
  private final LayoutSource layouts;
  private final HandleReader reader;
  private final HandleWriter writer;
  private final boolean append;

  public UnflushedView(
      WriteClock clock,
      LayoutSource layouts,
      HandleReader reader,
      HandleWriter writer,
      boolean append) {
    this.clock = clock;
    this.layouts = layouts;
    this.reader = reader;
    this.writer = writer;
    this.append = append;
  }

  /** Reads from an offset. Returns the number of bytes, or -1 at or after the end of the file. */
  public int read(ByteBuffer into, long offset) throws IOException {
    int wanted = wanted(into, offset);
    if (wanted == 0 || !writer.isDirty()) {
      return reader.read(into, offset);
    }
    if (append && endsBeforeAppends(offset, wanted)) {
      int count = reader.read(into, offset);
      if (count > 0) { // Otherwise another client has just shortened the file.
        return count;
      }
    }
    int start = into.position();
    DirtyRanges buffer = writer.bufferOver(offset, wanted);
    if (buffer != null && buffer.covers(offset, wanted)) {
      into.position(start + wanted);
    } else {
      int committed = Math.max(0, reader.read(into, offset));
      if (offset + committed >= reader.lastSize()) {
        long end = Math.min(offset + wanted, writer.unflushedEnd());
        HandleReader.putZeros(into, Math.max(0, end - (offset + committed)));
      }
    }
    int count = into.position() - start;
    if (buffer != null) {
      buffer.copyTo(into.slice(start, count), offset);
    }
    return count == 0 ? -1 : count;
  }

  private boolean endsBeforeAppends(long offset, int length) throws IOException {
    return layouts.leasedStat().filter(file -> offset + length <= file.size()).isPresent();
  }

  /** Returns the length of a read, which must not overflow its offset. */
  static int wanted(ByteBuffer into, long offset) {
    return (int) Math.min(into.remaining(), Long.MAX_VALUE - offset);
  }

  /**
   * Returns the attributes that the file will have after a flush. The commit carries the reported
   * time, because programs such as git and tar compare it with that of a later stat.
   */
  public FileStat stat() throws IOException {
    DirtyRanges buffer = writer.bufferForStat();
    FileStat file = layouts.stat();
    if (buffer == null) {
      return file;
    }
    if ((file.mode() & SET_IDS) != 0) { // The cluster decides whether the write clears them.
      writer.flush();
      return layouts.stat();
    }
    if (buffer.reportedMs() <= file.ctimeMs()) {
      buffer.setReportedMs(Math.max(clock.millis(), file.ctimeMs() + 1));
    }
    long size = append ? file.size() + buffer.bytes() : Math.max(file.size(), buffer.end());
    return new FileStat(
        file.inode(),
        file.type(),
        file.mode(),
        file.uid(),
        file.gid(),
        size,
        file.links(),
        file.atimeMs(),
        buffer.reportedMs(),
        buffer.reportedMs(),
        file.atimeNs(),
        0,
        0,
        file.device());
  }
}
