package io.sandstore.experiment;

import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;

/**
 * Measures the {@link Conditions} of a run from outside its load, and so in the same way for every
 * version and workload.
 */
final class Surroundings {

  private static final Duration PERIOD = Duration.ofSeconds(4);

  /** Measured work. */
  @FunctionalInterface
  interface Load<T> {
    T run() throws IOException, InterruptedException;
  }

  private final Disk disk;
  private final OtherLoad others;
  private Conditions.Writes image = Conditions.Writes.NONE;
  private Conditions.Writes drive = Conditions.Writes.NONE;

  Surroundings(Disk disk) {
    this.disk = disk;
    this.others = new OtherLoad(disk.shell());
  }

  /** Runs a load and adds its conditions to those of earlier ones. */
  <T> T during(Load<T> load) throws IOException, InterruptedException {
    List<Conditions.Writes> before = writes();
    others.sample();
    T result;
    try (ScheduledExecutorService timer = Executors.newSingleThreadScheduledExecutor()) {
      long millis = PERIOD.toMillis();
      var _ = timer.scheduleWithFixedDelay(others::sample, millis, millis, TimeUnit.MILLISECONDS);
      result = load.run();
    }
    others.sample();
    others.pause();
    List<Conditions.Writes> after = writes();
    if (!before.isEmpty() && !after.isEmpty()) {
      image = image.plus(after.getFirst().since(before.getFirst()));
      drive = drive.plus(after.getLast().since(before.getLast()));
    }
    return result;
  }

  /** Does not fail, because that would discard a finished measurement. */
  private List<Conditions.Writes> writes() {
    try {
      return disk.writesOfImageAndDrive();
    } catch (IOException e) {
      return List.of();
    }
  }

  Conditions conditions() {
    return new Conditions(others.percent(), image, drive);
  }
}
