package io.sandstore.cli;

import io.sandstore.cli.internal.output.Output;
import io.sandstore.cli.internal.transfer.CopyProgress;
import io.sandstore.client.FileStat;
import io.sandstore.client.SandstoreClient;
import io.sandstore.rpc.internal.ErrorText;
import io.sandstore.tree.internal.ClusterPaths;
import io.sandstore.trees.copy.Copier;
import io.sandstore.trees.copy.CopyEntry;
import io.sandstore.trees.copy.CopyOptions;
import io.sandstore.trees.copy.CopyPlan;
import io.sandstore.trees.copy.Entries;
import io.sandstore.trees.copy.EntryFailures;
import io.sandstore.trees.copy.LocalWalk;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Path;
import java.time.Instant;
import java.time.temporal.ChronoField;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Copies trees into, out of and within a cluster. A plan holds its whole tree on the heap. */
public final class TreeCopy {

  public enum Way {
    REPLACE,
    IN_PLACE,
    RESUME
  }

  public record Plan(List<Item> directories, List<Item> files, List<String> skipped, long bytes) {}

  public record Item(
      String path,
      long size,
      int mode,
      int uid,
      int gid,
      Instant atime,
      Instant mtime,
      String linkTarget) {
    private static Item of(CopyEntry entry) {
      FileStat s = entry.stat();
      return new Item(
          entry.path(),
          s.size(),
          s.mode(),
          s.uid(),
          s.gid(),
          s.atime(),
          s.mtime(),
          entry.linkTarget());
    }

    private CopyEntry entry(String relative, boolean directory) {
      FileStat.Type type = linkTarget.isEmpty() ? FileStat.Type.FILE : FileStat.Type.SYMLINK;
      FileStat stat =
          new FileStat(
              0,
              directory ? FileStat.Type.DIRECTORY : type,
              mode,
              uid,
              gid,
              size,
              1,
              atime.toEpochMilli(),
              mtime.toEpochMilli(),
              0,
              atime.get(ChronoField.NANO_OF_SECOND) % 1_000_000,
              mtime.get(ChronoField.NANO_OF_SECOND) % 1_000_000,
              0,
              0);
      int depth = relative.isEmpty() ? 0 : relative.split("/", -1).length;
      return new CopyEntry(relative, depth, 0, stat, linkTarget, null);
    }
  }

  private final SandstoreClient client;
  private final int parallel;
  private final Way way;
  private final boolean keep;

  public TreeCopy(SandstoreClient client, int parallel) {
    this(client, parallel, Way.REPLACE, false);
  }

  public TreeCopy(SandstoreClient client, int parallel, Way way, boolean keep) {
    this.client = client;
    this.parallel = parallel;
    this.way = way;
    this.keep = keep;
  }

  public static Plan plan(Path root) throws IOException {
    return collect(LocalWalk.of(root), "");
  }

  public Plan plan(String root) throws IOException {
    return collect(copier(Copier.Direction.WITHIN, false, failures()).scan(root), root);
  }

  public void put(InputStream in, String target) throws IOException {
    copier(Copier.Direction.UPLOAD, false, failures()).upload(in, target);
  }

  public void put(Plan plan, Path root, String target, @Nullable ProgressBar bar)
      throws IOException, InterruptedException {
    run(Copier.Direction.UPLOAD, false, plan, root.toString(), trimmed(target));
  }

  public void get(Plan plan, String root, Path target, @Nullable ProgressBar bar)
      throws IOException, InterruptedException {
    for (Item item : items(plan)) {
      if (("/" + item.path + "/").contains("/../") || item.path.startsWith("/")) {
        throw new IOException("refusing to write outside " + target + ": " + item.path);
      }
    }
    run(Copier.Direction.DOWNLOAD, false, plan, root, target.toString());
  }

  public void copy(
      Plan plan, String root, String target, boolean noReplace, @Nullable ProgressBar bar)
      throws IOException, InterruptedException {
    run(Copier.Direction.WITHIN, noReplace, plan, root, trimmed(target));
  }

  private static String trimmed(String path) {
    return path.replaceFirst("(?<=.)/+$", "");
  }

  private static EntryFailures failures() {
    return new EntryFailures(error -> Output.error(ErrorText.of(error)));
  }

  private Copier copier(Copier.Direction direction, boolean noReplace, EntryFailures failures) {
    CopyOptions options =
        new CopyOptions(
            noReplace ? CopyOptions.Way.KEEP_EXISTING : CopyOptions.Way.valueOf(way.name()));
    return new Copier(
        client, direction, options.parallel(parallel).preserve(keep), new CopyProgress(), failures);
  }

  private static Plan collect(Entries entries, String top) throws IOException {
    List<Item> directories = new ArrayList<>();
    List<Item> files = new ArrayList<>();
    List<String> skipped = new ArrayList<>();
    long bytes = 0;
    try (entries) {
      for (CopyEntry entry = entries.next(); entry != null; entry = entries.next()) {
        if (entry.error() != null) {
          throw entry.error();
        } else if (entry.isSpecial()) {
          skipped.add(entry.depth() == 0 ? top : entry.path());
        } else {
          (entry.stat().isDirectory() ? directories : files).add(Item.of(entry));
          bytes += entry.stat().isFile() ? entry.stat().size() : 0;
        }
      }
    }
    return new Plan(directories, files, skipped, bytes);
  }

  private static List<Item> items(Plan plan) {
    return Stream.concat(plan.directories.stream(), plan.files.stream())
        .sorted(Comparator.comparing(Item::path, CopyEntry::compare))
        .toList();
  }

  /** The caller may have edited the plan. An item without its directory is a tree of its own. */
  private void run(Copier.Direction direction, boolean noReplace, Plan plan, String from, String to)
      throws IOException {
    Set<Item> directories = Set.copyOf(plan.directories);
    Map<String, String> topOf = new HashMap<>();
    Map<String, List<CopyEntry>> trees = new LinkedHashMap<>();
    for (Item item : items(plan)) {
      String top = topOf.getOrDefault(ClusterPaths.parent(item.path), item.path);
      boolean directory = directories.contains(item);
      if (directory) {
        topOf.put(item.path, top);
      }
      String below = item.path.substring(top.length());
      trees
          .computeIfAbsent(top, _ -> new ArrayList<>())
          .add(item.entry(below.startsWith("/") ? below.substring(1) : below, directory));
    }
    try (CopyPlan changes = new CopyPlan();
        EntryFailures failures = failures()) {
      Copier copier = copier(direction, noReplace, failures);
      for (Map.Entry<String, List<CopyEntry>> tree : trees.entrySet()) {
        String top = tree.getKey();
        copier.plan(
            changes,
            Entries.of(tree.getValue()),
            ClusterPaths.join(from, top),
            ClusterPaths.join(to, top),
            true);
      }
      copier.run(changes);
      failures.requireNone();
    }
  }
}
