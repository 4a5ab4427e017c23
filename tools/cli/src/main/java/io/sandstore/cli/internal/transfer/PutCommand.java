package io.sandstore.cli.internal.transfer;

import io.sandstore.backup.Parallel;
import io.sandstore.cli.internal.connection.ClusterFiles;
import io.sandstore.cli.internal.connection.Location;
import io.sandstore.cli.internal.output.ProgressBar;
import io.sandstore.cli.internal.transfer.TreeTransfer.Plan;
import io.sandstore.client.SandstoreClient;
import io.sandstore.rpc.PosixException;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import picocli.CommandLine.Command;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.Spec;

/** Copies local files and trees, or a stream, into the cluster. */
@Command(
    description =
        "Copy each SOURCE recursively. If TARGET is an existing directory, the sources are copied "
            + "into it, as with cp -r. The data is durable when the command returns. Each file "
            + "is written to a temporary .sandstore-put-* file and then renamed, so it is "
            + "replaced atomically; only SIGKILL or a crash leaves the temporary file behind. "
            + "Permissions and modification times are preserved, 1 MiB runs of zeros become "
            + "holes, and hard links become separate files.")
public final class PutCommand extends CopyCommands.InOrOut {

  private static final String OPERANDS = "SOURCE... TARGET";
  private static final String STANDARD_INPUT = "-";

  /** A listed source, and the path that it gets in the cluster. */
  private record Upload(Path root, Plan plan, String goal) {
    boolean isFile() {
      return plan.directories().isEmpty();
    }
  }

  // With an arity of two, picocli would reject an option between the operands.
  @Parameters(
      arity = "1..*",
      paramLabel = OPERANDS,
      hideParamSyntax = true,
      description =
          "local files or directories, or - for standard input; then a path in the cluster")
  List<String> paths = List.of();

  @Spec CommandSpec spec = CommandSpec.create();

  @Override
  public Integer call() throws IOException, InterruptedException {
    if (paths.size() < 2) {
      throw new ParameterException(spec.commandLine(), "missing operand: expected " + OPERANDS);
    }
    if (sources().size() > 1 && sources().contains(STANDARD_INPUT)) {
      throw new ParameterException(
          spec.commandLine(), "standard input (-) must be the only source");
    }
    return super.call();
  }

  private List<String> sources() {
    return paths.subList(0, paths.size() - 1);
  }

  @Override
  void transfer(SandstoreClient client) throws IOException, InterruptedException {
    TreeTransfer copy = copy(client);
    String to = paths.getLast();
    String directory = absolute(to);
    if (sources().contains(STANDARD_INPUT)) {
      checkSlash(to, false);
      copy.put(System.in, directory);
      return;
    }
    List<Path> roots = sources().stream().map(Location::local).distinct().toList();
    for (Path root : roots) {
      if (!Files.exists(root)) {
        throw new NoSuchFileException(root.toString());
      }
    }
    boolean into = ClusterFiles.isDirectory(client, directory);
    checkTarget("copying", sources(), directory, into);
    List<Upload> uploads = new ArrayList<>();
    List<String> skipped = new ArrayList<>();
    for (Path root : roots) {
      checkSlash(to, into || Files.isDirectory(root));
      Path name = root.toAbsolutePath().normalize().getFileName();
      String goal =
          into && name != null ? ClusterFiles.join(directory, name.toString()) : directory;
      if (Files.isDirectory(root) || Files.isRegularFile(root)) {
        Path real = root.toRealPath(); // A link that is given as a source is followed.
        Plan plan = TreeTransfer.plan(real);
        uploads.add(new Upload(real, plan, goal));
        plan.skipped().forEach(path -> skipped.add(roots.size() > 1 ? root + "/" + path : path));
      } else if (roots.size() > 1) {
        skipped.add(root.toString());
      } else {
        try (InputStream pipe = Files.newInputStream(root)) {
          copy.put(pipe, goal);
        }
        return;
      }
    }
    requireDistinctGoals(uploads);
    upload(copy, uploads);
    requireAll(skipped, List.of());
  }

  /** Rejects sources that would replace each other. Directories merge. */
  private static void requireDistinctGoals(List<Upload> uploads) throws PosixException {
    Map<String, Upload> byGoal = new HashMap<>();
    for (Upload upload : uploads) {
      Upload other = byGoal.putIfAbsent(upload.goal, upload);
      if (other != null && (other.isFile() || upload.isFile())) {
        throw new PosixException(
            Errno.EEXIST,
            "%s and %s have the same name and would replace each other; nothing was changed"
                .formatted(other.root, upload.root));
      }
    }
  }

  /** Copies the single files concurrently and then each tree, with one progress bar for all. */
  private void upload(TreeTransfer copy, List<Upload> uploads)
      throws IOException, InterruptedException {
    long bytes = uploads.stream().mapToLong(upload -> upload.plan.bytes()).sum();
    long files = uploads.stream().mapToLong(upload -> upload.plan.files().size()).sum();
    try (ProgressBar bar = bar("put").of(bytes, files)) {
      Parallel.forEach(
          parallel,
          uploads.stream().filter(Upload::isFile).toList(),
          file -> {
            for (TreeTransfer.Item item : file.plan.files()) {
              copy.putFile(item, file.root, file.goal, bar);
            }
          });
      for (Upload upload : uploads) {
        if (!upload.isFile()) {
          copy.put(upload.plan, upload.root, upload.goal, bar);
        }
      }
      report(bytes, files, bar);
    }
  }
}
