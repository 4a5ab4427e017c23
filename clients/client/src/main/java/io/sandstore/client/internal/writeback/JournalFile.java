package io.sandstore.client.internal.writeback;

import com.google.protobuf.InvalidProtocolBufferException;
import io.sandstore.host.Crc32c;
import io.sandstore.host.Disk;
import io.sandstore.host.DiskFile;
import io.sandstore.host.Telemetry;
import io.sandstore.wire.JournalHeader;
import io.sandstore.wire.JournalRecord;
import java.io.EOFException;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.NoSuchFileException;
import org.jspecify.annotations.Nullable;

/**
 * The local copy of a {@link Journal}: an append-only file that is cut back to its header only
 * while nothing is pending. Thread-safe.
 *
 * <p>The file starts with a magic number, a version and a random salt. Each {@link JournalRecord}
 * follows its length, the length's complement and a CRC32C. The salt is part of each checksum, so
 * that file contents are never taken for records.
 */
public final class JournalFile {

  public static final String NAME = "journal";

  /**
   * An empty file beside the journal, which needs no space. It states that the journal lacks a
   * decision about its changes, so a successor must rescue them all and not send them again.
   */
  public static final String UNDECIDED = "undecided";

  /** The directory beside the journal with the changes that could not be committed. */
  public static final String RESCUED = "rescued";

  /** At this size no change is added until the journal is empty. */
  static final int BYTES_MAX = 64 << 20;

  private static final long MAGIC = 0x53414e444a524e4cL; // SANDJRNL
  private static final int VERSION = 1;
  private static final int PREFIX_BYTES = 16;
  private static final int FRAME_BYTES = 12;
  private static final int RECORD_BYTES_MAX = 2 << 20;

  private final Disk disk;
  private final String path;

  // Guarded by this.
  private @Nullable ByteBuffer buffer;
  private @Nullable DiskFile file;
  private int salt;
  private long headerEnd;
  private long end;
  private boolean failed;
  private boolean closed;

  private volatile boolean nameIsDurable;

  public JournalFile(Disk disk) {
    this(disk, NAME);
  }

  /** For reading the journal at a path of the disk. */
  public JournalFile(Disk disk, String path) {
    this.path = path;
    this.disk = disk;
  }

  /**
   * Reads the file without changing it. Later records follow the last intact one.
   *
   * @throws IOException also if a later release wrote it
   */
  public synchronized JournalContents read() throws IOException {
    JournalContents.Builder contents = new JournalContents.Builder();
    try (DiskFile in = disk.open(path, false)) {
      ByteBuffer prefix = read(in, 0, PREFIX_BYTES);
      if (prefix.getLong() != MAGIC) {
        return contents.build(true);
      }
      int version = prefix.getInt();
      if (version != VERSION) {
        throw new IOException(
            "the write-back journal has format version %d, but this release reads version %d: mount with the release that wrote it"
                .formatted(version, VERSION));
      }
      salt = prefix.getInt();
      end = PREFIX_BYTES;
      while (readRecord(in, contents)) {
        headerEnd = headerEnd == 0 ? end : headerEnd;
      }
      return contents.build(true);
    } catch (EOFException | NoSuchFileException e) {
      return contents.build(false);
    } catch (InvalidProtocolBufferException e) {
      return contents.build(true);
    }
  }

  private boolean readRecord(DiskFile in, JournalContents.Builder contents) throws IOException {
    ByteBuffer frame = read(in, end, FRAME_BYTES);
    int length = frame.getInt();
    if (frame.getInt() != ~length
        || length < 0
        || length > RECORD_BYTES_MAX
        || end > 2L * BYTES_MAX) {
      return false;
    }
    ByteBuffer body = read(in, end + FRAME_BYTES, length);
    if (frame.getInt() != checksum(body) || !contents.add(JournalRecord.parseFrom(body))) {
      return false;
    }
    end += FRAME_BYTES + length;
    return true;
  }

  private static ByteBuffer read(DiskFile in, long position, int length) throws IOException {
    ByteBuffer bytes = ByteBuffer.allocate(length);
    in.readFully(bytes, position);
    return bytes.flip();
  }

  private int checksum(ByteBuffer body) {
    return Crc32c.of(body, Telemetry.NONE) ^ salt;
  }

  /** Replaces the file's contents. Nothing may be pending. */
  synchronized void begin(JournalHeader header, int newSalt) throws IOException {
    salt = newSalt;
    end = 0;
    headerEnd = 0;
    change(out -> out.truncate(0));
    write(ByteBuffer.allocate(PREFIX_BYTES).putLong(MAGIC).putInt(VERSION).putInt(salt).flip());
    append(JournalRecord.newBuilder().setHeader(header).build());
    headerEnd = end;
    failed = false;
  }

  /** Adds a record, which then survives the end of this process. */
  synchronized void append(JournalRecord record) throws IOException {
    if (buffer == null) {
      buffer = ByteBuffer.allocateDirect(FRAME_BYTES + RECORD_BYTES_MAX);
    }
    byte[] body = record.toByteArray();
    buffer.clear().putInt(body.length).putInt(~body.length).putInt(checksum(ByteBuffer.wrap(body)));
    write(buffer.put(body).flip());
  }

  private void write(ByteBuffer bytes) throws IOException {
    int length = bytes.remaining();
    try {
      change(out -> out.write(bytes, end));
    } catch (IOException e) {
      change(out -> out.truncate(end));
      throw e;
    }
    end += length;
  }

  /** Removes all records but the header. */
  synchronized void clear() throws IOException {
    end = headerEnd;
    change(out -> out.truncate(end));
  }

  /** Returns the size of the records after the header. */
  synchronized long recordBytes() {
    return end - headerEnd;
  }

  synchronized boolean isFull() {
    return end >= BYTES_MAX;
  }

  /** Returns true from an I/O error until {@link #begin} succeeds. */
  synchronized boolean hasFailed() {
    return failed;
  }

  /** Makes all records durable. Does not block appends. */
  void force() throws IOException {
    change(
        out -> {
          out.force();
          if (!nameIsDurable) {
            disk.forceDirectory("");
            nameIsDurable = true;
          }
        });
  }

  private interface Change {
    void apply(DiskFile out) throws IOException;
  }

  /** An interrupt closes a file channel, so the file is opened again after any error. */
  private void change(Change change) throws IOException {
    boolean interrupted = Thread.interrupted();
    try {
      change.apply(open());
    } catch (IOException e) {
      release();
      throw e;
    } finally {
      if (interrupted) {
        Thread.currentThread().interrupt();
      }
    }
  }

  private synchronized DiskFile open() throws IOException {
    if (closed) {
      throw new IOException("the write-back journal is closed");
    }
    DiskFile open = file;
    if (open == null) {
      open = disk.open(path, true);
      file = open;
      open.truncate(end);
    }
    return open;
  }

  private synchronized void release() throws IOException {
    failed = true;
    DiskFile open = file;
    file = null;
    if (open != null) {
      open.close();
    }
  }

  synchronized void close() throws IOException {
    closed = true;
    release();
  }
}
