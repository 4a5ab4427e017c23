package io.sandstore.mount.internal.nfs;

import io.sandstore.mount.internal.rpc.XdrException;
import io.sandstore.mount.internal.rpc.XdrReader;
import io.sandstore.mount.internal.rpc.XdrWriter;
import java.io.IOException;
import java.nio.ByteBuffer;

/**
 * READ, WRITE and COMMIT. Every WRITE is durable before its reply, because macOS ignores the errors
 * of COMMIT and never sends acknowledged bytes again (decision 94). Thread-safe.
 */
final class DataProcedures {

  static final long FILE_BYTES_MAX = 1L << 60;

  private static final int FILE_SYNC = 2;

  /** Constant, because not even a restart loses an acknowledged write. */
  private static final long VERIFIER = 1;

  private final Export export;
  private final FileContents contents;

  DataProcedures(Export export, FileContents contents) {
    this.export = export;
    this.contents = contents;
  }

  void read(XdrReader in, XdrWriter out) throws IOException {
    FileId file = export.readFile(in);
    long offset = in.int64();
    int wanted = (int) Math.min(in.uint32(), NfsService.IO_BYTES_MAX);
    long start = offset < 0 ? FILE_BYTES_MAX : Math.min(offset, FILE_BYTES_MAX);

    int countAt = out.bool(false).size(); // No attributes: a read does not change them.
    out.int32(0).bool(false);
    int count = out.opaque(wanted, into -> contents.read(file, into, start));
    out.setInt32(countAt, count);
    out.setInt32(countAt + Integer.BYTES, count < wanted ? 1 : 0); // eof
  }

  void write(XdrReader in, XdrWriter out) throws IOException {
    FileId file = export.readFile(in);
    long offset = in.int64();
    int count = in.int32();
    in.choice(FILE_SYNC + 1); // The stability that the client asks for.
    ByteBuffer data = in.opaque(NfsService.IO_BYTES_MAX);
    if (count != data.remaining()) {
      throw new XdrException("a write announces %d of %d bytes".formatted(count, data.remaining()));
    }
    if (offset < 0 || offset > FILE_BYTES_MAX - count) {
      throw new NfsException(Status.FBIG, "a file has at most 2^60 bytes");
    }

    contents.write(file, data, offset);
    export.writeChange(out, file);
    out.int32(count).int32(FILE_SYNC).int64(VERIFIER);
  }

  void commit(XdrReader in, XdrWriter out) throws IOException {
    FileId file = export.readFile(in);
    in.int64(); // The range. All acknowledged writes are durable already.
    in.int32();
    export.writeChange(out, file);
    out.int64(VERIFIER);
  }
}
