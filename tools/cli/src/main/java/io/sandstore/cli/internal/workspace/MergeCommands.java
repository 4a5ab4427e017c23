package io.sandstore.cli.internal.workspace;

import static io.sandstore.cli.internal.workspace.WorkspaceCommand.suggestion;

import io.sandstore.cli.internal.connection.Location;
import io.sandstore.cli.internal.output.ExitCode;
import io.sandstore.cli.internal.output.Output;
import io.sandstore.cli.internal.output.StandardOutput;
import io.sandstore.cli.internal.serve.MountJournals;
import io.sandstore.cli.internal.transfer.UndoSnapshots;
import io.sandstore.client.MergeOptions;
import io.sandstore.client.MergePlan;
import io.sandstore.client.Resolution;
import io.sandstore.client.SandstoreClient;
import io.sandstore.client.Undo;
import io.sandstore.client.internal.merge.Landed;
import io.sandstore.rpc.PosixException;
import io.sandstore.text.internal.Text;
import io.sandstore.text.internal.VisibleText;
import io.sandstore.tree.internal.ClusterPaths;
import io.sandstore.trees.ClusterFiles;
import io.sandstore.wire.Errno;
import io.sandstore.workspaces.ReviewPrinter;
import io.sandstore.workspaces.ReviewRecord;
import io.sandstore.workspaces.WorkspaceLifecycle;
import io.sandstore.workspaces.WorkspaceService;
import io.sandstore.workspaces.git.GitWorkspace;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/** The commands {@code workspace update}, {@code workspace review} and {@code workspace merge}. */
final class MergeCommands {

  /** The size of a file that is shown or edited as a whole. */
  static final int FILE_BYTES_MAX = 16 << 20;

  private MergeCommands() {}

  /** A command that needs all of a workspace's changes in the cluster. */
  abstract static class Committed extends WorkspaceCommand.OnWorkspace {

    /** Commits what a killed command has left in its journal, as the agent. */
    void recover(SandstoreClient client, LocalWorkspace local)
        throws IOException, InterruptedException {
      if (local.hasPending()) {
        Path certificates = local.certificates(client.stat(path()).uid());
        AgentAccess agent = new AgentAccess(target.seeds(), certificates, path());
        MountJournals.recover(local.mountPoint(), () -> agent.connect(target.timeoutSeconds));
      }
      MountJournals.warnAbout(local.mountPoint());
    }

    /** Fails while a command runs in the workspace. */
    void recover(SandstoreClient client) throws IOException, InterruptedException {
      try (LocalWorkspace local = LocalWorkspace.of(client, path())) {
        local.lockIfPresent();
        recover(client, local);
      }
    }
  }

  @Command(
      name = "update",
      description =
          "Bring the new commits of the source's current branch into a workspace, as source/BRANCH,"
              + " and merge them unless they conflict.")
  static final class Update extends Committed {
    @Override
    protected void run(SandstoreClient client) throws IOException, InterruptedException {
      if (ClusterFiles.find(client, path(), false).isEmpty()) {
        throw WorkspaceLifecycle.missing(workspace);
      }
      recover(client);
      GitWorkspace.Update update = LocalWorkspace.service(client).update(path());
      String reference = VisibleText.name(update.reference());
      if (update.obstacles().isEmpty()) {
        System.out.printf("merged %d commit(s) of %s%n", update.commits(), reference);
        return;
      }
      exitCode = ExitCode.REFUSED;
      Output.error(
          "the workspace has %s now, but its files are unchanged, because of:"
              .formatted(reference));
      update.obstacles().forEach(MergeCommands::printConflict);
      System.err.println(
          "let the agent commit its work and run: git merge " + Text.shellWord(reference));
    }
  }

  private static void printConflict(String path, String reason) {
    System.err.printf("  %s: %s%n", VisibleText.name(path), VisibleText.line(reason));
  }

  /** A command that plans a merge. */
  abstract static class Planning extends Committed {

    @Option(
        names = "--with-ignored",
        description = "let the changes to files that git ignores land too")
    boolean withIgnored;

    String again(String verb) {
      return suggestion(verb, path()) + (withIgnored ? " --with-ignored" : "");
    }

    void explainConflicts() {
      System.err.printf(
          """
          Resolve each conflict with an option of '%s':
            --ours PATH         keep the source's version
            --theirs PATH       take the workspace's version
            --edited PATH FILE  take a local file; for a start, run '%s --show PATH > FILE'
          """,
          again("merge"), again("review"));
    }
  }

  @Command(
      name = "review",
      description =
          "Show everything that merging a workspace would change in its source, and record that"
              + " version for 'workspace merge'.")
  static final class Review extends Planning {
    @Option(names = "--json", description = "print a JSON object, without the contents")
    boolean json;

    @Option(names = "--no-patch", description = "list the changes without their contents")
    boolean noPatch;

    @Option(
        names = "--show",
        paramLabel = "PATH",
        description = "only print this file as it would land, with markers around conflicts")
    Optional<String> show = Optional.empty();

    @Override
    protected void run(SandstoreClient client) throws IOException, InterruptedException {
      if (show.isPresent() && (json || noPatch)) {
        throw new IllegalArgumentException("--show cannot be combined with --json or --no-patch");
      }
      if (ClusterFiles.find(client, path(), false).isEmpty()) {
        throw WorkspaceLifecycle.missing(workspace);
      }
      try (LocalWorkspace local = LocalWorkspace.of(client, path())) {
        if (!local.exists() || local.tryLock()) {
          recover(client, local);
        } else {
          Output.warn("a command is still running in the workspace");
        }
      }
      MergePlan plan =
          LocalWorkspace.service(client).plan(path(), new MergeOptions(withIgnored, Map.of()));
      if (show.isPresent()) {
        printFile(plan, show.get());
        return;
      }
      if (json) {
        Output.json(ReviewPrinter.json(plan));
      } else {
        ReviewPrinter.print(plan, System.out, !noPatch);
      }
      if (!System.out.checkError()) { // Otherwise the reviewer has not seen all of it.
        record(client, plan);
      }
    }

    private void record(SandstoreClient client, MergePlan plan) throws IOException {
      boolean recorded = new ReviewRecord(client, path()).write(plan.version(), withIgnored);
      if (!json) {
        String version = recorded ? "" : " --if-version " + plan.version();
        System.err.println("next: " + again("merge") + version);
        if (!plan.conflicts().isEmpty()) {
          explainConflicts();
        }
      }
    }

    private static void printFile(MergePlan plan, String path) throws IOException {
      PosixException absent =
          new PosixException(
              Errno.ENOENT, "the merge writes no file " + path + "; give a path of the review");
      MergePlan.Change change =
          plan.changes().stream()
              .filter(each -> each.path().equals(path))
              .findFirst()
              .orElseThrow(() -> absent);
      byte[] bytes =
          plan.read(change, MergePlan.Side.RESULT, FILE_BYTES_MAX).orElseThrow(() -> absent);
      if (StandardOutput.mayBeTerminal()) {
        bytes = VisibleText.text(bytes).getBytes(StandardCharsets.UTF_8);
      }
      System.out.write(bytes, 0, bytes.length);
    }
  }

  @Command(
      name = "merge",
      description =
          "Apply exactly what your last review showed, atomically, and remove the workspace with"
              + " its user, credentials and quota. In a repository, this is a git merge of the branch workspace/NAME into the current branch."
              + " Repeat it after an interruption.")
  static final class Merge extends Planning {
    @Option(
        names = "--if-version",
        paramLabel = "VERSION",
        description = "the version that must land (default: that of your last review)")
    Optional<String> version = Optional.empty();

    @Option(
        names = "--ours",
        paramLabel = "PATH",
        description = "resolve a conflict with the source's version; repeatable")
    List<String> ours = new ArrayList<>();

    @Option(
        names = "--theirs",
        paramLabel = "PATH",
        description = "resolve a conflict with the workspace's version; repeatable")
    List<String> theirs = new ArrayList<>();

    @Option(
        names = "--edited",
        arity = "2",
        paramLabel = "PATH FILE",
        hideParamSyntax = true,
        description = "resolve a conflict with a local file of up to 16 MiB; repeatable")
    List<String> edited = new ArrayList<>();

    @Option(
        names = "--branch",
        description = "only create the branch workspace/NAME in the source, and keep the workspace")
    boolean onlyBranch;

    @Mixin final UndoSnapshots undo = new UndoSnapshots();

    @Override
    protected boolean isDestructive() {
      return true;
    }

    @Override
    protected void run(SandstoreClient client) throws IOException, InterruptedException {
      Map<String, Resolution> resolutions = resolutions();
      if (onlyBranch && (withIgnored || !resolutions.isEmpty())) {
        throw new IllegalArgumentException(
            "--branch lands no files, so it takes no --with-ignored and no resolution");
      }
      if (version.filter(given -> !given.matches("[0-9a-f]{32}")).isPresent()) {
        throw new IllegalArgumentException(
            "--if-version must be the 32 hexadecimal digits that a review prints");
      }
      if (ClusterFiles.find(client, path(), false).isEmpty()) {
        finishRemoval(client);
        return;
      }
      recover(client);
      String reviewed = version.isPresent() ? version.get() : lastReview(client);
      WorkspaceService service = LocalWorkspace.service(client);
      service.withPlan(
          path(),
          new MergeOptions(withIgnored, resolutions),
          plan -> land(service, plan, reviewed));
    }

    private void land(WorkspaceService service, MergePlan plan, String reviewed)
        throws IOException {
      if (!plan.version().equals(reviewed)) {
        throw needsReview("what would land has changed since version " + reviewed);
      }
      if (onlyBranch) {
        service.deliverBranches(plan);
        printBranches(plan);
        System.err.println("the workspace stays until you run: " + suggestion("discard", path()));
      } else if (plan.conflicts().isEmpty()) {
        report(plan, service.merge(plan, 0, undo.mode()));
      } else {
        reportConflicts(plan);
      }
    }

    /** Completes a merge that was interrupted after it had landed. */
    private void finishRemoval(SandstoreClient client) throws IOException {
      if (!LocalWorkspace.service(client).lifecycle().cleanUp(path())) {
        throw WorkspaceLifecycle.missing(workspace);
      }
      System.out.println(
          VisibleText.name(path()) + " was already merged or discarded; removed what it had left");
    }

    private String lastReview(SandstoreClient client) throws IOException {
      ReviewRecord record = new ReviewRecord(client, path());
      if (!record.isAvailable()) {
        throw needsReview(
            "only an admin's review is recorded, so pass --if-version with the version of yours");
      }
      ReviewRecord.Review review =
          record.read().orElseThrow(() -> needsReview("it has not been reviewed"));
      if (!review.reviewer().equals(ReviewRecord.reviewer())) {
        throw needsReview("its last review was by " + review.reviewer());
      }
      if (review.withIgnored() != withIgnored) {
        throw needsReview(
            "its last review was %s --with-ignored".formatted(withIgnored ? "without" : "with"));
      }
      return review.version();
    }

    private PosixException needsReview(String reason) {
      return new PosixException(
          Errno.ESTALE, "cannot merge %s: %s; run '%s'".formatted(path(), reason, again("review")));
    }

    private Map<String, Resolution> resolutions() throws IOException {
      Map<String, Resolution> all = new HashMap<>();
      ours.forEach(path -> add(all, path, Resolution.source()));
      theirs.forEach(path -> add(all, path, Resolution.workspace()));
      for (int i = 0; i < edited.size(); i += 2) {
        add(all, edited.get(i), Resolution.edited(read(edited.get(i + 1))));
      }
      return all;
    }

    private static void add(Map<String, Resolution> all, String path, Resolution resolution) {
      if (all.put(path, resolution) != null) {
        throw new IllegalArgumentException(
            path + " is resolved twice: give it to one of --ours, --theirs and --edited");
      }
    }

    private static byte[] read(String file) throws IOException {
      try (InputStream in = Files.newInputStream(Location.local(file))) {
        byte[] bytes = in.readNBytes(FILE_BYTES_MAX + 1);
        if (bytes.length > FILE_BYTES_MAX) {
          throw new IllegalArgumentException(
              "--edited: %s is larger than %s; put it into the workspace, review again, and use --theirs"
                  .formatted(file, Text.bytes(FILE_BYTES_MAX)));
        }
        return bytes;
      }
    }

    private void reportConflicts(MergePlan plan) {
      exitCode = ExitCode.REFUSED;
      Output.error("nothing was merged, because these paths conflict:");
      plan.conflicts()
          .forEach(change -> printConflict(change.path(), change.conflict().orElse("")));
      explainConflicts();
    }

    private static void printBranches(MergePlan plan) {
      for (MergePlan.Branch branch : plan.branches()) {
        System.out.printf(
            "branch %s in %s%n",
            VisibleText.name(branch.name()),
            VisibleText.name(ClusterPaths.join(plan.source(), branch.repository())));
      }
    }

    private static void report(MergePlan plan, Landed merged) {
      System.out.printf(
          "merged %s into %s%n",
          VisibleText.name(plan.workspace()), VisibleText.name(plan.source()));
      printBranches(plan);
      merged
          .snapshot()
          .ifPresentOrElse(
              snapshot ->
                  System.out.printf(
                      "to undo this within 7 days (later changes go into another snapshot): %s%n",
                      VisibleText.line(Undo.restoreCommand(plan.source(), snapshot))),
              () -> Output.warn("no snapshot of the source was taken to undo this merge"));
      merged
          .workspace()
          .map(back -> VisibleText.line(back.command()))
          .ifPresent(
              command ->
                  System.out.println(
                      "to get the workspace back, with what did not land: " + command));
    }
  }
}
