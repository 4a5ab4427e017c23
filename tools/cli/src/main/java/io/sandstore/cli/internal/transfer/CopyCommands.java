package io.sandstore.cli.internal.transfer;

import io.sandstore.cli.internal.connection.Location;
import io.sandstore.cli.internal.connection.Quantity;
import io.sandstore.cli.internal.output.OnSignal;
import io.sandstore.cli.internal.output.Output;
import io.sandstore.cli.internal.output.ProgressBar;
import io.sandstore.client.FileStat;
import io.sandstore.client.SandstoreClient;
import io.sandstore.host.internal.IoTask;
import io.sandstore.rpc.PosixException;
import io.sandstore.tree.internal.ClusterPaths;
import io.sandstore.trees.ClusterFiles;
import io.sandstore.trees.copy.Copier;
import io.sandstore.trees.copy.CopyOptions;
import io.sandstore.trees.copy.CopyOptions.Way;
import io.sandstore.trees.copy.CopyPlan;
import io.sandstore.trees.copy.SourceGroups;
import io.sandstore.trees.copy.SourceGroups.Source;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.function.UnaryOperator;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** Copies of files and trees. */
public final class CopyCommands {

  /** An unreachable cluster delays the exit after a signal by at most this long. */
  private static final Duration CLEANUP_LIMIT = Duration.ofSeconds(10);

  private CopyCommands() {}

  /** What all copies have. */
  abstract static class Copy extends TransferCommand {

    @Option(
        names = "-p",
        description =
            "copy owners, access times and exact modes, even if that opens a path to more users")
    boolean keep;

    @Option(names = "--json", description = "print bytes, files and seconds as JSON at the end")
    boolean json;

    @Option(
        names = "--exclude",
        paramLabel = "PATTERN",
        description =
            "skip matching files and directories, as rsync does: '*.tmp', 'build/', "
                + "'/top/only'; can be repeated")
    List<String> excludes = new ArrayList<>();

    @Option(
        names = {"-L", "--follow-links"},
        description = "copy what symbolic links point to instead of the links")
    boolean followLinks;

    @Option(
        names = "--outage-wait",
        paramLabel = "SECONDS",
        description =
            "how long to wait if the cluster stops responding during the copy; 0 fails "
                + "after --timeout (default: ${DEFAULT-VALUE})")
    int outageSeconds = 86_400;

    private final CopyProgress progress = new CopyProgress();

    abstract Copier.Direction direction();

    abstract CopyOptions options();

    abstract void transfer(SandstoreClient client, Copier copier) throws IOException;

    @Override
    protected final void run(SandstoreClient client) throws IOException {
      checkParallel();
      Quantity.inRange("--outage-wait", outageSeconds, 0, Integer.MAX_VALUE);
      CopyOptions options =
          options()
              .parallel(parallel)
              .preserve(keep)
              .exclude(excludes)
              .followLinks(followLinks)
              .outageLimit(Duration.ofSeconds(outageSeconds));
      Copier copier = new Copier(client, direction(), options, progress, failures);
      try (var _ =
              OnSignal.runWithin(
                  CLEANUP_LIMIT, "timed out removing the unfinished files", copier::abandon);
          var _ = new OutageWatch(client, progress)) {
        transfer(client, copier);
      }
    }

    /** Runs a plan with a progress bar, and prints its summary. */
    void show(String title, CopyPlan plan, IoTask copy) throws IOException {
      try (ProgressBar bar = bar(title).of(plan.bytes(), plan.files())) {
        progress.showOn(bar);
        copy.run();
        if (json) {
          boolean complete = failures.count() == 0;
          long bytes = complete ? plan.bytes() : progress.bytesShown();
          long files = complete ? plan.files() : progress.filesShown();
          Output.json(Map.of("bytes", bytes, "files", files, "seconds", bar.seconds()));
        }
      }
    }

    void copy(Copier copier, String from, String to, boolean named, String title)
        throws IOException {
      try (CopyPlan plan = new CopyPlan()) {
        copier.plan(plan, from, to, named);
        show(title, plan, () -> copier.run(plan));
      }
    }

    /** Copies one source with its own checks, progress bar and summary. */
    interface SingleCopy {
      void run(String source, String title) throws IOException;
    }

    /** Copies sources of the cluster in order. Several of them go into the directory. */
    void copyAll(
        Copier copier,
        String command,
        List<String> sources,
        String directory,
        SourceGroups.Check check,
        SingleCopy alone)
        throws IOException {
      List<List<Source>> groups =
          json || sources.size() == 1 // --json prints one summary for each source.
              ? sources.stream().map(path -> List.of(new Source(path, null))).toList()
              : copier.group(sources, check);
      for (int i = 0; i < groups.size(); i++) {
        List<Source> group = groups.get(i);
        if (group.size() == 1) {
          String path = group.getFirst().path();
          String title = title(command, i, groups);
          if (sources.size() == 1 && failures.count() == 0) {
            alone.run(path, title);
          } else {
            failures.attempt(path, () -> alone.run(path, title));
          }
        } else {
          try (CopyPlan plan = new CopyPlan()) {
            copier.planFiles(plan, group, directory);
            show(title(command, i, groups), plan, () -> copier.run(plan));
          }
        }
      }
    }

    /** On a terminal, numbers the bars of several sources, so that none looks like a restart. */
    private static String title(String command, int index, List<?> sources) {
      return sources.size() > 1 && Output.isTerminal()
          ? command + " " + (index + 1) + "/" + sources.size()
          : command;
    }
  }

  /** Copies in or out. */
  abstract static class InOrOut extends Copy {
    @Option(
        names = "--resume",
        description =
            "make the copy resumable, or continue one that was started with --resume: "
                + "compare the existing data and copy only the rest")
    boolean resume;

    @Option(
        names = "--in-place",
        description =
            "write directly to the target files; an interrupted copy leaves them partly written")
    boolean inPlace;

    @Override
    CopyOptions options() {
      if (resume && inPlace) {
        throw new IllegalArgumentException("--resume and --in-place cannot be combined");
      }
      return new CopyOptions(resume ? Way.RESUME : inPlace ? Way.IN_PLACE : Way.REPLACE);
    }
  }

  @Command(
      description =
          "Copy recursively. If the target is an existing directory, the sources are "
              + "copied into it, as with cp -r. Permissions and modification times are "
              + "copied, but an existing path is opened to more users only with -p. 1 MiB runs of zeros become holes. Names that collide on the local "
              + "disk, such as README and readme, are skipped and listed.")
  public static final class Get extends InOrOut {
    @Parameters(
        arity = "2..*",
        paramLabel = "PATH",
        description = "source paths or patterns in the cluster, then the local target")
    List<String> paths = List.of();

    @Override
    Copier.Direction direction() {
      return Copier.Direction.DOWNLOAD;
    }

    @Override
    void transfer(SandstoreClient client, Copier copier) throws IOException {
      Path to = Location.local(paths.getLast());
      List<String> sources = toRead(client).expand(paths.subList(0, paths.size() - 1));
      checkTarget("copying", paths.size() > 2 || sources.size() > 1, to, Files.isDirectory(to));
      SingleCopy alone =
          (root, title) -> {
            boolean into = Files.isDirectory(to) && !ClusterPaths.name(root).isEmpty();
            Path goal = into ? to.resolve(ClusterPaths.name(root)) : to;
            if (!into && paths.getLast().endsWith("/")) {
              checkSlash(paths.getLast(), copier.statInCluster(root).isDirectory());
            }
            copy(copier, root, goal.toString(), !into, title);
          };
      copyAll(copier, "get", sources, to.toString(), (_, _) -> {}, alone);
    }
  }

  @Command(
      description =
          "If the target is an existing directory, the sources are copied into it. An "
              + "existing file is replaced atomically. Copies share blocks with their source, so "
              + "no data is transferred. Users who cannot read a source, or enter its directories, cannot read the copy. -p copies exact modes and timestamps.")
  public static final class Cp extends Copy {
    @Parameters(
        arity = "2..*",
        paramLabel = "PATH",
        description = "source paths or patterns, then the target")
    List<String> paths = List.of();

    @Option(
        names = {"-r", "-R"},
        description =
            "copy directories recursively; links inside them stay links unless -L is given")
    boolean recursive;

    @Option(names = "-n", description = "do not overwrite existing files")
    boolean noReplace;

    @Override
    Copier.Direction direction() {
      return Copier.Direction.WITHIN;
    }

    @Override
    CopyOptions options() {
      return new CopyOptions(noReplace ? Way.KEEP_EXISTING : Way.REPLACE);
    }

    @Override
    void transfer(SandstoreClient client, Copier copier) throws IOException {
      String goal = absolute(paths.getLast());
      List<String> sources = toRead(client).expand(paths.subList(0, paths.size() - 1));
      boolean into = ClusterFiles.isDirectory(client, goal);
      checkTarget("copying", paths.size() > 2 || sources.size() > 1, goal, into);
      if (!noReplace) {
        requireDistinctNames(client, sources);
      }
      UnaryOperator<String> target =
          source -> into ? ClusterPaths.join(goal, ClusterPaths.name(source)) : goal;
      SourceGroups.Check check =
          (source, stat) -> check(copier, source, stat, target.apply(source));
      SingleCopy alone =
          (source, title) -> {
            FileStat stat = copier.statInCluster(source);
            checkSlash(paths.getLast(), into || stat.isDirectory());
            check.run(source, stat);
            copy(copier, source, target.apply(source), !into, title);
          };
      copyAll(copier, "cp", sources, goal, check, alone);
    }

    private void check(Copier copier, String source, FileStat stat, String goal)
        throws IOException {
      if (stat.isDirectory() && !recursive) {
        throw new PosixException(Errno.EISDIR, source + " is a directory; use -r");
      }
      FileStat existing = goal.equals(source) ? stat : copier.findInCluster(goal).orElse(null);
      if (existing != null && existing.inode() == stat.inode()) {
        throw new PosixException(Errno.EINVAL, source + " and " + goal + " are the same file");
      }
      if (stat.isDirectory() && (goal + "/").startsWith(source.equals("/") ? "/" : source + "/")) {
        throw new PosixException(Errno.EINVAL, "cannot copy " + source + " into itself");
      }
    }
  }
}
