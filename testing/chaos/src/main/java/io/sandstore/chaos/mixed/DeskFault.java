package io.sandstore.chaos.mixed;

import io.sandstore.testkit.faults.Laptop;
import io.sandstore.testkit.faults.SlowDisks;
import io.sandstore.testkit.faults.SlowLink;
import java.time.Duration;
import java.util.List;

/** The faults of a {@link Desk}. */
enum DeskFault {
  KILL,
  SHORT_OUTAGE,
  SHORT_SLEEP,
  SHORT_STALL,
  WEAK_LINK,
  SLEEP,
  SUSPEND,
  OUTAGE,
  KILL_IN_OUTAGE,
  STALL;

  private static final SlowLink.Speed WEAK = new SlowLink.Speed(Duration.ofMillis(200), 2);

  /** Returns true if the laptop is away for so long that it loses its locks. */
  boolean expiresLocks() {
    return this == SLEEP || this == SUSPEND || this == OUTAGE || this == KILL_IN_OUTAGE;
  }

  /** Returns when the cause is gone, which is before the clients have recovered. */
  void inject(Desk desk) throws Exception {
    Duration pastLeases = Duration.ofMillis(desk.random.nextInt(1500, 3500));
    SlowLink link = desk.laptop.link();
    switch (this) {
      case KILL -> desk.killLaptopMounts();
      case SHORT_OUTAGE -> disconnected(link, () -> Thread.sleep(pastLeases));
      case SHORT_SLEEP -> desk.laptop.suspend(pastLeases);
      case SHORT_STALL -> stall(desk, pastLeases);
      case WEAK_LINK -> {
        link.setSpeed(WEAK);
        Thread.sleep(Duration.ofSeconds(15));
        link.setSpeed(SlowLink.Speed.WIFI);
      }
      case SLEEP -> desk.laptop.sleep(Laptop.PAST_TIMEOUTS);
      case SUSPEND -> desk.laptop.suspend(Laptop.PAST_TIMEOUTS);
      case OUTAGE -> disconnected(link, () -> Thread.sleep(Laptop.PAST_TIMEOUTS));
      case KILL_IN_OUTAGE ->
          disconnected(
              link,
              () -> {
                Thread.sleep(pastLeases);
                desk.killLaptopMounts();
                Thread.sleep(Laptop.PAST_TIMEOUTS);
              });
      case STALL -> stall(desk, Laptop.PAST_TIMEOUTS);
    }
  }

  private static void disconnected(SlowLink link, Action meanwhile) throws Exception {
    link.disconnect();
    meanwhile.run();
    link.reconnect();
  }

  /** Stalls one node's disk, or all of them, as when the nodes share one. */
  private static void stall(Desk desk, Duration time) throws InterruptedException {
    Deployment deployment = desk.deployment;
    List<String> all = deployment.nodes;
    List<String> nodes =
        desk.random.nextBoolean() ? all : List.of(all.get(desk.random.nextInt(all.size())));
    deployment.journal.log("stall the disks of " + nodes);
    nodes.forEach(deployment.disks::stall);
    Thread.sleep(time);
    nodes.forEach(node -> deployment.disks.delay(node, SlowDisks.CONSUMER_SSD));
  }
}
