package io.sandstore.sim;

import io.sandstore.crash.FileTable;
import io.sandstore.crash.Granularity;
import io.sandstore.crash.MemoryFile;
import io.sandstore.host.Disk;
import io.sandstore.host.DiskFile;
import io.sandstore.host.NoRoomException;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.NoSuchFileException;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Random;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * The simulator's disk: a {@link FileTable} in {@link Granularity#PAGES} whose power losses are
 * random, with limited space, failing calls and corruption.
 */
public final class SimDisk implements Disk {

  /** A file and its faults. */
  private static final class Data extends MemoryFile {
    final long number;

    /** Bytes of it were changed behind its owner's back, or a force that failed forgot some. */
    boolean damaged;

    /** A byte that cannot be read before it is written again; -1: all can. */
    int unreadableAt = -1;

    /** Where the newest write began: what lies before it was written before. */
    int newestWrite;

    Data(long number) {
      super(Granularity.PAGES);
      this.number = number;
    }

    void forget() {
      damaged |= dropChanges();
    }
  }

  private final Random random;
  private final FileTable<Data> table = new FileTable<>(Granularity.PAGES);
  private final NavigableMap<String, Data> names = table.byPath();
  public long capacityBytes = Long.MAX_VALUE;

  /** How many files there may be: the disk's inodes. */
  public long capacityFiles = Long.MAX_VALUE;

  /** Disks with the same id claim to be one file system. */
  public String id = "";

  /** If set, a power loss never leaves a renamed file under both its old and its new name. */
  boolean atomicRenames;

  private long created;
  private boolean lost;

  /** What is about to change: bytes of a file, a file's or a directory's durable state, a name. */
  public enum Change {
    WRITE,
    FORCE,
    NAME
  }

  /** Sees every change before it is made; may take time, and may kill the process that asked. */
  @FunctionalInterface
  public interface Observer {
    void before(Change change, String path);
  }

  public Observer observer = (change, path) -> {};

  /** Chance that a force fails. */
  public double forceFailure;

  /** Is told the path of a force that fails. */
  Consumer<String> forceFailed = path -> {};

  /** Asked before every read: true makes it fail. */
  public BooleanSupplier failsToRead = () -> false;

  public SimDisk(Random random) {
    this.random = random;
  }

  @Override
  public DiskFile open(String path, boolean create) throws IOException {
    Data data = names.get(path);
    if (data == null) {
      if (!create) {
        throw new NoSuchFileException(path);
      }
      observer.before(Change.NAME, path);
      if (freeFiles() == 0) {
        throw new NoRoomException("No space left on device for " + path + " (simulated)");
      }
      data = new Data(created++);
      table.put(path, data);
    }
    return new SimFile(path, data);
  }

  @Override
  public DiskFile openDirect(String path, boolean create) throws IOException {
    return open(path, create);
  }

  @Override
  public List<String> list(String directory) {
    return table.list(directory);
  }

  @Override
  public boolean exists(String path) {
    return names.containsKey(path);
  }

  @Override
  public void delete(String path) {
    if (names.containsKey(path)) {
      observer.before(Change.NAME, path);
    }
    table.remove(path);
  }

  @Override
  public void rename(String from, String to) throws IOException {
    observer.before(Change.NAME, to);
    table.rename(from, to);
  }

  @Override
  public void forceDirectory(String directory) throws IOException {
    failMaybe(directory);
    table.forceDirectory(directory);
  }

  private void failMaybe(String path) throws IOException {
    observer.before(Change.FORCE, path);
    if (random.nextDouble() < forceFailure) {
      forceFailed.accept(path);
      throw new IOException("input/output error (simulated)");
    }
  }

  @Override
  public void forceAll() throws IOException {
    try {
      failMaybe("");
    } catch (IOException e) {
      names.values().forEach(Data::forget);
      throw e;
    }
    table.forceAll();
  }

  /** Bytes of all files. */
  public long used() {
    return names.values().stream().mapToLong(Data::size).sum();
  }

  @Override
  public String id() {
    return id;
  }

  /** Returns the total size of the files whose paths start with the prefix. */
  public long used(String prefix) {
    return names.entrySet().stream()
        .filter(file -> file.getKey().startsWith(prefix))
        .mapToLong(file -> file.getValue().size())
        .sum();
  }

  @Override
  public long freeBytes() {
    return capacityBytes == Long.MAX_VALUE ? 1L << 40 : Math.max(0, capacityBytes - used());
  }

  @Override
  public long totalBytes() {
    return capacityBytes == Long.MAX_VALUE ? 1L << 40 : capacityBytes;
  }

  @Override
  public long usedBytes(String path) {
    Data file = names.get(path);
    return file == null ? used(path + "/") : file.size();
  }

  @Override
  public long totalFiles() {
    return capacityFiles;
  }

  @Override
  public long freeFiles() {
    return capacityFiles == Long.MAX_VALUE
        ? Long.MAX_VALUE
        : Math.max(0, capacityFiles - names.size());
  }

  /** Power goes: unforced writes and names survive by chance. */
  public void loseUnforced() {
    table.losePower(random::nextBoolean, _ -> random.nextBoolean() ? 1 : 0, atomicRenames);
  }

  /** Everything is gone: a new disk. */
  public void wipe() {
    lost = false;
    table.clear();
  }

  /** How many files there are. */
  public long files() {
    return names.size();
  }

  /** How many of them have paths that begin so. */
  public long files(String prefix) {
    return names.keySet().stream().filter(path -> path.startsWith(prefix)).count();
  }

  /** Makes all bytes of all files whose paths begin so worthless. */
  public void ruin(String prefix) {
    names.forEach(
        (path, data) -> {
          if (path.startsWith(prefix)) {
            byte[] noise = new byte[data.size()];
            random.nextBytes(noise);
            data.corrupt(ByteBuffer.wrap(noise), 0);
            data.damaged = true;
          }
        });
  }

  /** Makes a file whose path begins so disappear; false if there is none. */
  public boolean lose(String prefix) {
    String path = names.tailMap(prefix, true).keySet().stream().findFirst().orElse("");
    if (!path.startsWith(prefix) || path.endsWith(".tmp")) {
      return false;
    }
    table.erase(path);
    lost = true;
    return true;
  }

  /** Changes with every file that gets this name; -1 if there is none. */
  long version(String path) {
    Data data = names.get(path);
    return data == null ? -1 : data.number;
  }

  /** True if a file whose path begins so is not what its owner made it. */
  boolean isDamaged(String prefix) {
    return lost
        || names.entrySet().stream()
            .anyMatch(e -> e.getKey().startsWith(prefix) && e.getValue().damaged);
  }

  /**
   * Flips one bit of a file whose path begins so, often of the newest; the path, or null. Never in
   * what was written last, which its owner could not tell from a torn write.
   */
  public @Nullable String flipBit(String prefix) {
    return flipBit(path -> path.startsWith(prefix));
  }

  /** The same in a file that may be damaged. */
  public @Nullable String flipBit(Predicate<String> may) {
    return damage(may, 0);
  }

  /** Makes a sector unreadable until it is written again, in the same way. */
  public @Nullable String loseSector(Predicate<String> may) {
    return damage(may, 8);
  }

  /** Flips one bit or makes a sector unreadable, in the same way. */
  public @Nullable String damage(Predicate<String> may) {
    return damage(may, 4);
  }

  private @Nullable String damage(Predicate<String> may, int unreadableOfEight) {
    List<Map.Entry<String, Data>> candidates =
        names.entrySet().stream()
            .filter(e -> may.test(e.getKey()) && damageable(e.getKey(), e.getValue()) > 0)
            .toList();
    if (candidates.isEmpty()) {
      return null;
    }
    Map.Entry<String, Data> chosen =
        random.nextBoolean()
            ? candidates.get(random.nextInt(candidates.size()))
            : candidates.stream()
                .max(Comparator.comparingLong(e -> e.getValue().number))
                .orElseThrow();
    String path = chosen.getKey();
    Data data = chosen.getValue();
    int at = random.nextInt(damageable(path, data));
    int bit = random.nextInt(8);
    data.damaged = true;
    if (bit < unreadableOfEight) {
      data.unreadableAt = at;
      return path;
    }
    ByteBuffer one = ByteBuffer.allocate(1);
    data.read(one, at);
    data.corrupt(one.put(0, (byte) (one.get(0) ^ (1 << bit))).flip(), at);
    return path;
  }

  private static int damageable(String path, Data data) {
    return path.contains("/log-") && !path.startsWith("blocks/") ? data.newestWrite : data.size();
  }

  public List<String> paths(String prefix) {
    return names.keySet().stream().filter(path -> path.startsWith(prefix)).toList();
  }

  /** A copy of a small file, as a look from outside finds it; empty if there is none. */
  public ByteBuffer contentOf(String path) {
    Data data = names.get(path);
    if (data == null) {
      return ByteBuffer.allocate(0);
    }
    ByteBuffer content = ByteBuffer.allocate(data.size());
    data.read(content, 0);
    return content.flip();
  }

  private final class SimFile implements DiskFile {
    private final String path;
    private final Data data;

    SimFile(String path, Data data) {
      this.path = path;
      this.data = data;
    }

    @Override
    public int read(ByteBuffer into, long position) throws IOException {
      if (failsToRead.getAsBoolean()) {
        throw new IOException("input/output error (simulated)");
      }
      long end = Math.min(position + into.remaining(), data.size());
      if (data.unreadableAt >= position && data.unreadableAt < end) {
        throw new IOException("a sector cannot be read (simulated)");
      }
      return data.read(into, position);
    }

    @Override
    public void write(ByteBuffer from, long position) throws IOException {
      observer.before(Change.WRITE, path);
      int count = from.remaining();
      if (position + count > Integer.MAX_VALUE) {
        throw new IllegalArgumentException("simulated files are limited to 2 GiB: " + path);
      }
      int at = (int) position;
      if (at + count > data.size() && at + count - data.size() > freeBytes()) {
        throw new NoRoomException("No space left on device (simulated)");
      }
      data.write(from, at);
      if (data.unreadableAt >= at && data.unreadableAt < at + count) {
        data.unreadableAt = -1;
      }
      data.newestWrite = at;
    }

    @Override
    public void force() throws IOException {
      try {
        failMaybe(path);
      } catch (IOException e) {
        if (random.nextBoolean()) {
          data.forget();
        }
        throw e;
      }
      data.force();
    }

    @Override
    public long size() {
      return data.size();
    }

    @Override
    public void truncate(long size) {
      observer.before(Change.WRITE, path);
      data.truncate(size);
    }

    @Override
    public void close() {}
  }
}
