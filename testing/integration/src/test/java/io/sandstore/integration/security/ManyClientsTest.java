package io.sandstore.integration.security;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.sandstore.client.AccountBook;
import io.sandstore.client.AttributeChange;
import io.sandstore.client.ClientConfig;
import io.sandstore.client.SandstoreClient;
import io.sandstore.devcluster.LocalCluster;
import io.sandstore.devcluster.NodeMemory;
import io.sandstore.host.Host;
import io.sandstore.host.Subject.Role;
import io.sandstore.host.Telemetry;
import io.sandstore.host.jvm.Authority;
import io.sandstore.host.jvm.Certificates;
import io.sandstore.host.jvm.JvmHost;
import io.sandstore.host.jvm.TcpNetwork;
import io.sandstore.integration.TestCluster;
import io.sandstore.rpc.PosixException;
import io.sandstore.wire.Account;
import io.sandstore.wire.Errno;
import java.io.Closeable;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** One user's clients connect over TLS from one address to one node, as through a NodePort. */
@Timeout(600)
@Tag("long")
@Tag("integration")
class ManyClientsTest {
  private static final int CLIENTS = 1000;

  /** On two busy cores, a thousand new clients need longer than the default timeout. */
  private static final Duration TIMEOUT = Duration.ofMinutes(4);

  @TempDir Path directory;
  private final List<SandstoreClient> open = new ArrayList<>();

  @Test
  void thousandClientsThatStartTogetherWriteAndRead() throws Exception {
    try (TestCluster cluster = start("364MiB");
        Closeable _ = this::closeAll) {
      writeAndRead(addUser(cluster, "ann"), cluster.nodes.address(cluster.awaitAll()));
    }
  }

  @Test
  void clientBeyondTheLimitIsRejectedWithoutATimeoutWhileAnotherUserIsServed() throws Exception {
    try (TestCluster cluster = start("128MiB");
        Closeable _ = this::closeAll) {
      String address = cluster.nodes.address(cluster.awaitAll());
      Host ann = addUser(cluster, "ann");
      Host bob = addUser(cluster, "bob");
      assertThatThrownBy(() -> connectUntilRejected(ann, address))
          .isInstanceOfSatisfying(
              PosixException.class, e -> assertThat(e.errno()).isEqualTo(Errno.EAGAIN))
          .hasMessageContainingAll("too many clients", "'ann' has reached its limit of 612");
      assertThat(client(bob, address).readdir("/")).isEmpty();
    }
  }

  private TestCluster start(String heap) throws Exception {
    TestCluster.certify(directory);
    return new TestCluster(
        directory, Map.of(TcpNetwork.SOCKET_DIR, TcpNetwork.SOCKETS_OFF, NodeMemory.HEAP, heap));
  }

  /** Most files fit a small write buffer, since a block buffer for each client would take 4 GiB. */
  private void writeAndRead(Host user, String address) throws Exception {
    List<Future<?>> results = new ArrayList<>();
    try (ExecutorService threads = Executors.newVirtualThreadPerTaskExecutor()) {
      for (int i = 0; i < CLIENTS; i++) {
        SandstoreClient client = client(user, address);
        int number = i;
        results.add(
            threads.submit(
                () -> {
                  byte[] content =
                      TestCluster.content(number, number % 100 == 0 ? 5 << 20 : 40_000 + number);
                  TestCluster.write(client, "/" + number, content);
                  return assertThat(TestCluster.read(client, "/" + number)).isEqualTo(content);
                }));
      }
    }
    for (Future<?> result : results) {
      result.get();
    }
  }

  /** Keeps the earlier clients active, because an idle one would give up its place. */
  private void connectUntilRejected(Host user, String address) throws IOException {
    for (int i = 0; i < CLIENTS; i++) {
      client(user, address).ping();
      for (int earlier = i % 100; earlier < i; earlier += 100) {
        open.get(earlier).ping();
      }
    }
  }

  private SandstoreClient client(Host user, String address) {
    open.add(
        new SandstoreClient(user, ClientConfig.of(address).withSeedsOnly().withTimeout(TIMEOUT)));
    return open.getLast();
  }

  private Host addUser(TestCluster cluster, String name) throws IOException {
    Path certificates = LocalCluster.certificates(directory);
    Authority.in(certificates).issue(Role.USER, name);
    try (SandstoreClient admin = cluster.client()) {
      admin.setattr("/", AttributeChange.NONE.withMode(0777));
      new AccountBook(admin).addUser(name, Account.User.newBuilder().setRole("user"));
    }
    return JvmHost.create(
        32, Telemetry.NONE, Optional.of(new Certificates(certificates.resolve(name))));
  }

  private void closeAll() throws IOException {
    while (!open.isEmpty()) {
      open.removeLast().close();
    }
  }
}
