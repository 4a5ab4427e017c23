package io.sandstore.cli.internal.file;

import io.sandstore.text.internal.Text;
import io.sandstore.wire.FileSystemStats;
import io.sandstore.wire.SpaceLimit;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Optional;

/** The limit that {@code df} reports: the first to be reached if all usage grows in proportion. */
record FirstLimit(SpaceLimit limit) {

  /** Returns empty for a node before release 0.4.0, which reports no limits. */
  static Optional<FirstLimit> of(FileSystemStats stats) {
    return stats.getLimitsList().stream()
        .min(Comparator.comparingDouble(FirstLimit::growthLeft))
        .map(FirstLimit::new);
  }

  private static double growthLeft(SpaceLimit limit) {
    return (double) limit.getAvailable() / Math.max(1, limit.getUsed());
  }

  Map<String, Object> fields() {
    Map<String, Object> fields = new LinkedHashMap<>();
    fields.put("resource", limit.getResource());
    fields.put("used", limit.getUsed());
    fields.put("available", limit.getAvailable());
    return fields;
  }

  String line() {
    double capacity = (double) limit.getUsed() + limit.getAvailable();
    long percent = limit.getAvailable() == 0 ? 100 : (long) (100.0 * limit.getUsed() / capacity);
    return "first limit: %s, %s%% full (%s used, %s available)"
        .formatted(
            limit.getResource(), percent, amount(limit.getUsed()), amount(limit.getAvailable()));
  }

  private String amount(long value) {
    return limit.getResource().equals("quota_files") ? Long.toString(value) : Text.bytes(value);
  }
}
