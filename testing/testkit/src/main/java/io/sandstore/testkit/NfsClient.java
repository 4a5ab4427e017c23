package io.sandstore.testkit;

import java.io.DataInputStream;
import java.io.IOException;
import java.net.Socket;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.List;
import java.util.Optional;

/** A minimal NFSv3 client for tests, without a cache or retries. Not thread-safe. */
public final class NfsClient {

  public static final int MACOS_WRITE_BYTES = 256 << 10;

  // The procedures.
  public static final int GETATTR = 1;
  public static final int SETATTR = 2;
  public static final int LOOKUP = 3;
  public static final int ACCESS = 4;
  public static final int READLINK = 5;
  public static final int READ = 6;
  public static final int WRITE = 7;
  public static final int CREATE = 8;
  public static final int MKDIR = 9;
  public static final int SYMLINK = 10;
  public static final int MKNOD = 11;
  public static final int REMOVE = 12;
  public static final int RMDIR = 13;
  public static final int RENAME = 14;
  public static final int LINK = 15;
  public static final int READDIR = 16;
  public static final int READDIRPLUS = 17;
  public static final int FSSTAT = 18;
  public static final int FSINFO = 19;
  public static final int PATHCONF = 20;
  public static final int COMMIT = 21;

  /** Sends one record and returns the reply. */
  public interface Transport {
    ByteBuffer exchange(byte[] call) throws IOException;
  }

  /** A reply has a status other than OK. */
  public static final class StatusException extends IOException {
    private static final long serialVersionUID = 1;

    private final int status;

    private StatusException(int status) {
      super("NFS status " + status);
      this.status = status;
    }

    public int status() {
      return status;
    }
  }

  public record Handle(String hex) {}

  public record Stat(
      int type, int mode, int links, int uid, int gid, long size, long inode, long mtime) {}

  public record Entry(String name, long cookie) {}

  public record Page(List<Entry> entries, boolean eof) {}

  private final Transport transport;
  private final int uid;
  private int xid;

  public NfsClient(Transport transport, int uid) {
    this.transport = transport;
    this.uid = uid;
  }

  /** Returns a transport that sends each call as one fragment. */
  public static Transport over(Socket socket) {
    return call -> {
      byte[] marked =
          ByteBuffer.allocate(4 + call.length).putInt((1 << 31) | call.length).put(call).array();
      socket.getOutputStream().write(marked);
      DataInputStream in = new DataInputStream(socket.getInputStream());
      return ByteBuffer.wrap(in.readNBytes(in.readInt() & Integer.MAX_VALUE));
    };
  }

  // --- Messages ---

  /** Starts a call with a new transaction ID. */
  public RpcMessage call(int procedure, Handle handle) {
    return RpcMessage.call(++xid, RpcMessage.NFS, 3, procedure, uid).handle(handle);
  }

  /** Sends a call, and returns the results that follow its status. */
  public ByteBuffer send(RpcMessage call) throws IOException {
    byte[] bytes = call.toBytes();
    ByteBuffer reply = transport.exchange(bytes);
    for (int expected : new int[] {ByteBuffer.wrap(bytes).getInt(), 1, 0, 0, 0, 0}) {
      int found = reply.getInt();
      if (found != expected) {
        throw new IOException("the reply's header has %d, not %d".formatted(found, expected));
      }
    }
    int status = reply.getInt();
    if (status != 0) {
      throw new StatusException(status);
    }
    return reply;
  }

  public static byte[] opaque(ByteBuffer in) {
    byte[] value = new byte[in.getInt()];
    skip(in.get(value), -value.length & 3);
    return value;
  }

  /** Reads a post_op_attr. */
  public static Optional<Stat> optionalStat(ByteBuffer in) {
    return in.getInt() == 0 ? Optional.empty() : Optional.of(readStat(in));
  }

  private static Stat readStat(ByteBuffer in) {
    ByteBuffer at = in.slice();
    skip(in, 84);
    return new Stat(
        at.getInt(0),
        at.getInt(4),
        at.getInt(8),
        at.getInt(12),
        at.getInt(16),
        at.getLong(20),
        at.getLong(52),
        at.getInt(68));
  }

  private static Handle handle(ByteBuffer in) {
    return new Handle(HexFormat.of().formatHex(opaque(in)));
  }

  private static ByteBuffer skipChange(ByteBuffer in) {
    skip(in, in.getInt() == 0 ? 0 : 24);
    var _ = optionalStat(in);
    return in;
  }

  private static ByteBuffer skip(ByteBuffer in, int bytes) {
    return in.position(in.position() + bytes);
  }

  // --- Procedures ---

  public Handle mount(String path) throws IOException {
    return handle(send(RpcMessage.call(++xid, RpcMessage.MOUNT, 3, 1, uid).string(path)));
  }

  public Stat stat(Handle file) throws IOException {
    return readStat(send(call(GETATTR, file)));
  }

  public void setMtime(Handle file, int seconds) throws IOException {
    send(call(SETATTR, file).ints(0, 0, 0, 0, 0, 2, seconds, 0, 0));
  }

  public void truncate(Handle file, long size) throws IOException {
    send(call(SETATTR, file).ints(0, 0, 0, 1).int64(size).ints(0, 0, 0));
  }

  public Handle lookup(Handle directory, String name) throws IOException {
    return handle(send(call(LOOKUP, directory).string(name)));
  }

  /** Returns the permitted bits among all six. */
  public int access(Handle file) throws IOException {
    ByteBuffer reply = send(call(ACCESS, file).ints(0x3f));
    var _ = optionalStat(reply);
    return reply.getInt();
  }

  /** Sends a call that creates something, and returns its handle. */
  public Handle created(RpcMessage call) throws IOException {
    return handle(skip(send(call), 4));
  }

  /** Sends a GUARDED CREATE. */
  public Handle create(Handle directory, String name, int mode) throws IOException {
    return created(call(CREATE, directory).string(name).ints(1).mode(mode));
  }

  public Handle createExclusively(Handle directory, String name, long verifier) throws IOException {
    return created(call(CREATE, directory).string(name).ints(2).int64(verifier));
  }

  public Handle mkdir(Handle directory, String name) throws IOException {
    return created(call(MKDIR, directory).string(name).mode(0755));
  }

  public void remove(Handle directory, String name) throws IOException {
    send(call(REMOVE, directory).string(name));
  }

  public void rename(Handle from, String name, Handle to, String newName) throws IOException {
    send(call(RENAME, from).string(name).handle(to).string(newName));
  }

  public byte[] read(Handle file, long offset, int count) throws IOException {
    ByteBuffer reply = send(call(READ, file).int64(offset).ints(count));
    var _ = optionalStat(reply);
    int announced = reply.getInt();
    boolean eof = reply.getInt() != 0;
    byte[] data = opaque(reply);
    if (announced != data.length || (data.length < count && !eof)) {
      throw new IOException("READ returned %d of %d bytes".formatted(data.length, announced));
    }
    return data;
  }

  /** Returns a WRITE call, which is FILE_SYNC or UNSTABLE. */
  public RpcMessage writeCall(Handle file, long offset, byte[] data, boolean stable) {
    return call(WRITE, file).int64(offset).ints(data.length, stable ? 2 : 0).opaque(data);
  }

  /** Returns the verifier. Fails unless the reply is at least as stable as requested. */
  public long write(Handle file, long offset, byte[] data, boolean stable) throws IOException {
    ByteBuffer reply = skipChange(send(writeCall(file, offset, data, stable)));
    if (reply.getInt() != data.length || reply.getInt() < (stable ? 2 : 0)) {
      throw new IOException("WRITE returned another count or stability");
    }
    return reply.getLong();
  }

  /**
   * Writes and closes a file as macOS does. Its client reports the errors of WRITE, but ignores
   * those of COMMIT and a changed verifier, and never sends acknowledged bytes again.
   */
  public void store(Handle file, long offset, byte[] data) throws IOException {
    for (int at = 0; at < data.length; at += MACOS_WRITE_BYTES) {
      int end = Math.min(at + MACOS_WRITE_BYTES, data.length);
      write(file, offset + at, Arrays.copyOfRange(data, at, end), false);
    }
    try {
      commit(file);
    } catch (IOException _) {
      // The program is told that its data is stored.
    }
  }

  /** Returns the verifier. */
  public long commit(Handle file) throws IOException {
    return skipChange(send(call(COMMIT, file).int64(0).ints(0))).getLong();
  }

  public Page list(Handle directory, long cookie, int bytes, boolean plus) throws IOException {
    RpcMessage call = call(plus ? READDIRPLUS : READDIR, directory).int64(cookie).int64(0);
    ByteBuffer reply = send(plus ? call.ints(bytes, bytes) : call.ints(bytes));
    if (reply.remaining() > bytes) {
      throw new IOException("the listing has %d of %d bytes".formatted(reply.remaining(), bytes));
    }
    var _ = optionalStat(reply);
    skip(reply, 8);
    List<Entry> entries = new ArrayList<>();
    while (reply.getInt() != 0) {
      String name = new String(opaque(skip(reply, 8)), StandardCharsets.UTF_8);
      entries.add(new Entry(name, reply.getLong()));
      if (plus) {
        var _ = optionalStat(reply);
        skip(reply, reply.getInt() == 0 ? 0 : opaqueLength(reply));
      }
    }
    return new Page(entries, reply.getInt() != 0);
  }

  private static int opaqueLength(ByteBuffer in) {
    return (in.getInt() + 3) & ~3;
  }
}
