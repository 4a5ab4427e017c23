package io.sandstore.trees.copy;

import static java.util.Objects.requireNonNull;

import io.sandstore.host.internal.FileBytes;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.Closeable;
import java.io.DataInput;
import java.io.DataInputStream;
import java.io.DataOutput;
import java.io.DataOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.ByteBuffer;
import java.nio.channels.Channels;
import java.nio.channels.FileChannel;
import java.nio.file.FileSystemException;
import java.nio.file.Files;
import java.nio.file.StandardOpenOption;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Predicate;
import java.util.zip.Deflater;
import java.util.zip.DeflaterOutputStream;
import java.util.zip.InflaterInputStream;
import org.jspecify.annotations.Nullable;

/**
 * A list of any length that is first appended to, and then read in order. What exceeds its share of
 * the heap is compressed into a temporary file without a name. Not thread-safe.
 */
final class Spool<T> implements Closeable {
  private static final int CHUNK_BYTES = 64 << 10;

  interface Codec<T> {
    /** Estimates the heap bytes of a value. */
    int weight(T value);

    void write(T value, DataOutput out) throws IOException;

    T read(DataInput in) throws IOException;
  }

  interface Sink<T> {
    void accept(T value) throws IOException;
  }

  interface Cursor<T> {
    /** Returns null at the end. */
    @Nullable T next() throws IOException;

    default Cursor<T> filter(Predicate<T> wanted) {
      return () -> {
        T value = next();
        while (value != null && !wanted.test(value)) {
          value = next();
        }
        return value;
      };
    }

    default void forEach(Sink<T> sink) throws IOException {
      for (T value = next(); value != null; value = next()) {
        sink.accept(value);
      }
    }
  }

  private final Codec<T> codec;
  private final List<T> head = new ArrayList<>();
  private final ByteArrayOutputStream tail = new ByteArrayOutputStream();
  private final DataOutputStream encoder = new DataOutputStream(tail);
  private final List<Integer> chunkLengths = new ArrayList<>();
  private @Nullable FileChannel file;
  private long freeHeap;
  private long size;

  Spool(Codec<T> codec, long heapBytes) {
    this.codec = codec;
    this.freeHeap = heapBytes;
  }

  void add(T value) throws IOException {
    size++;
    if (freeHeap > 0) {
      freeHeap -= codec.weight(value);
      head.add(value);
      return;
    }
    codec.write(value, encoder);
    if (tail.size() >= CHUNK_BYTES) {
      spill();
    }
  }

  boolean isEmpty() {
    return size == 0;
  }

  private void spill() throws IOException {
    ByteArrayOutputStream packed = new ByteArrayOutputStream();
    try (Deflater fast = new Deflater(Deflater.BEST_SPEED);
        OutputStream out = new DeflaterOutputStream(packed, fast, CHUNK_BYTES)) {
      tail.writeTo(out);
    }
    try {
      if (file == null) {
        file =
            FileChannel.open(
                Files.createTempFile("sandstore-", ".list"),
                StandardOpenOption.READ,
                StandardOpenOption.WRITE,
                StandardOpenOption.DELETE_ON_CLOSE);
      }
      packed.writeTo(Channels.newOutputStream(file));
    } catch (IOException e) {
      throw new FileSystemException(
          System.getProperty("java.io.tmpdir"),
          null,
          "cannot store the list of files: " + e.getMessage());
    }
    chunkLengths.add(packed.size());
    tail.reset();
  }

  Cursor<T> cursor() {
    return new Cursor<>() {
      private DataInputStream decoder = new DataInputStream(InputStream.nullInputStream());
      private long index;
      private int chunk;
      private long offset;

      @Override
      public @Nullable T next() throws IOException {
        if (index == size) {
          return null;
        } else if (index++ < head.size()) {
          return head.get((int) index - 1);
        } else if (decoder.available() == 0) {
          decoder = new DataInputStream(new ByteArrayInputStream(nextChunk()));
        }
        return codec.read(decoder);
      }

      private byte[] nextChunk() throws IOException {
        if (chunk == chunkLengths.size()) {
          return tail.toByteArray();
        }
        ByteBuffer packed = ByteBuffer.allocate(chunkLengths.get(chunk++));
        offset += FileBytes.fill(requireNonNull(file)::read, packed, offset);
        try (InputStream in = new InflaterInputStream(new ByteArrayInputStream(packed.array()))) {
          return in.readAllBytes();
        }
      }
    };
  }

  @Override
  public void close() throws IOException {
    if (file != null) {
      file.close();
    }
  }
}
