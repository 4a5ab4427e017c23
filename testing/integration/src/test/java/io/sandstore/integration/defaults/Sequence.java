package io.sandstore.integration.defaults;

import static org.assertj.core.api.Assertions.assertThat;

import io.sandstore.integration.defaults.Step.FrontEnd;
import io.sandstore.integration.defaults.Step.Operation;
import java.io.IOException;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Collections;
import java.util.Deque;
import java.util.List;
import java.util.Map;
import java.util.NoSuchElementException;
import java.util.Optional;
import java.util.Random;
import java.util.TreeMap;

/** Runs seeded steps until each operation of each front end has succeeded. */
final class Sequence {
  /** Top-level directories that exist from the start and are never deleted. */
  static final List<String> TOPS = List.of("/open", "/team", "/own");

  private static final int STEPS_MAX = 400;
  private static final int FILES_MIN = 12;

  interface Property {
    /** Is also called after a refusal, which must not break the property either. */
    void check(Step step, boolean succeeded, Listing before, Listing after) throws Exception;
  }

  private record Choice(FrontEnd front, Operation operation) {}

  private final FrontEnds fronts;
  private final Random random;
  private final List<String> history = new ArrayList<>();

  /** The source of each clone. */
  private final Map<String, String> clones = new TreeMap<>();

  private Listing listing;
  private int number;

  Sequence(FrontEnds fronts, long seed) throws IOException {
    this.fronts = fronts;
    this.random = new Random(seed);
    this.listing = new Listing(fronts.admin);
  }

  void run(Property property) throws Exception {
    List<Choice> all = new ArrayList<>();
    for (FrontEnd front : FrontEnd.values()) {
      fronts.operations(front).forEach(operation -> all.add(new Choice(front, operation)));
    }
    Collections.shuffle(all, random);
    Deque<Choice> pending = new ArrayDeque<>(all);
    while (!pending.isEmpty()) {
      assertThat(number).as("never succeeded: %s%n%s", pending, this).isLessThan(STEPS_MAX);
      // Writes between the other steps give each snapshot and clone something to lose.
      if (listing.live.size() < FILES_MIN || random.nextBoolean()) {
        attempt(new Choice(FrontEnd.JAVA, Operation.WRITE), property);
      }
      Choice choice = pending.removeFirst();
      if (!attempt(choice, property)) {
        pending.addLast(choice);
        attempt(new Choice(preparing(choice.front()), prerequisite(choice)), property);
      }
    }
  }

  private static FrontEnd preparing(FrontEnd front) {
    return front == FrontEnd.CSI ? front : FrontEnd.JAVA;
  }

  private static Operation prerequisite(Choice choice) {
    return switch (choice.operation()) {
      case PROMOTE, DISCARD -> Operation.CLONE;
      case RESTORE, UNDELETE -> Operation.SNAPSHOT;
      default -> Operation.CREATE_TOP;
    };
  }

  private boolean attempt(Choice choice, Property property) throws Exception {
    Step step;
    number++;
    try {
      step = draw(choice.front(), choice.operation());
    } catch (NoSuchElementException _) {
      return false;
    }
    Optional<String> refusal = fronts.run(step);
    history.add(step + refusal.map(error -> " refused: " + error.strip()).orElse(""));
    Listing before = listing;
    listing = new Listing(fronts.admin);
    if (step.operation() == Operation.CLONE && refusal.isEmpty()) {
      clones.put(step.other(), step.path());
    }
    clones.keySet().retainAll(listing.directories);
    try {
      property.check(step, refusal.isEmpty(), before, listing);
    } catch (AssertionError e) {
      throw new AssertionError(e.getMessage() + "\n" + this, e);
    }
    return refusal.isEmpty();
  }

  private Step draw(FrontEnd front, Operation operation) {
    List<String> directories = reachable(front, listing.directories);
    List<String> files = reachable(front, listing.live.keySet());
    String top = (front == FrontEnd.CSI ? FrontEnds.VOLUMES : "") + "/top" + number;
    String path =
        switch (operation) {
          case CREATE_TOP -> top;
          case CREATE_DIRECTORY -> pick(directories) + "/d" + number;
          case WRITE -> pick(directories) + "/f" + number;
          case OVERWRITE, COPY, DELETE -> pick(files);
          case MOVE -> pick(removable(random.nextBoolean() ? files : directories));
          case DELETE_TREE -> pick(removable(directories));
          case COPY_TREE, SNAPSHOT, CLONE, UNDELETE -> pick(directories);
          case RESTORE ->
              pick(directories.stream().filter(d -> !snapshotsOf(d).isEmpty()).toList());
          case PROMOTE, DISCARD -> pick(reachable(front, clones.keySet()));
        };
    String other =
        switch (operation) {
          case COPY -> random.nextBoolean() ? pick(files) : pick(directories) + "/f" + number;
          case MOVE, COPY_TREE -> pick(directories) + "/m" + number;
          case CLONE ->
              front == FrontEnd.CSI || random.nextBoolean() ? top : pick(TOPS) + "/c" + number;
          case SNAPSHOT -> "s" + number;
          case RESTORE -> pick(snapshotsOf(path));
          case PROMOTE -> clones.get(path);
          default -> "";
        };
    return new Step(front, operation, path, other, number);
  }

  private static List<String> reachable(FrontEnd front, Collection<String> paths) {
    String volume = FrontEnds.VOLUMES + "/[^/]+";
    String bucket = "/[^.].*";
    String pattern =
        switch (front) {
          case CSI -> volume;
          case S3, PYTHON -> bucket;
          case CLI, CONSOLE, MCP, JAVA -> bucket + "|" + volume + ".*";
        };
    return paths.stream().filter(path -> path.matches(pattern)).toList();
  }

  private static List<String> removable(List<String> paths) {
    return paths.stream().filter(path -> !TOPS.contains(path)).toList();
  }

  private List<String> snapshotsOf(String directory) {
    String prefix = directory + "/.snapshots/";
    return listing.snapshots.stream()
        .filter(path -> path.startsWith(prefix) && path.matches(".*/s[0-9]+"))
        .map(path -> path.substring(prefix.length()))
        .toList();
  }

  private String pick(List<String> choices) {
    if (choices.isEmpty()) {
      throw new NoSuchElementException();
    }
    return choices.get(random.nextInt(choices.size()));
  }

  /** Returns the steps so far, the latest first. */
  @Override
  public String toString() {
    return String.join("\n", history.reversed());
  }
}
