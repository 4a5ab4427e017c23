package io.sandstore.block;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import org.junit.jupiter.api.Test;

class GarbageCollectorTest {

  private static GarbageCollector collector(SyntheticMember member) {
    LocalMember local = member.local;
    return new GarbageCollector(
        local,
        new ReleasedBlocks(member, member, local.store, local.store::delete),
        new SurplusCopies(local, () -> {}),
        Duration.ofMinutes(1));
  }

  @Test
  void millionsOfUnchangedBlocksAreScannedOnceADay() {
    SyntheticMember member = new SyntheticMember(2_000_000);
    GarbageCollector collector = collector(member);
    member.run(collector::run, Duration.ofMinutes(10));
    assertThat(member.lookups).isGreaterThanOrEqualTo(2_000_000);
    member.lookups = 0;
    member.run(collector::run, Duration.ofMinutes(30));
    assertThat(member.lookups).isZero();
    member.sleep(Duration.ofDays(1));
    member.run(collector::run, Duration.ofMinutes(2));
    assertThat(member.lookups).isPositive();
  }

  @Test
  void blockUploadedDuringARestIsDeletedOnceTheFloorPassesIt() {
    SyntheticMember member = new SyntheticMember(100);
    GarbageCollector collector = collector(member);
    member.run(collector::run, Duration.ofMinutes(5));
    member.stored.set(500);
    member.run(collector::run, Duration.ofMinutes(10));
    assertThat(member.stored.get(500)).isTrue();
    member.floor = 501;
    member.run(collector::run, Duration.ofMinutes(5));
    assertThat(member.stored.cardinality()).isEqualTo(100);
    member.lookups = 0;
    member.run(collector::run, Duration.ofMinutes(5));
    assertThat(member.lookups).isZero();
  }
}
