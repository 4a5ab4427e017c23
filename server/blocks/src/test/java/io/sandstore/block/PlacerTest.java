package io.sandstore.block;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.withinPercentage;

import io.sandstore.component.PlacementPolicy;
import io.sandstore.component.PlacementPolicy.Disk;
import io.sandstore.host.jvm.JvmHost;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.UnaryOperator;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Test;

class PlacerTest {

  private static final List<Disk> DISKS =
      List.of(disk("a", 100, 2), disk("b", 100, 0), disk("c", 100, 1));

  private record Policy(UnaryOperator<List<Disk>> order) implements PlacementPolicy {
    @Override
    public List<Disk> rankDisks(Block block, List<Disk> disks) {
      return order.apply(disks);
    }

    @Override
    public boolean isStable() {
      return true;
    }
  }

  private static Disk disk(String name, long availableBytes, int load) {
    return new Disk(name, "", 1000, availableBytes, load);
  }

  private static Placer guarded(UnaryOperator<List<Disk>> order) {
    return new Placer(new GuardedPlacement(JvmHost.create(2), new Policy(order)));
  }

  @Test
  void idleDisksFillInProportionToTheirAvailableSpace() {
    List<Disk> disks = List.of(disk("a", 100, 0), disk("b", 300, 0), disk("full", 0, 0));
    long onFirst =
        LongStream.range(0, 2000)
            .filter(id -> Placer.DEFAULT.rankDisks(id, 1, disks).getFirst().name().equals("a"))
            .count();

    assertThat(onFirst).isCloseTo(500, withinPercentage(10));
  }

  @Test
  void anyResultBecomesAPermutationOfTheGivenDisks() {
    Random random = new Random(1);
    List<Disk> pool = new ArrayList<>(DISKS);
    pool.addAll(List.of(disk("unknown", 1, 0), disk("a", 999, 0), disk(null, 1, 0)));
    pool.add(null);
    Placer placer =
        guarded(_ -> random.ints(random.nextInt(8), 0, pool.size()).mapToObj(pool::get).toList());
    for (int id = 0; id < 500; id++) {
      assertThat(placer.rankDisks(id, 1, DISKS)).containsExactlyInAnyOrderElementsOf(DISKS);
    }
    placer.close();
  }

  @Test
  void defaultRanksOnlyTheBlocksForWhichThePolicyThrows() {
    AtomicInteger calls = new AtomicInteger();
    Placer placer =
        guarded(
            _ -> {
              if (calls.getAndIncrement() == 0) {
                Thread.currentThread().interrupt();
                throw new NoClassDefFoundError("org/example/Library");
              }
              return DISKS;
            });

    assertThat(placer.rankDisks(1, 1, DISKS)).extracting(Disk::name).containsExactly("b", "c", "a");
    assertThat(placer.rankDisks(2, 1, DISKS)).isEqualTo(DISKS);
    placer.close();
  }

  @Test
  void spinningPolicyIsCalledOnceAndStopsBalancing() {
    AtomicBoolean spins = new AtomicBoolean(true);
    AtomicInteger calls = new AtomicInteger();
    Placer placer =
        guarded(
            disks -> {
              calls.incrementAndGet();
              while (spins.get()) {
                Thread.onSpinWait();
              }
              return disks;
            });
    try {
      for (int id = 0; id < 100; id++) {
        assertThat(placer.rankDisks(id, 1, DISKS).getFirst().name()).isEqualTo("b");
      }
      assertThat(calls).hasValue(1);
      assertThat(placer.isStable()).isFalse();
    } finally {
      spins.set(false);
      placer.close();
    }
  }
}
