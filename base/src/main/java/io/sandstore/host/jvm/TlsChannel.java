package io.sandstore.host.jvm;

import io.sandstore.host.Proof;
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
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Supplier;
import javax.net.ssl.SSLEngine;
import javax.net.ssl.SSLEngineResult;
import javax.net.ssl.SSLEngineResult.HandshakeStatus;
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
   * Records without a byte for anybody that may come between two writes. With each the other end
   * may ask for new keys, which wait here until the next write; it needs that once in 128 GiB.
   */
  static final int EMPTY_RECORDS_MAX = 100;

  private static final ByteBuffer NOTHING = ByteBuffer.allocate(0);
  private static final byte HANDSHAKE = 22;
  private static final byte ALERT = 21;

  private final ByteChannel channel;
  private final Certificates.Loaded own;
  private final boolean client;
  private final String remote;
  private final Executor computing;
  private final SSLEngine engine;

  // On the heap: there the ciphers work without a copy, and it is what a node has more of.
  private final ByteBuffer in = ByteBuffer.allocate(BUFFER_BYTES).limit(0);
  private final ByteBuffer out = ByteBuffer.allocate(BUFFER_BYTES);

  /** What was deciphered and has not been read. */
  private ByteBuffer rest = NOTHING;

  private final AtomicInteger emptyRecords = new AtomicInteger();

  private volatile @Nullable Proof proof;
  private volatile @Nullable X509Certificate other;
  private boolean plain;

  /**
   * @param address of the other end, by which its sessions are found again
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
    this.engine = own.engine(address, client);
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
    engine.beginHandshake();
    if (speaksPlainly()) {
      plain = true;
      shown =
          new Proof.Refused(
              client
                  ? remote + " speaks without TLS: give its node certificates, or this side none"
                  : "this port speaks TLS alone: set "
                      + Certificates.VARIABLE
                      + " to a directory with ca.pem, cert.pem and key.pem of its cluster");
    } else {
      try {
        while (step(engine.getHandshakeStatus())) {}
        Certificate[] chain = engine.getSession().getPeerCertificates();
        X509Certificate[] certificates =
            Arrays.copyOf(chain, chain.length, X509Certificate[].class);
        other = certificates[0];
        shown = compute(() -> own.judge(certificates, !client));
      } catch (SSLException e) {
        sayWhy();
        ProtocolException failure =
            new ProtocolException("no TLS with " + remote + ": " + e.getMessage());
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
      out.clear();
      engine.wrap(NOTHING, out);
      send();
    } catch (IOException e) {
      // It is gone.
    }
  }

  /** Looks at the first byte from the other end, before anything else is made of it. */
  private boolean speaksPlainly() throws IOException {
    if (client) {
      while (step(engine.getHandshakeStatus()) && !in.hasRemaining()) {}
    } else {
      receive();
    }
    byte first = in.get(in.position());
    return first != HANDSHAKE && first != ALERT;
  }

  /** One step of the handshake; false: it is over. */
  private boolean step(HandshakeStatus status) throws IOException {
    switch (status) {
      case NEED_TASK -> {
        Runnable task = engine.getDelegatedTask();
        if (task != null) {
          compute(
              () -> {
                task.run();
                return task;
              });
        }
      }
      case NEED_WRAP -> {
        out.clear();
        while (engine.getHandshakeStatus() == HandshakeStatus.NEED_WRAP
            && out.remaining() >= RECORD_BYTES) {
          engine.wrap(NOTHING, out);
        }
        send();
      }
      case NEED_UNWRAP, NEED_UNWRAP_AGAIN -> {
        if (!in.hasRemaining()) {
          receive();
          return true; // whoever waits for the first byte looks at it
        }
        if (!decipher(emptied())) {
          receive();
        }
      }
      case FINISHED, NOT_HANDSHAKING -> {
        return false;
      }
    }
    return true;
  }

  /** Waits for a processor; nothing is computed for a connection that was closed meanwhile. */
  private <T> T compute(Supplier<T> what) throws IOException {
    return CompletableFuture.supplyAsync(
            () -> channel.isOpen() ? Optional.of(what.get()) : Optional.<T>empty(), computing)
        .join()
        .orElseThrow(ClosedChannelException::new);
  }

  private void receive() throws IOException {
    if (!more()) {
      throw new EOFException(remote + " closed the connection");
    }
  }

  /** Waits for more from the other end; false: it ended. */
  private boolean more() throws IOException {
    in.compact();
    try {
      if (!in.hasRemaining()) {
        throw new IOException(remote + " sent a record over the limit");
      }
      return channel.read(in) >= 0;
    } finally {
      in.flip();
    }
  }

  private void send() throws IOException {
    out.flip();
    while (out.hasRemaining()) {
      channel.write(out);
    }
  }

  /**
   * Sends as much as fits into the buffer. What the other end asked for with its last words, such
   * as new keys, goes first by itself.
   */
  @Override
  public int write(ByteBuffer from) throws IOException {
    proof();
    if (plain) {
      return channel.write(from);
    }
    int before = from.remaining();
    int answered = emptyRecords.get();
    out.clear();
    while (from.hasRemaining() && out.remaining() >= RECORD_BYTES) {
      if (engine.wrap(from, out).getStatus() != SSLEngineResult.Status.OK) {
        throw new EOFException("the connection to " + remote + " is closed");
      }
    }
    send();
    int sent = before - from.remaining();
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
      if (!decipher(roomy ? into : emptied())) {
        if (into.position() > before) {
          return into.position() - before;
        }
        if (!more()) {
          return -1; // lengths of frames say whether something is missing
        }
      }
    }
    return move(rest, into);
  }

  /** The next record; false: it is not here yet. */
  private boolean decipher(ByteBuffer into) throws IOException {
    SSLEngineResult result = engine.unwrap(in, into);
    if (into == rest) {
      rest.flip();
    }
    if (result.getHandshakeStatus() == HandshakeStatus.NEED_TASK) {
      step(HandshakeStatus.NEED_TASK);
    }
    boolean empty = result.bytesConsumed() > 0 && result.bytesProduced() == 0;
    if (proof != null && empty && emptyRecords.incrementAndGet() > EMPTY_RECORDS_MAX) {
      throw new IOException(remote + " sends records with nothing in them");
    }
    return switch (result.getStatus()) {
      case OK -> true;
      case BUFFER_UNDERFLOW -> false;
      case BUFFER_OVERFLOW, CLOSED ->
          throw new EOFException("the connection to " + remote + " is closed");
    };
  }

  private ByteBuffer emptied() {
    if (rest.capacity() == 0) {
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
    channel.close();
  }

  /** True if these are the first bytes of somebody who wants to speak TLS. */
  static boolean isTls(byte[] first) {
    return first[0] == HANDSHAKE && first[1] == 3;
  }
}
