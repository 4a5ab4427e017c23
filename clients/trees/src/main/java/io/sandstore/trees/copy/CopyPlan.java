package io.sandstore.trees.copy;

import java.io.Closeable;
import java.io.IOException;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.BiConsumer;
import java.util.function.Predicate;

/**
 * The changes that a copy will make, as a list for each phase. Together the lists hold at most 48
 * MiB on the heap. Not thread-safe.
 */
public final class CopyPlan implements Closeable {
  record Merge(String from, String to, boolean named) {}

  final Spool<CopyStep> inTheWay = CopyStep.spool(4);
  final Spool<CopyStep> creations = CopyStep.spool(4);
  final Spool<CopyStep> contents = CopyStep.spool(32);
  final Spool<CopyStep> surplus = CopyStep.spool(4);
  final Spool<CopyStep> attributes = CopyStep.spool(4);

  /** Paths in the target that have failed, and are left out with their contents. Thread-safe. */
  final Set<String> dropped = ConcurrentHashMap.newKeySet();

  /** Surplus paths that the target's disk cannot tell from new ones, as after a change of case. */
  final Set<String> removedFirst = new HashSet<>();

  /** The targets of the sources so far. */
  final Set<String> tops = new HashSet<>();

  /** Sources that merge into an earlier one. They count in the totals, but have no steps yet. */
  final List<Merge> merges = new ArrayList<>();

  long files;
  long bytes;

  /** The part of the totals that is in place already. */
  long keptFiles;

  long keptBytes;

  /** Returns the number of files and links to copy. */
  public long files() {
    return files;
  }

  public long bytes() {
    return bytes;
  }

  /** Reports each change as "delete", "mkdir" or "copy" and a relative path, phase by phase. */
  public void describe(BiConsumer<String, String> out) throws IOException {
    describe(inTheWay, _ -> true, "delete", out);
    describe(
        creations,
        step -> step.kind() == CopyStep.Kind.CREATE && step.stat().isDirectory(),
        "mkdir",
        out);
    describe(creations, step -> step.stat().isSymlink(), "copy", out);
    describe(contents, _ -> true, "copy", out);
    describe(surplus, step -> step.kind() != CopyStep.Kind.LEFTOVER, "delete", out);
  }

  private void describe(
      Spool<CopyStep> phase, Predicate<CopyStep> shown, String verb, BiConsumer<String, String> out)
      throws IOException {
    steps(phase)
        .forEach(
            step -> {
              if (shown.test(step)) {
                out.accept(verb, step.entry().path());
              }
            });
  }

  Spool.Cursor<CopyStep> steps(Spool<CopyStep> phase) {
    return phase.cursor().filter(step -> dropped.isEmpty() || !isDropped(step.to()));
  }

  /** Returns the removals that precede the copy, or those that follow it. */
  Spool.Cursor<CopyStep> surplus(boolean first) {
    return steps(surplus).filter(step -> isInside(removedFirst, step.to()) == first);
  }

  boolean isDropped(String path) {
    return !dropped.isEmpty() && isInside(dropped, path);
  }

  private static boolean isInside(Set<String> trees, String path) {
    for (int end = path.length(); end > 0; end = path.lastIndexOf('/', end - 1)) {
      if (trees.contains(path.substring(0, end))) {
        return true;
      }
    }
    return false;
  }

  void count(CopyStep step) {
    files += step.stat().isDirectory() ? 0 : 1;
    bytes += step.stat().isFile() ? step.stat().size() : 0;
  }

  /** Takes the dropped entries out of the totals. */
  void recount() throws IOException {
    if (!dropped.isEmpty()) {
      files = keptFiles;
      bytes = keptBytes;
      steps(creations).forEach(this::count);
      steps(contents).forEach(this::count);
    }
  }

  @Override
  public void close() throws IOException {
    try (inTheWay;
        creations;
        contents;
        surplus) {
      attributes.close();
    }
  }
}
