package io.sandstore.sim.blocks;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.withinPercentage;

import io.sandstore.client.ClientConfig;
import io.sandstore.client.OpenFlag;
import io.sandstore.client.SandFile;
import io.sandstore.client.SandstoreClient;
import io.sandstore.config.MemberSettings;
import io.sandstore.namespace.Namespace;
import io.sandstore.node.Inspection;
import io.sandstore.replication.Configurations;
import io.sandstore.sim.SimCluster;
import io.sandstore.wire.Member;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.function.BooleanSupplier;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Measures balance, repair time and the primary's load on 50 complete nodes in five zones. */
@Tag("long")
@Tag("fifty-nodes")
class FiftyNodesTest {
  private static final int WRITERS = 50;
  private static final int FILES = 4000;

  private final SimCluster cluster = new SimCluster(1);
  private long messages;
  private long bytes;
  private int files;

  @Test
  void blocksAreBalancedAndRepairedAndThePrimarysLoadIsLinear() {
    cluster.settings =
        name ->
            new MemberSettings(
                "z" + Integer.parseInt(name.substring(2)) % 5, "", 1024, Duration.ofSeconds(30));
    for (int size : List.of(3, 9, 50)) {
      IntStream.range(cluster.disks.size(), size).forEach(i -> cluster.add("n-" + i));
      await(300, () -> cluster.inspections().stream().filter(Inspection::ready).count() == size);
      pass(10);
      measureLoad(size);
    }

    // Tiny blocks keep 50 disks within the heap. They are placed and repaired like any others.
    SandstoreClient client =
        cluster.anotherClient(
            ClientConfig.of(cluster.seeds()).withBlockBytes(64 << 10).withInlineBytes(0));
    cluster.inClientThoughSomeHalt(
        () ->
            cluster.atOnce(
                WRITERS,
                () -> {
                  while (files < FILES) {
                    try (SandFile file =
                        client.open(
                            "/f" + files++, Set.of(OpenFlag.O_WRONLY, OpenFlag.O_CREAT), 0644)) {
                      file.write(ByteBuffer.allocate(100));
                    }
                  }
                }));
    List<Long> held =
        members().stream()
            .map(member -> state().census().heldBy(member).blocks())
            .sorted()
            .toList();
    System.out.printf(
        "RESULT blocks per node: %d to %d, share %d%n",
        held.getFirst(), held.getLast(), 3 * FILES / 50);
    assertThat(held)
        .allSatisfy(blocks -> assertThat(blocks).isCloseTo(3L * FILES / 50, withinPercentage(15)));

    lose(List.of(members().getLast()));
    lose(
        members().stream()
            .filter(member -> member.getZone().equals("z1") && !member.getOut())
            .toList());
    cluster.inClientThoughSomeHalt(
        () -> {
          for (int i = 0; i < FILES; i++) {
            assertThat(client.readAll("/f" + i)).hasSize(100);
          }
        });
    // Checked once: at every step, it would take most of the run time.
    assertThat(cluster.disks.keySet()).allMatch(name -> cluster.haltedBy(name).isEmpty());
  }

  private void measureLoad(int size) {
    String primary =
        Configurations.byId(state().configuration(), primary().orElseThrow().memberId())
            .orElseThrow()
            .getName();
    cluster.network.observer =
        sent -> {
          if (sent.from().name.equals(primary) && !sent.to().name.equals("client")) {
            messages++;
            bytes += sent.header().getSerializedSize();
          }
        };
    messages = 0;
    pass(10);
    long idle = messages / 10;
    messages = 0;
    bytes = 0;
    cluster.inClientThoughSomeHalt(
        () -> {
          for (int i = 0; i < 100; i++) {
            cluster.client.symlink("target", "/" + size + "-" + i);
          }
        });
    System.out.printf(
        "RESULT %d nodes: the primary sends %d messages/s idle, and %.1f messages with %d bytes per command%n",
        size, idle, messages / 100.0, bytes / 100);
    assertThat(idle).isBetween(size - 1L, 25L * (size - 1));
    assertThat(messages).isLessThan(300 + 40L * size);
  }

  private void lose(List<Member> victims) {
    long out = members().stream().filter(Member::getOut).count() + victims.size();
    long copies =
        victims.stream().mapToLong(member -> state().census().heldBy(member).blocks()).sum();
    victims.forEach(member -> cluster.kill(member.getName()));
    await(120, () -> members().stream().filter(Member::getOut).count() > out - victims.size());
    long index = primary().orElseThrow().lastIndex();
    int seconds =
        await(
            60,
            () ->
                members().stream().filter(Member::getOut).count() == out
                    && state().underReplicatedCount() == 0);
    System.out.printf(
        "RESULT %d nodes out: %d copies restored within %d s and %d log entries%n",
        victims.size(), copies, seconds, primary().orElseThrow().lastIndex() - index);
  }

  private Optional<Inspection> primary() {
    return cluster.inspections().stream().filter(Inspection::serves).findFirst();
  }

  private Namespace state() {
    return primary().orElseThrow().namespace();
  }

  private List<Member> members() {
    return state().configuration().getMembersList();
  }

  private void pass(int seconds) {
    cluster.world.run(Duration.ofSeconds(seconds).toNanos(), () -> false);
  }

  /** Returns the seconds until there was a primary and the condition held, rounded up. */
  private int await(int seconds, BooleanSupplier condition) {
    int tenths = 0;
    while (primary().isEmpty() || !condition.getAsBoolean()) {
      assertThat(tenths++).as("tenths of a second waited").isLessThan(10 * seconds);
      cluster.world.run(Duration.ofMillis(100).toNanos(), () -> false);
    }
    return Math.ceilDiv(tenths, 10);
  }
}
