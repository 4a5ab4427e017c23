package io.sandstore.host.jvm;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import com.google.protobuf.ByteString;
import io.sandstore.host.Telemetry;
import io.sandstore.host.jvm.LocalHandshake.SocketFile;
import io.sandstore.host.jvm.LocalListener.Limits;
import io.sandstore.host.jvm.LocalListener.Offer;
import io.sandstore.wire.SocketOffer;
import java.io.IOException;
import java.net.StandardProtocolFamily;
import java.net.UnixDomainSocketAddress;
import java.nio.ByteBuffer;
import java.nio.channels.ServerSocketChannel;
import java.nio.channels.SocketChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.FutureTask;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** The handshake on a node's Unix socket, and the file that the socket has. */
@Timeout(120)
class LocalRouteTest {

  private static final Limits PATIENT = new Limits(4, Duration.ofMinutes(5));
  private static final LocalDialer DIALER = new LocalDialer(Duration.ofMinutes(5));
  private static final int OTHER_USER = 54_321;

  @TempDir Path directory;
  private final List<AutoCloseable> open = new ArrayList<>();

  @AfterEach
  void closeAll() throws Exception {
    for (AutoCloseable each : open) {
      each.close();
    }
  }

  private <T extends AutoCloseable> T closedLater(T resource) {
    open.add(resource);
    return resource;
  }

  private Path path() {
    return directory.resolve("n.sock");
  }

  private LocalListener listen(Limits limits) throws IOException {
    return closedLater(new LocalListener(path(), limits, new JvmThreads(), Telemetry.NONE));
  }

  private ServerSocketChannel bindPlainSocket() throws IOException {
    return closedLater(ServerSocketChannel.open(StandardProtocolFamily.UNIX))
        .bind(UnixDomainSocketAddress.of(path()));
  }

  private SocketChannel connect() throws IOException {
    return closedLater(SocketChannel.open(UnixDomainSocketAddress.of(path())));
  }

  /** Does the client's part without its timeout. */
  private SocketChannel claim(Offer offer) throws IOException {
    SocketChannel channel = connect();
    ByteString secret = offer.message().getSecret();
    LocalHandshake.write(channel, LocalHandshake.clientProof(secret));
    assertThat(LocalHandshake.read(channel)).isEqualTo(LocalHandshake.nodeProof(secret));
    return channel;
  }

  private static void assertClosedByPeer(SocketChannel channel) throws IOException {
    assertThat(channel.read(ByteBuffer.allocate(1))).isEqualTo(-1);
  }

  private void assertRejected(ByteString proof) throws IOException {
    SocketChannel channel = connect();
    LocalHandshake.write(channel, proof);
    assertClosedByPeer(channel);
  }

  /** Returns an offer that describes whatever file is at the path now. */
  private SocketOffer offerOfCurrentFile() throws IOException {
    return SocketOffer.newBuilder()
        .setPath(path().toString())
        .setFileId(SocketFile.at(path()).id())
        .setSecret(ByteString.copyFrom(new byte[LocalHandshake.BYTES]))
        .build();
  }

  @Test
  void proofIsValidOnce() throws IOException {
    Offer offer = listen(PATIENT).offer().orElseThrow();
    SocketChannel client = claim(offer);
    assertRejected(LocalHandshake.clientProof(offer.message().getSecret()));
    closedLater(offer.take().orElseThrow()).write(ByteBuffer.allocate(1));
    assertThat(client.read(ByteBuffer.allocate(1))).isOne();
  }

  @Test
  void wrongProofIsRejectedAndLeavesTheOfferOpen() throws IOException {
    Offer offer = listen(PATIENT).offer().orElseThrow();
    assertRejected(ByteString.copyFrom(new byte[LocalHandshake.BYTES]));
    assertRejected(LocalHandshake.nodeProof(offer.message().getSecret()));
    claim(offer);
  }

  @Test
  void withdrawnOfferRejectsItsProofAndClosesItsClaim() throws IOException {
    LocalListener listener = listen(PATIENT);
    Offer unclaimed = listener.offer().orElseThrow();
    unclaimed.withdraw();
    assertRejected(LocalHandshake.clientProof(unclaimed.message().getSecret()));

    Offer claimed = listener.offer().orElseThrow();
    SocketChannel client = claim(claimed);
    claimed.withdraw();
    assertClosedByPeer(client);
    assertThat(claimed.take()).isEmpty();
  }

  @Test
  void connectionBeyondThePendingLimitIsClosedUntilOneIsTaken() throws IOException {
    LocalListener listener = listen(PATIENT);
    for (int i = 1; i < PATIENT.pending(); i++) {
      connect();
    }
    Offer last = listener.offer().orElseThrow();
    claim(last);
    assertClosedByPeer(connect());

    closedLater(last.take().orElseThrow());
    claim(listener.offer().orElseThrow());
  }

  @Test
  void silentConnectionIsClosedAfterTheTimeout() throws IOException {
    listen(new Limits(4, Duration.ofMillis(50)));
    assertClosedByPeer(connect());
  }

  @Test
  void clientDoesNotConnectToAReplacedSocket() throws IOException {
    SocketOffer offer = listen(PATIENT).offer().orElseThrow().message();
    Files.move(path(), directory.resolve("moved.sock"));
    ServerSocketChannel other = bindPlainSocket();
    assertThat(DIALER.connect(offer)).isEmpty();
    other.configureBlocking(false);
    assertThat(other.accept()).isNull();
  }

  @Test
  void clientSendsNothingIfTheListenerIsNotTheFilesOwner() throws IOException {
    assumeTrue(Native.userId() == 0, "chown needs root");
    ServerSocketChannel other = bindPlainSocket();
    Files.setAttribute(path(), "unix:uid", OTHER_USER);
    assertThat(DIALER.connect(offerOfCurrentFile())).isEmpty();
    assertClosedByPeer(closedLater(other.accept()));
  }

  @Test
  void clientRejectsAListenerThatEchoesItsProof() throws Exception {
    ServerSocketChannel other = bindPlainSocket();
    SocketOffer offer = offerOfCurrentFile();
    FutureTask<Optional<SocketChannel>> dial = new FutureTask<>(() -> DIALER.connect(offer));
    Thread.ofPlatform().start(dial);
    SocketChannel accepted = closedLater(other.accept());
    LocalHandshake.write(accepted, LocalHandshake.read(accepted));
    assertThat(dial.get()).isEmpty();
  }

  @Test
  void clientGivesUpOnASilentListener() throws IOException {
    bindPlainSocket();
    assertThat(new LocalDialer(Duration.ofMillis(50)).connect(offerOfCurrentFile())).isEmpty();
  }

  @Test
  void clientIgnoresMissingAndInvalidPaths() {
    for (String path : List.of(path().toString(), directory + "/\0", directory.toString())) {
      SocketOffer offer = SocketOffer.newBuilder().setPath(path).build();
      assertThat(DIALER.connect(offer)).isEmpty();
    }
  }

  @Test
  void staleSocketIsReplacedAndCloseDeletesOnlyTheListenersOwn() throws IOException {
    bindPlainSocket().close();
    LocalListener first = listen(PATIENT);
    LocalListener second = listen(PATIENT);
    first.close();
    claim(second.offer().orElseThrow());
    second.close();
    assertThat(path()).doesNotExist();
  }

  @Test
  void regularFileAtThePathIsKept() throws IOException {
    Files.writeString(path(), "data");
    assertThatThrownBy(() -> listen(PATIENT)).isInstanceOf(IOException.class);
    assertThat(path()).hasContent("data");
  }

  @Test
  void directoryThatAllUsersMayChangeIsRejected() throws IOException {
    Files.setPosixFilePermissions(directory, PosixFilePermissions.fromString("rwxrwxrwx"));
    assertThatThrownBy(() -> listen(PATIENT)).hasMessageContaining("writable by all users");
  }

  @Test
  void directoryOfAnotherUserIsRejected() throws IOException {
    assumeTrue(Native.userId() == 0, "chown needs root");
    Files.setAttribute(directory, "unix:uid", OTHER_USER);
    assertThatThrownBy(() -> listen(PATIENT)).hasMessageContaining("belongs to uid " + OTHER_USER);
  }
}
