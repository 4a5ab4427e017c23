package io.sandstore.sim.writes;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.sandstore.client.OpenFlag;
import io.sandstore.client.Quotas;
import io.sandstore.client.SandFile;
import io.sandstore.client.SandstoreClient;
import io.sandstore.rpc.PosixException;
import io.sandstore.sim.Simulated;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.EnumSet;
import java.util.List;
import java.util.Set;
import org.assertj.core.api.ThrowableAssert.ThrowingCallable;
import org.junit.jupiter.api.Test;

/** Open files under a directory quota. */
class HandleQuotaTest {

  private static final Set<OpenFlag> CREATE = EnumSet.of(OpenFlag.O_RDWR, OpenFlag.O_CREAT);

  private static void withQuota(Simulated.Use test) throws Exception {
    Simulated.cluster(
        (host, client) -> {
          client.mkdir("/d", 0755);
          new Quotas(client).setForDirectory("/d", 1000, Quotas.UNLIMITED);
          test.run(host, client);
        });
  }

  private static long used(SandstoreClient client) throws IOException {
    return new Quotas(client).at("/d").getFirst().bytes();
  }

  @Test
  void fileWithoutANameCountsUntilItIsClosed() throws Exception {
    withQuota(
        (host, client) -> {
          SandFile deleted = client.open("/d/f", CREATE, 0644);
          client.unlink("/d/f");
          for (SandFile file : List.of(deleted, client.createUnnamed("/d", 0644))) {
            file.write(ByteBuffer.allocate(900));
            file.fsync();
            assertThat(used(client)).isEqualTo(900);
            file.close();
            assertThat(used(client)).isZero();
          }
        });
  }

  @Test
  void deletedFileThatWasReportedOpenCountsUntilItsLastHandleIsClosed() throws Exception {
    withQuota(
        (host, client) -> {
          SandFile first = client.open("/d/f", CREATE, 0644);
          SandFile second = client.open("/d/f", CREATE, 0644);
          first.truncate(900);
          client.unlink("/d/f");
          host.clock().sleep(Duration.ofSeconds(11));
          first.close();
          host.clock().sleep(Duration.ofSeconds(1));
          assertThat(used(client)).isEqualTo(900);
          second.close();
          host.clock().sleep(Duration.ofSeconds(1));
          assertThat(used(client)).isZero();
        });
  }

  @Test
  void rejectedBlocksAreNotCommittedAfterTheQuotaIsRaised() throws Exception {
    withQuota(
        (host, client) -> {
          SandFile file = client.open("/d/f", CREATE, 0644);
          assertOverQuota(
              () -> {
                file.write(ByteBuffer.allocate(200_000));
                file.fsync();
              });
          new Quotas(client).setForDirectory("/d", 1 << 20, Quotas.UNLIMITED);
          assertOverQuota(() -> file.write(ByteBuffer.allocate(1)));
          assertOverQuota(file::fsync);
          assertOverQuota(file::close);
          assertThat(client.stat("/d/f").size()).isZero();
        });
  }

  private static void assertOverQuota(ThrowingCallable call) {
    assertThatThrownBy(call)
        .isInstanceOfSatisfying(
            PosixException.class, e -> assertThat(e.errno()).isEqualTo(Errno.EDQUOT));
  }
}
