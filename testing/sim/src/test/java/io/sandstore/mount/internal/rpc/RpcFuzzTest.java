package io.sandstore.mount.internal.rpc;

import static org.assertj.core.api.Assertions.assertThat;

import com.code_intelligence.jazzer.junit.FuzzTest;
import io.sandstore.client.ClientConfig;
import io.sandstore.client.SandstoreClient;
import io.sandstore.fuzz.Seeds;
import io.sandstore.host.Host;
import io.sandstore.host.jvm.JvmHost;
import io.sandstore.mount.internal.nfs.MountSecret;
import io.sandstore.mount.internal.nfs.NfsOptions;
import io.sandstore.mount.internal.nfs.NfsService;
import io.sandstore.testkit.NfsClient;
import io.sandstore.testkit.RpcMessage;
import java.io.ByteArrayInputStream;
import java.io.EOFException;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.MethodSource;

/** Any stream from a peer without a handle ends in replies that take no work, or in an error. */
@Tag("slow")
class RpcFuzzTest {

  private static final Host HOST = JvmHost.create(4);

  /** Its client never connects, because no input can be authenticated. */
  private static final NfsService SERVICE =
      new NfsService(
          HOST,
          new SandstoreClient(HOST, ClientConfig.of("127.0.0.1:1")),
          MountSecret.random(),
          new NfsOptions(501, 20, false, false));

  static Stream<Arguments> streams() {
    byte[] mount = RpcMessage.call(1, RpcMessage.MOUNT, 3, 1, 501).string("/path").toBytes();
    byte[] read =
        RpcMessage.call(2, RpcMessage.NFS, 3, NfsClient.READ, 501)
            .opaque(new byte[32])
            .int64(0)
            .ints(4096)
            .toBytes();
    byte[] stream = new byte[mount.length + read.length + 12];
    ByteBuffer out = ByteBuffer.wrap(stream);
    out.putInt(RecordReader.LAST_FRAGMENT | mount.length).put(mount);
    out.putInt(8).put(read, 0, 8);
    out.putInt(RecordReader.LAST_FRAGMENT | (read.length - 8)).put(read, 8, read.length - 8);
    return Seeds.mutated(stream);
  }

  @MethodSource("streams")
  @FuzzTest
  void records(byte[] data) throws IOException {
    RecordReader records =
        new RecordReader(new ByteArrayInputStream(data), NfsService.RECORD_BYTES_MAX);
    try {
      while (true) {
        assertThat(SERVICE.accept(records.next(), () -> true))
            .isInstanceOfSatisfying(
                RpcService.Immediate.class,
                response -> assertThat(response.reply().remaining()).isBetween(20, 64));
      }
    } catch (EOFException | RecordReader.OversizedException expected) {
      // The two ways in which a stream can end.
    }
  }
}
