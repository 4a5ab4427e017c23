package io.sandstore.host.jvm;

import static org.assertj.core.api.Assertions.assertThat;

import io.sandstore.fuzz.Mutants;
import io.sandstore.host.BufferPool;
import io.sandstore.host.Frame;
import io.sandstore.host.Proof;
import io.sandstore.host.Subject;
import io.sandstore.host.Telemetry;
import io.sandstore.wire.Header;
import io.sandstore.wire.Hello;
import java.io.ByteArrayOutputStream;
import java.io.EOFException;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.ByteBuffer;
import java.nio.channels.ByteChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Optional;
import org.junit.jupiter.api.Test;

/** What a node reads before it knows who sends it. */
class LinkMutantsTest {

  private static final Path CERTIFICATES =
      Path.of("../../core/base/src/test/resources/certificates");
  private static final HostBuffers BUFFERS = HostBuffers.ofClient(1);
  private static final BufferPool POOL = BUFFERS.answers();

  /** Says its bytes, a few at a time, and ends. */
  private static final class Other implements ByteChannel {
    final ByteArrayOutputStream heard = new ByteArrayOutputStream();
    private final byte[] says;
    private int at;

    Other(byte... says) {
      this.says = says;
    }

    @Override
    public int read(ByteBuffer into) {
      if (at == says.length) {
        return -1;
      }
      int count = Math.min(1 + (says[at] & 0x7f), Math.min(into.remaining(), says.length - at));
      into.put(says, at, count);
      at += count;
      return count;
    }

    @Override
    public int write(ByteBuffer from) {
      byte[] bytes = new byte[from.remaining()];
      from.get(bytes);
      heard.writeBytes(bytes);
      return bytes.length;
    }

    @Override
    public boolean isOpen() {
      return true;
    }

    @Override
    public void close() {}
  }

  private static TcpLink link(Other other) {
    return new TcpLink(
        other,
        "other",
        Optional.empty(),
        LocalRoute.NONE,
        BUFFERS,
        false,
        Telemetry.NONE,
        link -> {});
  }

  @Test
  void aGreetingIsReadOrRefused() throws IOException {
    Other node = new Other();
    Hello hello = Hello.newBuilder().setFrom("sandstore-1").setOperator(true).build();
    Header header = Header.newBuilder().setId(1L << 40).setDeadlineMs(5000).setHello(hello).build();
    link(node).send(Frame.of(header, ByteBuffer.allocate(4)));
    Mutants.feed(
        "greeting",
        node.heard.toByteArray(),
        input -> {
          TcpLink link = link(new Other(input));
          link.limitNext(64 << 10);
          link.receive();
          assertThat(POOL.used()).isZero();
        });
  }

  /** What follows a ClientHello is enciphered: no mutant gets further. */
  @Test
  void noRecordsOfTlsProveAnything() throws IOException {
    Certificates own = new Certificates(CERTIFICATES.resolve("node-1"));
    InetSocketAddress from = InetSocketAddress.createUnresolved("other", 1);
    byte[] hello = Files.readAllBytes(Path.of("src/test/resources/client-hello.tls"));
    Mutants.feed(
        "TLS",
        hello,
        input -> {
          Other other = new Other(input);
          try (TlsChannel channel = new TlsChannel(other, own, false, from, Runnable::run)) {
            assertThat(channel.proof()).isInstanceOf(Proof.Refused.class);
          } catch (EOFException e) {
            if (other.heard.size() == 0) { // else it was taken, and answered
              throw e;
            }
          }
        });
  }

  @Test
  void aSubjectIsWhatItsUriSays() throws IOException {
    Mutants.feed(
        "subject",
        "sandstore://prod.eu/reader/web-1",
        uri -> assertThat(Subject.parse(uri).orElseThrow(IOException::new).uri()).isEqualTo(uri));
  }
}
