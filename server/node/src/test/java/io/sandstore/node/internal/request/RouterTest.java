package io.sandstore.node.internal.request;

import static io.sandstore.node.Proxies.proxy;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.sandstore.block.HolderMask;
import io.sandstore.host.Host;
import io.sandstore.host.jvm.JvmHost;
import io.sandstore.namespace.Namespace;
import io.sandstore.node.internal.admission.Admission;
import io.sandstore.node.internal.admission.Budget;
import io.sandstore.node.internal.eviction.CacheUses;
import io.sandstore.node.internal.lease.Leases;
import io.sandstore.node.internal.maintenance.BlockHolds;
import io.sandstore.node.internal.maintenance.UpgradeOutlook;
import io.sandstore.node.internal.peer.AddressBook;
import io.sandstore.node.internal.peer.Peers;
import io.sandstore.replication.BlockPlane;
import io.sandstore.replication.BlockSink;
import io.sandstore.replication.CommandLog;
import io.sandstore.replication.Route;
import io.sandstore.rpc.LostException;
import io.sandstore.rpc.PosixException;
import io.sandstore.wire.Command;
import io.sandstore.wire.Configuration;
import io.sandstore.wire.Errno;
import io.sandstore.wire.Hello;
import io.sandstore.wire.Location;
import io.sandstore.wire.Mkdir;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.atomic.AtomicBoolean;
import org.junit.jupiter.api.Test;

/** What a node says of a command that it passed on, or took, and heard no more of. */
class RouterTest {

  private static final Command MKDIR =
      Command.newBuilder()
          .setMkdir(Mkdir.newBuilder().setLocation(Location.newBuilder().setPath("/d")))
          .build();

  private final Host host = JvmHost.create(2);

  /** A node that leads, whose log loses what it is given, and whose disk is full from then on. */
  private Router router(AtomicBoolean full) {
    CommandLog log =
        proxy(
            CommandLog.class,
            (self, method, arguments) -> {
              if (method.getName().equals("commands")) {
                return new Route.Here();
              }
              if (method.getName().equals("standing")) {
                return new CommandLog.Standing(
                    CommandLog.PRIMARY,
                    1,
                    0,
                    0,
                    Configuration.getDefaultInstance(),
                    true,
                    List.of());
              }
              full.set(true);
              throw new LostException("timed out waiting for a majority of the members");
            });
    BlockSink nowhere = proxy(BlockSink.class, (self, method, arguments) -> null);
    Namespace namespace = new Namespace(nowhere, new HolderMask());
    Peers peers =
        new Peers(
            host,
            new AddressBook(Map::of, Configuration::getDefaultInstance),
            Hello::getDefaultInstance);
    BlockPlane blocks =
        proxy(BlockPlane.class, (self, method, arguments) -> full.get() ? "no space left" : "");
    return new Router(
        "n-0",
        host.clock(),
        peers,
        log,
        namespace,
        blocks,
        new BlockHolds(host.clock()),
        new Admission(
            log,
            namespace.admission(),
            new Budget("n-0", host.memory(), peers, namespace.admission(), blocks)),
        new UpgradeOutlook(host.clock(), Duration.ofHours(1)),
        new CacheUses(host.clock()),
        false,
        new Leases(host, log, namespace.leases()));
  }

  @Test
  void whatMayHaveHappenedIsNotRefusedForLackOfRoom() {
    Router router = router(new AtomicBoolean());
    assertThatThrownBy(() -> router.mutate(MKDIR, host.clock().deadline(Duration.ofMillis(100))))
        .isInstanceOf(LostException.class);
  }

  @Test
  void whatNobodyTookIs() {
    Router router = router(new AtomicBoolean(true));
    assertThatThrownBy(() -> router.mutate(MKDIR, host.clock().deadline(Duration.ofMillis(100))))
        .isInstanceOfSatisfying(
            PosixException.class, e -> assertThat(e.errno()).isEqualTo(Errno.ENOSPC));
  }
}
