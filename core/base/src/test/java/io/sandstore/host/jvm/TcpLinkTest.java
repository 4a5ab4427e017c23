package io.sandstore.host.jvm;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.sandstore.host.Frame;
import io.sandstore.host.Host;
import io.sandstore.host.Link;
import io.sandstore.wire.Header;
import io.sandstore.wire.Ping;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.FutureTask;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** What a frame may be; the other end is whoever dials. */
class TcpLinkTest {

  private static final byte[] MAGIC = {'S', 'A', 'N', 'D', 'S', 'T', 0, 1};

  private final Host host = JvmHost.create(2);
  private ServerSocket server;
  private Link link;
  private Socket other;

  @BeforeEach
  void connect() throws IOException {
    server = new ServerSocket(0, 1, InetAddress.getLoopbackAddress());
    link = host.network().dial("127.0.0.1:" + server.getLocalPort(), Duration.ofSeconds(20));
    other = server.accept();
  }

  @AfterEach
  void disconnect() throws IOException {
    link.close();
    other.close();
    server.close();
  }

  private void send(int headerBytes, int payloadBytes) throws IOException {
    DataOutputStream out = new DataOutputStream(other.getOutputStream());
    out.write(MAGIC);
    out.writeInt(headerBytes);
    out.writeInt(payloadBytes);
    out.flush();
  }

  private void refused(int headerBytes, int payloadBytes) throws IOException {
    send(headerBytes, payloadBytes);
    assertThatThrownBy(link::receive).isInstanceOf(IOException.class);
    assertThat(host.buffers().used()).isZero();
  }

  @Test
  void connectionLimitFollowsTheHeapAndTheDescriptors() {
    assertThat(TcpNetwork.allowed(64L << 20, 65_536)).isEqualTo(1024);
    assertThat(TcpNetwork.allowed(360L << 20, 65_536)).isEqualTo(4096);
    assertThat(TcpNetwork.allowed(360L << 20, 1024)).isEqualTo(512);
    assertThat(TcpNetwork.allowed(64L << 30, 1 << 20)).isEqualTo(32_768);
  }

  @Test
  void senderThatWaitsForMemoryIsNotStuck() throws IOException {
    List<Boolean> stuck = new ArrayList<>();
    link.chargePayloads(
        _ -> {
          stuck.add(link.isStuck(Duration.ZERO));
          return () -> {};
        });
    send(0, 1);
    other.getOutputStream().write(7);
    assertThat(link.receive()).isNotNull();
    assertThat(stuck).containsExactly(false);
  }

  @Test
  void aHeaderLongerThanTheLongestIsRefusedUnread() throws IOException {
    refused(Frame.HEADER_BYTES_MAX + 1, 0);
  }

  @Test
  void aPayloadLongerThanTheLongestIsRefusedUnread() throws IOException {
    refused(4, Frame.PAYLOAD_BYTES_MAX + 1);
  }

  @Test
  void theNextFrameMayBeLimitedFurther() throws IOException {
    link.limitNext(100);
    refused(101, 0);
  }

  /** Longer than any buffer of the link, so that it is skipped in pieces. */
  @Test
  void aPayloadThatNobodyWantsIsNotKeptAndTheNextFrameIsWhole() throws IOException {
    link.takePayloads(Header::hasPing);
    Header unwanted = Header.newBuilder().setId(1).build();
    Header ping = Header.newBuilder().setPing(Ping.getDefaultInstance()).build();
    send(unwanted.getSerializedSize(), 100_000);
    DataOutputStream out = new DataOutputStream(other.getOutputStream());
    out.write(unwanted.toByteArray());
    out.write(new byte[100_000]);
    out.writeInt(ping.getSerializedSize());
    out.writeInt(3);
    out.write(ping.toByteArray());
    out.write(new byte[] {1, 2, 3});
    out.flush();
    for (int bytes : new int[] {0, 3}) {
      Optional<Frame> frame = Optional.ofNullable(link.receive());
      assertThat(frame.map(Frame::payloadBytes)).contains(bytes);
    }
  }

  /** Such a frame would hold its buffer for weeks. */
  @Test
  void aByteNowAndThenIsNoProgress() throws Exception {
    send(0, Frame.PAYLOAD_BYTES_MAX);
    Thread.ofVirtual().start(new FutureTask<>(link::receive));
    for (int sent = 0; !link.isStuck(Duration.ofMillis(500)); sent++) {
      assertThat(sent).isLessThan(4000);
      other.getOutputStream().write(0);
      Thread.sleep(10);
    }
  }

  /** A sender that yields before its flush must not leave the last frames in the buffer. */
  @Test
  void burstFromVirtualThreadsArrivesCompleteAndInOrderPerSender() throws Exception {
    int senders = 32;
    int framesEach = 200;
    for (int sender = 0; sender < senders; sender++) {
      long firstId = (long) sender * framesEach;
      Thread.ofVirtual().start(() -> sendIds(firstId, framesEach));
    }
    other.setSoTimeout(20_000);
    DataInputStream in = new DataInputStream(other.getInputStream());
    assertThat(in.readNBytes(MAGIC.length)).isEqualTo(MAGIC);
    int[] received = new int[senders];
    for (int frame = 0; frame < senders * framesEach; frame++) {
      int headerBytes = in.readInt();
      assertThat(in.readInt()).isZero();
      int id = (int) Header.parseFrom(in.readNBytes(headerBytes)).getId();
      assertThat(id % framesEach).isEqualTo(received[id / framesEach]++);
    }
  }

  private void sendIds(long first, int count) {
    try {
      for (long id = first; id < first + count; id++) {
        link.send(Frame.of(Header.newBuilder().setId(id).build()));
      }
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  @Test
  void lengthsBelowZeroAreRefused() throws IOException {
    refused(-1, 0);
  }

  @Test
  void aPayloadOfLessThanNothingIsRefused() throws IOException {
    refused(4, -1);
  }

  @Test
  void whatIsNoFrameOfOursIsRefused() throws IOException {
    other.getOutputStream().write("GET / HTTP/1.1\r\nHost: x\r\n\r\n".getBytes());
    assertThatThrownBy(link::receive).isInstanceOf(IOException.class);
  }

  /** What was sent is not the other end's to find out: it is refused before a byte of it goes. */
  @Test
  void whatWouldBeRefusedIsNotSent() throws IOException {
    Header header = Header.newBuilder().setPing(Ping.getDefaultInstance()).build();
    assertThatThrownBy(
            () -> link.send(Frame.of(header, ByteBuffer.allocate(Frame.PAYLOAD_BYTES_MAX + 1))))
        .isInstanceOfAny(IOException.class, IllegalArgumentException.class);
    link.send(Frame.of(header, ByteBuffer.wrap(new byte[] {1, 2, 3})));
    DataInputStream in = new DataInputStream(other.getInputStream());
    assertThat(in.readNBytes(8)).isEqualTo(MAGIC);
    assertThat(in.readInt()).isEqualTo(header.getSerializedSize());
    assertThat(in.readInt()).isEqualTo(3);
    assertThat(Header.parseFrom(in.readNBytes(header.getSerializedSize()))).isEqualTo(header);
    assertThat(in.readNBytes(3)).containsExactly(1, 2, 3);
  }
}
