package io.sandstore.chaos;

import io.sandstore.client.ChangeFeed;
import io.sandstore.client.FileChange;
import io.sandstore.client.SandstoreClient;
import io.sandstore.rpc.PosixException;
import io.sandstore.rpc.internal.ErrorText;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;

/**
 * Watches a directory in which every name is made once and removed once at most, and compares what
 * it was told with what those who did it were told: all that was acknowledged, once, in an order
 * that real time allows. Whenever a question fails, another client goes on from the same position.
 */
final class FeedWatch {

  private static final Duration WAIT = Duration.ofMillis(500);
  private static final Duration PATIENCE = Duration.ofMinutes(2);

  private final String directory;
  private final List<SandstoreClient> clients;
  private final List<Operation> made = new ArrayList<>();
  private final List<String> told = new ArrayList<>();
  private final Thread thread;
  private ChangeFeed feed;
  private String problem = "";

  /** What was begun before this moment may have been missed. */
  private long completeFrom;

  private volatile boolean ending;

  /**
   * Watches from now on.
   *
   * @param clients that take turns
   */
  FeedWatch(String directory, List<SandstoreClient> clients) throws IOException {
    this.directory = directory;
    this.clients = clients;
    this.feed = clients.getFirst().watch(directory, true);
    this.completeFrom = System.nanoTime();
    this.thread = Thread.ofVirtual().start(this::watch);
  }

  /** Somebody made or removed a name. */
  synchronized void made(Operation operation) {
    made.add(operation);
  }

  private void watch() {
    long until = Long.MAX_VALUE;
    for (int turn = 1; ; turn++) {
      boolean last = ending; // all that was acknowledged by now is told before an empty answer
      until = last && until == Long.MAX_VALUE ? System.nanoTime() + PATIENCE.toNanos() : until;
      try {
        List<FileChange> changes = feed.next(WAIT);
        for (FileChange change : changes) {
          if (!change.path().isEmpty()) { // else of a file of several names, elsewhere it seems
            told.add(change.kind() + " " + change.path());
          }
        }
        if (last && changes.isEmpty()) {
          return;
        }
      } catch (IOException e) {
        if (e instanceof PosixException refusal && refusal.errno() == Errno.ESTALE) {
          completeFrom = System.nanoTime(); // it goes on from now
        } else {
          feed = another(feed, clients.get(turn % clients.size()));
        }
        if (last && System.nanoTime() > until) {
          problem = "watch failed: " + ErrorText.of(e);
          return;
        }
      }
    }
  }

  private ChangeFeed another(ChangeFeed before, SandstoreClient client) {
    try {
      return client.watch(directory, true, before.position());
    } catch (IOException e) {
      return before;
    }
  }

  /** When nothing is done there any more: what is wrong; empty if nothing is. */
  String end() throws InterruptedException {
    ending = true;
    thread.join();
    return problem.isEmpty() ? judge(made, told, completeFrom) : problem;
  }

  /**
   * @param made names made and removed, in any order
   * @param completeFrom all that was acknowledged of what began after this must have been told
   */
  static String judge(List<Operation> made, List<String> told, long completeFrom) {
    Map<String, Operation> byText = new HashMap<>();
    made.forEach(operation -> byText.put(text(operation), operation));
    Set<String> seen = new HashSet<>();
    long latestCall = Long.MIN_VALUE;
    for (String change : told) {
      Operation operation = byText.get(change);
      if (operation == null || operation.result().map(r -> !r.equals(Operation.OK)).orElse(false)) {
        return "reported '%s', which no client did".formatted(change);
      }
      if (!seen.add(change)) {
        return "reported '%s' twice".formatted(change);
      }
      if (operation.result().isPresent() && operation.returnedNanos() < latestCall) {
        return "reported '%s' after a change that started later".formatted(change);
      }
      latestCall = Math.max(latestCall, operation.calledNanos());
    }
    return made.stream()
        .filter(operation -> operation.calledNanos() >= completeFrom)
        .filter(operation -> operation.result().equals(java.util.Optional.of(Operation.OK)))
        .map(FeedWatch::text)
        .filter(change -> !seen.contains(change))
        .findFirst()
        .map("did not report '%s'"::formatted)
        .orElse("");
  }

  private static String text(Operation operation) {
    return (operation.kind() == Operation.Kind.CREATE ? "ADDED " : "REMOVED ") + operation.path();
  }
}
