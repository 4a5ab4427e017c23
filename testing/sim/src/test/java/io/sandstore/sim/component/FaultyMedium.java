package io.sandstore.sim.component;

import io.sandstore.component.BlockMedium;
import io.sandstore.host.Disk;
import io.sandstore.host.DiskFile;
import io.sandstore.host.Host;
import io.sandstore.host.NoRoomException;
import io.sandstore.sim.Simulated;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.NoSuchFileException;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentSkipListSet;

/** A file for each block. New files are fsynced only by {@link #sync}. */
public final class FaultyMedium implements BlockMedium {

  public static final class Provider extends FaultProvider implements BlockMedium.Provider {
    @Override
    public BlockMedium open(Host host, Disk disk, Map<String, String> options) throws IOException {
      String fault = options.get("fault");
      return new FaultyMedium(fault.equals("own-disk") ? Simulated.disk(1) : disk, fault);
    }
  }

  private final Disk disk;
  private final String fault;
  private final String directory;
  private final Set<Long> unsynced = new ConcurrentSkipListSet<>();

  private FaultyMedium(Disk disk, String fault) throws IOException {
    this.disk = disk;
    this.fault = fault;
    this.directory = fault.equals("other-directory") ? "data" : "blocks";
    for (String name : disk.list(directory)) {
      if (name.endsWith(".tmp")) {
        disk.delete(directory + "/" + name);
      } else if (fault.equals("reads-at-start")) {
        read(Long.parseLong(name), 0, ByteBuffer.allocate(100));
      }
    }
  }

  private String path(long id) {
    return directory + "/" + id;
  }

  @Override
  public void write(long id, ByteBuffer bytes) throws IOException {
    boolean replaces = disk.exists(path(id));
    boolean inPlace = fault.equals("overwrites") && replaces && disk.freeBytes() > 8 << 20;
    String target = inPlace ? path(id) : path(id) + ".tmp";
    try (DiskFile file = disk.open(target, true)) {
      file.truncate(0);
      file.write(bytes, 0);
      if (replaces && !fault.equals("renames-unsynced")) {
        file.force();
      }
      if (fault.equals("deletes-first")) {
        disk.delete(path(id));
      }
      if (!inPlace) {
        disk.rename(target, path(id));
      }
    } catch (NoRoomException e) {
      disk.delete(target);
      throw fault.equals("hides-no-room") ? new IOException("cannot write") : e;
    } catch (IOException e) {
      disk.delete(target);
      throw e;
    }
    unsynced.add(id);
  }

  @Override
  public void sync() throws IOException {
    if (fault.equals("hangs")) {
      new CompletableFuture<Boolean>().join();
    }
    if (fault.equals("no-sync") || unsynced.isEmpty()) {
      return;
    }
    for (long id : List.copyOf(unsynced)) {
      unsynced.remove(id);
      try (DiskFile file = disk.open(path(id), false)) {
        file.force();
      } catch (NoSuchFileException e) {
        // It was deleted.
      } catch (IOException e) {
        if (!fault.equals("ignores-failed-fsync")) {
          throw e;
        }
      }
    }
    if (!fault.equals("no-directory-fsync")) {
      disk.forceDirectory(directory);
    }
  }

  @Override
  public int read(long id, int offset, ByteBuffer into) throws IOException {
    try (DiskFile file = disk.open(path(id), false)) {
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
    disk.delete(path(id));
  }

  @Override
  public long[] list(long after, int limit) throws IOException {
    return disk.list(directory).stream()
        .filter(name -> !name.endsWith(".tmp"))
        .mapToLong(Long::parseLong)
        .filter(id -> id > after && !(fault.equals("omits-ids") && id % 97 == 50))
        .sorted()
        .limit(limit)
        .toArray();
  }

  @Override
  public Space space() throws IOException {
    return new Space(disk.totalBytes(), disk.freeBytes());
  }
}
