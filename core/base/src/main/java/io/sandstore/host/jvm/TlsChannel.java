package io.sandstore.host.jvm;

import io.sandstore.host.BufferPool;
import io.sandstore.host.Proof;
import io.sandstore.host.internal.IoCall;
import java.io.EOFException;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.ProtocolException;
import java.nio.ByteBuffer;
import java.nio.channels.ByteChannel;
import java.nio.channels.ClosedChannelException;
import java.security.cert.Certificate;
import java.security.cert.X509Certificate;
import java.util.Arrays;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.Executor;
import java.util.concurrent.atomic.AtomicInteger;
import javax.net.ssl.SSLEngine;
import javax.net.ssl.SSLEngineResult;
import javax.net.ssl.SSLEngineResult.HandshakeStatus;
import javax.net.ssl.SSLEngineResult.Status;
import javax.net.ssl.SSLException;
import org.jspecify.annotations.Nullable;

/**
 * A connection by TLS 1.3, of which both ends show a certificate. It is used as its socket is:
 * blocking, with one thread that reads and one at a time that writes. The handshake is part of the
 * first write, which both ends of a link begin with.
 *
 * <p>Where the other end does not speak TLS, {@link #proof} is a refusal and the bytes go as they
 * are, so that whoever came can be told.
 */
final class TlsChannel implements ByteChannel {

  /** Longest record, and its bytes in the clear: RFC 8446, 5.2, and what JSSE asks for. */
  private static final int RECORD_BYTES = 16_709;

  private static final int CLEAR_BYTES = 16_704;

  /** What a link's own buffer, of 32 KiB, becomes. */
  private static final int BUFFER_BYTES = 2 * RECORD_BYTES;

  /**
   * What a block is sent and taken in: an eighth of the system calls that one record would take.
   */
  static final int PIECE_BYTES = 128 << 10;

  /** One piece after encryption. */
  private static final int LARGE_BYTES = PIECE_BYTES + 2048;

  /** For pieces. No link waits for one: without, it goes on with its own small buffers. */
  static final BufferPool LARGE = new BufferPool(16, LARGE_BYTES);

  /**
   * Records without a byte for anybody that may come between two writes. With each the other end
   * may ask for new keys, which wait here until the next write; it needs that once in 128 GiB.
   */
  static final int EMPTY_RECORDS_MAX = 100;

  /** The size of the input buffer until a read fills it. */
  private static final int IDLE_BYTES = 1024;

  private static final ByteBuffer NOTHING = ByteBuffer.allocate(0);
  private static final byte HANDSHAKE = 22;
  private static final byte ALERT = 21;

  private final ByteChannel channel;
  private final Certificates.Loaded own;
  private final boolean client;
  private final String remote;
  private final Executor computing;
  private final SSLEngine engine;

  // On the heap: it is what a node has more of, and gets back soon.
  private ByteBuffer in = ByteBuffer.allocate(IDLE_BYTES).limit(0);

  /** What was deciphered and has not been read. */
  private ByteBuffer rest = NOTHING;

  private final AtomicInteger emptyRecords = new AtomicInteger();

  private volatile @Nullable Proof proof;
  private volatile @Nullable X509Certificate other;
  private boolean plain;
  private boolean shaken;

  /** How many more bytes of the other end the handshake takes. */
  private int handshakeLeft = Tls.HANDSHAKE_BYTES_MAX;

  /**
   * @param computing has the processors that handshakes may take
   */
  TlsChannel(
      ByteChannel channel,
      Certificates certificates,
      boolean client,
      InetSocketAddress address,
      Executor computing) {
    this.channel = channel;
    this.own = certificates.current();
    this.client = client;
    this.remote = address.getHostString() + ":" + address.getPort();
    this.computing = computing;
    this.engine = own.tls().engine(client);
  }

  /** Who the other end is; shakes hands first, if that has not been done. */
  Proof proof() throws IOException {
    Proof known = proof;
    return known == null ? shakeHands() : known;
  }

  /** True if the other end has shown what does not count any more. */
  boolean isRevoked(Certificates.Loaded now) {
    X509Certificate shown = other;
    return shown != null && now.isRevoked(shown);
  }

  private Proof shakeHands() throws IOException {
    Proof shown;
    if (speaksPlainly()) {
      plain = true;
      shown =
          new Proof.Refused(
              client
                  ? remote
                      + " does not use TLS: configure certificates on that node, or remove them here"
                  : "this port requires TLS: set "
                      + Certificates.VARIABLE
                      + " to a directory with the cluster's ca.pem, cert.pem and key.pem");
    } else {
      try {
        for (answer(); !shaken; answer()) {
          receive();
        }
        Certificate[] chain = engine.getSession().getPeerCertificates();
        X509Certificate[] certificates =
            Arrays.copyOf(chain, chain.length, X509Certificate[].class);
        other = certificates[0];
        shown = compute(() -> own.judge(certificates, !client));
      } catch (SSLException e) {
        sayWhy();
        ProtocolException failure =
            new ProtocolException("TLS handshake with " + remote + " failed: " + e.getMessage());
        failure.initCause(e);
        throw failure;
      }
    }
    proof = shown;
    return shown;
  }

  /** The number that TLS has for it: who is not one of ours may understand it. */
  private void sayWhy() {
    try {
      ByteBuffer out = ByteBuffer.allocate(BUFFER_BYTES);
      engine.wrap(NOTHING, out);
      send(out);
    } catch (IOException e) {
      // It is gone.
    }
  }

  /** Looks at the first byte from the other end, before anything else is made of it. */
  private boolean speaksPlainly() throws IOException {
    engine.beginHandshake();
    if (client) {
      answer();
    }
    receive();
    byte first = in.get(in.position());
    return first != HANDSHAKE && first != ALERT;
  }

  /** Says what the handshake has to say to all that has come. */
  private void answer() throws IOException {
    ByteBuffer out = ByteBuffer.allocate(BUFFER_BYTES);
    for (boolean more = true; more; ) {
      out.clear();
      more = compute(() -> advance(out));
      send(out);
    }
  }

  /** As far as the handshake gets without the socket; true: there is more to say than has room. */
  private boolean advance(ByteBuffer out) throws IOException {
    while (!shaken) {
      switch (engine.getHandshakeStatus()) {
        case NEED_TASK -> runTasks();
        case NEED_WRAP -> {
          if (!went(engine.wrap(NOTHING, out))) {
            return true;
          }
        }
        case NEED_UNWRAP, NEED_UNWRAP_AGAIN -> {
          if (!decipherHandshake()) {
            return false;
          }
        }
        case FINISHED, NOT_HANDSHAKING -> throw closed(); // only a result says that it ended well
      }
    }
    return false;
  }

  /** The engine gets to see no more than the handshake may have: it parses what it sees. */
  private boolean decipherHandshake() throws IOException {
    boolean cut = in.remaining() > handshakeLeft;
    ByteBuffer allowed = in.slice(in.position(), Math.min(in.remaining(), handshakeLeft));
    boolean went = decipher(allowed, emptied());
    in.position(in.position() + allowed.position());
    handshakeLeft -= allowed.position();
    if (cut && !went) {
      throw new SSLException(
          "the TLS handshake exceeds the limit of " + Tls.HANDSHAKE_BYTES_MAX + " bytes");
    }
    return went;
  }

  private void runTasks() {
    for (Runnable task; (task = engine.getDelegatedTask()) != null; ) {
      task.run();
    }
  }

  /** False if a call of the engine lacked bytes, or room for them. */
  private boolean went(SSLEngineResult result) throws IOException {
    if (result.getStatus() == Status.CLOSED) {
      throw closed();
    }
    if (result.getHandshakeStatus() == HandshakeStatus.FINISHED) {
      shaken = true;
    }
    return result.getStatus() == Status.OK;
  }

  private EOFException closed() {
    return new EOFException("the connection to " + remote + " is closed");
  }

  /** Waits for a processor; nothing is computed for a connection that was closed meanwhile. */
  private <T> T compute(IoCall<T> step) throws IOException {
    CompletableFuture<T> outcome = new CompletableFuture<>();
    computing.execute(
        () -> {
          try {
            if (!channel.isOpen()) {
              throw new ClosedChannelException();
            }
            outcome.complete(step.run());
          } catch (IOException | RuntimeException | Error e) {
            outcome.completeExceptionally(e);
          }
        });
    try {
      return outcome.join();
    } catch (CompletionException e) {
      if (e.getCause() instanceof IOException failure) {
        throw failure;
      }
      throw e;
    }
  }

  private void receive() throws IOException {
    if (!more()) {
      throw new EOFException(remote + " closed the connection");
    }
  }

  /** Waits for more from the other end; false: it ended. */
  private boolean more() throws IOException {
    if (in.limit() == in.capacity()) {
      growInput();
    }
    in.compact();
    try {
      if (!in.hasRemaining()) {
        throw overTheLimit();
      }
      return channel.read(in) >= 0;
    } finally {
      in.flip();
    }
  }

  private void growInput() {
    if (in.capacity() < BUFFER_BYTES) {
      in = ByteBuffer.allocate(BUFFER_BYTES).put(in).flip();
    }
  }

  /** Shrinks the buffers to their unread bytes before a wait. For the thread that reads. */
  void trim() {
    if (in.capacity() > IDLE_BYTES) {
      in = ByteBuffer.allocate(Math.max(IDLE_BYTES, in.remaining())).put(in).flip();
    }
    rest = ByteBuffer.allocate(rest.remaining()).put(rest).flip();
  }

  private IOException overTheLimit() {
    return new IOException(remote + " sent a TLS record over the limit");
  }

  private void send(ByteBuffer records) throws IOException {
    records.flip();
    while (records.hasRemaining()) {
      channel.write(records);
    }
  }

  /**
   * Sends as much as fits into a buffer. What the other end asked for with its last words, such as
   * new keys, goes first by itself.
   */
  @Override
  public int write(ByteBuffer from) throws IOException {
    return write(NOTHING, from);
  }

  /** Like {@link #write(ByteBuffer)} for two buffers in order, which share one system call. */
  int write(ByteBuffer head, ByteBuffer body) throws IOException {
    proof();
    if (plain) {
      return channel.write(head.hasRemaining() ? head : body);
    }
    // Also for a short message: a heap buffer would be copied after the engine and again to send.
    try (BufferPool.Lease large = LARGE.tryTake().orElse(null)) {
      return write(head, body, large == null ? ByteBuffer.allocate(BUFFER_BYTES) : large.buffer());
    }
  }

  private int write(ByteBuffer head, ByteBuffer body, ByteBuffer records) throws IOException {
    int before = head.remaining() + body.remaining();
    int answered = emptyRecords.get();
    records.clear();
    while ((head.hasRemaining() || body.hasRemaining()) && records.remaining() >= RECORD_BYTES) {
      if (!went(engine.wrap(head.hasRemaining() ? head : body, records))) {
        throw closed();
      }
    }
    send(records);
    int sent = before - head.remaining() - body.remaining();
    if (sent > 0) { // and so all that was asked for before
      emptyRecords.addAndGet(-answered);
    }
    return sent;
  }

  /** Reads what there is, one byte at least; waits for it. */
  @Override
  public int read(ByteBuffer into) throws IOException {
    proof();
    if (plain && !in.hasRemaining()) {
      return channel.read(into);
    }
    if (plain) {
      return move(in, into);
    }
    int before = into.position();
    while (!rest.hasRemaining()) {
      boolean roomy = into.remaining() >= CLEAR_BYTES;
      if (!roomy && into.position() > before) {
        return into.position() - before;
      }
      if (!in.hasRemaining() || !decipher(in, roomy ? into : emptied())) {
        if (into.position() > before) {
          return into.position() - before;
        }
        boolean bulk = into.remaining() >= 2 * BUFFER_BYTES;
        if (bulk && client && !in.isDirect()) {
          useDirectBuffers();
        }
        if (!((bulk && !in.isDirect()) ? muchMore(into) : more())) {
          return -1; // lengths of frames say whether something is missing
        }
      }
    }
    return move(rest, into);
  }

  /**
   * Replaces the heap buffers once a dialed connection carries file data. A response then takes one
   * system call per {@link #PIECE_BYTES}, and its first and last records skip two copies. Accepted
   * connections are too many for that, and borrow a buffer in {@link #muchMore}.
   */
  private void useDirectBuffers() {
    in = ByteBuffer.allocateDirect(LARGE_BYTES).put(in).flip();
    rest = ByteBuffer.allocateDirect(CLEAR_BYTES).limit(0);
  }

  /** As {@link #more}, for one who has much room: all whole records go there at once. */
  private boolean muchMore(ByteBuffer into) throws IOException {
    growInput();
    try (BufferPool.Lease large = LARGE.takeOr(in)) {
      ByteBuffer records = large.buffer();
      if (records == in) {
        return more();
      }
      records.limit(Math.min(records.capacity(), into.remaining() - CLEAR_BYTES)).put(in);
      boolean open = channel.read(records) >= 0;
      records.flip();
      while (decipher(records, into)) {}
      if (records.remaining() > RECORD_BYTES) {
        throw overTheLimit();
      }
      in.clear().put(records).flip();
      return open;
    }
  }

  /** The next record; false: it is not here yet. */
  private boolean decipher(ByteBuffer records, ByteBuffer into) throws IOException {
    if (!records.hasRemaining()) {
      rest.limit(0); // it may have been emptied for this
      return false;
    }
    SSLEngineResult result = engine.unwrap(records, into);
    if (into == rest) {
      rest.flip();
    }
    if (result.getHandshakeStatus() == HandshakeStatus.NEED_TASK) {
      runTasks();
    }
    boolean empty = result.bytesConsumed() > 0 && result.bytesProduced() == 0;
    if (proof != null && empty && emptyRecords.incrementAndGet() > EMPTY_RECORDS_MAX) {
      throw new IOException(remote + " sent too many empty TLS records");
    }
    if (result.getStatus() == Status.BUFFER_OVERFLOW) {
      throw overTheLimit();
    }
    return went(result);
  }

  private ByteBuffer emptied() {
    if (rest.capacity() < CLEAR_BYTES) {
      rest = ByteBuffer.allocate(CLEAR_BYTES);
    }
    return rest.clear();
  }

  private static int move(ByteBuffer from, ByteBuffer into) {
    int count = Math.min(from.remaining(), into.remaining());
    into.put(from.slice(from.position(), count));
    from.position(from.position() + count);
    return count;
  }

  @Override
  public boolean isOpen() {
    return channel.isOpen();
  }

  /** Without a word: frames say whether one is whole, and another thread may be writing. */
  @Override
  public void close() throws IOException {
    try {
      channel.close();
    } finally {
      Tls.free(engine);
    }
  }

  /** True if these are the first bytes of somebody who wants to speak TLS. */
  static boolean isTls(byte[] first) {
    return first[0] == HANDSHAKE && first[1] == 3;
  }
}
