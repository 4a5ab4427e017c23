package io.sandstore.namespace.internal.checkpoint;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.protobuf.ByteString;
import io.sandstore.namespace.internal.table.Inode;
import io.sandstore.namespace.internal.table.Keys;
import io.sandstore.namespace.internal.table.Packed;
import io.sandstore.replication.SortedStore;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.Map;
import java.util.Optional;
import java.util.function.BiConsumer;
import java.util.function.Function;

/**
 * Encodes the rows of one table for a {@link io.sandstore.replication.SortedStore}. A key is the
 * table's letter, a number and a suffix, and sorts like the key it stands for. A value consists of
 * {@link Packed} integers and is never empty.
 *
 * <p>A change here needs a new {@link DiskSnapshot#VERSION}.
 */
public record RowFormat<K, V>(
    char table,
    Function<K, Key> split,
    Function<Key, K> join,
    BiConsumer<Packed.Out, V> writer,
    Reader<K, V> reader) {
  private static final int SUFFIX_AT = 1 + Long.BYTES;
  private static final byte[] NO_SUFFIX = {};

  public static final RowFormat<Long, Inode> INODES =
      new RowFormat<>('i', Key::new, Key::number, RowFormat::writeInode, RowFormat::readInode);

  static final RowFormat<Keys.Dentry, Long> DENTRIES =
      new RowFormat<>(
          'd',
          name -> new Key(name.parent(), name.name().getBytes(UTF_8)),
          key -> new Keys.Dentry(key.number, new String(key.suffix, UTF_8)),
          Packed.Out::unsigned,
          (_, in) -> in.unsigned());

  static final RowFormat<Keys.Offset, Keys.Run> EXTENTS =
      new RowFormat<>(
          'e',
          at ->
              new Key(
                  at.inode(), ByteBuffer.allocate(Long.BYTES).putLong(flip(at.offset())).array()),
          key -> new Keys.Offset(key.number, flip(ByteBuffer.wrap(key.suffix).getLong())),
          (out, run) -> {
            out.unsigned(run.length());
            out.unsigned(run.block());
            out.unsigned(run.blockOffset());
          },
          (_, in) -> new Keys.Run((int) in.unsigned(), in.unsigned(), (int) in.unsigned()));

  static final RowFormat<Long, Keys.Block> BLOCKS =
      new RowFormat<>(
          'b',
          Key::new,
          Key::number,
          (out, block) -> {
            out.unsigned(block.length());
            out.unsigned(block.references());
            out.unsigned(block.where());
          },
          (_, in) -> new Keys.Block((int) in.unsigned(), (int) in.unsigned(), in.unsigned()));

  static final RowFormat<Keys.Xattr, ByteString> XATTRS =
      new RowFormat<>(
          'x',
          name -> new Key(name.inode(), name.name().getBytes(UTF_8)),
          key -> new Keys.Xattr(key.number, new String(key.suffix, UTF_8)),
          (out, value) -> {
            out.unsigned(value.size());
            out.raw(value.toByteArray(), 0, value.size());
          },
          (_, in) -> ByteString.copyFrom(in.raw(in.count())));

  @SuppressWarnings("ArrayRecordComponent") // Never compared.
  public record Key(long number, byte[] suffix) {
    Key(long number) {
      this(number, NO_SUFFIX);
    }
  }

  public interface Reader<K, V> {
    V read(K key, Packed.In in) throws IOException;
  }

  /** Returns a key before all rows. */
  K lowest() {
    return join.apply(new Key(Long.MIN_VALUE, new byte[Long.BYTES]));
  }

  /** Returns a key after all rows. */
  K highest() {
    return join.apply(new Key(Long.MAX_VALUE, new byte[Long.BYTES]));
  }

  byte[] encodeKey(K key) {
    Key parts = split.apply(key);
    return ByteBuffer.allocate(SUFFIX_AT + parts.suffix.length)
        .put((byte) table)
        .putLong(flip(parts.number))
        .put(parts.suffix)
        .array();
  }

  /** Returns an encoded key that precedes all those with a number. */
  byte[] start(long number) {
    return ByteBuffer.allocate(SUFFIX_AT).put((byte) table).putLong(flip(number)).array();
  }

  static long number(byte[] key) {
    return flip(ByteBuffer.wrap(key).getLong(1));
  }

  Map.Entry<K, V> decode(SortedStore.Row row) {
    K key = decodeKey(row.key());
    return Map.entry(key, decodeValue(key, row.value()));
  }

  K decodeKey(byte[] bytes) {
    return join.apply(new Key(number(bytes), Arrays.copyOfRange(bytes, SUFFIX_AT, bytes.length)));
  }

  /** An absent value becomes an empty one. */
  public byte[] encodeValue(Optional<V> value, Packed.Out scratch) {
    scratch.clear();
    value.ifPresent(present -> writer.accept(scratch, present));
    return Arrays.copyOf(scratch.bytes(), scratch.length());
  }

  public V decodeValue(K key, byte[] bytes) {
    try {
      return reader.read(key, new Packed.In(bytes));
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  /** Makes signed numbers sort as unsigned bytes, and back. */
  static long flip(long number) {
    return number ^ Long.MIN_VALUE;
  }

  private static void writeInode(Packed.Out out, Inode inode) {
    new Packing.Inodes(inode.id()).packValue(out, inode);
  }

  private static Inode readInode(Long id, Packed.In in) throws IOException {
    return new Packing.Inodes(id).value(in);
  }
}
