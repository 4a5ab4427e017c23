package io.sandstore.client.internal.transport;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.ByteString;
import io.sandstore.host.Frame;
import io.sandstore.wire.Header;
import io.sandstore.wire.ReadBlock;
import java.io.IOException;
import java.nio.ByteBuffer;
import org.junit.jupiter.api.Test;

class SharedReadsTest {

  private final SharedReads reads = new SharedReads();
  private int sent;
  private int released;

  private SharedReads.Share begin(String capability) {
    return reads.begin(
        ReadBlock.newBuilder().setCapability(ByteString.copyFromUtf8(capability)).build(),
        () -> {
          sent++;
          return () -> released++;
        });
  }

  private Frame receive(PendingRead read) {
    return new Frame(Header.getDefaultInstance(), ByteBuffer.allocate(8), read::giveUp);
  }

  @Test
  void responseIsSharedUntilItsLastReaderClosesIt() throws Exception {
    Frame first = begin("a").await(this::receive);
    Frame second = begin("a").await(this::receive);
    assertThat(sent).isEqualTo(1);
    assertThat(first.payload().isReadOnly()).isTrue();
    first.close();
    first.close();
    assertThat(released).isZero();
    second.close();
    assertThat(released).isEqualTo(1);
    begin("a");
    assertThat(sent).isEqualTo(2);
  }

  @Test
  void requestIsGivenUpWithItsLastReader() {
    SharedReads.Share first = begin("a");
    SharedReads.Share second = begin("a");
    first.giveUp();
    assertThat(released).isZero();
    second.giveUp();
    assertThat(released).isEqualTo(1);
  }

  @Test
  void differentCapabilitiesShareNothing() {
    begin("a");
    begin("b");
    assertThat(sent).isEqualTo(2);
  }

  @Test
  void failureReachesAllItsReadersButNoLaterOne() throws Exception {
    SharedReads.Share first = begin("a");
    SharedReads.Share second = begin("a");
    SharedReads.Receiver corrupt =
        _ -> {
          throw new IOException("corrupt");
        };
    assertThatThrownBy(() -> first.await(corrupt)).hasMessage("corrupt");
    assertThat(begin("a").await(this::receive).payloadBytes()).isEqualTo(8);
    assertThatThrownBy(() -> second.await(this::receive)).isInstanceOf(IOException.class);
  }
}
