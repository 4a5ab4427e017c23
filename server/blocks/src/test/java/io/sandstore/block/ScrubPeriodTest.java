package io.sandstore.block;

import static org.assertj.core.api.Assertions.assertThat;

import io.sandstore.crash.CrashDisk;
import io.sandstore.host.Mailbox;
import java.io.IOException;
import java.time.Duration;
import java.util.Optional;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class ScrubPeriodTest {

  private static final Duration PERIOD = Duration.ofDays(7);
  private static final int BLOCKS = 21_000;

  /** In memory, because a scrubber fsyncs its position 2,000 times in a simulated week. */
  private final CrashDisk disk = new CrashDisk();

  private Scrubber start(SyntheticMember member) throws IOException {
    return new Scrubber(
        member.local,
        new ScrubSchedule(PERIOD, Duration.ZERO),
        Optional.of(disk),
        new Mailbox<>(member, 1),
        _ -> true);
  }

  @ParameterizedTest
  @ValueSource(ints = {1, 150, BLOCKS, 1_000_000})
  void eachBlockIsReadOncePerPeriod(int blocks) throws IOException {
    SyntheticMember member = new SyntheticMember(blocks);
    Scrubber scrubber = start(member);
    member.run(scrubber::run, PERIOD.minusHours(1));
    assertThat(member.scrubbed.cardinality()).isEqualTo(blocks);
    assertThat(member.scrubs).isEqualTo(blocks);
    member.run(scrubber::run, Duration.ofHours(2));
    assertThat(member.scrubs).isGreaterThan(blocks);
  }

  @Test
  void dailyCrashesNeitherRestartNorHurryAPass() throws IOException {
    SyntheticMember member = new SyntheticMember(BLOCKS);
    for (long day = 1; day <= 5; day++) {
      member.run(start(member)::run, Duration.ofDays(1));
      assertThat(member.scrubs).isBetween(day * 3950, day * 4050);
    }
    member.run(start(member)::run, Duration.ofDays(1));
    assertThat(member.scrubbed.cardinality()).isEqualTo(BLOCKS);
    member.lookups = 0;
    member.run(start(member)::run, Duration.ofHours(23));
    assertThat(member.lookups).as("between two passes").isZero();
  }

  @Test
  void machineThatRunsTwoHoursADayFinishesWithinThePeriod() throws IOException {
    SyntheticMember member = new SyntheticMember(BLOCKS);
    Scrubber scrubber = start(member);
    for (int day = 0; day < 7; day++) {
      member.run(scrubber::run, Duration.ofHours(2));
      member.slept = member.slept.plusHours(22);
    }
    assertThat(member.scrubs).isEqualTo(BLOCKS);
  }

  @Test
  void overduePassCatchesUpAtABoundedRate() throws IOException {
    SyntheticMember member = new SyntheticMember(BLOCKS);
    Scrubber scrubber = start(member);
    member.run(scrubber::run, Duration.ofSeconds(1));
    member.slept = member.slept.plus(PERIOD);
    member.run(scrubber::run, Duration.ofSeconds(100));
    assertThat(member.scrubs).isBetween(790L, 810L);
  }

  @ParameterizedTest
  @ValueSource(ints = {1, 5})
  void unrepairedBlockIsFoundAgainAfterACrash(int block) throws IOException {
    SyntheticMember member = new SyntheticMember(10);
    member.corrupt.set(block);
    member.run(start(member)::run, Duration.ofHours(1));
    member.scrubbed.clear();
    Scrubber restarted = start(member);
    member.run(restarted::run, Duration.ofHours(1));
    assertThat(member.scrubbed.nextSetBit(0)).isEqualTo(block);
    member.corrupt.clear();
    member.run(restarted::run, Duration.ofHours(1));
    member.scrubs = 0;
    member.run(start(member)::run, Duration.ofHours(1));
    assertThat(member.scrubs).isZero();
  }

  @Test
  void clockThatIsEarlyAtBootStartsNoPass() throws IOException {
    SyntheticMember member = new SyntheticMember(10);
    member.run(start(member)::run, Duration.ofHours(1));
    member.slept = member.slept.minusDays(365);
    Scrubber scrubber = start(member);
    member.run(scrubber::run, Duration.ofMinutes(5));
    member.slept = member.slept.plusDays(365);
    member.run(scrubber::run, Duration.ofHours(1));
    assertThat(member.scrubs).isEqualTo(10);
  }

  @Test
  void clockSetBackAYearDelaysAPassByOnePeriodAtMost() throws IOException {
    SyntheticMember member = new SyntheticMember(10);
    Scrubber scrubber = start(member);
    member.run(scrubber::run, Duration.ofDays(1));
    member.slept = member.slept.minusDays(365);
    member.run(scrubber::run, PERIOD.plusHours(1));
    assertThat(member.scrubs).isEqualTo(20);
  }
}
