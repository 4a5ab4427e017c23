package io.sandstore.s3.internal.lifecycle;

import io.sandstore.s3.internal.bucket.BucketSettings;
import io.sandstore.s3.internal.protocol.Exchange;
import io.sandstore.s3.internal.protocol.Uris;
import io.sandstore.s3.internal.store.StoredObject;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;
import java.util.function.LongSupplier;

/**
 * Computes {@code x-amz-expiration} from cached rules. Only the first request for a bucket waits
 * for them. Later ones refresh them in the background, so the header can lag behind a change
 * through another gateway. Thread-safe.
 */
public final class ExpirationHeader {

  /** Objects of further buckets get no header until some entries are unused. */
  static final int BUCKETS_MAX = 1024;

  static final Duration REFRESH_AFTER = Duration.ofSeconds(5);
  static final Duration UNUSED_AFTER = Duration.ofMinutes(1);

  /** Compared by identity, so a slow refresh cannot replace a newer entry. */
  private static final class Entry {
    final List<LifecycleRule> rules;
    final long loadedAt;

    Entry(List<LifecycleRule> rules, long loadedAt) {
      this.rules = rules;
      this.loadedAt = loadedAt;
    }
  }

  private final BucketSettings.Loader<List<LifecycleRule>> loader;
  private final LongSupplier nanos;
  private final Executor background;
  private final Map<String, Entry> entries = new ConcurrentHashMap<>();

  ExpirationHeader(
      BucketSettings.Loader<List<LifecycleRule>> loader, LongSupplier nanos, Executor background) {
    this.loader = loader;
    this.nanos = nanos;
    this.background = background;
  }

  /** Adds the header to a response about the request's object, if a rule will delete that. */
  public void set(Exchange exchange, StoredObject object) {
    value(exchange.bucket(), exchange.key(), object)
        .ifPresent(value -> exchange.set("x-amz-expiration", value));
  }

  Optional<String> value(String bucket, String key, StoredObject object) {
    Optional<String> value = Optional.empty();
    Instant earliest = Instant.MAX;
    for (LifecycleRule rule : rules(bucket)) {
      Instant time = rule.expiry(key, object).orElse(earliest);
      if (time.isBefore(earliest)) {
        earliest = time;
        value =
            Optional.of(
                "expiry-date=\"%s\", rule-id=\"%s\""
                    .formatted(Exchange.date(time), Uris.encode(rule.id(), true)));
      }
    }
    return value;
  }

  public void forget(String bucket) {
    entries.remove(bucket);
  }

  private List<LifecycleRule> rules(String bucket) {
    long now = nanos.getAsLong();
    Entry entry = entries.get(bucket);
    if (entry == null) {
      if (entries.size() >= BUCKETS_MAX) {
        entries.values().removeIf(old -> now - old.loadedAt >= UNUSED_AFTER.toNanos());
      }
      Entry loading = new Entry(List.of(), now);
      boolean loads = entries.size() < BUCKETS_MAX && entries.putIfAbsent(bucket, loading) == null;
      return loads ? load(bucket, loading) : List.of();
    }
    if (now - entry.loadedAt >= REFRESH_AFTER.toNanos()) {
      Entry loading = new Entry(entry.rules, now);
      if (entries.replace(bucket, entry, loading)) {
        background.execute(() -> load(bucket, loading));
      }
    }
    return entry.rules;
  }

  private List<LifecycleRule> load(String bucket, Entry loading) {
    try {
      List<LifecycleRule> rules = loader.load(bucket);
      entries.replace(bucket, loading, new Entry(rules, loading.loadedAt));
      return rules;
    } catch (IOException e) {
      return loading.rules; // The request has succeeded, and the header is optional.
    }
  }
}
