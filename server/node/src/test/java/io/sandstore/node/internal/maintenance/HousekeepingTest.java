package io.sandstore.node.internal.maintenance;

import static io.sandstore.node.Proxies.proxy;
import static org.assertj.core.api.Assertions.assertThat;

import io.sandstore.config.NodeConfig;
import io.sandstore.host.Clock;
import io.sandstore.namespace.internal.ExpiryView;
import io.sandstore.node.Build;
import io.sandstore.replication.Catalog;
import io.sandstore.replication.Cluster;
import io.sandstore.replication.CommandLog;
import io.sandstore.wire.Command;
import io.sandstore.wire.Outcome;
import java.lang.reflect.InvocationHandler;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** The size of trimming and reaping steps, each of which takes one virtual second here. */
class HousekeepingTest {
  private static final Map<String, String> SETTINGS =
      Map.of("SANDSTORE_NAME", "a", "SANDSTORE_MEMBERS", "a=h:1", "SANDSTORE_DATA_DIR", "/d");

  private final List<Boolean> small = new ArrayList<>();
  private boolean onDisk = true;
  private boolean primary = true;
  private boolean trims = true;
  private int backlog;
  private long nanos;

  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void eachBacklogGetsFullStepsAfterOneMinute(boolean ofSnapshots) throws Exception {
    trims = ofSnapshots;
    Housekeeping job = job();
    for (int round = 0; round < 2; round++) {
      removeBacklog(job, 70);

      assertThat(small.subList(0, 60)).containsOnly(true);
      assertThat(small.subList(60, 70)).containsOnly(false);
    }
  }

  @Test
  void newPrimaryStartsWithSmallSteps() throws Exception {
    Housekeeping job = job();
    primary = false;
    nanos += Duration.ofHours(1).toNanos();
    job.step();
    primary = true;

    removeBacklog(job, 1);

    assertThat(small).containsExactly(true);
  }

  @Test
  void stepsAreFullOnTheHeap() throws Exception {
    onDisk = false;

    removeBacklog(job(), 1);

    assertThat(small).containsExactly(false);
  }

  private void removeBacklog(Housekeeping job, int steps) throws Exception {
    small.clear();
    backlog = steps;
    for (int i = 0; i < steps; i++) {
      job.step();
    }
  }

  private Housekeeping job() {
    Clock clock =
        proxy(
            Clock.class,
            (self, method, args) ->
                method.isDefault() ? InvocationHandler.invokeDefault(self, method, args) : nanos);
    Cluster cluster = proxy(Cluster.class, (_, _, args) -> apply((Command) args[0]));
    Catalog catalog = proxy(Catalog.class, (_, method, _) -> read(method.getName()));
    Build build = Build.THIS;
    UpgradeOutlook outlook = new UpgradeOutlook(clock, Duration.ZERO);
    return new Housekeeping(
        clock,
        cluster,
        proxy(CommandLog.class, (_, _, _) -> primary),
        proxy(ExpiryView.class, (_, method, _) -> read(method.getName())),
        new BlockHolds(clock),
        new LevelRaise(clock, cluster, catalog, build::known, build, outlook),
        NodeConfig.of(SETTINGS),
        () -> false);
  }

  private Object read(String method) {
    return switch (method) {
      case "isOnDisk" -> onDisk;
      case "ageMs", "blockFloor" -> 0L;
      case "expiredSnapshots", "dueSchedules" -> List.of();
      case "anySnapshotToTrim" -> trims && backlog > 0;
      case "anyOrphanUnusedSince" -> !trims && backlog > 0;
      default -> false;
    };
  }

  private Outcome apply(Command command) {
    if (command.hasReapOrphans()) {
      assertThat(command.getReapOrphans().getSnapshots()).isEqualTo(trims);
      small.add(command.getReapOrphans().getSmallStep());
      backlog--;
      nanos += Duration.ofSeconds(1).toNanos();
    }
    return Outcome.getDefaultInstance();
  }
}
