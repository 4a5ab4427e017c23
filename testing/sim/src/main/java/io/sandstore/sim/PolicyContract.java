package io.sandstore.sim;

import static io.sandstore.sim.BrokenRule.require;

import io.sandstore.component.EvictionPolicy;
import io.sandstore.host.Threads;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Random;

/** Checks the rules of {@link EvictionPolicy}. */
final class PolicyContract {

  private static final long[] EDGES = {0, 1, 1000, Integer.MAX_VALUE, 1L << 40, Long.MAX_VALUE};
  private static final int FILES = 20_000;

  /** 100 microseconds for each file. */
  private static final Duration TIME_MAX = Duration.ofSeconds(2);

  private static final int THREADS = 4;

  private record Ranked(long bytes, long idleMillis, long rank) {}

  private final EvictionPolicy.Provider provider;
  private final Map<String, String> options;
  private final Random random;
  private final List<Ranked> files = new ArrayList<>();

  PolicyContract(EvictionPolicy.Provider provider, Map<String, String> options, long seed) {
    this.provider = provider;
    this.options = options;
    this.random = new Random(seed);
  }

  void check(Threads threads) {
    BrokenRule.check("RanksEveryFile", () -> ranks(provider.open(options)));
    BrokenRule.check("SameRank", () -> ranksAgain(provider.open(options), "SameRank"));
    BrokenRule.check(
        "ThreadSafe",
        () -> {
          EvictionPolicy shared = provider.open(options);
          Tasks.run(
              threads,
              "ThreadSafe",
              Collections.nCopies(THREADS, () -> ranksAgain(shared, "ThreadSafe")));
        });
  }

  private void ranks(EvictionPolicy policy) {
    for (long bytes : EDGES) {
      for (long idleMillis : EDGES) {
        rank(policy, bytes, idleMillis);
      }
    }
    long started = System.nanoTime();
    for (int i = 1; i <= FILES; i++) {
      rank(policy, anyMagnitude(), anyMagnitude());
      require(
          System.nanoTime() - started < TIME_MAX.toNanos(),
          "Fast",
          "ranked %d files in %d s; it must rank %d",
          i,
          TIME_MAX.toSeconds(),
          FILES);
    }
    Collections.shuffle(files, random);
  }

  private long anyMagnitude() {
    return random.nextLong() >>> (1 + random.nextInt(63));
  }

  private void rank(EvictionPolicy policy, long bytes, long idleMillis) {
    try {
      files.add(new Ranked(bytes, idleMillis, policy.rank(bytes, idleMillis)));
    } catch (RuntimeException e) {
      throw new BrokenRule(
          "RanksEveryFile", "rank(%d, %d) threw %s".formatted(bytes, idleMillis, e));
    }
  }

  private void ranksAgain(EvictionPolicy policy, String rule) {
    for (Ranked file : files) {
      long rank = policy.rank(file.bytes, file.idleMillis);
      require(
          rank == file.rank,
          rule,
          "rank(%d, %d) returned %d and later %d",
          file.bytes,
          file.idleMillis,
          file.rank,
          rank);
    }
  }
}
