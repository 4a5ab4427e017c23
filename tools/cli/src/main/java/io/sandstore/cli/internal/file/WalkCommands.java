package io.sandstore.cli.internal.file;

import io.sandstore.cli.internal.connection.FileCommand;
import io.sandstore.cli.internal.output.LineBuffer;
import io.sandstore.client.FileStat;
import io.sandstore.client.SandstoreClient;
import io.sandstore.client.internal.tree.StepBatch;
import io.sandstore.client.internal.tree.TreeEntry;
import io.sandstore.client.internal.tree.TreeWalk;
import io.sandstore.rpc.PosixException;
import io.sandstore.text.internal.ShellPattern;
import io.sandstore.text.internal.Text;
import io.sandstore.tree.internal.ClusterPaths;
import io.sandstore.trees.copy.EntryFailures;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.function.Predicate;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** What goes through trees. */
public final class WalkCommands {

  private WalkCommands() {}

  static TreeWalk.Unreadable recording(EntryFailures failures, String top) {
    return (directory, cause) -> failures.addOrThrow(directory.below(top), cause);
  }

  /**
   * Returns true, and records a failure, if a listing has only the name and type of an entry. The
   * walk itself reports a directory.
   */
  static boolean isWithheld(TreeEntry entry, String top, EntryFailures failures)
      throws IOException {
    boolean withheld = entry.depth() > 0 && entry.stat().links() == 0;
    if (withheld && !entry.stat().isDirectory()) {
      failures.addOrThrow(
          entry.below(top), new PosixException(Errno.EACCES, "cannot search its directory"));
    }
    return withheld;
  }

  @Command(
      description =
          "Print the paths that match all conditions, sorted by name, each directory "
              + "before its contents. For numbers, N means exactly N, +N more than N, and -N "
              + "less than N.")
  public static final class Find extends FileCommand {
    private static final Pattern NUMBER = Pattern.compile("([-+]?)(\\d{1,18})([ckMG]?)");

    @Parameters(
        arity = "0..*",
        paramLabel = "PATH",
        description = "starting paths or patterns (default: /; required with -delete)")
    List<String> paths = List.of();

    @Option(
        names = {"-name", "--name"},
        paramLabel = "PATTERN",
        description = "file name matches PATTERN: *, ?, [a-z], [!a-z]")
    @Nullable String name;

    @Option(
        names = {"-type", "--type"},
        paramLabel = "TYPE",
        description =
            "f: file, d: directory, l: symbolic link, p: FIFO, s: socket, c: character "
                + "device, b: block device")
    @Nullable String type;

    @Option(
        names = {"-size", "--size"},
        paramLabel = "N[ckMG]",
        description = "file size in bytes, or rounded up to KiB (k), MiB (M) or GiB (G)")
    @Nullable String size;

    @Option(
        names = {"-mtime", "--mtime"},
        paramLabel = "N",
        description = "whole days since the last modification, by this machine's clock")
    @Nullable String mtime;

    @Option(
        names = {"-newer", "--newer"},
        paramLabel = "PATH",
        description = "modified more recently than PATH")
    @Nullable String newer;

    @Option(
        names = {"-empty", "--empty"},
        description = "empty file or directory")
    boolean empty;

    @Option(
        names = {"-mindepth", "--mindepth"},
        paramLabel = "LEVELS",
        description = "skip paths fewer than LEVELS below the starting path")
    int minDepth;

    @Option(
        names = {"-maxdepth", "--maxdepth"},
        paramLabel = "LEVELS",
        description = "descend at most LEVELS below the starting path")
    int maxDepth = Integer.MAX_VALUE;

    @Option(
        names = {"-print0", "--print0"},
        description = "end each path with a NUL byte, for xargs -0")
    boolean print0;

    @Option(
        names = {"-delete", "--delete"},
        description =
            "delete matches instead of printing them, contents first; a directory must be empty")
    boolean delete;

    private @Nullable ShellPattern namePattern;
    private List<Predicate<FileStat>> conditions = List.of();

    @Override
    protected boolean isDestructive() {
      return delete;
    }

    @Override
    protected void run(SandstoreClient client) throws IOException {
      if (minDepth < 0 || maxDepth < 0) {
        throw new IllegalArgumentException("-mindepth and -maxdepth must not be negative");
      }
      if (delete && paths.isEmpty()) {
        throw new IllegalArgumentException("-delete needs an explicit path: find PATH... -delete");
      }
      namePattern = name == null ? null : new ShellPattern(name);
      conditions = parseConditions(client);
      List<String> all =
          (delete ? toChange(client) : toRead(client))
              .expand(paths.isEmpty() ? List.of("/") : paths);
      boolean unconditional = name == null && conditions.isEmpty() && !empty;
      if (delete && unconditional && minDepth < 2 && all.contains("/")) {
        throw new PosixException(
            Errno.EINVAL,
            "refusing to remove everything in /; to do that, use rm -r --no-preserve-root /");
      }
      try (LineBuffer out = new LineBuffer(System.out)) {
        forEach(all, path -> search(client, path, out));
      }
    }

    private void search(SandstoreClient client, String top, LineBuffer out) throws IOException {
      // With -empty, one more level shows whether the deepest directories have entries.
      int depthMax = empty && maxDepth < Integer.MAX_VALUE ? maxDepth + 1 : maxDepth;
      TreeWalk walk = TreeWalk.of(client.parts(), top).maxDepth(depthMax);
      StepBatch removals = new StepBatch(client.parts());
      boolean contentsFirst = delete || empty;
      if (contentsFirst) {
        walk.revisitDirectories();
      }
      BitSet remains = new BitSet(); // By depth: an entry stays in the current directory.
      walk.onUnreadable(
          (directory, cause) -> {
            remains.set(directory.depth() + 1); // It must not count as empty.
            failures.addOrThrow(directory.below(top), cause);
          });
      boolean needsAttributes = empty || size != null || mtime != null || newer != null;
      for (TreeEntry entry = walk.next(); entry != null && out.flushIfDue(); entry = walk.next()) {
        int depth = entry.depth();
        if (contentsFirst && entry.stat().isDirectory() && !entry.leaving()) {
          remains.clear(depth + 1);
          if (depth == maxDepth && !matches(entry, top)) {
            walk.skip();
          }
          continue;
        }
        boolean found =
            !(needsAttributes && isWithheld(entry, top, failures))
                && matches(entry, top)
                && (!empty || isEmpty(entry.stat(), remains.get(depth + 1)));
        if (found && delete) {
          remove(client, removals, entry, top);
          continue;
        }
        remains.set(depth);
        if (found && print0) {
          out.print0(entry.below(top));
        } else if (found) {
          out.println(entry.below(top));
        }
      }
      removals.flush();
    }

    private boolean matches(TreeEntry entry, String top) {
      for (Predicate<FileStat> condition : conditions) {
        if (!condition.test(entry.stat())) {
          return false;
        }
      }
      return entry.depth() >= minDepth
          && entry.depth() <= maxDepth
          && (namePattern == null
              || namePattern.matches(entry.depth() == 0 ? ClusterPaths.name(top) : entry.name()));
    }

    private static boolean isEmpty(FileStat stat, boolean hasEntries) {
      return stat.isDirectory() ? !hasEntries : stat.isFile() && stat.size() == 0;
    }

    private void remove(SandstoreClient client, StepBatch removals, TreeEntry entry, String top)
        throws IOException {
      if (entry.depth() > 0) {
        removals.remove(entry, 0, cause -> failures.addOrThrow(entry.below(top), cause));
      } else if (!entry.stat().isDirectory()) {
        client.unlink(top);
      } else if (!top.equals("/")) {
        removals.flush();
        client.rmdir(top);
      }
    }

    private List<Predicate<FileStat>> parseConditions(SandstoreClient client) throws IOException {
      List<Predicate<FileStat>> all = new ArrayList<>();
      if (type != null) {
        if (!type.matches("[fdlpscb]")) {
          throw new IllegalArgumentException(
              "-type must be f, d, l, p, s, c or b, not '" + type + "'");
        }
        char wanted = type.charAt(0);
        all.add(f -> FileCommands.typeLetter(f.type()) == wanted);
      }
      if (size != null) {
        Matcher number = number("-size", size, true);
        long unit =
            switch (number.group(3)) {
              case "k" -> 1L << 10;
              case "M" -> 1L << 20;
              case "G" -> 1L << 30;
              default -> 1;
            };
        all.add(f -> f.isFile() && holds(number, Math.ceilDiv(f.size(), unit)));
      }
      if (mtime != null) {
        Matcher number = number("-mtime", mtime, false);
        long now = System.currentTimeMillis();
        all.add(f -> holds(number, Math.floorDiv(now - f.mtimeMs(), TimeUnit.DAYS.toMillis(1))));
      }
      if (newer != null) {
        long than = client.stat(absolute(newer)).mtimeMs();
        all.add(f -> f.mtimeMs() > than);
      }
      return all;
    }

    private static Matcher number(String option, String text, boolean units) {
      Matcher matcher = NUMBER.matcher(text);
      if (!matcher.matches() || (!units && !matcher.group(3).isEmpty())) {
        throw new IllegalArgumentException(
            option
                + " must be N, +N or -N"
                + (units ? ", optionally with k, M or G" : "")
                + ", not "
                + text);
      }
      return matcher;
    }

    private static boolean holds(Matcher number, long value) {
      long than = Long.parseLong(number.group(2));
      return switch (number.group(1)) {
        case "+" -> value > than;
        case "-" -> value < than;
        default -> value == than;
      };
    }
  }

  @Command(
      description =
          "Sum the apparent size of the files below each directory, in bytes. Replicas are "
              + "not counted, and a file with several hard links is counted once.")
  public static final class Du extends FileCommand {
    private static final int PATH_COLUMN = 11;

    @Parameters(arity = "0..*", paramLabel = "PATH", description = "paths or patterns (default: /)")
    List<String> paths = List.of("/");

    @Option(names = "-s", description = "print only a total for each path")
    boolean sumOnly;

    @Option(
        names = {"-d", "--max-depth"},
        paramLabel = "LEVELS",
        description = "print totals only for directories at most LEVELS deep")
    int maxDepth = Integer.MAX_VALUE;

    @Option(names = "-h", description = "print sizes in KiB, MiB, GiB and so on")
    boolean human;

    @Option(names = "--help", usageHelp = true, description = "Show this help message and exit.")
    boolean help;

    /** Inodes of several names that were counted. */
    private final Set<Long> counted = new HashSet<>();

    /** Sums of the directory that is walked and those above it, by depth. */
    private final List<Long> sums = new ArrayList<>();

    @Override
    protected void run(SandstoreClient client) throws IOException {
      if (maxDepth < 0 || (sumOnly && maxDepth != Integer.MAX_VALUE)) {
        throw new IllegalArgumentException(
            "-s and -d cannot be combined, and -d must not be negative");
      }
      forEach(toRead(client).expand(paths), path -> sum(client, path));
    }

    private void sum(SandstoreClient client, String path) throws IOException {
      sums.clear();
      TreeWalk walk =
          TreeWalk.of(client.parts(), path)
              .revisitDirectories()
              .onUnreadable(recording(failures, path));
      try (LineBuffer out = new LineBuffer(System.out)) {
        for (var entry = walk.next(); entry != null && out.flushIfDue(); entry = walk.next()) {
          if ((entry.leaving() || !entry.stat().isDirectory())
              && !isWithheld(entry, path, failures)) {
            add(entry, path, out);
          }
        }
      }
    }

    private void add(TreeEntry found, String top, LineBuffer out) {
      int depth = found.depth();
      while (sums.size() <= depth + 1) {
        sums.add(0L);
      }
      FileStat stat = found.stat();
      long bytes = 0;
      if (stat.isDirectory()) {
        bytes = sums.set(depth + 1, 0L); // contents came first
      } else if (stat.links() < 2 || counted.add(stat.inode())) {
        bytes = stat.size();
      }
      sums.set(depth, sums.get(depth) + bytes);
      if (depth == 0 || (stat.isDirectory() && !sumOnly && depth <= maxDepth)) {
        String total = human ? Text.bytes(bytes) : Long.toString(bytes);
        out.println(
            total + " ".repeat(Math.max(1, PATH_COLUMN - total.length())) + found.below(top));
      }
    }
  }
}
