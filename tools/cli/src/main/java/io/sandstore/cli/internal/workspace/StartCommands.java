package io.sandstore.cli.internal.workspace;

import io.sandstore.cli.internal.connection.FileCommand;
import io.sandstore.cli.internal.connection.Seeds;
import io.sandstore.cli.internal.file.QuotaCommands;
import io.sandstore.cli.internal.output.ExitCode;
import io.sandstore.cli.internal.output.Output;
import io.sandstore.cli.internal.serve.ChildCommand;
import io.sandstore.cli.internal.serve.EmbeddedMount;
import io.sandstore.cli.internal.serve.MountJournals;
import io.sandstore.client.SandstoreClient;
import io.sandstore.text.internal.VisibleText;
import io.sandstore.workspaces.QuotaLimits;
import io.sandstore.workspaces.WorkspaceLifecycle.Workspace;
import io.sandstore.workspaces.WorkspaceNames;
import io.sandstore.workspaces.git.VirtualEnvironments;
import java.io.IOException;
import java.nio.file.Path;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.Spec;

/** The commands {@code workspace create} and {@code workspace run}. */
final class StartCommands {

  private static final String QUOTA =
      " By default, the agent may add 10 GiB and 200,000 files to the clone.";

  private StartCommands() {}

  /** Opens a workspace and its credentials, and creates what is missing. */
  abstract static class Start extends FileCommand implements Seeds.Operands {
    @Parameters(
        index = "0",
        paramLabel = "SRC|NAME",
        description = "the absolute path to clone, or the name of an existing workspace")
    String operand = "";

    @Option(
        names = "--name",
        paramLabel = "NAME",
        description = "the workspace, which is reused if it exists (default: a random name)")
    Optional<String> name = Optional.empty();

    @Option(
        names = "--from",
        paramLabel = "REF",
        description = "start a new workspace of a git repository at this branch, tag or commit")
    Optional<String> revision = Optional.empty();

    @Option(
        names = "--guest-certs",
        paramLabel = "DIR",
        description = "a guest certificate for agents, if the CA key is out of reach; needed once")
    Optional<Path> guest = Optional.empty();

    @Mixin final QuotaCommands.LimitOptions limits = new QuotaCommands.LimitOptions();

    @Override
    public List<String> selectingCluster() {
      return List.of(operand);
    }

    AgentAccess open(SandstoreClient client) throws IOException, InterruptedException {
      String path = WorkspaceCommand.resolve(operand);
      // With --name, a workspace can be the source of another.
      Optional<String> existing = name.isEmpty() ? WorkspaceNames.nameAt(path) : Optional.empty();
      String chosen =
          WorkspaceNames.require(
              name.or(() -> existing).orElseGet(() -> WorkspaceNames.generate(path)));
      QuotaLimits given = limits.parse();
      AgentAccess.Issuer issuer = new AgentAccess.Issuer(client, target.where, guest);
      Optional<String> source = existing.isEmpty() ? Optional.of(path) : Optional.empty();
      Workspace workspace =
          LocalWorkspace.service(client).lifecycle().open(chosen, source, revision, given);
      System.err.printf(
          "workspace %s of %s, created %s%n",
          workspace.name(),
          VisibleText.name(workspace.source()),
          workspace.created().truncatedTo(ChronoUnit.SECONDS));
      return issuer.issue(workspace);
    }
  }

  @Command(
      name = "create",
      description =
          "Create a workspace, and print the configuration with which an MCP client edits it."
              + QUOTA)
  static final class Create extends Start {
    @Override
    protected void run(SandstoreClient client) throws IOException, InterruptedException {
      System.out.println(open(client).mcpConfiguration());
    }
  }

  @Command(
      name = "run",
      showEndOfOptionsDelimiterInUsageHelp = true,
      description =
          "Create a workspace unless it exists, mount it, and run a command there with the"
              + " agent's credentials instead of yours. Then unmount it, keep it for review, and"
              + " exit with the command's code. This is not a sandbox: the command can read and"
              + " change all your local files, including your certificates."
              + QUOTA)
  static final class Run extends Start {
    @Parameters(
        index = "1..*",
        arity = "1..*",
        paramLabel = "COMMAND",
        description = "the command and its arguments, after --")
    List<String> command = new ArrayList<>();

    @Option(
        names = "--nfs",
        description = "mount through NFS, as macOS always does; needs root on Linux")
    boolean nfs;

    @Option(names = "--nfs-tcp", description = "like --nfs, as for 'sandstore mount --nfs-tcp'")
    boolean nfsTcp;

    @Spec CommandSpec spec = CommandSpec.create();

    private int status;

    @Override
    public Integer call() throws IOException, InterruptedException {
      ChildCommand.requireSeparator(spec, command);
      int own = super.call();
      return status == 0 ? own : status;
    }

    @Override
    protected void run(SandstoreClient client) throws IOException, InterruptedException {
      AgentAccess access = open(client);
      try (LocalWorkspace local = LocalWorkspace.of(client, access.workspace())) {
        local.lockIfPresent();
        try (var _ =
            EmbeddedMount.start(
                () -> access.connect(target.timeoutSeconds),
                access.workspace(),
                local.mountPoint(),
                nfs,
                nfsTcp)) {
          ProcessBuilder child = new ProcessBuilder(command);
          Path directory = local.mountPoint();
          access.applyTo(child.directory(directory.toFile()).environment());
          child.environment().put("PWD", directory.toString());
          VirtualEnvironments environments = new VirtualEnvironments(client, access.workspace());
          if (!environments.isEmpty()) {
            try (SandstoreClient agent = access.connect(target.timeoutSeconds)) {
              environments.moveTo(agent, directory.toString(), child.environment());
            }
          }
          status = ChildCommand.run(child);
        }
        if (MountJournals.warnAbout(local.mountPoint())) {
          exitCode = ExitCode.IO;
          Output.error(
              "some changes are not in the cluster, so the workspace cannot be merged yet");
        }
      }
      System.err.println("next: " + WorkspaceCommand.suggestion("review", access.workspace()));
    }
  }
}
