package io.sandstore.integration.mount;

import static org.assertj.core.api.Assertions.assertThat;

import io.sandstore.client.SandstoreClient;
import io.sandstore.integration.TestCluster;
import io.sandstore.mount.internal.nfs.MountSecret;
import io.sandstore.mount.internal.nfs.NfsOptions;
import io.sandstore.mount.internal.nfs.NfsService;
import io.sandstore.mount.internal.rpc.RpcListener;
import io.sandstore.testkit.NfsClient;
import io.sandstore.testkit.NfsClient.Handle;
import java.net.Socket;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** The NFS server on a real socket, with real nodes. */
@Timeout(value = 300, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
@Tag("slow")
class NfsServerTest {

  private static final int CHUNK = NfsService.IO_BYTES_MAX;

  @TempDir Path directory;

  @Test
  void shuffledWritesOfTheLargestSizeSurviveAKilledPrimary() throws Exception {
    MountSecret secret = MountSecret.random();
    NfsOptions options = new NfsOptions(501, 20, false, false);
    try (TestCluster cluster = new TestCluster(directory, Map.of());
        SandstoreClient other = cluster.client();
        SandstoreClient served = cluster.client();
        NfsService service = new NfsService(cluster.nodes.host(4), served, secret, options);
        RpcListener listener =
            RpcListener.start(
                RpcListener.loopback(0), service, _ -> true, NfsService.RECORD_BYTES_MAX);
        Socket socket = new Socket(RpcListener.ADDRESS, listener.port())) {
      NfsClient client = new NfsClient(NfsClient.over(socket), 501);
      Handle root = client.mount(secret.exportPath());
      service.confirmMount();

      byte[] data = TestCluster.content(1, 6 * CHUNK);
      Handle parent = client.mkdir(root, "d");
      Handle file = client.createExclusively(parent, "new", 42);
      assertThat(client.createExclusively(parent, "new", 42)).isEqualTo(file);
      Set<Long> verifiers = new HashSet<>();
      String primary = cluster.awaitAll();
      for (int i : new int[] {1, 0, 4, 2, 3, 5}) {
        if (i == 2) {
          cluster.nodes.kill(primary);
        }
        verifiers.add(client.write(file, (long) i * CHUNK, chunk(data, i), false));
      }
      assertThat(verifiers).containsExactly(client.commit(file));
      client.rename(parent, "new", parent, "f");

      assertThat(TestCluster.read(other, "/d/f")).isEqualTo(data);
      for (int i = 0; i < 6; i++) {
        assertThat(client.read(file, (long) i * CHUNK, CHUNK)).isEqualTo(chunk(data, i));
      }
      assertThat(client.list(parent, 0, 4096, true).entries())
          .map(NfsClient.Entry::name)
          .containsExactly(".", "..", "f");
    }
  }

  private static byte[] chunk(byte[] data, int index) {
    return Arrays.copyOfRange(data, index * CHUNK, (index + 1) * CHUNK);
  }
}
