package io.sandstore.sim;

import java.util.ArrayList;
import java.util.List;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.function.Predicate;

/**
 * The states of a directory that one client changes, one after each operation. What other clients
 * observe must be linearizable against it:
 *
 * <ul>
 *   <li><b>PrefixSurvives</b>: an observation is the state after some prefix of the operations, and
 *       not of a shorter one than before.
 *   <li><b>SyncedSurvives</b>: the prefix includes all operations before a successful sync. So a
 *       loss that no sync reported is a violation too.
 * </ul>
 */
final class WriteBackHistory {

  /** A regular file. Its text only grows. */
  record File(int mode, String text) {}

  private final Simulation simulation;
  private final List<SortedMap<String, File>> states = new ArrayList<>(List.of(new TreeMap<>()));

  // Numbers of operations, which are also indexes of states.
  private int completed;
  private int synced;
  private int observed;

  private boolean lossReported;

  WriteBackHistory(Simulation simulation) {
    this.simulation = simulation;
  }

  /** Returns a copy of the state after all started operations. */
  SortedMap<String, File> latest() {
    return new TreeMap<>(states.getLast());
  }

  /** Records an operation that may take effect from now on. */
  void start(SortedMap<String, File> result) {
    states.add(result);
  }

  void complete() {
    completed = states.size() - 1;
  }

  int completed() {
    return completed;
  }

  int synced() {
    return synced;
  }

  /** Records the result of a sync. A loss is reported only once, so later ones prove nothing. */
  void recordSync(boolean succeeded) {
    lossReported |= !succeeded;
    synced = lossReported ? synced : completed;
  }

  /**
   * Checks an observation, and returns the length of the longest prefix that explains it.
   *
   * @param syncedBefore {@link #synced} when the observation started
   */
  int observe(String what, int syncedBefore, Predicate<SortedMap<String, File>> matches) {
    int longest = -1;
    int shortest = -1;
    for (int i = states.size() - 1; i >= observed; i--) {
      if (matches.test(states.get(i))) {
        longest = Math.max(longest, i);
        shortest = i;
      }
    }
    if (longest < 0) {
      throw simulation.violation(
          "PrefixSurvives: %s is not the result of the first %d to %d operations"
              .formatted(what, observed, states.size() - 1));
    }
    if (longest < syncedBefore) {
      throw simulation.violation(
          "SyncedSurvives: %s has only %d of %d synced operations"
              .formatted(what, longest, syncedBefore));
    }
    observed = Math.max(shortest, syncedBefore);
    return longest;
  }
}
