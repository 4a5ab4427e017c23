package io.sandstore.host.jvm;

import com.google.protobuf.CodedInputStream;
import com.google.protobuf.CodedOutputStream;
import com.google.protobuf.InvalidProtocolBufferException;
import io.sandstore.host.BufferPool;
import io.sandstore.host.DiskFile;
import io.sandstore.host.FileRegion;
import io.sandstore.host.Frame;
import io.sandstore.host.Link;
import io.sandstore.host.Proof;
import io.sandstore.host.RequestTimer;
import io.sandstore.host.Stage;
import io.sandstore.host.Subject;
import io.sandstore.host.Telemetry;
import io.sandstore.wire.Header;
import io.sandstore.wire.SocketOffer;
import java.io.EOFException;
import java.io.IOException;
import java.net.ProtocolException;
import java.nio.ByteBuffer;
import java.nio.channels.ByteChannel;
import java.nio.channels.SocketChannel;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.Arrays;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.Consumer;
import java.util.function.IntFunction;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * Frames over one TCP connection. Lengths are checked before anything is allocated for them; a
 * violation closes the connection. Both sides first send the preface, so that a stranger or another
 * version is told so instead of being misread.
 *
 * <p>After the handshake, a TLS connection may move to a Unix socket ({@link LocalRoute}). It keeps
 * the peer's certificate and address.
 */
final class TcpLink implements Link {

  static final short WIRE_VERSION = 1;
  private static final byte[] MAGIC = "SANDST".getBytes(StandardCharsets.US_ASCII);
  private static final int PREFACE_BYTES = 8;
  private static final int BUFFER_BYTES = 32 << 10;

  /**
   * The heap buffers with which a connection starts. An accepted one keeps them while it has no
   * permit for full-size ones, so that thousands of connections take little memory.
   */
  private static final int COMPACT_BYTES = 1024;

  /** A connection is busy if it receives this many frames in a period. */
  private static final int BUSY_FRAMES = 64;

  private static final long PERIOD_NANOS = Duration.ofSeconds(30).toNanos();

  /** Fewer bytes than these are no sign that a frame goes on: it holds a buffer meanwhile. */
  private static final int PROGRESS_BYTES = 4 << 10;

  /** Payloads up to this size share the output buffer with their header. */
  private static final int INLINE_BYTES = 16 << 10;

  /** Payloads up to this size are not worth a block buffer. */
  private static final int SMALL_BYTES = 64 << 10;

  /** The longest pause between two writes of one burst. */
  private static final long BURST_NANOS = 100_000;

  /** Replaced at most once, by the thread that reads. */
  private volatile ByteChannel channel;

  /** The socket, if files may be sent to it with sendfile. */
  private volatile Optional<SocketChannel> direct;

  /** Open from the handshake until the next frame. */
  private volatile LocalListener.@Nullable Offer offer;

  private final LocalRoute local;
  private final Optional<TlsChannel> secured;
  private final String remote;
  private final Consumer<TcpLink> onClose;
  private final Telemetry telemetry;
  private final AtomicBoolean closed = new AtomicBoolean();
  private final HostBuffers buffers;
  private final AtomicBoolean hasPermit = new AtomicBoolean();
  private volatile boolean compact;
  private IntFunction<Runnable> quota = _ -> () -> {};
  private BufferPool pool;

  private ByteBuffer in = ByteBuffer.allocate(COMPACT_BYTES).limit(0);
  private long periodStart = System.nanoTime();
  private int framesInPeriod;
  private int sinceProgress;
  private boolean prefaceRead;
  private int nextMax = Integer.MAX_VALUE;
  private Predicate<Header> wanted = header -> true;

  // For those who look whether it is stuck.
  private volatile boolean receiving;
  private volatile long receivedAt;
  private volatile boolean sending;
  private volatile long sentAt;

  private final ReentrantLock writing = new ReentrantLock();
  private final AtomicInteger senders = new AtomicInteger();
  private ByteBuffer out = ByteBuffer.allocate(COMPACT_BYTES);
  private boolean sentBefore;
  private long flushedAt;

  /**
   * @param secured what speaks TLS over the socket, if anything does
   * @param accepted false if this process dialed
   */
  TcpLink(
      ByteChannel socket,
      String remote,
      Optional<TlsChannel> secured,
      LocalRoute local,
      HostBuffers buffers,
      boolean accepted,
      Telemetry telemetry,
      Consumer<TcpLink> onClose) {
    assert secured.isPresent() || local == LocalRoute.NONE : "an offer's secret needs TLS";
    this.secured = secured;
    this.local = local;
    this.channel = secured.isPresent() ? secured.get() : socket;
    this.direct = channel instanceof SocketChannel plain ? Optional.of(plain) : Optional.empty();
    this.remote = remote;
    this.buffers = buffers;
    this.pool = accepted ? buffers.fromClients() : buffers.answers();
    this.compact = accepted;
    this.telemetry = telemetry;
    this.onClose = onClose;
    out.put(MAGIC).putShort(WIRE_VERSION);
  }

  @Override
  public boolean isStuck(Duration limit) {
    long since = System.nanoTime() - limit.toNanos();
    return (receiving && receivedAt - since < 0) || (sending && sentAt - since < 0);
  }

  @Override
  public Proof proof() throws IOException {
    return secured.isPresent() ? secured.get().proof() : new Proof.None();
  }

  boolean isRevoked(Certificates.Loaded now) {
    return secured.isPresent() && secured.get().isRevoked(now);
  }

  @Override
  public Optional<SocketOffer> offerSocket() {
    assert offer == null : "one offer per connection";
    Optional<LocalListener.Offer> made = local.offer();
    offer = made.orElse(null);
    if (closed.get()) {
      withdrawOffer();
    }
    return made.map(LocalListener.Offer::message);
  }

  @Override
  public void acceptSocket(SocketOffer offered) {
    local.connect(offered).ifPresent(socket -> moveTo(socket, false));
  }

  /** Returns true if this connection has moved to a Unix socket. */
  boolean isLocal() {
    return secured.isPresent() && channel != secured.get();
  }

  /** Called at the end of the stream. Returns false if the peer has not moved to the socket. */
  private boolean followPeer() throws IOException {
    LocalListener.Offer open = offer;
    if (open == null) {
      return false;
    }
    boolean sendfile = mayReadAllBlocks(proof());
    Optional<SocketChannel> socket = open.take();
    offer = null;
    socket.ifPresent(taken -> moveTo(taken, sendfile));
    return socket.isPresent();
  }

  /**
   * After sendfile, the socket refers to the file's pages until the peer reads them. A peer that
   * waits until a segment is reused would find other files' bytes there.
   */
  private static boolean mayReadAllBlocks(Proof proof) {
    return proof instanceof Proof.Certified(Subject subject)
        && (subject.role() == Subject.Role.ADMIN || subject.role() == Subject.Role.NODE);
  }

  private void moveTo(SocketChannel socket, boolean sendfile) {
    assert !isLocal() : "a connection moves once";
    ByteChannel tls = channel;
    direct = sendfile ? Optional.of(socket) : Optional.empty();
    channel = socket;
    close(tls);
    secured.ifPresent(TlsChannel::trim);
    if (closed.get()) {
      close(socket); // A concurrent close() may have seen only the old channel.
    }
  }

  private void withdrawOffer() {
    LocalListener.Offer open = offer;
    if (open != null) {
      offer = null;
      open.withdraw();
    }
  }

  @Override
  public void limitNext(int bytes) {
    nextMax = bytes;
  }

  @Override
  public void takePayloads(Predicate<Header> wanted) {
    this.wanted = wanted;
  }

  @Override
  public void chargePayloads(IntFunction<Runnable> quota) {
    this.quota = quota;
  }

  @Override
  public void markNode() {
    pool = buffers.fromPeers();
    compact = false;
  }

  /** On a busy connection, reads a cold region before taking the lock, so that reads overlap. */
  @Override
  public void send(Frame frame) throws IOException {
    FileRegion region = frame.region();
    try (BufferPool.Lease loaded =
        region != null && senders.get() > 0 ? buffers.loadIfCold(region).orElse(null) : null) {
      write(loaded == null ? frame : Frame.of(frame.header(), loaded.buffer()));
    }
  }

  /**
   * Copies the frame into the output buffer and lets the last of the waiting senders write it out:
   * under load many frames share a system call, without a thread of its own.
   */
  private void write(Frame frame) throws IOException {
    int headerBytes = frame.header().getSerializedSize();
    int payloadBytes = frame.payloadBytes();
    FileRegion region = frame.region();
    if (headerBytes > Frame.HEADER_BYTES_MAX || payloadBytes > Frame.PAYLOAD_BYTES_MAX) {
      throw new IllegalArgumentException("frame of " + headerBytes + " + " + payloadBytes);
    }
    senders.incrementAndGet();
    writing.lock();
    try {
      if (sentBefore && !compact && !out.isDirect()) {
        out = ByteBuffer.allocateDirect(BUFFER_BYTES).put(out.flip());
      } else if (compact && out.isDirect() && out.position() == 0) {
        out = ByteBuffer.allocate(COMPACT_BYTES);
      }
      sentBefore = true;
      boolean inline = payloadBytes <= INLINE_BYTES && region == null;
      int copied = 8 + headerBytes + (inline ? payloadBytes : 0);
      if (out.remaining() < copied) {
        flush();
      }
      if (copied <= out.remaining()) {
        out.putInt(headerBytes).putInt(payloadBytes);
        encode(frame.header(), out);
      } else {
        ByteBuffer large = ByteBuffer.allocate(8 + headerBytes);
        large.putInt(headerBytes).putInt(payloadBytes);
        encode(frame.header(), large);
        flush(large.flip());
      }
      ByteBuffer payload = frame.payload().duplicate();
      if (region != null) {
        flush();
        ByteBuffer own = out;
        out = own.isDirect() ? own : ByteBuffer.allocate(BUFFER_BYTES);
        transfer(region);
        out = own;
      } else if (inline && payloadBytes <= out.remaining()) {
        out.put(payload);
      } else if (payloadBytes > 0) {
        flush(payload);
      }
      if (senders.decrementAndGet() == 0) {
        flushAfterOtherSenders();
      }
    } catch (IOException | RuntimeException | Error e) {
      close();
      throw e;
    } finally {
      writing.unlock();
    }
  }

  private static void encode(Header header, ByteBuffer into) throws IOException {
    CodedOutputStream coded = CodedOutputStream.newInstance(into);
    header.writeTo(coded);
    coded.flush();
  }

  /**
   * Flushes, but during a burst first lets other virtual threads add their frames, so that they
   * share one system call and one TLS record. A burst is a write that closely follows another with
   * no frame received in between, so a caller with one request in flight never yields.
   */
  @SuppressWarnings({"ThreadPriorityCheck", "LockNotBeforeTry"}) // Only batching depends on it.
  private void flushAfterOtherSenders() throws IOException {
    boolean burst = flushedAt - receivedAt > 0 && System.nanoTime() - flushedAt < BURST_NANOS;
    if (burst && out.position() > 0 && Thread.currentThread().isVirtual()) {
      writing.unlock();
      try {
        Thread.yield();
      } finally {
        writing.lock();
      }
    }
    if (out.position() > 0) {
      flushedAt = System.nanoTime();
      flush();
    }
  }

  private void flush() throws IOException {
    flush(Frame.NO_PAYLOAD);
  }

  /** Writes the output buffer and then a payload. The receiver wakes once for both. */
  private void flush(ByteBuffer payload) throws IOException {
    out.flip();
    try {
      writeFully(out, payload);
    } finally {
      out.clear();
    }
  }

  /** From the file to the socket; when that is full, a piece goes by way of a buffer and waits. */
  private void transfer(FileRegion region) throws IOException {
    long end = region.position() + region.length();
    for (long at = region.position(); at < end; ) {
      long begin = System.nanoTime();
      long moved = transfer(region.file(), at, end - at);
      RequestTimer.current().charge(Stage.READ, System.nanoTime() - begin);
      if (moved > 0) {
        telemetry.network(moved, 0);
        sentAt = System.nanoTime();
      } else {
        moved = copy(region, at, end - at);
      }
      at += moved;
    }
  }

  private int copy(FileRegion region, long position, long count) throws IOException {
    try (BufferPool.Lease lease =
        direct.isPresent() ? new BufferPool.Lease(out, () -> {}) : TlsChannel.LARGE.takeOr(out)) {
      ByteBuffer piece = lease.buffer();
      piece.limit((int) Math.min(count, Math.min(piece.capacity(), TlsChannel.PIECE_BYTES)));
      long begin = System.nanoTime();
      region.readInto(piece, position);
      RequestTimer.current().charge(Stage.READ, System.nanoTime() - begin);
      writeFully(piece.flip(), Frame.NO_PAYLOAD);
      return piece.limit();
    } finally {
      out.clear();
    }
  }

  private long transfer(DiskFile file, long position, long count) {
    try {
      return direct.isPresent() ? file.transferTo(position, count, direct.get()) : 0;
    } catch (IOException e) {
      return 0; // the other way shows which of the two failed
    }
  }

  private void writeFully(ByteBuffer head, ByteBuffer body) throws IOException {
    telemetry.network((long) head.remaining() + body.remaining(), 0);
    sentAt = System.nanoTime();
    sending = true;
    try {
      while (head.hasRemaining() || body.hasRemaining()) {
        if (channel instanceof TlsChannel tls) {
          tls.write(head, body);
        } else {
          PlainIo.write(channel, head, body);
        }
        sentAt = System.nanoTime();
      }
    } finally {
      sending = false;
    }
  }

  @Override
  public @Nullable Frame receive() throws IOException {
    try {
      if (!prefaceRead) {
        readPreface();
      } else {
        resizeBuffers();
      }
      while (!fill(8, true)) {
        if (!followPeer()) {
          return null;
        }
      }
      withdrawOffer();
      int headerBytes = in.getInt();
      int payloadBytes = in.getInt();
      if (headerBytes < 0
          || headerBytes > Math.min(Frame.HEADER_BYTES_MAX, nextMax)
          || payloadBytes < 0
          || payloadBytes > Math.min(Frame.PAYLOAD_BYTES_MAX, nextMax)) {
        throw new IOException(
            "%s sent a frame over the limit (%d + %d bytes)"
                .formatted(remote, headerBytes, payloadBytes));
      }
      nextMax = Integer.MAX_VALUE;
      receivedAt = System.nanoTime();
      receiving = true;
      Header header = readHeader(headerBytes);
      return readPayload(header, payloadBytes);
    } catch (IOException | RuntimeException | Error e) {
      close();
      throw e;
    } finally {
      receiving = false;
    }
  }

  /**
   * Gives full-size buffers to a busy connection if a permit is free, and takes them from an idle
   * one.
   */
  private void resizeBuffers() {
    framesInPeriod++;
    if (receivedAt - periodStart > PERIOD_NANOS) {
      if (framesInPeriod < BUSY_FRAMES && hasPermit.get() && !in.hasRemaining()) {
        compact = true;
        in = ByteBuffer.allocate(COMPACT_BYTES).limit(0);
        releasePermit();
      }
      periodStart = receivedAt;
      framesInPeriod = 0;
    }
    if (compact && framesInPeriod >= BUSY_FRAMES && buffers.fullConnections().tryAcquire()) {
      compact = false;
      hasPermit.set(true);
      if (closed.get()) {
        releasePermit();
      }
    }
    if (compact) {
      secured.ifPresent(TlsChannel::trim);
    } else if (!in.isDirect()) {
      in = ByteBuffer.allocateDirect(BUFFER_BYTES).put(in).flip();
    }
  }

  private void releasePermit() {
    if (hasPermit.getAndSet(false)) {
      buffers.fullConnections().release();
    }
  }

  private void readPreface() throws IOException {
    writing.lock();
    try {
      flush();
    } finally {
      writing.unlock();
    }
    fill(PREFACE_BYTES, false);
    byte[] magic = new byte[MAGIC.length];
    in.get(magic);
    short version = in.getShort();
    if (TlsChannel.isTls(magic) && secured.isEmpty()) {
      throw new ProtocolException(
          remote
              + " uses TLS, but this side has no certificates: set "
              + Certificates.VARIABLE
              + " here, or unset it there");
    }
    if (!Arrays.equals(magic, MAGIC)) {
      throw new ProtocolException(
          remote + " does not use the Sand Store protocol: check the address and port");
    }
    if (version != WIRE_VERSION) {
      throw new ProtocolException(
          ("%s uses Sand Store protocol version %d, but"
                  + " this side uses %d: use the same release")
              .formatted(remote, version, WIRE_VERSION));
    }
    prefaceRead = true;
  }

  private Header readHeader(int bytes) throws IOException {
    try {
      if (bytes <= in.capacity()) {
        fill(bytes, false);
        Header header =
            Header.parseFrom(CodedInputStream.newInstance(in.slice(in.position(), bytes)));
        in.position(in.position() + bytes);
        return header;
      }
      ByteBuffer large = ByteBuffer.allocate(bytes);
      readInto(large);
      return Header.parseFrom(large.flip());
    } catch (InvalidProtocolBufferException e) {
      throw new IOException(remote + " sent a malformed header", e);
    }
  }

  private Frame readPayload(Header header, int bytes) throws IOException {
    if (bytes == 0) {
      return Frame.of(header);
    }
    if (!wanted.test(header)) {
      skip(bytes);
      return Frame.of(header);
    }
    BufferPool.Lease lease =
        bytes > SMALL_BYTES && pool == buffers.fromClients()
            ? buffers.slowUploads().receive(this::readSome, () -> awaitMemory(bytes))
            : SlowUploads.fill(this::readSome, awaitMemory(bytes));
    return new Frame(header, lease.buffer().flip(), lease.release());
  }

  private BufferPool.Lease awaitMemory(int bytes) {
    if (compact) {
      secured.ifPresent(TlsChannel::trim);
    }
    receiving = false; // The sender is not stuck while it waits for this node.
    Runnable refund = quota.apply(bytes);
    try {
      BufferPool.Lease lease =
          bytes <= SMALL_BYTES
              ? new BufferPool.Lease(ByteBuffer.allocate(bytes), () -> {})
              : pool.take(bytes);
      receivedAt = System.nanoTime();
      receiving = true;
      return new BufferPool.Lease(
          lease.buffer(),
          () -> {
            lease.close();
            refund.run();
          });
    } catch (OutOfMemoryError e) {
      refund.run();
      throw e;
    }
  }

  private void skip(int bytes) throws IOException {
    for (int left = bytes; left > 0; ) {
      fill(1, false);
      int some = Math.min(left, in.remaining());
      in.position(in.position() + some);
      left -= some;
      received(some);
    }
  }

  private void received(int bytes) {
    sinceProgress += bytes;
    if (sinceProgress >= PROGRESS_BYTES) {
      sinceProgress = 0;
      receivedAt = System.nanoTime();
    }
  }

  private void readInto(ByteBuffer target) throws IOException {
    while (target.hasRemaining()) {
      readSome(target);
    }
  }

  /** Takes what is buffered, or else reads straight into the target. */
  private void readSome(ByteBuffer target) throws IOException {
    if (in.hasRemaining()) {
      int buffered = Math.min(in.remaining(), target.remaining());
      target.put(in.slice(in.position(), buffered));
      in.position(in.position() + buffered);
      return;
    }
    int count =
        channel instanceof TlsChannel tls ? tls.read(target) : PlainIo.read(channel, target);
    if (count < 0) {
      throw new EOFException(remote + " closed the connection in the middle of a frame");
    }
    telemetry.network(0, count);
    received(count);
  }

  /** Makes sure that this many bytes are buffered; false at a clean end of the stream. */
  private boolean fill(int bytes, boolean mayEnd) throws IOException {
    if (in.remaining() >= bytes) {
      return true;
    }
    in.compact();
    try {
      while (in.position() < bytes) {
        int count = channel.read(in);
        if (count < 0) {
          if (mayEnd && in.position() == 0) {
            return false;
          }
          throw new EOFException(remote + " closed the connection");
        }
        telemetry.network(0, count);
      }
    } finally {
      in.flip();
    }
    return true;
  }

  @Override
  public String remote() {
    return remote;
  }

  @Override
  public void close() {
    if (closed.compareAndSet(false, true)) {
      withdrawOffer();
      close(channel);
      releasePermit();
      onClose.accept(this);
    }
  }

  private static void close(ByteChannel channel) {
    try {
      channel.close();
    } catch (IOException e) {
      // Nothing is lost: every answer that matters has been acknowledged above this layer.
    }
  }
}
