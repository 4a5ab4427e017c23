package io.sandstore.mount.internal.activity;

import java.util.List;

/**
 * What a mount has done during an interval. Times are nanoseconds.
 *
 * @param calls those that have ended, by process and name
 * @param running those that have not ended, each by itself and with its time so far
 */
public record Activity(long nanos, List<Calls> calls, List<Calls> running) {

  /**
   * Calls of one name by one process.
   *
   * @param reads those that a cache could have answered
   * @param hits those of the reads that did not wait for the cluster
   * @param commits the commits waited for. Concurrent calls may have shared one
   */
  public record Calls(
      Caller caller, String name, long count, long reads, long hits, long commits, Time time) {

    public Calls plus(Calls other) {
      return new Calls(
          caller,
          name,
          count + other.count,
          reads + other.reads,
          hits + other.hits,
          commits + other.commits,
          time.plus(other.time));
    }

    Calls by(Caller other) {
      return new Calls(other, name, count, reads, hits, commits, time);
    }
  }

  /** The time of calls. Each counts whole, for the last of these that it has waited for. */
  public record Time(long local, long query, long data, long commit) {

    Time plus(Time other) {
      return new Time(
          local + other.local, query + other.query, data + other.data, commit + other.commit);
    }

    public long total() {
      return local + query + data + commit;
    }
  }
}
