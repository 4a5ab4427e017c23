package io.sandstore.mount.internal.activity;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.sandstore.mount.internal.activity.Activity.Calls;
import io.sandstore.mount.internal.activity.Activity.Time;
import io.sandstore.task.internal.ClusterWaits;
import io.sandstore.task.internal.ClusterWaits.Kind;
import java.io.IOException;
import java.util.List;
import org.junit.jupiter.api.Test;

class CallMeterTest {

  private static final int EXITED_FROM = 100_000;

  private long now;
  private int lookups;
  private final CallMeter meter = new CallMeter(() -> now, this::caller, pid -> pid >= EXITED_FROM);

  private Caller caller(int thread) {
    lookups++;
    return new Caller(thread, "cc");
  }

  private void call(int thread, String name, long nanos, Kind... waits) throws IOException {
    meter.measure(
        thread,
        name,
        name.equals("read"),
        () -> {
          for (Kind kind : waits) {
            ClusterWaits.note(kind);
          }
          return now += nanos;
        });
  }

  @Test
  void timeCountsForWhatACallWaitedFor() throws IOException {
    try (CallMeter.Watch watch = meter.watch()) {
      call(1, "read", 1);
      call(1, "read", 20, Kind.QUERY);
      call(1, "read", 300, Kind.QUERY, Kind.DATA);
      call(2, "close", 4000, Kind.DATA, Kind.COMMIT, Kind.COMMIT);
      Activity activity = watch.read();
      assertThat(activity.nanos()).isEqualTo(4321);
      assertThat(activity.calls())
          .containsExactlyInAnyOrder(
              new Calls(caller(1), "read", 3, 3, 1, 0, new Time(1, 20, 300, 0)),
              new Calls(caller(2), "close", 1, 0, 0, 2, new Time(0, 0, 0, 4000)));
      assertThat(watch.read().calls()).isEmpty();
    }
  }

  @Test
  void noProcessIsLookedUpWithoutAWatch() throws IOException {
    meter.watch().close();
    call(1, "read", 1);
    assertThat(lookups).isZero();
  }

  @Test
  void aWatchSeesARunningCallThatBeganBeforeItWithoutItsCause() throws IOException {
    CallMeter.Watch[] watch = new CallMeter.Watch[1];
    Calls fsync = new Calls(caller(7), "fsync", 1, 0, 0, 0, new Time(50, 0, 0, 0));
    assertThatThrownBy(
            () ->
                meter.measure(
                    7,
                    "fsync",
                    false,
                    () -> {
                      ClusterWaits.note(Kind.COMMIT);
                      now += 50;
                      watch[0] = meter.watch();
                      assertThat(watch[0].read().running()).containsExactly(fsync);
                      throw new IOException("timed out");
                    }))
        .hasMessage("timed out");
    assertThat(watch[0].read()).isEqualTo(new Activity(0, List.of(), List.of()));
  }

  @Test
  void exitedProcessesAreJoinedByProgram() throws IOException {
    try (CallMeter.Watch watch = meter.watch()) {
      call(EXITED_FROM, "read", 1);
      call(EXITED_FROM + 1, "read", 2);
      assertThat(watch.read().calls())
          .containsExactly(
              new Calls(new Caller(0, "cc"), "read", 2, 2, 2, 0, new Time(3, 0, 0, 0)));
    }
  }

  @Test
  void aWatchThatIsNotReadStaysBoundedAndCountsEveryCall() throws IOException {
    try (CallMeter.Watch watch = meter.watch()) {
      for (int pid = 1; pid <= 3 * CallMeter.ROWS_MAX; pid++) {
        call(pid, "read", 1);
      }
      List<Calls> rows = watch.read().calls();
      assertThat(rows).hasSize(CallMeter.ROWS_MAX + 1);
      assertThat(rows.stream().mapToLong(Calls::count).sum()).isEqualTo(3L * CallMeter.ROWS_MAX);
    }
  }
}
