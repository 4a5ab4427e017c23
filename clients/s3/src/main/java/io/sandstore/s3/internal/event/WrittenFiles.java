package io.sandstore.s3.internal.event;

import java.time.Duration;
import java.util.Iterator;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Optional;

/**
 * Delays the events of files that may still be written, because the change feed does not report a
 * close. Not thread-safe.
 */
final class WrittenFiles {

  static final Duration QUIET = Duration.ofSeconds(1);
  static final Duration DELAY_MAX = Duration.ofMinutes(1);
  static final int FILES_MAX = 4096;

  private record Writes(String position, long firstNanos, long lastNanos) {}

  /** By key, in the order of their first writes. */
  private final Map<String, Writes> files = new LinkedHashMap<>();

  void touch(String key, String position, long nanos) {
    Writes earlier = files.get(key);
    files.put(key, new Writes(position, earlier == null ? nanos : earlier.firstNanos, nanos));
  }

  /** Returns the position of a key's last write, if it was waiting. */
  Optional<String> remove(String key) {
    return Optional.ofNullable(files.remove(key)).map(Writes::position);
  }

  /**
   * Removes the files that are quiet, have waited too long, or exceed the limit.
   *
   * @return the positions of their last writes, by key
   */
  Map<String, String> takeDue(long nanos) {
    Map<String, String> due = new LinkedHashMap<>();
    for (Iterator<Map.Entry<String, Writes>> all = files.entrySet().iterator(); all.hasNext(); ) {
      Map.Entry<String, Writes> file = all.next();
      Writes writes = file.getValue();
      if (files.size() > FILES_MAX
          || nanos - writes.lastNanos >= QUIET.toNanos()
          || nanos - writes.firstNanos >= DELAY_MAX.toNanos()) {
        due.put(file.getKey(), writes.position);
        all.remove();
      }
    }
    return due;
  }
}
