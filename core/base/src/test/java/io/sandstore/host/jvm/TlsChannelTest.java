package io.sandstore.host.jvm;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.sandstore.host.BufferPool;
import io.sandstore.host.Proof;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ProtocolException;
import java.nio.ByteBuffer;
import java.nio.channels.ClosedChannelException;
import java.nio.channels.ServerSocketChannel;
import java.nio.channels.SocketChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.KeyStore;
import java.security.cert.X509Certificate;
import java.time.InstantSource;
import java.util.Base64;
import java.util.Collections;
import java.util.List;
import java.util.Optional;
import java.util.Random;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.Callable;
import java.util.concurrent.Executor;
import java.util.concurrent.Future;
import java.util.concurrent.FutureTask;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.stream.Stream;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLEngine;
import javax.net.ssl.SSLEngineResult.HandshakeStatus;
import javax.net.ssl.TrustManagerFactory;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.EnumSource;

/** What the other end can make a connection do. */
@Timeout(600)
class TlsChannelTest {

  private static final Executor OWN_THREAD = task -> Thread.ofPlatform().daemon().start(task);

  private final ServerSocketChannel listener = listener();
  private final SocketChannel client = SocketChannel.open(listener.getLocalAddress());
  private final SocketChannel server = listener.accept();

  TlsChannelTest() throws IOException {}

  private static ServerSocketChannel listener() throws IOException {
    return ServerSocketChannel.open()
        .bind(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0));
  }

  @AfterEach
  void close() throws IOException {
    listener.close();
    client.close();
    server.close();
  }

  enum Library {
    BORING_SSL,
    JDK;

    Certificates of(TestCertificates who) {
      return new Certificates(
          who.directory(),
          Optional.empty(),
          System::nanoTime,
          InstantSource.system(),
          this == JDK ? Optional.empty() : Optional.of(Tls.BORING_SSL.orElseThrow()));
    }
  }

  private TlsChannel served(Library library, Executor computing) throws IOException {
    InetSocketAddress from = (InetSocketAddress) server.getRemoteAddress();
    return new TlsChannel(server, library.of(TestCertificates.NODE_1), false, from, computing);
  }

  private TlsChannel dialled(Library library) throws IOException {
    InetSocketAddress to = (InetSocketAddress) client.getRemoteAddress();
    return new TlsChannel(client, library.of(TestCertificates.ANN), true, to, Runnable::run);
  }

  private static <T> Future<T> beside(Callable<T> what) {
    FutureTask<T> task = new FutureTask<>(what);
    OWN_THREAD.execute(task);
    return task;
  }

  /** Releases before have the JDK's; two of those renew their keys on the way. */
  @ParameterizedTest
  @CsvSource({
    "BORING_SSL, BORING_SSL, 5000000, 0",
    "BORING_SSL, BORING_SSL, 5000000, 16",
    "BORING_SSL, JDK, 900000, 0",
    "JDK, BORING_SSL, 900000, 0",
    "JDK, JDK, 5000000, 0"
  })
  void bytesArriveHoweverTheyAreCut(Library here, Library there, int bytes, int largeBuffersTaken)
      throws Exception {
    List<BufferPool.Lease> taken =
        Stream.generate(() -> TlsChannel.LARGE.take(1)).limit(largeBuffersTaken).toList();
    try (TlsChannel one = dialled(here);
        TlsChannel other = served(there, OWN_THREAD)) {
      Future<Proof> shown = beside(other::proof);
      assertThat(List.of(one.proof(), shown.get())).hasOnlyElementsOfType(Proof.Certified.class);
      Future<Void> back = beside(() -> pass(bytes, other, one));
      pass(bytes, one, other);
      back.get();
    } finally {
      taken.forEach(BufferPool.Lease::close);
    }
    assertThat(TlsChannel.LARGE.used()).isZero();
  }

  private static Void pass(int count, TlsChannel from, TlsChannel to) throws Exception {
    byte[] bytes = new byte[count];
    new Random(1).nextBytes(bytes);
    Future<ByteBuffer> sent = beside(() -> inPieces(ByteBuffer.wrap(bytes), 2, from::write));
    assertThat(inPieces(ByteBuffer.allocateDirect(bytes.length), 3, to::read).mismatch(sent.get()))
        .isNegative();
    return null;
  }

  private interface Move {
    int some(ByteBuffer bytes) throws IOException;
  }

  private static ByteBuffer inPieces(ByteBuffer bytes, int seed, Move move) throws IOException {
    Random random = new Random(seed);
    while (bytes.position() < bytes.capacity()) {
      int piece = 1 + random.nextInt(1 << random.nextInt(20));
      assertThat(move.some(bytes.limit(Math.min(bytes.capacity(), bytes.position() + piece))))
          .isPositive();
    }
    return bytes.flip();
  }

  @ParameterizedTest
  @EnumSource
  void whoShowsNoCertificateGetsNoFurther(Library library) throws Exception {
    TlsChannel channel = served(library, Runnable::run);
    SSLContext context = SSLContext.getInstance("TLSv1.3");
    KeyStore believed = KeyStore.getInstance("PKCS12");
    believed.load(null, null);
    believed.setCertificateEntry(
        "ca", library.of(TestCertificates.ANN).current().authorities().getFirst());
    TrustManagerFactory trust = TrustManagerFactory.getInstance("PKIX");
    trust.init(believed);
    context.init(null, trust.getTrustManagers(), null);
    SSLEngine engine = context.createSSLEngine();
    engine.setUseClientMode(true);
    Future<Proof> proof = beside(channel::proof);
    shakeHands(engine);
    assertThatThrownBy(proof::get).hasCauseInstanceOf(ProtocolException.class);
  }

  /** A node of 256 MiB ran out of memory by 57 strangers that showed 90 KB of certificates. */
  @ParameterizedTest
  @EnumSource
  void whoShowsMoreCertificatesThanAnybodyNeedsGetsNoFurther(Library library) throws Exception {
    Future<Proof> proof = beside(served(library, Runnable::run)::proof);
    Path own = TestCertificates.ANN.directory();
    X509Certificate one = Certificates.read(own.resolve("cert.pem")).getFirst();
    int many = 1 + Tls.HANDSHAKE_BYTES_MAX / one.getEncoded().length;
    String key = Files.readString(own.resolve("key.pem")).replaceAll("-----.*-----", "");
    byte[] pkcs8 = Base64.getMimeDecoder().decode(key);
    shakeHands(new Tls(Collections.nCopies(many, one), pkcs8, Optional.empty()).engine(true));
    assertThatThrownBy(proof::get).hasMessageContaining("handshake exceeds the limit");
  }

  @ParameterizedTest
  @CsvSource({"BORING_SSL, 17000", "BORING_SSL, 30000", "BORING_SSL, 65535", "JDK, 30000"})
  void aRecordOverTheLimitEndsTheConnection(Library library, int length) throws Exception {
    TlsChannel channel = served(library, Runnable::run);
    Future<Integer> read = beside(() -> channel.read(ByteBuffer.allocateDirect(1 << 20)));
    dialled(library).proof();
    ByteBuffer record = ByteBuffer.allocate(5 + length).put(new byte[] {23, 3, 3});
    client.write(record.putShort((short) length).clear());
    assertThatThrownBy(read::get).hasCauseInstanceOf(IOException.class);
  }

  /** Of each request for new keys something would be kept until the next write. */
  @ParameterizedTest
  @EnumSource
  void whoAsksForNewKeysWithoutEndIsLeft(Library library) throws Exception {
    TlsChannel channel = served(library, Runnable::run);
    Future<Integer> read = beside(() -> channel.read(ByteBuffer.allocate(1 << 15)));
    SSLEngine engine = Library.JDK.of(TestCertificates.STRANGER).current().tls().engine(true);
    shakeHands(engine);
    ByteBuffer out = ByteBuffer.allocate(1 << 15);
    for (int i = 0; i < 10 * TlsChannel.EMPTY_RECORDS_MAX && !read.isDone(); i++) {
      engine.beginHandshake(); // of a connection that is there: new keys
      engine.wrap(ByteBuffer.allocate(0), out.clear());
      try {
        client.write(out.flip());
      } catch (IOException e) {
        break;
      }
    }
    client.shutdownOutput();
    assertThatThrownBy(read::get).hasMessageFindingMatch("empty TLS records|TOO_MANY_KEY_UPDATES");
  }

  private void shakeHands(SSLEngine engine) throws IOException {
    ByteBuffer in = ByteBuffer.allocate(1 << 16).limit(0);
    ByteBuffer out = ByteBuffer.allocate(1 << 15);
    engine.beginHandshake();
    while (engine.getHandshakeStatus() != HandshakeStatus.NOT_HANDSHAKING) {
      switch (engine.getHandshakeStatus()) {
        case NEED_TASK -> engine.getDelegatedTask().run();
        case NEED_WRAP -> {
          engine.wrap(ByteBuffer.allocate(0), out.clear());
          client.write(out.flip());
        }
        default -> {
          if (engine.unwrap(in, ByteBuffer.allocate(1 << 15)).bytesConsumed() == 0
              && engine.getHandshakeStatus() == HandshakeStatus.NEED_UNWRAP) {
            client.read(in.compact());
            in.flip();
          }
        }
      }
    }
  }

  /** Threads that requests share compute nothing for strangers, and nobody does for who is gone. */
  @Test
  void aHandshakeWaitsForItsTurn() throws Exception {
    BlockingQueue<Runnable> waiting = new LinkedBlockingQueue<>();
    TlsChannel channel = served(Library.BORING_SSL, waiting::add);
    Future<Proof> proof = beside(channel::proof);
    SSLEngine engine = Library.JDK.of(TestCertificates.ANN).current().tls().engine(true);
    engine.beginHandshake();
    ByteBuffer out = ByteBuffer.allocate(1 << 15);
    engine.wrap(ByteBuffer.allocate(0), out);
    client.write(out.flip());
    Runnable first = waiting.take();
    channel.close();
    first.run();
    assertThatThrownBy(proof::get).hasCauseInstanceOf(ClosedChannelException.class);
    assertThat(waiting).isEmpty();
  }
}
