package io.sandstore.namespace.internal.check;

import com.google.errorprone.annotations.FormatMethod;
import com.google.errorprone.annotations.FormatString;
import io.sandstore.wire.MetadataFinding;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.BiConsumer;

/**
 * Collects the results of one scan. A message has no value that commands change, so that nodes with
 * the same damage report the same findings.
 */
final class Findings {
  static final String CYCLE = "directory-cycle";
  static final String SNAPSHOT = "broken-snapshot";

  /** For each code. One more finding then stands for the rest. */
  static final int LISTED_MAX = 100;

  final List<MetadataFinding> all = new ArrayList<>();
  final List<String> skipped = new ArrayList<>();
  private final Map<String, Integer> counts = new HashMap<>();

  @FormatMethod
  void add(String code, long inode, @FormatString String format, Object... values) {
    addEntry(code, inode, "", format.formatted(values));
  }

  void addEntry(String code, long directory, String name, String message) {
    int count = counts.merge(code, 1, (old, _) -> Math.min(old + 1, LISTED_MAX + 2));
    MetadataFinding.Builder finding = MetadataFinding.newBuilder().setCode(code);
    if (count <= LISTED_MAX) {
      all.add(finding.setInode(directory).setName(name).setMessage(message).build());
    } else if (count == LISTED_MAX + 1) {
      all.add(finding.setMessage("there are more than " + LISTED_MAX + " of these").build());
    }
  }

  boolean has(String code) {
    return counts.containsKey(code);
  }

  /** Passes each key whose sum is not zero to the reporter. */
  void addAll(String code, Ledger.Differences differences, BiConsumer<Long, Long> reporter) {
    differences.sums().forEach(reporter);
    if (!differences.complete()) {
      add(code, 0, "too many counts are wrong to list them");
    }
  }

  /** Describes by how much a stored count exceeds the true one. */
  static String offBy(long excess) {
    return excess > 0 ? excess + " too high" : -excess + " too low";
  }
}
