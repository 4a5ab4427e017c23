package io.sandstore.node.internal.disk;

import io.sandstore.host.Disk;
import io.sandstore.host.DiskFile;
import io.sandstore.host.DiskMissingException;
import io.sandstore.wire.DiskShare;
import java.io.IOException;
import java.nio.file.NoSuchFileException;
import java.util.List;

/**
 * A disk that checks for its label before it creates a file and after an fsync. So nothing is
 * written below a mount that has gone, and nothing that went there is acknowledged. Thread-safe.
 */
final class LabeledDisk extends ForwardingDisk {

  private final Disk disk;
  private final String label;

  /**
   * @param label the path of the label's file
   */
  LabeledDisk(Disk disk, String label) {
    super(disk);
    this.disk = disk;
    this.label = label;
  }

  private void requireLabel() throws DiskMissingException {
    if (!exists(label)) {
      throw new DiskMissingException(
          "its label " + label + " is gone: it was unmounted, or has failed");
    }
  }

  @Override
  public DiskFile open(String path, boolean create) throws IOException {
    if (create) {
      requireLabel();
    }
    try {
      return super.open(path, create);
    } catch (NoSuchFileException e) {
      requireLabel();
      throw e;
    }
  }

  @Override
  public DiskFile openDirect(String path, boolean create) throws IOException {
    requireLabel();
    return super.openDirect(path, create);
  }

  @Override
  public void allocate(String path, int bytes) throws IOException {
    requireLabel();
    super.allocate(path, bytes);
  }

  /** An empty listing must not end a drain. */
  @Override
  public List<String> list(String directory) throws IOException {
    List<String> names = super.list(directory);
    requireLabel();
    return names;
  }

  @Override
  public void rename(String from, String to) throws IOException {
    requireLabel();
    super.rename(from, to);
  }

  @Override
  public void forceDirectory(String directory) throws IOException {
    requireLabel();
    super.forceDirectory(directory);
    requireLabel();
  }

  @Override
  public void forceAll() throws IOException {
    requireLabel();
    super.forceAll();
    requireLabel();
  }

  @Override
  public long freeBytes() throws IOException {
    requireLabel();
    return super.freeBytes();
  }

  @Override
  public long totalBytes() throws IOException {
    requireLabel();
    return super.totalBytes();
  }

  @Override
  public DiskShare share(long storeFreeBytes) throws IOException {
    return disk.share(storeFreeBytes);
  }
}
