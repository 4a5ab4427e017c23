package io.sandstore.host.jvm;

import static org.assertj.core.api.Assertions.assertThat;

import io.sandstore.host.DiskFile;
import io.sandstore.host.FileRegion;
import io.sandstore.host.Frame;
import io.sandstore.host.Link;
import io.sandstore.host.Network;
import io.sandstore.host.Proof;
import io.sandstore.host.Subject;
import io.sandstore.host.Telemetry;
import io.sandstore.wire.Header;
import io.sandstore.wire.SocketOffer;
import java.io.IOException;
import java.net.ServerSocket;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Random;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.FutureTask;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** TLS connections that move to a Unix socket, and those that stay. */
@Timeout(300)
class LocalLinkTest {

  private static final Frame EMPTY = Frame.of(Header.newBuilder().setId(1).build());

  @TempDir Path directory;
  private final List<AutoCloseable> open = new ArrayList<>();
  private Path nodeCertificates = TestCertificates.NODE_1.directory();
  private Path clientCertificates = TestCertificates.ANN.directory();
  private TcpLink node;
  private TcpLink client;

  @AfterEach
  void closeAll() throws Exception {
    for (AutoCloseable each : open) {
      each.close();
    }
  }

  private static Network network(Path certificates, String sockets) {
    return JvmHost.create(2, Telemetry.NONE, Optional.of(new Certificates(certificates)), sockets)
        .network();
  }

  private static <T> FutureTask<T> start(Callable<T> task) {
    FutureTask<T> future = new FutureTask<>(task);
    Thread.ofVirtual().start(future);
    return future;
  }

  /** Connects both ends, and returns the node's offer. */
  private Optional<SocketOffer> connect(String nodeSetting, String clientSetting) throws Exception {
    String address;
    try (ServerSocket free = new ServerSocket(0)) {
      address = "127.0.0.1:" + free.getLocalPort();
    }
    CompletableFuture<Link> accepted = new CompletableFuture<>();
    open.add(network(nodeCertificates, nodeSetting).listen(address, accepted::complete));
    client =
        (TcpLink) network(clientCertificates, clientSetting).dial(address, Duration.ofMinutes(1));
    node = (TcpLink) accepted.get();
    open.addAll(List.of(client, node));
    FutureTask<Frame> hello = start(node::receive);
    client.send(EMPTY);
    hello.get().close();
    Optional<SocketOffer> offer = node.offerSocket();
    node.send(EMPTY);
    client.receive().close();
    return offer;
  }

  private void connectLocally() throws Exception {
    SocketOffer offer = connect(directory.toString(), "").orElseThrow();
    client.acceptSocket(offer);
    assertWorks(true);
  }

  private void assertWorks(boolean local) throws Exception {
    assertArrives(client, node, ByteBuffer.wrap(bytes(100)));
    assertArrives(node, client, ByteBuffer.wrap(bytes(100)));
    assertThat(List.of(client.isLocal(), node.isLocal())).containsOnly(local);
  }

  private static void assertArrives(Link from, Link to, ByteBuffer payload) throws Exception {
    FutureTask<Frame> received = start(to::receive);
    from.send(Frame.of(EMPTY.header(), payload));
    try (Frame frame = received.get()) {
      assertThat(frame.payload().mismatch(payload)).isEqualTo(-1);
    }
  }

  private static byte[] bytes(int length) {
    byte[] bytes = new byte[length];
    new Random(length).nextBytes(bytes);
    return bytes;
  }

  private DiskFile file(byte[] bytes) throws IOException {
    Files.write(directory.resolve("segment"), bytes);
    DiskFile file = new FileDisk(directory).open("segment", false);
    open.add(file);
    return file;
  }

  @Test
  void movedLinkKeepsCertificatesAndAddress() throws Exception {
    connectLocally();
    assertThat(((Proof.Certified) node.proof()).subject().name()).isEqualTo("ann");
    assertThat(((Proof.Certified) client.proof()).subject().name()).isEqualTo("node-1");
    assertThat(node.remote()).contains("127.0.0.1:");
    client.close();
    assertThat(node.receive()).isNull();
  }

  @Test
  void payloadsAndHeadersOfAllSizesArrive() throws Exception {
    connectLocally();
    for (int length :
        new int[] {1, 16_385, 65_537, PlainIo.HEAP_BYTES_MAX + 1, Frame.PAYLOAD_BYTES_MAX}) {
      assertArrives(client, node, ByteBuffer.wrap(bytes(length)));
      assertArrives(node, client, ByteBuffer.allocateDirect(length).put(bytes(length)).flip());
    }
    Header large = Header.newBuilder().setRoute("r".repeat(3 * PlainIo.HEAP_BYTES_MAX)).build();
    FutureTask<Frame> received = start(node::receive);
    client.send(Frame.of(large));
    assertThat(received.get().header()).isEqualTo(large);
  }

  @Test
  void fileRegionArrivesWithoutItsNeighbors() throws Exception {
    connectLocally();
    byte[] bytes = bytes(Frame.PAYLOAD_BYTES_MAX + 2000);
    FileRegion region = new FileRegion(file(bytes), 1000, Frame.PAYLOAD_BYTES_MAX);
    FutureTask<Frame> received = start(client::receive);
    node.send(new Frame(EMPTY.header(), Frame.NO_PAYLOAD, region, () -> {}));
    assertThat(received.get().payload().mismatch(ByteBuffer.wrap(bytes, 1000, region.length())))
        .isEqualTo(-1);
    assertWorks(true);
  }

  private Authority connectLocallyAsUser() throws Exception {
    Path certificates = directory.resolve("certs");
    Authority authority = Authority.create(certificates, "");
    authority.issueIfMissing(Subject.Role.NODE, "node");
    authority.issueIfMissing(Subject.Role.USER, "bob");
    nodeCertificates = certificates.resolve("node");
    clientCertificates = certificates.resolve("bob");
    connectLocally();
    return authority;
  }

  @Test
  void revocationClosesAMovedLink() throws Exception {
    connectLocallyAsUser().revoke(List.of("bob"));
    assertThat(client.receive()).isNull();
  }

  @Test
  void userWhoReadsLateDoesNotSeeAReusedSegment() throws Exception {
    connectLocallyAsUser();
    byte[] own = bytes(4096);
    DiskFile segment = file(own);

    node.send(
        new Frame(
            EMPTY.header(), Frame.NO_PAYLOAD, new FileRegion(segment, 0, own.length), () -> {}));
    segment.write(ByteBuffer.allocate(own.length), 0);

    assertThat(client.receive().payload().mismatch(ByteBuffer.wrap(own))).isEqualTo(-1);
  }

  @Test
  void clientThatIgnoresTheOfferStaysOnTlsAndEndsTheOffer() throws Exception {
    SocketOffer offer = connect(directory.toString(), "").orElseThrow();
    assertWorks(false);
    assertThat(new LocalDialer(Duration.ofMinutes(1)).connect(offer)).isEmpty();
  }

  @Test
  void offerEndsWithItsConnection() throws Exception {
    SocketOffer offer = connect(directory.toString(), "").orElseThrow();
    node.close();
    assertThat(new LocalDialer(Duration.ofMinutes(1)).connect(offer)).isEmpty();
  }

  @Test
  void clientThatIsSwitchedOffStaysOnTls() throws Exception {
    SocketOffer offer = connect(directory.toString(), TcpNetwork.SOCKETS_OFF).orElseThrow();
    client.acceptSocket(offer);
    assertWorks(false);
  }

  @Test
  void clientThatCannotSeeTheSocketStaysOnTls() throws Exception {
    SocketOffer offer = connect(directory.toString(), "").orElseThrow();
    Files.delete(Path.of(offer.getPath()));
    client.acceptSocket(offer);
    assertWorks(false);
  }

  @ParameterizedTest
  @ValueSource(strings = {"", TcpNetwork.SOCKETS_OFF})
  void nodeWithoutADirectoryOffersNothing(String setting) throws Exception {
    assertThat(connect(setting, "")).isEmpty();
    assertWorks(false);
  }

  @Test
  void nodeWithATooLongPathServesOverTls() throws Exception {
    assertThat(connect(directory.resolve("d".repeat(120)).toString(), "")).isEmpty();
    assertWorks(false);
  }
}
