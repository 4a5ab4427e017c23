package io.sandstore.cli.internal.transfer;

import io.sandstore.cli.internal.connection.Location;
import io.sandstore.client.FileStat;
import io.sandstore.client.SandstoreClient;
import io.sandstore.rpc.PosixException;
import io.sandstore.tree.internal.ClusterPaths;
import io.sandstore.trees.copy.Copier;
import io.sandstore.trees.copy.CopyPlan;
import io.sandstore.trees.copy.Entries;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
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
            + "gets its name only when it is complete, so it is replaced atomically. "
            + "Permissions and modification times are copied, but an existing path is opened to more users only with -p. 1 MiB runs of zeros become "
            + "holes, and hard links become separate files.")
public final class PutCommand extends CopyCommands.InOrOut {

  private static final String OPERANDS = "SOURCE... TARGET";
  private static final String STANDARD_INPUT = "-";

  /** A source, and the path that it gets in the cluster. */
  private record Upload(Path root, boolean isFile, String goal) {}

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
  Copier.Direction direction() {
    return Copier.Direction.UPLOAD;
  }

  @Override
  void transfer(SandstoreClient client, Copier copier) throws IOException {
    String to = paths.getLast();
    String directory = absolute(to);
    if (sources().contains(STANDARD_INPUT)) {
      checkSlash(to, false);
      copier.upload(System.in, directory);
      return;
    }
    List<Path> roots = new ArrayList<>();
    for (Path root : sources().stream().map(Location::local).distinct().toList()) {
      if (failures.attempt(root.toString(), () -> Files.getLastModifiedTime(root))) {
        roots.add(root);
      }
    }
    if (!roots.isEmpty()) {
      // The first source is scanned while the client connects.
      try (Entries scan = copier.scan(resolved(roots.getFirst()).toString())) {
        upload(copier, roots, scan);
      }
    }
  }

  /** A link that is given as a source is followed once. That of a pipe has no real path. */
  private static Path resolved(Path root) throws IOException {
    return isCopyable(root) ? root.toRealPath() : root;
  }

  private static boolean isCopyable(Path root) {
    return Files.isDirectory(root) || Files.isRegularFile(root);
  }

  private void upload(Copier copier, List<Path> roots, Entries firstScan) throws IOException {
    String to = paths.getLast();
    String directory = absolute(to);
    boolean into = copier.findInCluster(directory).filter(FileStat::isDirectory).isPresent();
    checkTarget("copying", sources().size() > 1, directory, into);
    List<Upload> uploads = new ArrayList<>();
    for (Path root : roots) {
      checkSlash(to, into || Files.isDirectory(root));
      Path name = root.toAbsolutePath().normalize().getFileName();
      String goal =
          into && name != null ? ClusterPaths.join(directory, name.toString()) : directory;
      if (roots.size() > 1 || isCopyable(root)) {
        uploads.add(new Upload(resolved(root), !Files.isDirectory(root), goal));
      } else {
        try (InputStream pipe = Files.newInputStream(root)) {
          copier.upload(pipe, goal);
        }
        return;
      }
    }
    requireDistinctGoals(uploads);
    try (CopyPlan plan = new CopyPlan()) {
      Upload first = uploads.getFirst();
      String from = first.root.toString();
      failures.attempt(from, () -> copier.plan(plan, firstScan, from, first.goal, !into));
      for (Upload upload : uploads.subList(1, uploads.size())) {
        String next = upload.root.toString();
        failures.attempt(next, () -> copier.plan(plan, next, upload.goal, !into));
      }
      show("put", plan, () -> copier.run(plan));
    }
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
}
