package io.sandstore.client;

import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.Objects.requireNonNull;

import io.sandstore.rpc.PosixException;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.util.Optional;
import org.apache.commons.compress.archivers.tar.TarArchiveEntry;
import org.apache.commons.compress.archivers.tar.TarArchiveInputStream;
import org.apache.commons.compress.archivers.tar.TarConstants;

/** Lists the entries of an untrusted, uncompressed tar archive without reading their data. */
public final class TarReader {

  /** Bounds the memory and the recursion that the extended headers of one entry cause. */
  static final int HEADER_BYTES_MAX = 64 << 10;

  private static final int BLOCK_BYTES = 512;

  public enum Type {
    FILE,
    DIRECTORY,
    HARD_LINK,
    OTHER
  }

  /**
   * @param offset of the entry's data in the archive
   */
  public record Entry(String name, Type type, String linkTarget, long offset, long size) {}

  /** Copies at least one byte from an offset in the archive. */
  public interface Source {
    void read(ByteBuffer into, long offset) throws IOException;
  }

  private final Source source;
  private final long size;
  private long position;

  public TarReader(Source source, long size) {
    this.source = source;
    this.size = size;
  }

  /**
   * Returns the next entry, or empty at the end-of-archive marker.
   *
   * @throws PosixException EINVAL if the archive is compressed, corrupt or truncated
   */
  public Optional<Entry> next() throws IOException {
    long start = position;
    Headers headers = new Headers();
    TarArchiveEntry entry;
    try {
      // A new parser for each entry, because one that continues would read the skipped data.
      entry = new TarArchiveInputStream(headers, BLOCK_BYTES, UTF_8.name()).getNextEntry();
    } catch (UncheckedIOException e) {
      throw requireNonNull(e.getCause());
    } catch (IOException | RuntimeException e) {
      throw invalid(start);
    }
    if (entry == null && headers.onlyZeros && size - start >= BLOCK_BYTES) {
      return Optional.empty();
    }
    if (entry == null
        || !entry.isCheckSumOK()
        || entry.isSparse()
        || entry.getSize() > size - position) {
      throw invalid(start);
    }
    Entry found =
        new Entry(entry.getName(), type(entry), entry.getLinkName(), position, entry.getSize());
    position += Math.ceilDiv(entry.getSize(), BLOCK_BYTES) * BLOCK_BYTES;
    return Optional.of(found);
  }

  private static Type type(TarArchiveEntry entry) {
    return switch (entry.getLinkFlag()) {
      case TarConstants.LF_NORMAL, TarConstants.LF_CONTIG -> Type.FILE;
      case TarConstants.LF_OLDNORM -> entry.isDirectory() ? Type.DIRECTORY : Type.FILE;
      case TarConstants.LF_DIR -> Type.DIRECTORY;
      case TarConstants.LF_LINK -> Type.HARD_LINK;
      default -> Type.OTHER;
    };
  }

  private static PosixException invalid(long offset) {
    return new PosixException(
        Errno.EINVAL,
        "invalid tar entry at offset "
            + offset
            + ": the archive must be complete, uncompressed and without sparse files");
  }

  /** The headers of one entry. A failure of the source passes through the parser unchecked. */
  private final class Headers extends InputStream {
    private final long limit = position + HEADER_BYTES_MAX;
    private boolean onlyZeros = true;

    @Override
    public int read() throws IOException {
      byte[] one = new byte[1];
      return read(one, 0, 1) < 0 ? -1 : Byte.toUnsignedInt(one[0]);
    }

    @Override
    public int read(byte[] bytes, int offset, int length) throws IOException {
      if (position >= size) {
        return -1;
      }
      if (length > limit - position) {
        throw new IOException("the headers are too long");
      }
      ByteBuffer into =
          ByteBuffer.wrap(bytes, offset, (int) Math.min(length, size - position)).slice();
      try {
        source.read(into, position);
      } catch (IOException e) {
        throw new UncheckedIOException(e);
      }
      for (int i = 0; onlyZeros && i < into.position(); i++) {
        onlyZeros = into.get(i) == 0;
      }
      position += into.position();
      return into.position();
    }
  }
}
