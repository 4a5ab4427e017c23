package io.sandstore.sim.component;

import io.sandstore.component.BlockMedium;
import io.sandstore.host.Disk;
import io.sandstore.host.DiskFile;
import io.sandstore.host.Host;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.HexFormat;
import java.util.Map;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.locks.ReentrantLock;
import java.util.zip.CRC32C;

/**
 * A correct medium that is unlike the built-in stores: many blocks share a file whose name looks
 * like a block id, one fair lock is held across fsync, and some reads sleep.
 */
public final class LogMedium implements BlockMedium {

  public static final class Provider implements BlockMedium.Provider {
    @Override
    public String name() {
      return "appended";
    }

    @Override
    public String description() {
      return "appends blocks to files";
    }

    @Override
    public int formatVersion() {
      return 1;
    }

    @Override
    public BlockMedium open(Host host, Disk disk, Map<String, String> options) throws IOException {
      return new LogMedium(host, disk);
    }
  }

  private static final String DIRECTORY = "blocks/log-files";
  private static final int FILE_BYTES = 256 << 10;

  /** A checksum of the rest, the id and the length. */
  private static final int HEADER_BYTES = 16;

  private record Place(long file, long position, int length) {}

  private interface Call<T> {
    T run() throws IOException;
  }

  private final Host host;
  private final Disk disk;
  private final ReentrantLock lock = new ReentrantLock(true);
  private final TreeMap<Long, Place> index = new TreeMap<>();
  private final TreeSet<Long> files = new TreeSet<>();
  private final TreeSet<Long> unsynced = new TreeSet<>();
  private long current;
  private long end;

  private LogMedium(Host host, Disk disk) throws IOException {
    this.host = host;
    this.disk = disk;
    for (String name : disk.list(DIRECTORY)) {
      long number = HexFormat.fromHexDigitsToLong(name);
      files.add(number);
      unsynced.add(number);
      current = number + 1;
      recover(number);
    }
  }

  private static String path(long file) {
    return DIRECTORY + "/" + HexFormat.of().toHexDigits(file);
  }

  private static int checksum(ByteBuffer record) {
    CRC32C crc = new CRC32C();
    crc.update(record.slice(4, record.capacity() - 4));
    return (int) crc.getValue();
  }

  private void recover(long number) {
    try (DiskFile file = disk.open(path(number), false)) {
      for (long at = 0; at + HEADER_BYTES < file.size(); ) {
        ByteBuffer header = ByteBuffer.allocate(HEADER_BYTES);
        file.readFully(header, at);
        int length = Math.clamp(header.getInt(12), 0, BLOCK_BYTES_MAX);
        ByteBuffer record = ByteBuffer.allocate(HEADER_BYTES + length);
        file.readFully(record, at);
        if (length == 0 || checksum(record) != record.getInt(0)) {
          return;
        }
        index.put(record.getLong(4), new Place(number, at + HEADER_BYTES, length));
        at += record.capacity();
      }
    } catch (IOException e) {
      // The rest of the file is torn or unreadable.
    }
  }

  private <T> T locked(Call<T> call) throws IOException {
    lock.lock();
    try {
      return call.run();
    } finally {
      lock.unlock();
    }
  }

  @Override
  public void write(long id, ByteBuffer bytes) throws IOException {
    int length = bytes.remaining();
    ByteBuffer record = ByteBuffer.allocate(HEADER_BYTES + length);
    record.putInt(0).putLong(id).putInt(length).put(bytes).flip();
    record.putInt(0, checksum(record));
    locked(
        () -> {
          if (end >= FILE_BYTES) {
            current++;
            end = 0;
          }
          try (DiskFile file = disk.open(path(current), true)) {
            files.add(current);
            unsynced.add(current);
            file.write(record, end);
          }
          end += record.capacity();
          return index.put(id, new Place(current, end - length, length));
        });
  }

  @Override
  public void sync() throws IOException {
    locked(
        () -> {
          for (long number : unsynced) {
            try (DiskFile file = disk.open(path(number), false)) {
              file.force();
            }
          }
          if (!unsynced.isEmpty()) {
            disk.forceDirectory(DIRECTORY);
          }
          unsynced.clear();
          TreeSet<Long> unused = new TreeSet<>(files.headSet(current));
          index.values().forEach(place -> unused.remove(place.file));
          for (long number : unused) {
            disk.delete(path(number));
          }
          return files.removeAll(unused);
        });
  }

  @Override
  public int read(long id, int offset, ByteBuffer into) throws IOException {
    if (id % 16 == 0 && into.hasRemaining()) {
      try {
        host.clock().sleep(Duration.ofMillis(1));
      } catch (InterruptedException e) {
        throw new InterruptedIOException();
      }
    }
    return locked(
        () -> {
          Place place = index.get(id);
          if (place == null) {
            return -1;
          }
          int count = Math.clamp(place.length - (long) offset, 0, into.remaining());
          try (DiskFile file = disk.open(path(place.file), false)) {
            file.readFully(into.slice(into.position(), count), place.position + offset);
          }
          into.position(into.position() + count);
          return count;
        });
  }

  @Override
  public void delete(long id) throws IOException {
    locked(() -> index.remove(id));
  }

  @Override
  public long[] list(long after, int limit) throws IOException {
    return locked(
        () ->
            index.tailMap(after, false).keySet().stream().limit(limit).mapToLong(i -> i).toArray());
  }

  @Override
  public Space space() throws IOException {
    return new Space(disk.totalBytes(), disk.freeBytes());
  }
}
