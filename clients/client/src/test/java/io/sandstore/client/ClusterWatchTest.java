package io.sandstore.client;

import static org.assertj.core.api.Assertions.assertThat;

import io.sandstore.host.Clock;
import io.sandstore.host.Host;
import io.sandstore.host.jvm.JvmHost;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Proxy;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import org.junit.jupiter.api.Test;

class ClusterWatchTest {
  private final Host machine = JvmHost.create(16);

  @Test
  void pollsEveryNodeAlthoughTheFirstResponds() throws Exception {
    assertAllArePolled(2, machine);
  }

  @Test
  void pollingContinuesAfterAnUncheckedException() throws Exception {
    AtomicBoolean thrown = new AtomicBoolean();
    Object failsOnce =
        Proxy.newProxyInstance(
            Clock.class.getClassLoader(),
            new Class<?>[] {Clock.class},
            (_, method, args) -> {
              if (method.getName().equals("deadline")
                  && Thread.currentThread().getName().contains("watch cluster")
                  && !thrown.getAndSet(true)) {
                throw new IllegalStateException("injected");
              }
              try {
                return method.invoke(machine.clock(), args);
              } catch (InvocationTargetException e) {
                throw e.getCause();
              }
            });
    assertAllArePolled(1, StandIn.with(machine, (Clock) failsOnce));
    assertThat(thrown).isTrue();
  }

  private static void assertAllArePolled(int nodes, Host host) throws Exception {
    Set<String> polled = ConcurrentHashMap.newKeySet();
    CountDownLatch all = new CountDownLatch(nodes);
    try (StandIn cluster = new StandIn(nodes);
        SandstoreClient client = new SandstoreClient(host, ClientConfig.of(cluster.seeds()))) {
      cluster.before(
          (node, request) -> {
            if (request.getPing().getListNodes() && polled.add(node)) {
              all.countDown();
            }
          });
      client.open("/file", Set.of(OpenFlag.O_WRONLY, OpenFlag.O_CREAT), 0644).close();
      assertThat(all.await(20, TimeUnit.SECONDS)).as("polled %s", polled).isTrue();
    }
  }
}
