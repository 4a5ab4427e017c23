package io.sandstore.node.internal.auth;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.ByteString;
import io.sandstore.rpc.PosixException;
import io.sandstore.wire.Errno;
import io.sandstore.wire.Extent;
import io.sandstore.wire.NewExtent;
import io.sandstore.wire.ReadBlock;
import io.sandstore.wire.WriteBlockReply;
import org.assertj.core.api.ThrowableAssert.ThrowingCallable;
import org.junit.jupiter.api.Test;

class CapabilitiesTest {

  private final Capabilities anns = of("ann", 0);

  private static Capabilities of(String key, long nowMs) {
    return new Capabilities(ByteString.copyFromUtf8(key), nowMs);
  }

  /** Of a block of 100 bytes. */
  private ReadBlock.Builder read(int from, int length) {
    Extent.Builder extent = Extent.newBuilder().setBlock(7).setBlockLength(100);
    anns.issue(extent.setBlockOffset(from).setLength(length));
    return ReadBlock.newBuilder()
        .setBlock(7)
        .setOffset(from)
        .setLength(length)
        .setUnchecked(true)
        .setCapability(extent.getCapability());
  }

  private static void assertRefused(Errno errno, ThrowingCallable call) {
    assertThatThrownBy(call)
        .isInstanceOfSatisfying(PosixException.class, e -> assertThat(e.errno()).isEqualTo(errno));
  }

  @Test
  void oneToReadIsOfOneUserOneBlockSomeBytesAndSomeTime() throws Exception {
    assertThat(anns.check(read(0, 100).build()).getUnchecked()).isTrue();
    assertThat(anns.check(read(10, 20).build()).getUnchecked()).as("bytes around").isFalse();
    assertRefused(Errno.EACCES, () -> of("eve", 0).check(read(10, 20).build()));
    assertRefused(Errno.EACCES, () -> anns.check(read(10, 20).setBlock(8).build()));
    assertRefused(Errno.EACCES, () -> anns.check(read(10, 20).setOffset(9).build()));
    assertRefused(Errno.EACCES, () -> anns.check(read(10, 20).setLength(21).build()));
    assertRefused(Errno.EACCES, () -> anns.check(read(10, 20).setLength(-1).build()));
    long end = Capabilities.LIFE.toMillis();
    of("ann", end).check(read(10, 20).build());
    assertRefused(Errno.ENOENT, () -> of("ann", end + 1).check(read(10, 20).build()));
  }

  @Test
  void noBitOfOneCanBeChanged() {
    for (int bit = 0; bit < 256; bit++) {
      byte[] bytes = read(10, 20).getCapability().toByteArray();
      bytes[bit / 8] ^= (byte) (1 << bit % 8);
      ReadBlock forged = read(10, 20).setCapability(ByteString.copyFrom(bytes)).build();
      assertRefused(Errno.EACCES, () -> anns.check(forged));
    }
  }

  @Test
  void aBlockIsPutIntoAFileAsItWasStored() throws Exception {
    WriteBlockReply.Builder stored = WriteBlockReply.newBuilder().setBlock(7).setWhere(3);
    anns.issue(stored, 50);
    NewExtent.Builder extent = NewExtent.newBuilder().setBlock(7).setWhere(3).setLength(50);
    extent.setCapability(stored.getCapability());
    assertRefused(Errno.EACCES, () -> anns.check(extent.clone().setBlock(8)));
    assertRefused(Errno.EACCES, () -> anns.check(extent.clone().setWhere(7)));
    assertRefused(Errno.EACCES, () -> anns.check(extent.clone().setLength(51)));
    ByteString toRead = read(0, 50).getCapability();
    assertRefused(Errno.EACCES, () -> anns.check(extent.clone().setWhere(0).setCapability(toRead)));
    anns.check(extent);
    assertThat(extent.getCapability()).isEmpty();
  }
}
