package io.sandstore.backup.internal.restore;

import io.sandstore.backup.Progress;

/** Counts work once, although each attempt reports it from the start. Thread-safe. */
public final class RepeatedProgress implements Progress {

  private final Progress progress;
  private boolean started;
  private long bytes;
  private long files;
  private long reportedBytes;
  private long reportedFiles;

  public RepeatedProgress(Progress progress) {
    this.progress = progress;
  }

  @Override
  public synchronized void begins(long totalBytes, long totalFiles) {
    bytes = 0;
    files = 0;
    if (!started) {
      started = true;
      progress.begins(totalBytes, totalFiles);
    }
  }

  @Override
  public void bytes(long more) {
    progress.bytes(countBytes(more));
  }

  @Override
  public void file() {
    if (countFile()) {
      progress.file();
    }
  }

  private synchronized long countBytes(long more) {
    bytes += more;
    long unreported = Math.max(0, bytes - reportedBytes);
    reportedBytes += unreported;
    return unreported;
  }

  private synchronized boolean countFile() {
    files++;
    boolean unreported = files > reportedFiles;
    reportedFiles = Math.max(files, reportedFiles);
    return unreported;
  }
}
