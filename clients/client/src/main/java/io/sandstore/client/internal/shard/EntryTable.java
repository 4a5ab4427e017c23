package io.sandstore.client.internal.shard;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_8;

import io.sandstore.client.internal.shard.TarParser.Entry;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.Arrays;
import java.util.function.IntPredicate;
import java.util.stream.IntStream;
import org.apache.commons.compress.archivers.tar.TarConstants;

/**
 * The members of a shard in the order of their names, over a table of its entries in archive order.
 * A member is a regular file or a hard link to one. Of several entries with one name, the last
 * counts. Immutable.
 *
 * <pre>entry: type 1 | offset 8 | size 8 | name length 2 | link length 2 | name | link</pre>
 */
public final class EntryTable {

  /** About 800,000 entries with names of 20 bytes. */
  static final int BYTES_MAX = 32 << 20;

  private static final int OFFSET = 1;
  private static final int SIZE = 9;
  private static final int NAME_LENGTH = 17;
  private static final int LINK_LENGTH = 19;
  private static final int NAME = 21;

  /** Collects entries until the table is too large. */
  static final class Builder {
    private final ChunkedBytes table = new ChunkedBytes();
    private boolean tooLarge;

    void add(Entry entry) {
      byte[] texts = (entry.name() + entry.link()).getBytes(ISO_8859_1);
      if (!tooLarge && table.size() + NAME + texts.length > BYTES_MAX) {
        tooLarge = true;
        table.clear();
      }
      if (!tooLarge) {
        ByteBuffer fixed = ByteBuffer.allocate(NAME).order(ByteOrder.LITTLE_ENDIAN);
        fixed.put(entry.type()).putLong(entry.offset()).putLong(entry.size());
        fixed.putShort((short) entry.name().length()).putShort((short) entry.link().length());
        table.append(fixed.array());
        table.append(texts);
      }
    }

    boolean hasFailed() {
      return tooLarge;
    }

    Table finish() {
      return tooLarge
          ? Table.error("the list of members exceeds " + BYTES_MAX + " bytes: use smaller shards")
          : new Table(table.take(), false);
    }
  }

  private final byte[] bytes;
  private final ByteBuffer table;

  // For each member, the position of its entry, and of the entry that has its data.
  private final int[] named;
  private final int[] data;

  /**
   * @param entries must not be an error
   */
  public EntryTable(Table entries) {
    bytes = entries.bytes();
    table = ByteBuffer.wrap(bytes).order(ByteOrder.LITTLE_ENDIAN);
    int[] all = IntStream.iterate(0, at -> at < bytes.length, this::next).toArray();
    int[] sorted = // The sort is stable, so equal names stay in archive order.
        Arrays.stream(all).boxed().sorted(this::compareNames).mapToInt(at -> at).toArray();
    int[] files = new int[all.length];
    for (int i = 0; i < all.length; i++) {
      int linked = bytes[all[i]] == TarConstants.LF_LINK ? linked(sorted, all[i]) : -1;
      int ofLink = linked < 0 ? -1 : files[Arrays.binarySearch(all, linked)];
      files[i] = TarParser.isFile(bytes[all[i]]) ? all[i] : ofLink;
    }
    named =
        IntStream.range(0, sorted.length)
            .filter(i -> i == sorted.length - 1 || compareNames(sorted[i], sorted[i + 1]) != 0)
            .map(i -> sorted[i])
            .filter(at -> files[Arrays.binarySearch(all, at)] >= 0)
            .toArray();
    data = Arrays.stream(named).map(at -> files[Arrays.binarySearch(all, at)]).toArray();
  }

  /** Returns true if the bytes are whole entries with valid ranges. */
  static boolean isWellFormed(byte[] entries) {
    ByteBuffer table = ByteBuffer.wrap(entries).order(ByteOrder.LITTLE_ENDIAN);
    int at = 0;
    while (entries.length - at >= NAME) {
      long offset = table.getLong(at + OFFSET);
      long size = table.getLong(at + SIZE);
      if (offset < 0 || size < 0 || size > Long.MAX_VALUE - offset) {
        return false;
      }
      at += NAME + table.getChar(at + NAME_LENGTH) + table.getChar(at + LINK_LENGTH);
    }
    return at == entries.length;
  }

  /** Returns an upper bound for the heap that an instance adds to that of its table. */
  static long heapBytes(Table entries) {
    return entries.bytes().length / NAME * 2L * Integer.BYTES;
  }

  public int members() {
    return named.length;
  }

  /** Returns a member's name without a leading "./". */
  public String name(int member) {
    int start = nameStart(named[member]);
    return new String(bytes, start, nameEnd(named[member]) - start, UTF_8);
  }

  public long offset(int member) {
    return table.getLong(data[member] + OFFSET);
  }

  public long size(int member) {
    return table.getLong(data[member] + SIZE);
  }

  /** Returns the number of a member, or -1. */
  public int find(String name) {
    byte[] wanted = name.getBytes(UTF_8);
    int start = skipDot(wanted, 0, wanted.length);
    int member = count(named, at -> compare(at, wanted, start, wanted.length) < 0);
    return member < named.length && compare(named[member], wanted, start, wanted.length) == 0
        ? member
        : -1;
  }

  /** Returns the last entry before a hard link that has the name of its target, or -1. */
  private int linked(int[] sorted, int link) {
    int end = next(link);
    int start = skipDot(bytes, nameEnd(link), end);
    int before =
        count(
            sorted,
            at -> {
              int order = compare(at, bytes, start, end);
              return order < 0 || (order == 0 && at < link);
            });
    return before > 0 && compare(sorted[before - 1], bytes, start, end) == 0
        ? sorted[before - 1]
        : -1;
  }

  /** Returns how many values match a condition that holds only for a prefix of them. */
  private static int count(int[] values, IntPredicate condition) {
    int low = 0;
    int high = values.length;
    while (low < high) {
      int middle = (low + high) >>> 1;
      if (condition.test(values[middle])) {
        low = middle + 1;
      } else {
        high = middle;
      }
    }
    return low;
  }

  private int compareNames(int first, int second) {
    return compare(first, bytes, nameStart(second), nameEnd(second));
  }

  private int compare(int entry, byte[] name, int start, int end) {
    return Arrays.compareUnsigned(bytes, nameStart(entry), nameEnd(entry), name, start, end);
  }

  private int nameStart(int entry) {
    return skipDot(bytes, entry + NAME, nameEnd(entry));
  }

  private int nameEnd(int entry) {
    return entry + NAME + table.getChar(entry + NAME_LENGTH);
  }

  private int next(int entry) {
    return nameEnd(entry) + table.getChar(entry + LINK_LENGTH);
  }

  private static int skipDot(byte[] name, int start, int end) {
    return end - start >= 2 && name[start] == '.' && name[start + 1] == '/' ? start + 2 : start;
  }
}
