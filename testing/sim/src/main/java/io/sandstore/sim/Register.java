package io.sandstore.sim;

import java.util.ArrayList;
import java.util.List;

/**
 * Something of a file that several set to numbers, one over the other, while others look again and
 * again: nobody may find what had been overwritten before he began to look. What got no answer may
 * be written at any time.
 */
final class Register {

  static final String DIRECTORY = "/registers";

  /** This one's is the begin of its bytes. */
  static final String BYTES = "bytes";

  /** This one's is the time of its last change, in seconds, as the directory's list tells it. */
  static final String TIME = "time";

  static final int NUMBERS_MAX = 1_000_000;

  private static final long NEVER = Long.MAX_VALUE;

  private final Simulation simulation;

  /** Of each number, when its writer began and when it was told that it is there. */
  private final List<Long> begun = new ArrayList<>(List.of(0L));

  private final List<Long> answered = new ArrayList<>(List.of(0L));

  /** Counts what happens here: the world runs one thread at a time. */
  private long now;

  /** When the last of those began that are known to have been written. */
  private long latest;

  private int found;

  Register(Simulation simulation) {
    this.simulation = simulation;
  }

  /** Somebody begins to write the number that this returns. */
  int begins() {
    begun.add(++now);
    answered.add(NEVER);
    return begun.size() - 1;
  }

  void isThere(int number) {
    answered.set(number, ++now);
    latest = Math.max(latest, begun.get(number));
  }

  /** To be asked before a look, for {@link #found}. */
  long latest() {
    return latest;
  }

  /**
   * Somebody found a number.
   *
   * @param before what {@link #latest} was when he began to look
   * @throws Simulation.Violation if another one had been written over it by then
   */
  void found(String who, int number, long before) {
    if (answered.get(number) < before) {
      throw simulation.violation(
          "ReadsAreNew: %s found number %d of %d, but a later one was there before it looked"
              .formatted(who, number, begun.size() - 1));
    }
    latest = Math.max(latest, begun.get(number));
    found++;
  }

  /** How often somebody found what may be there. */
  int found() {
    return found;
  }
}
