package io.sandstore.backup.internal;

import static java.lang.foreign.ValueLayout.JAVA_LONG;
import static java.nio.file.StandardOpenOption.DELETE_ON_CLOSE;
import static java.nio.file.StandardOpenOption.READ;
import static java.nio.file.StandardOpenOption.WRITE;

import java.io.IOException;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.nio.ByteBuffer;
import java.nio.channels.ClosedByInterruptException;
import java.nio.channels.FileChannel;
import java.nio.file.FileSystemException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.jspecify.annotations.Nullable;

/**
 * A hash table of numbers that uses at most 1 MiB of heap. A larger one is a memory-mapped,
 * unlinked file in {@code $TMPDIR}. A key consists of two numbers, of which the second is not
 * negative, and can have several rows. A row's position is valid until the next {@link #add}.
 *
 * <p>Threads can read concurrently while none writes.
 */
public final class ScratchTable implements AutoCloseable {

  /** The position of a row that does not exist. */
  public static final long NONE = -1;

  private static final int HEAP_BYTES_MAX = 1 << 20;
  private static final int KEY_COLUMNS = 2;

  private final int columns;
  private final Path directory;
  private long capacity = 64;
  private long size;

  /** The second column is the complement of the key's second part, so that 0 marks a free row. */
  private MemorySegment rows;

  private @Nullable Arena mapping;

  /**
   * @param values the number of values in a row
   */
  public ScratchTable(int values) {
    this(values, temporaryDirectory());
  }

  ScratchTable(int values, Path directory) {
    this.columns = KEY_COLUMNS + values;
    this.directory = directory;
    this.rows = MemorySegment.ofArray(new long[(int) capacity * columns]);
  }

  private static Path temporaryDirectory() {
    String chosen = System.getenv().getOrDefault("TMPDIR", "");
    return Path.of(chosen.isEmpty() ? System.getProperty("java.io.tmpdir") : chosen);
  }

  /** Joins two numbers into one, from which {@link #high} and a cast recover them. */
  public static long pair(int high, int low) {
    return ((long) high << 32) | Integer.toUnsignedLong(low);
  }

  public static int high(long pair) {
    return (int) (pair >>> 32);
  }

  /** Returns the first row of a key, or {@link #NONE}. */
  public long find(long first, long second) {
    return scan(home(first, second), first, second);
  }

  /** Returns the next row with the same key, or {@link #NONE}. */
  public long next(long row) {
    return scan(after(row), cell(row, 0), ~cell(row, 1));
  }

  private long scan(long from, long first, long second) {
    for (long row = from; cell(row, 1) != 0; row = after(row)) {
      if (cell(row, 0) == first && cell(row, 1) == ~second) {
        return row;
      }
    }
    return NONE;
  }

  /** Returns the first row of a key, which is added if there is none. */
  public long findOrAdd(long first, long second) throws IOException {
    long row = find(first, second);
    return row == NONE ? add(first, second) : row;
  }

  /** Adds a row whose values are 0. */
  public long add(long first, long second) throws IOException {
    if (second < 0) {
      throw new IllegalArgumentException("the second part of a key is negative: " + second);
    }
    if (size >= capacity / 4 * 3) {
      grow();
    }
    long row = freeRow(first, second);
    rows.setAtIndex(JAVA_LONG, row * columns, first);
    rows.setAtIndex(JAVA_LONG, row * columns + 1, ~second);
    size++;
    return row;
  }

  public long get(long row, int value) {
    return cell(row, KEY_COLUMNS + value);
  }

  public void set(long row, int value, long number) {
    rows.setAtIndex(JAVA_LONG, row * columns + KEY_COLUMNS + value, number);
  }

  private long cell(long row, int column) {
    return rows.getAtIndex(JAVA_LONG, row * columns + column);
  }

  private long after(long row) {
    return (row + 1) & (capacity - 1);
  }

  private long home(long first, long second) {
    return mix(mix(first) + second) & (capacity - 1);
  }

  /** The finalizer of SplitMix64. */
  private static long mix(long number) {
    long mixed = (number ^ (number >>> 30)) * 0xbf58476d1ce4e5b9L;
    mixed = (mixed ^ (mixed >>> 27)) * 0x94d049bb133111ebL;
    return mixed ^ (mixed >>> 31);
  }

  private long freeRow(long first, long second) {
    long row = home(first, second);
    while (cell(row, 1) != 0) {
      row = after(row);
    }
    return row;
  }

  private void grow() throws IOException {
    MemorySegment old = rows;
    Arena oldMapping = mapping;
    long rowBytes = (long) columns * Long.BYTES;
    long bytes = 2 * capacity * rowBytes;
    rows =
        bytes <= HEAP_BYTES_MAX
            ? MemorySegment.ofArray(new long[(int) (bytes / Long.BYTES)])
            : map(bytes);
    capacity *= 2;
    for (long at = 0; at < old.byteSize(); at += rowBytes) {
      long complement = old.get(JAVA_LONG, at + Long.BYTES);
      if (complement != 0) {
        long row = freeRow(old.get(JAVA_LONG, at), ~complement);
        MemorySegment.copy(old, at, rows, row * rowBytes, rowBytes);
      }
    }
    if (oldMapping != null) {
      oldMapping.close();
    }
  }

  /** Writes the whole file first, since a full disk is not an exception in a mapped write. */
  @SuppressWarnings("MustBeClosedChecker") // by grow or close
  private MemorySegment map(long bytes) throws IOException {
    try (FileChannel file =
        FileChannel.open(
            Files.createTempFile(directory, "sandstore-", ".table"),
            READ,
            WRITE,
            DELETE_ON_CLOSE)) {
      ByteBuffer zeros = ByteBuffer.allocate(64 << 10);
      while (file.position() < bytes) {
        file.write(zeros.clear());
      }
      Arena arena = Arena.ofShared();
      MemorySegment mapped = file.map(FileChannel.MapMode.READ_WRITE, 0, bytes, arena);
      mapping = arena;
      return mapped;
    } catch (ClosedByInterruptException e) {
      throw e;
    } catch (IOException e) {
      throw new FileSystemException(
          directory.toString(),
          null,
          "cannot write a temporary file of %d bytes (%s); set TMPDIR to a directory with space"
              .formatted(bytes, e.getMessage()));
    }
  }

  @Override
  public void close() {
    if (mapping != null) {
      mapping.close();
      mapping = null;
    }
  }
}
