package io.sandstore.namespace.internal.checkpoint;

import static java.nio.charset.StandardCharsets.US_ASCII;

import io.sandstore.namespace.internal.table.Packed;
import io.sandstore.namespace.internal.table.Saved;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Iterator;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * Consecutive saved rows in one array, each key encoded relative to the one before. Long names and
 * values stay objects, so that a row and its index entry share them. Its rows never change, and it
 * is never stored.
 */
final class PackedPage {
  /** A row whose value is an encoded {@code byte[]}, or else the value itself. */
  record Row(Saved.Key key, Object value) {}

  private static final int INLINE_NAME_MAX = 40;
  private static final List<Saved.Kind> KINDS = List.of(Saved.Kind.values());

  // The first byte of a row.
  private static final int KIND_MASK = 7;
  private static final int INLINE_NAME = 8;
  private static final int SHARED_NAME = 16;
  private static final int POSITION = 32;
  private static final int SNAPSHOT = 64;

  /** The sum of the rows' weights, in bytes. */
  final long weight;

  private byte[] bytes = {};
  private List<Object> objects = List.of();

  /** The rows until {@link #pack} has run. Clearing this publishes the packed form. */
  private volatile @Nullable List<Row> unpacked;

  PackedPage(List<Row> rows, long weight) {
    this.unpacked = rows;
    this.weight = weight;
  }

  /** Returns the rows if they are not packed yet. */
  @Nullable List<Row> unpacked() {
    return unpacked;
  }

  /** Encodes the rows. Call it once, when the page is unlikely to be replaced soon. */
  void pack() {
    List<Row> rows = Objects.requireNonNull(unpacked);
    Packed.Out out = new Packed.Out(24 * rows.size());
    List<Object> shared = new ArrayList<>();
    long[] snapshots = new long[KINDS.size()];
    long inode = 0;
    for (Row row : rows) {
      Saved.Key key = row.key;
      int kind = KINDS.indexOf(key.kind());
      int name = key.name().isEmpty() ? 0 : isInline(key.name()) ? INLINE_NAME : SHARED_NAME;
      int position = key.position() == 0 ? 0 : POSITION;
      int snapshot = key.snapshot() == snapshots[kind] ? 0 : SNAPSHOT;
      out.unsigned(kind | name | position | snapshot);
      out.signed(key.inode() - inode);
      inode = key.inode();
      if (name == INLINE_NAME) {
        out.unsigned(key.name().length());
        out.raw(key.name().getBytes(US_ASCII), 0, key.name().length());
      } else if (name == SHARED_NAME) {
        shared.add(key.name());
      }
      if (position != 0) {
        out.unsigned(key.position());
      }
      if (snapshot != 0) {
        out.signed(key.snapshot() - snapshots[kind]);
        snapshots[kind] = key.snapshot();
      }
      if (row.value instanceof byte[] value) {
        out.unsigned(value.length + 1L);
        out.raw(value, 0, value.length);
      } else {
        out.unsigned(0);
        shared.add(row.value);
      }
    }
    bytes = Arrays.copyOf(out.bytes(), out.length());
    objects = List.copyOf(shared);
    unpacked = null;
  }

  static boolean isInline(String name) {
    boolean inline = name.length() <= INLINE_NAME_MAX;
    for (int i = 0; inline && i < name.length(); i++) {
      inline = name.charAt(i) < 0x80;
    }
    return inline;
  }

  List<Row> unpack() {
    List<Row> known = unpacked;
    if (known != null) {
      return known;
    }
    List<Row> rows = new ArrayList<>();
    Packed.In in = new Packed.In(bytes);
    Iterator<Object> shared = objects.iterator();
    long[] snapshots = new long[KINDS.size()];
    long inode = 0;
    try {
      while (!in.ended()) {
        int header = (int) in.unsigned();
        int kind = header & KIND_MASK;
        inode += in.signed();
        String name = (header & SHARED_NAME) == 0 ? "" : (String) shared.next();
        if ((header & INLINE_NAME) != 0) {
          name = new String(in.raw(in.count()), US_ASCII);
        }
        long position = (header & POSITION) == 0 ? 0 : in.unsigned();
        snapshots[kind] += (header & SNAPSHOT) == 0 ? 0 : in.signed();
        Saved.Key key = new Saved.Key(inode, KINDS.get(kind), name, position, snapshots[kind]);
        int length = (int) in.unsigned();
        rows.add(new Row(key, length == 0 ? shared.next() : in.raw(length - 1)));
      }
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
    return rows;
  }
}
