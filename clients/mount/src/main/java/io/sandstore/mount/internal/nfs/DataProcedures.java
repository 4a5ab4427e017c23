package io.sandstore.mount.internal.nfs;

import io.sandstore.mount.internal.rpc.XdrException;
import io.sandstore.mount.internal.rpc.XdrReader;
import io.sandstore.mount.internal.rpc.XdrWriter;
import java.io.IOException;
import java.nio.ByteBuffer;

/** READ, WRITE and COMMIT. Thread-safe. */
final class DataProcedures {

  static final long FILE_BYTES_MAX = 1L << 60;

  private static final int UNSTABLE = 0;
  private static final int FILE_SYNC = 2;

  private final Export export;

  DataProcedures(Export export) {
    this.export = export;
  }

  void read(XdrReader in, XdrWriter out) throws IOException {
    long inode = export.readHandle(in);
    long offset = in.int64();
    int wanted = (int) Math.min(in.uint32(), NfsService.IO_BYTES_MAX);
    long start = offset < 0 ? FILE_BYTES_MAX : Math.min(offset, FILE_BYTES_MAX);

    int countAt = out.bool(false).size(); // No attributes: a read does not change them.
    out.int32(0).bool(false);
    int count = out.opaque(wanted, into -> export.read(inode, into, start));
    out.setInt32(countAt, count);
    out.setInt32(countAt + Integer.BYTES, count < wanted ? 1 : 0); // eof
  }

  void write(XdrReader in, XdrWriter out) throws IOException {
    long inode = export.readHandle(in);
    long offset = in.int64();
    int count = in.int32();
    boolean stable = in.choice(FILE_SYNC + 1) != UNSTABLE;
    ByteBuffer data = in.opaque(NfsService.IO_BYTES_MAX);
    if (count != data.remaining()) {
      throw new XdrException("a write announces %d of %d bytes".formatted(count, data.remaining()));
    }
    if (offset < 0 || offset > FILE_BYTES_MAX - count) {
      throw new NfsException(Status.FBIG, "a file has at most 2^60 bytes");
    }

    FileTable table = export.table();
    long verifier =
        table.use(
            inode, file -> stable ? file.writeDurably(data, offset) : file.write(data, offset));
    export.writeChange(out, inode);
    out.int32(count).int32(stable ? FILE_SYNC : UNSTABLE).int64(verifier);
  }

  void commit(XdrReader in, XdrWriter out) throws IOException {
    long inode = export.readHandle(in);
    in.int64(); // The range. All of the file is committed.
    in.int32();
    long verifier = export.table().use(inode, ActiveFile::commit);
    export.writeChange(out, inode);
    out.int64(verifier);
  }
}
