package io.sandstore.mount;

import io.sandstore.host.BufferPool;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.charset.CharacterCodingException;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * A request of the kernel: a header, and a body that is read from its beginning to its end.
 * Whatever is asked of it beyond its end is refused.
 */
final class FuseRequest {

  /** The offset of the flags in the body of a read or write. */
  private static final int IO_FLAGS = 20;

  private final int opcode;
  private final long unique;
  private final long node;
  private final int uid;
  private final int gid;
  private final int pid;
  private final boolean transfersPages;
  private final ByteBuffer whole;
  private final ByteBuffer body;
  private final @Nullable BufferPool pool;

  /** Holds a large request or the response to a read. Used by one thread at a time. */
  private BufferPool.@Nullable Lease buffer;

  private NodeIds ids = new NodeIds(0);
  private long inode;
  private Optional<List<Integer>> groups = Optional.empty();

  private FuseRequest(ByteBuffer in, BufferPool.@Nullable Lease buffer, @Nullable BufferPool pool)
      throws KernelException {
    in.order(ByteOrder.nativeOrder());
    if (in.remaining() < Fuse.IN_HEADER_BYTES || in.getInt(0) != in.remaining()) {
      throw new KernelException(
          KernelException.EIO, "malformed FUSE request of %d bytes".formatted(in.limit()));
    }
    in.getInt(); // the length
    opcode = in.getInt();
    unique = in.getLong();
    node = in.getLong();
    inode = node;
    uid = in.getInt();
    gid = in.getInt();
    pid = in.getInt();
    in.getInt(); // extensions, which nobody asked for
    whole = in;
    body = in.slice().order(ByteOrder.nativeOrder());
    int flags = body.limit() < IO_FLAGS + 4 ? 0 : body.getInt(IO_FLAGS);
    transfersPages =
        (opcode == Fuse.READ && (flags & Fuse.READ_LOCKOWNER) == 0)
            || (opcode == Fuse.WRITE && (flags & Fuse.WRITE_CACHE) != 0);
    this.buffer = buffer;
    this.pool = pool;
  }

  /** Parses a request whose response goes on the heap. */
  static FuseRequest of(byte[] bytes) throws KernelException {
    return new FuseRequest(ByteBuffer.wrap(bytes), null, null);
  }

  /** Parses a request that takes a buffer from the pool if its response needs one. */
  static FuseRequest of(byte[] bytes, BufferPool pool) throws KernelException {
    return new FuseRequest(ByteBuffer.wrap(bytes), null, pool);
  }

  /** Parses the request at the start of a buffer, which it owns from then on. */
  static FuseRequest in(BufferPool.Lease buffer, int length) throws KernelException {
    return new FuseRequest(buffer.buffer().slice(0, length), buffer, null);
  }

  /** Returns a copy of the request as the kernel sent it. */
  byte[] bytes() {
    byte[] bytes = new byte[whole.limit()];
    whole.get(0, bytes);
    return bytes;
  }

  int opcode() {
    return opcode;
  }

  /** Names the request until it is answered: the answer has it as it is here. */
  long unique() {
    return unique;
  }

  /** The same for each time that the kernel sends the request. */
  long name() {
    return unique & ~Fuse.RESENT;
  }

  /** A process before this one had it, too, and did not answer. */
  boolean isResent() {
    return (unique & Fuse.RESENT) != 0;
  }

  /** Returns true if the kernel fills its page cache with this request, or writes it back. */
  boolean transfersPages() {
    return transfersPages;
  }

  /** The inode that it is about; the root is 1. */
  long node() {
    return inode;
  }

  /**
   * Translates the request's node IDs from now on.
   *
   * @throws KernelException ESTALE if it is about a node of an earlier cluster
   */
  void translate(NodeIds newIds) throws KernelException {
    ids = newIds;
    inode = newIds.inode(node);
  }

  /** Returns the caller's further groups, unless they are those of its process. */
  Optional<List<Integer>> groups() {
    return groups;
  }

  void setGroups(List<Integer> callers) {
    groups = Optional.of(callers);
  }

  /** Reads a node ID and returns its inode. */
  long nextNode() throws KernelException {
    return ids.inode(nextLong());
  }

  /** Makes the body readable again. */
  FuseRequest rewind() {
    body.rewind();
    return this;
  }

  int uid() {
    return uid;
  }

  int gid() {
    return gid;
  }

  /** The thread that asks; 0 if it is none, or cannot be named here. */
  int pid() {
    return pid;
  }

  int nextInt() throws KernelException {
    return body(4).getInt();
  }

  long nextLong() throws KernelException {
    return body(8).getLong();
  }

  /** A number of bytes that cannot be negative. */
  long nextOffset() throws KernelException {
    long offset = nextLong();
    if (offset < 0) {
      throw new KernelException(KernelException.EINVAL, "invalid offset " + offset);
    }
    return offset;
  }

  FuseRequest skip(int bytes) throws KernelException {
    ByteBuffer all = body(bytes);
    all.position(all.position() + bytes);
    return this;
  }

  /** The next bytes up to a NUL, which are UTF-8. */
  String nextName() throws KernelException {
    int end = body.position();
    while (end < body.limit() && body.get(end) != 0) {
      end++;
    }
    if (end == body.limit()) {
      throw new KernelException(KernelException.EIO, "file name is not NUL-terminated");
    }
    ByteBuffer name = body.slice(body.position(), end - body.position());
    body.position(end + 1);
    try {
      return StandardCharsets.UTF_8.newDecoder().decode(name).toString();
    } catch (CharacterCodingException e) {
      throw new KernelException(KernelException.EILSEQ, "file name is not valid UTF-8");
    }
  }

  /** The next bytes, which stay where they are. */
  ByteBuffer next(int bytes) throws KernelException {
    ByteBuffer all = body(bytes);
    ByteBuffer part = all.slice(all.position(), bytes);
    all.position(all.position() + bytes);
    return part;
  }

  private ByteBuffer body(int bytes) throws KernelException {
    if (bytes < 0 || body.remaining() < bytes) {
      throw new KernelException(
          KernelException.EIO,
          "operation %d has %d bytes, expected %d".formatted(opcode, body.remaining(), bytes));
    }
    return body;
  }

  /**
   * Returns the space for a response, after its header. The first call may wait for a buffer, and
   * later calls return the start of the same space.
   *
   * @throws KernelException EINVAL if there is not so much
   */
  ByteBuffer room(int bytes) throws KernelException {
    if (bytes < 0 || bytes > FuseSession.IO_BYTES_MAX) {
      throw new KernelException(
          KernelException.EINVAL, "invalid response size of %d bytes".formatted(bytes));
    }
    if (buffer == null) {
      int all = Fuse.OUT_HEADER_BYTES + bytes;
      buffer =
          pool == null ? new BufferPool.Lease(ByteBuffer.allocate(all), () -> {}) : pool.take(all);
    }
    return buffer.buffer().slice(Fuse.OUT_HEADER_BYTES, bytes);
  }

  /**
   * Moves the first bytes of the {@link #room} out of the pool. The copy is no larger than the
   * memory that the blocked caller has provided for it.
   */
  @SuppressWarnings("MustBeClosedChecker") // The lease closes the arena.
  void moveResponse(int bytes) {
    if (buffer != null) {
      Arena arena = Arena.ofConfined();
      ByteBuffer copy = arena.allocate(Fuse.OUT_HEADER_BYTES + bytes).asByteBuffer();
      copy.put(0, buffer.buffer(), 0, copy.capacity());
      buffer.close();
      buffer = new BufferPool.Lease(copy, arena::close);
    }
  }

  /** Releases the buffer, if any. The body and the room must not be used afterwards. */
  void releaseBuffer() {
    if (buffer != null) {
      buffer.close();
      buffer = null;
    }
  }

  @Nullable MemorySegment memory() {
    return buffer == null ? null : MemorySegment.ofBuffer(buffer.buffer());
  }
}
