package io.sandstore.sim.leases;

import static org.assertj.core.api.Assertions.assertThat;

import io.sandstore.client.SandstoreClient;
import io.sandstore.host.Host;
import io.sandstore.rpc.PosixException;
import io.sandstore.sim.CalmCluster;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.time.Duration;
import java.util.Map;
import org.junit.jupiter.api.Test;

class AbandonedSessionsTest {
  private static final int DIRECTORIES = 400;

  @Test
  void theyBlockDeletesOnAFullHeapForAboutAMinute() throws Exception {
    CalmCluster cluster = new CalmCluster(Map.of());
    cluster.run(
        host -> {
          cluster.awaitAll(host);
          SandstoreClient client = CalmCluster.client(host);
          for (int i = 0; i < DIRECTORIES; i++) {
            client.mkdir("/" + i, 0755);
          }
          cluster.fillMemory();
          Errno errno = Errno.ENOENT;
          for (int i = 0; i < 1000 && errno == Errno.ENOENT; i++) {
            errno = removeInNewSession(host, "/missing");
          }
          assertThat(errno).isEqualTo(Errno.ENOSPC);

          host.clock().sleep(Duration.ofSeconds(75));
          assertThat(removeInNewSession(host, "/0")).isEqualTo(Errno.OK);
          client.rmdir("/1");
          assertThat(client.readdir("/")).hasSize(DIRECTORIES - 2);
        });
  }

  private static Errno removeInNewSession(Host host, String path) throws IOException {
    try {
      CalmCluster.client(host).rmdir(path);
      return Errno.OK;
    } catch (PosixException e) {
      return e.errno();
    }
  }
}
