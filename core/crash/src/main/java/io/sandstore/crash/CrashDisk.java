package io.sandstore.crash;

import io.sandstore.host.Disk;
import io.sandstore.host.DiskFile;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.NoSuchFileException;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.BooleanSupplier;
import java.util.function.IntUnaryOperator;

/**
 * A disk in memory that stops its process at a chosen call, and then enumerates what a power loss
 * could have left of its {@link FileTable}, in {@link Granularity#SECTORS}.
 */
public final class CrashDisk implements Disk {

  /** The process ended here. Not an exception that the code in between would handle. */
  public static final class Crash extends Error {
    private static final long serialVersionUID = 1;

    Crash(long call) {
      super("crash before call " + call, null, false, false);
    }
  }

  /** One decision of a power loss. Option 0 drops the change, and the last keeps the newest. */
  private record Decision(boolean aboutName, int options) {}

  private final FileTable<MemoryFile> table;
  private final Set<MemoryFile> unreadable = new HashSet<>();

  private long calls;
  private long crashAt = Long.MAX_VALUE;
  private boolean failsToForce;

  public CrashDisk() {
    this(new FileTable<>(Granularity.SECTORS));
  }

  private CrashDisk(FileTable<MemoryFile> table) {
    this.table = table;
  }

  /** Ends the process before the call with this number, the first being 0. */
  public void crashAt(long call) {
    crashAt = call;
  }

  /** Calls so far that change something or make it durable. */
  public long calls() {
    return calls;
  }

  /** From now on reads of this file fail. */
  public void cannotRead(String path) {
    unreadable.add(table.byPath().get(path));
  }

  /** The next force of all fails, and what it should have written counts as clean, as in Linux. */
  public void failNextForceOfAll() {
    failsToForce = true;
  }

  private void step() {
    if (calls >= crashAt) {
      throw new Crash(calls);
    }
    calls++;
  }

  // --- What a power loss leaves ---

  /**
   * What could be found after a power loss now: each possibility if they are not more than {@code
   * most}, else so many of them, among them nothing and everything of what was not forced, and the
   * bytes without the names and the names without the bytes.
   */
  public List<CrashDisk> afterPowerLoss(int most, Random random) {
    List<Decision> decisions = decisions();
    long all = 1;
    for (Decision decision : decisions) {
      all = Math.min(Integer.MAX_VALUE, all * decision.options);
    }
    List<CrashDisk> found = new ArrayList<>();
    for (long i = 0; i < Math.min(all, most); i++) {
      List<Integer> chosen = new ArrayList<>();
      long rest = i;
      for (Decision decision : decisions) {
        if (all <= most) {
          chosen.add((int) (rest % decision.options));
          rest /= decision.options;
        } else if (i < 4) {
          boolean kept = (i & (decision.aboutName ? 2 : 1)) != 0;
          chosen.add(kept ? decision.options - 1 : 0);
        } else {
          chosen.add(random.nextInt(decision.options));
        }
      }
      Iterator<Integer> next = chosen.iterator();
      found.add(survivor(() -> next.next() == 1, _ -> next.next()));
    }
    return found;
  }

  /** Lists the decisions of a power loss, by cutting the power of a copy. */
  private List<Decision> decisions() {
    List<Decision> decisions = new ArrayList<>();
    BooleanSupplier aboutBytes =
        () -> {
          decisions.add(new Decision(false, 2));
          return false;
        };
    IntUnaryOperator aboutName =
        versions -> {
          decisions.add(new Decision(true, versions + 1));
          return 0;
        };
    afterKill().table.losePower(aboutBytes, aboutName, true);
    return decisions;
  }

  private CrashDisk survivor(BooleanSupplier survives, IntUnaryOperator survivingVersion) {
    CrashDisk disk = afterKill();
    disk.table.losePower(survives, survivingVersion, true);
    // A removed file whose name has returned still has its changes.
    disk.table.byPath().values().forEach(MemoryFile::settle);
    return disk;
  }

  /**
   * The disk as the next process finds it: this one ended, the power did not. What was not forced
   * is seen, and still not durable.
   */
  public CrashDisk afterKill() {
    return new CrashDisk(table.copy(MemoryFile::copy));
  }

  /** Every file with its size, for messages. */
  public Map<String, Integer> files() {
    Map<String, Integer> sizes = new TreeMap<>();
    table.byPath().forEach((path, file) -> sizes.put(path, file.size()));
    return sizes;
  }

  // --- A disk ---

  @Override
  public DiskFile open(String path, boolean create) throws IOException {
    MemoryFile file = table.byPath().get(path);
    if (file == null) {
      if (!create) {
        throw new NoSuchFileException(path);
      }
      step();
      file = new MemoryFile(Granularity.SECTORS);
      table.put(path, file);
    }
    return new CrashFile(file);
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
    return table.byPath().containsKey(path);
  }

  @Override
  public void delete(String path) {
    if (exists(path)) {
      step();
      table.remove(path);
    }
  }

  @Override
  public void rename(String from, String to) throws IOException {
    if (exists(from)) {
      step();
    }
    table.rename(from, to);
  }

  @Override
  public void forceDirectory(String directory) {
    step();
    table.forceDirectory(directory);
  }

  @Override
  public void forceAll() throws IOException {
    step();
    if (failsToForce) {
      failsToForce = false;
      table.byPath().values().forEach(MemoryFile::dropChanges);
      throw new IOException("input/output error");
    }
    table.forceAll();
  }

  @Override
  public long freeBytes() {
    return 1L << 40;
  }

  @Override
  public long totalBytes() {
    return 1L << 40;
  }

  private final class CrashFile implements DiskFile {
    private final MemoryFile file;

    CrashFile(MemoryFile file) {
      this.file = file;
    }

    @Override
    public int read(ByteBuffer into, long position) throws IOException {
      if (unreadable.contains(file)) {
        throw new IOException("input/output error");
      }
      return file.read(into, position);
    }

    @Override
    public void write(ByteBuffer from, long position) {
      step();
      file.write(from, (int) position);
    }

    @Override
    public void force() {
      step();
      file.force();
    }

    @Override
    public long size() {
      return file.size();
    }

    @Override
    public void truncate(long size) {
      step();
      file.truncate(size);
    }

    @Override
    public void close() {}
  }
}
