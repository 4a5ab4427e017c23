package io.sandstore.client;

import io.sandstore.client.internal.disk.BlockCache;
import io.sandstore.host.Disk;
import io.sandstore.host.DiskFile;
import io.sandstore.host.Host;
import io.sandstore.host.internal.ScratchDirectory;
import java.io.Closeable;
import java.io.IOException;
import java.util.List;

/** Opens disk caches on simulated disks. */
public final class SimulatedDiskCaches {
  private SimulatedDiskCaches() {}

  public static DiskCache open(Host host, Disk disk, long bytes) {
    return new DiskCache(BlockCache.open(host, "simulated", () -> new Directory(disk), bytes));
  }

  /** For one process at a time. */
  private record Directory(Disk disk) implements ScratchDirectory {
    @Override
    public DiskFile open(String name, boolean create) throws IOException {
      return disk.open(name, create);
    }

    @Override
    public List<String> list() throws IOException {
      return disk.list("");
    }

    @Override
    public void delete(String name) throws IOException {
      disk.delete(name);
    }

    @Override
    public Closeable lock() {
      return () -> {};
    }

    @Override
    public long freeBytes() throws IOException {
      return disk.freeBytes();
    }

    @Override
    public long totalBytes() throws IOException {
      return disk.totalBytes();
    }

    @Override
    public void close() {}
  }
}
