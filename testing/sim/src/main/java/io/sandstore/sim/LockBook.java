package io.sandstore.sim;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;

/**
 * What clients know of their locks, all clocks being one. Two must never be sure of what excludes
 * each other at the same time; and what is written under a lock is not undone or overtaken by what
 * somebody wrote who had lost it.
 */
final class LockBook {

  /**
   * A lock that somebody asked for.
   *
   * @param owner an open file of a client
   * @param whole of the file as such; else from {@code start} to {@code end}, which is not part
   */
  record Claim(String owner, int file, boolean whole, boolean shared, long start, long end) {
    private boolean excludes(Claim other) {
      return !owner.equals(other.owner)
          && file == other.file
          && whole == other.whole
          && !(shared && other.shared)
          && start < other.end
          && other.start < end;
    }
  }

  /** The time for which somebody was sure to have a lock: from when it was told until it asked. */
  static final class Term {
    final Claim claim;
    private final long from;
    private long until = Long.MIN_VALUE;

    private Term(Claim claim, long from) {
      this.claim = claim;
      this.from = from;
    }

    private boolean overlaps(Term other) {
      return from <= other.until && other.from <= until;
    }
  }

  /** What a file holds that only who has its lock alone writes. */
  private static final class Guarded {
    private long known;

    /** Written under the lock since, without a certain answer. */
    private final Set<Long> perhaps = new HashSet<>();
  }

  private final Simulation simulation;

  /** Those of which somebody was sure at some time. */
  private final List<Term> terms = new ArrayList<>();

  private final Map<Integer, Guarded> files = new HashMap<>();
  private long written;

  LockBook(Simulation simulation) {
    this.simulation = simulation;
  }

  /** Somebody was told that it has a lock. */
  Term granted(Claim claim) {
    return new Term(claim, simulation.world.nowNanos());
  }

  /**
   * Somebody made sure that it still had its lock at a moment.
   *
   * @throws Simulation.Violation if another one was as sure of what excludes it
   */
  void sure(Term term, long atNanos) {
    if (term.until == Long.MIN_VALUE) {
      terms.add(term);
    }
    term.until = Math.max(term.until, atNanos);
    for (Term other : terms) {
      if (other.claim.excludes(term.claim) && other.overlaps(term)) {
        throw simulation.violation(
            "LockedAlone: at the same time two were sure of %s and of %s"
                .formatted(term.claim, other.claim));
      }
    }
  }

  int count() {
    return terms.size();
  }

  /** What is to be written next under a lock that excludes all others. */
  long next(Term term) {
    long value = ++written;
    boolean lost = terms.stream().anyMatch(t -> t.claim.excludes(term.claim) && t.from > term.from);
    if (!lost) {
      guarded(term).perhaps.add(value);
    }
    return value;
  }

  private Guarded guarded(Term term) {
    return files.computeIfAbsent(term.claim.file, file -> new Guarded());
  }

  /**
   * Somebody read a file, and was sure of its lock afterwards.
   *
   * @throws Simulation.Violation if it holds what was written by one who had lost the lock, or
   *     lacks what was written under it
   */
  void saw(Term term, long value) {
    Guarded file = guarded(term);
    if (value != file.known && !file.perhaps.contains(value)) {
      throw simulation.violation(
          "NothingUnderALostLock: %s found %d, but %d was written last, or one of %s"
              .formatted(term.claim, value, file.known, file.perhaps));
    }
    file.known = value;
    file.perhaps.clear();
  }
}
