package org.example;

import io.sandstore.component.BlockMedium;
import io.sandstore.host.Disk;
import io.sandstore.host.DiskFile;
import io.sandstore.host.Host;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.NoSuchFileException;
import java.util.Map;
import java.util.NavigableSet;
import java.util.concurrent.ConcurrentSkipListSet;
import java.util.concurrent.atomic.AtomicBoolean;

/** Stores each block in a file of its own, all in one directory. */
public final class FlatMedium implements BlockMedium {

  /** Listed in META-INF/services, and selected by {@code blocks = flat}. */
  public static final class Provider implements BlockMedium.Provider {
    @Override
    public String name() {
      return "flat";
    }

    @Override
    public String description() {
      return "a file for each block, all in one directory";
    }

    @Override
    public int formatVersion() {
      return 1;
    }

    @Override
    public BlockMedium open(Host host, Disk disk, Map<String, String> options) throws IOException {
      return new FlatMedium(disk);
    }
  }

  private final Disk disk;
  private final NavigableSet<Long> ids = new ConcurrentSkipListSet<>();
  private final AtomicBoolean renamed = new AtomicBoolean();

  private FlatMedium(Disk disk) throws IOException {
    this.disk = disk;
    for (String name : disk.list("blocks")) {
      if (name.endsWith(".tmp")) {
        disk.delete("blocks/" + name); // left by a crash
      } else {
        ids.add(Long.parseLong(name));
      }
    }
  }

  @Override
  public void write(long id, ByteBuffer bytes) throws IOException {
    String temporary = "blocks/" + id + ".tmp";
    try (DiskFile file = disk.open(temporary, true)) {
      file.write(bytes, 0);
      file.force(); // before the rename, or a power loss could leave neither version
      disk.rename(temporary, "blocks/" + id);
    } catch (IOException e) {
      disk.delete(temporary);
      throw e;
    }
    ids.add(id);
    renamed.set(true);
  }

  @Override
  public void sync() throws IOException {
    if (renamed.getAndSet(false)) {
      disk.forceDirectory("blocks");
    }
  }

  @Override
  public int read(long id, int offset, ByteBuffer into) throws IOException {
    try (DiskFile file = disk.open("blocks/" + id, false)) {
      int count = Math.clamp(file.size() - offset, 0, into.remaining());
      file.readFully(into.slice(into.position(), count), offset);
      into.position(into.position() + count);
      return count;
    } catch (NoSuchFileException e) {
      return -1;
    }
  }

  @Override
  public void delete(long id) throws IOException {
    ids.remove(id);
    disk.delete("blocks/" + id);
  }

  @Override
  public long[] list(long after, int limit) {
    return ids.tailSet(after, false).stream().limit(limit).mapToLong(id -> id).toArray();
  }

  @Override
  public Space space() throws IOException {
    return new Space(disk.totalBytes(), disk.freeBytes());
  }
}
