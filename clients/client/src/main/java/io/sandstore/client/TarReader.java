package io.sandstore.client;

import io.sandstore.client.internal.shard.TarParser;
import io.sandstore.rpc.PosixException;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.Optional;
import org.apache.commons.compress.archivers.tar.TarConstants;

/** Lists the entries of an untrusted, uncompressed tar archive without reading their data. */
public final class TarReader {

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

  private final TarParser parser;

  public TarReader(Source source, long size) {
    parser = new TarParser(source::read, size, false);
  }

  /**
   * Returns the next entry, or empty at the end-of-archive marker.
   *
   * @throws PosixException EINVAL if the archive is compressed, corrupt or truncated
   */
  public Optional<Entry> next() throws IOException {
    return parser.next().map(TarReader::decode);
  }

  private static Entry decode(TarParser.Entry entry) {
    String name = TarParser.decode(entry.name());
    String target = TarParser.decode(entry.link());
    return new Entry(name, type(entry.type()), target, entry.offset(), entry.size());
  }

  private static Type type(byte flag) {
    return switch (flag) {
      case TarConstants.LF_DIR -> Type.DIRECTORY;
      case TarConstants.LF_LINK -> Type.HARD_LINK;
      default -> TarParser.isFile(flag) ? Type.FILE : Type.OTHER;
    };
  }
}
