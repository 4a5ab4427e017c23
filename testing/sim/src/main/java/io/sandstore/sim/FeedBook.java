package io.sandstore.sim;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/**
 * What happens below a directory, in its order, as its only writer knows it, and what those who
 * watch it are told. Each change is one of its kind, so that it can be told apart.
 */
final class FeedBook {

  private enum Happened {
    YES,
    NO,
    PERHAPS
  }

  /**
   * How far one who watches was told.
   *
   * @param next the first change that it may be told of
   * @param complete the first of which it must be told: of those before it came too late
   */
  record Place(int next, int complete) {}

  private final Simulation simulation;
  private final List<String> changes = new ArrayList<>();
  private final List<Happened> happened = new ArrayList<>();
  private final Map<String, Integer> numbers = new HashMap<>();
  private int acknowledged;
  private int told;

  FeedBook(Simulation simulation) {
    this.simulation = simulation;
  }

  /** The writer is about to change something; returns the change's number. */
  int begins(String change) {
    changes.add(change);
    happened.add(Happened.PERHAPS);
    numbers.put(change, changes.size() - 1);
    return changes.size() - 1;
  }

  /**
   * The writer was told that it did.
   *
   * @throws Simulation.Violation if somebody was told of what came after it, and not of this
   */
  void happened(int number) {
    if (happened.get(number) == Happened.NO) {
      throw missed(number);
    }
    happened.set(number, Happened.YES);
    acknowledged = number + 1;
  }

  /** So many changes have happened for certain, or never will. */
  int acknowledged() {
    return acknowledged;
  }

  /** Where one stands that begins now, or came too late for what was before. */
  Place now() {
    return new Place(told, changes.size());
  }

  /**
   * Somebody was told of changes.
   *
   * @param before how many were {@link #acknowledged} when it asked
   * @return where it stands now
   * @throws Simulation.Violation if one is missing, in the wrong place, or did not happen
   */
  Place told(Place place, List<String> more, int before) {
    int next = place.next;
    for (String change : more) {
      int number = numbers.getOrDefault(change, -1);
      if (number < next) {
        throw simulation.violation(
            "FeedInOrder: told of '%s' %s"
                .formatted(change, number < 0 ? ", which nobody did" : "after what came later"));
      }
      pass(Math.max(next, place.complete), number);
      if (happened.get(number) == Happened.NO) {
        throw simulation.violation(
            "FeedInOrder: told of '%s', and was not before".formatted(change));
      }
      happened.set(number, Happened.YES);
      next = number + 1;
    }
    pass(Math.max(next, place.complete), before);
    next = Math.max(next, before);
    told = Math.max(told, next);
    return new Place(next, place.complete);
  }

  /** Whoever is told of what came later was told of all that happened from here to there. */
  private void pass(int from, int to) {
    for (int number = from; number < to; number++) {
      if (happened.get(number) == Happened.YES) {
        throw missed(number);
      }
      happened.set(number, Happened.NO);
    }
  }

  private Simulation.Violation missed(int number) {
    return simulation.violation(
        "FeedComplete: somebody who watches was not told of '%s'".formatted(changes.get(number)));
  }
}
