package io.sandstore.s3.internal.lifecycle;

import io.sandstore.client.FileStat;
import io.sandstore.s3.internal.store.StoredObject;
import java.time.Duration;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalLong;

/**
 * One rule of a bucket's lifecycle configuration.
 *
 * @param days the age at which objects expire; 0 if they expire by date or not at all
 * @param abortDays the age at which multipart uploads are aborted; 0: never
 */
record LifecycleRule(
    String id, boolean enabled, Filter filter, int days, Optional<Instant> date, int abortDays) {

  /** Selects the objects that meet all of these conditions. Both size bounds are exclusive. */
  record Filter(
      String prefix, Map<String, String> tags, OptionalLong largerThan, OptionalLong smallerThan) {

    boolean matches(String key, long size, Map<String, String> objectTags) {
      return key.startsWith(prefix)
          && size > largerThan.orElse(-1)
          && size < smallerThan.orElse(Long.MAX_VALUE)
          && objectTags.entrySet().containsAll(tags.entrySet());
    }
  }

  boolean expiresObjects() {
    return enabled && (days > 0 || date.isPresent());
  }

  /**
   * Returns when this rule deletes an object, if it does. The age counts from the file's last
   * change or its arrival under the key, so a file that was just moved or copied in is not old.
   */
  Optional<Instant> expiry(String key, StoredObject object) {
    FileStat file = object.file();
    if (!expiresObjects()
        || !(file.isFile() || object.folder())
        || !filter.matches(key, file.size(), object.attributes().tags())) {
      return Optional.empty();
    }
    Instant changed = Collections.max(List.of(file.mtime(), file.ctime(), object.arrived()));
    return date.or(() -> Optional.of(midnightAfter(changed, days)));
  }

  /** Returns when this rule aborts a multipart upload, if it does. */
  Optional<Instant> abortTime(String key, Instant initiated) {
    return enabled && abortDays > 0 && key.startsWith(filter.prefix)
        ? Optional.of(midnightAfter(initiated, abortDays))
        : Optional.empty();
  }

  /** S3 rounds up to the next midnight UTC. */
  private static Instant midnightAfter(Instant start, int days) {
    return start.truncatedTo(ChronoUnit.DAYS).plus(Duration.ofDays(days + 1L));
  }
}
