package io.sandstore.host.jvm;

import static org.assertj.core.api.Assertions.assertThat;

import io.sandstore.host.BufferPool;
import io.sandstore.host.DiskFile;
import io.sandstore.host.FileRegion;
import java.lang.reflect.InvocationHandler;
import java.lang.reflect.Proxy;
import java.nio.ByteBuffer;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class HostBuffersTest {
  @ParameterizedTest
  @CsvSource({"2, 0, 2", "3, 0, 5", "6, 0, 12", "6, 3, 15"})
  void poolsOfANodeTogetherStayWithinItsDirectMemory(int setting, int extra, int forUploads) {
    HostBuffers buffers = HostBuffers.ofNode(setting, extra);
    int uploads = drain(buffers.fromClients());
    List<Integer> others =
        List.of(drain(buffers.fromPeers()), drain(buffers.own()), drain(buffers.answers()));
    assertThat(uploads).isEqualTo(forUploads);
    assertThat(others).allMatch(count -> count >= 2);
    assertThat(others.stream().reduce(uploads, Integer::sum)).isEqualTo(4 * setting + extra);
    assertThat(drain(buffers.coldReads())).isZero();
  }

  private static int drain(BufferPool pool) {
    int count = 0;
    while (pool.tryTake().isPresent()) {
      count++;
    }
    return count;
  }

  @Test
  void coldRegionIsLoadedOnlyIntoSpareMemory() {
    InvocationHandler slowRead =
        (_, _, arguments) -> {
          Thread.sleep(1);
          ByteBuffer into = (ByteBuffer) arguments[0];
          for (long at = (Long) arguments[1]; into.hasRemaining(); at++) {
            into.put((byte) at);
          }
          return null;
        };
    DiskFile file =
        (DiskFile)
            Proxy.newProxyInstance(
                getClass().getClassLoader(), new Class<?>[] {DiskFile.class}, slowRead);
    FileRegion region = new FileRegion(file, 7, 3);

    assertThat(HostBuffers.ofNode(6, 0).loadIfCold(region).map(BufferPool.Lease::buffer))
        .contains(ByteBuffer.wrap(new byte[] {7, 8, 9}));
    assertThat(drain(HostBuffers.ofNode(6, 0).coldReads())).isEqualTo(2);
    assertThat(HostBuffers.ofNode(2, 0).loadIfCold(region)).isEmpty();
  }
}
