package io.sandstore.cli.internal.transfer;

import io.sandstore.cli.internal.connection.ClusterFiles;
import io.sandstore.cli.internal.connection.Location;
import io.sandstore.cli.internal.connection.Patterns;
import io.sandstore.cli.internal.output.NotCopiedException;
import io.sandstore.cli.internal.output.Output;
import io.sandstore.cli.internal.output.ProgressBar;
import io.sandstore.cli.internal.transfer.TreeTransfer.Plan;
import io.sandstore.cli.internal.transfer.TreeTransfer.Way;
import io.sandstore.client.FileStat;
import io.sandstore.client.SandstoreClient;
import io.sandstore.rpc.PosixException;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** Copies of files and trees. */
public final class CopyCommands {

  private CopyCommands() {}

  /** What all copies have. */
  abstract static class Copy extends TransferCommand {

    @Option(
        names = "-p",
        description =
            "also preserve owners, setuid and setgid bits and access times, including "
                + "those of symbolic links")
    boolean keep;

    @Option(names = "--json", description = "print bytes, files and seconds as JSON at the end")
    boolean json;

    final TemporaryFiles temporaries = new TemporaryFiles();

    abstract void transfer(SandstoreClient client) throws IOException, InterruptedException;

    @Override
    protected final void run(SandstoreClient client) throws IOException, InterruptedException {
      checkParallel();
      temporaries.removeOnSignalDuring(() -> transfer(client));
    }

    ProgressBar bar(String title, Plan plan) {
      return bar(title).of(plan.bytes(), plan.files().size());
    }

    /** On a terminal, numbers the bars of several sources, so that none looks like a restart. */
    static String title(String command, int index, List<String> sources) {
      return sources.size() > 1 && Output.isTerminal()
          ? command + " " + (index + 1) + "/" + sources.size()
          : command;
    }

    /** What cannot be copied is said, once everything else was. */
    static void requireAll(List<String> special, List<String> collisions)
        throws NotCopiedException {
      List<String> reasons = new ArrayList<>();
      if (!special.isEmpty()) {
        reasons.add("not a regular file, directory or symbolic link");
      }
      if (!collisions.isEmpty()) {
        reasons.add("the target disk cannot hold both names");
      }
      if (!reasons.isEmpty()) {
        throw new NotCopiedException(
            String.join(", ", Stream.concat(special.stream(), collisions.stream()).toList()),
            "skipped: " + String.join(", or ", reasons) + "; everything else was copied");
      }
    }

    void report(Plan plan, ProgressBar bar) throws IOException {
      report(plan.bytes(), plan.files().size(), bar);
    }

    void report(long bytes, long files, ProgressBar bar) throws IOException {
      if (json) {
        Output.json(Map.of("bytes", bytes, "files", files, "seconds", bar.seconds()));
      }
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

    TreeTransfer copy(SandstoreClient client) {
      if (resume && inPlace) {
        throw new IllegalArgumentException("--resume and --in-place cannot be combined");
      }
      Way way = resume ? Way.RESUME : inPlace ? Way.IN_PLACE : Way.REPLACE;
      return new TreeTransfer(client, parallel, way, keep, temporaries);
    }
  }

  @Command(
      description =
          "Copy recursively. If the target is an existing directory, the sources are "
              + "copied into it, as with cp -r. Permissions and modification times are "
              + "preserved, and 1 MiB runs of zeros become holes. Names that collide on the local "
              + "disk, such as README and readme, are skipped and listed.")
  public static final class Get extends InOrOut {
    @Parameters(
        arity = "2..*",
        paramLabel = "PATH",
        description = "source paths or patterns in the cluster, then the local target")
    List<String> paths = List.of();

    @Override
    void transfer(SandstoreClient client) throws IOException, InterruptedException {
      TreeTransfer copy = copy(client);
      Path to = Location.local(paths.getLast());
      List<String> sources = Patterns.expand(client, paths.subList(0, paths.size() - 1));
      checkTarget("copying", sources, to, Files.isDirectory(to));
      NameCollisions collisions = new NameCollisions();
      List<String> special = new ArrayList<>();
      for (int i = 0; i < sources.size(); i++) {
        String root = sources.get(i);
        Plan plan = copy.plan(root);
        boolean into = Files.isDirectory(to) && !ClusterFiles.name(root).isEmpty();
        Path goal = into ? to.resolve(ClusterFiles.name(root)) : to;
        checkSlash(paths.getLast(), into || !plan.directories().isEmpty());
        plan = collisions.without(plan, root, goal, !into);
        try (ProgressBar bar = bar(title("get", i, sources), plan)) {
          copy.get(plan, root, goal, bar);
          report(plan, bar);
        }
        special.addAll(plan.skipped());
      }
      requireAll(special, collisions.skipped());
    }
  }

  @Command(
      description =
          "If the target is an existing directory, the sources are copied into it. An "
              + "existing file is replaced atomically. Copies share blocks with their source, so "
              + "no data is transferred. -p also preserves permissions and timestamps.")
  public static final class Cp extends Copy {
    @Parameters(
        arity = "2..*",
        paramLabel = "PATH",
        description = "source paths or patterns, then the target")
    List<String> paths = List.of();

    @Option(
        names = {"-r", "-R"},
        description = "copy directories recursively, without following symbolic links inside them")
    boolean recursive;

    @Option(names = "-n", description = "do not overwrite existing files")
    boolean noReplace;

    @Override
    void transfer(SandstoreClient client) throws IOException, InterruptedException {
      TreeTransfer copy = new TreeTransfer(client, parallel, Way.REPLACE, keep, temporaries);
      String goal = absolute(paths.getLast());
      List<String> sources = Patterns.expand(client, paths.subList(0, paths.size() - 1));
      boolean into = ClusterFiles.isDirectory(client, goal);
      checkTarget("copying", sources, goal, into);
      if (!noReplace) {
        requireDistinctNames(client, sources);
      }
      for (int i = 0; i < sources.size(); i++) {
        String source = sources.get(i);
        checkSlash(paths.getLast(), into || client.stat(source).isDirectory());
        String path = into ? ClusterFiles.join(goal, ClusterFiles.name(source)) : goal;
        copy(client, copy, source, path, title("cp", i, sources));
      }
    }

    private void copy(
        SandstoreClient client, TreeTransfer copy, String source, String goal, String title)
        throws IOException, InterruptedException {
      FileStat stat = client.stat(source);
      if (stat.isDirectory() && !recursive) {
        throw new PosixException(Errno.EISDIR, source + " is a directory; use -r");
      }
      FileStat existing =
          goal.equals(source) ? stat : ClusterFiles.find(client, goal, true).orElse(null);
      if (existing != null && existing.inode() == stat.inode()) {
        throw new PosixException(Errno.EINVAL, source + " and " + goal + " are the same file");
      }
      if (stat.isDirectory() && (goal + "/").startsWith(source.equals("/") ? "/" : source + "/")) {
        throw new PosixException(Errno.EINVAL, "cannot copy " + source + " into itself");
      }
      Plan plan = copy.plan(source);
      try (ProgressBar bar = bar(title, plan)) {
        copy.copy(plan, source, goal, noReplace, bar);
        report(plan, bar);
      }
      requireAll(plan.skipped(), List.of());
    }
  }
}
