package io.sandstore.cli.internal.console;

import io.sandstore.cli.internal.file.Walk;
import io.sandstore.client.SandstoreClient;
import java.io.IOException;
import java.time.Duration;
import java.util.concurrent.atomic.AtomicInteger;

/**
 * How much of a tree a request has examined. A scan ends early at its limit of entries or time.
 *
 * @param unreadable the number of directories that the caller may not list
 */
record Scan(int entries, boolean complete, int unreadable) {
  static final int ENTRIES_MAX = 1_000_000;
  private static final Duration TIME_MAX = Duration.ofSeconds(10);

  static Scan of(SandstoreClient client, String directory, Walk.Explorer explorer)
      throws IOException {
    long start = System.nanoTime();
    AtomicInteger entries = new AtomicInteger();
    Walk.Explorer bounded =
        found -> {
          if (entries.get() == ENTRIES_MAX || System.nanoTime() - start > TIME_MAX.toNanos()) {
            return Walk.Step.STOP;
          }
          entries.incrementAndGet();
          return explorer.visit(found);
        };
    Walk.Coverage coverage = Walk.explore(client, directory, bounded);
    return new Scan(entries.get(), !coverage.stopped(), coverage.unreadable());
  }
}
