package io.sandstore.cli;

import io.sandstore.cli.internal.admin.AccountCommands;
import io.sandstore.cli.internal.admin.CertsCommand;
import io.sandstore.cli.internal.admin.ClaimsCommand;
import io.sandstore.cli.internal.admin.ContextCommands;
import io.sandstore.cli.internal.admin.DiskCommand;
import io.sandstore.cli.internal.admin.FinalizeUpgradeCommand;
import io.sandstore.cli.internal.admin.NodeCommand;
import io.sandstore.cli.internal.admin.PrepareCommand;
import io.sandstore.cli.internal.admin.ProfileCommand;
import io.sandstore.cli.internal.admin.RecoverCommand;
import io.sandstore.cli.internal.admin.ShareCommand;
import io.sandstore.cli.internal.admin.StatusCommand;
import io.sandstore.cli.internal.bench.BenchCommand;
import io.sandstore.cli.internal.bench.MachineCommand;
import io.sandstore.cli.internal.bench.RatiosCommand;
import io.sandstore.cli.internal.bench.SmokeCommand;
import io.sandstore.cli.internal.console.UiCommand;
import io.sandstore.cli.internal.file.AttributeCommands;
import io.sandstore.cli.internal.file.FileCommands;
import io.sandstore.cli.internal.file.FsckCommand;
import io.sandstore.cli.internal.file.HistoryCommand;
import io.sandstore.cli.internal.file.InfoCommand;
import io.sandstore.cli.internal.file.MakeCommands;
import io.sandstore.cli.internal.file.QuotaCommands;
import io.sandstore.cli.internal.file.ReadCommands;
import io.sandstore.cli.internal.file.SnapshotCommands;
import io.sandstore.cli.internal.file.UndeleteCommand;
import io.sandstore.cli.internal.file.WalkCommands;
import io.sandstore.cli.internal.file.WatchCommand;
import io.sandstore.cli.internal.local.ClusterCommand;
import io.sandstore.cli.internal.local.DemoCommand;
import io.sandstore.cli.internal.local.FailoverCommand;
import io.sandstore.cli.internal.local.ProfileChangeCommand;
import io.sandstore.cli.internal.manifest.ManifestsCommand;
import io.sandstore.cli.internal.serve.CsiCommand;
import io.sandstore.cli.internal.serve.McpCommand;
import io.sandstore.cli.internal.serve.MountCommand;
import io.sandstore.cli.internal.serve.S3Command;
import io.sandstore.cli.internal.serve.UmountCommand;
import io.sandstore.cli.internal.top.TopCommand;
import io.sandstore.cli.internal.transfer.BackupCommand;
import io.sandstore.cli.internal.transfer.CopyCommands;
import io.sandstore.cli.internal.transfer.ImportCommands;
import io.sandstore.cli.internal.transfer.ModelCommands;
import io.sandstore.cli.internal.transfer.PutCommand;
import io.sandstore.cli.internal.transfer.RestoreCommand;
import io.sandstore.cli.internal.transfer.SyncCommand;
import io.sandstore.cli.internal.workspace.CloneCommands;
import io.sandstore.cli.internal.workspace.WorkspaceCommand;
import java.util.ArrayList;
import java.util.List;
import picocli.CommandLine;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Model.OptionSpec;
import picocli.CommandLine.Model.UsageMessageSpec;

/**
 * All commands: the name, the line that the list shows, and an example. What a command is made of
 * is loaded when it is called, not for the list.
 */
final class Commands {

  /**
   * @param summary one line
   * @param examples at least one; each is a whole command line
   */
  record Entry(String name, String summary, List<String> examples) {
    Entry(String name, String summary, String... examples) {
      this(name, summary, List.of(examples));
    }
  }

  /** Commands with a common purpose, listed under one heading of the help. */
  record Group(String title, List<Entry> entries) {
    Group(String title, Entry... entries) {
      this(title, List.of(entries));
    }
  }

  private Commands() {}

  static final List<Group> GROUPS =
      List.of(
          new Group(
              "Run a cluster",
              new Entry(
                  "demo",
                  "Start three nodes, copy files, kill the primary, clean up.",
                  "sandstore demo"),
              new Entry(
                  "cluster",
                  "Start, resize or stop a local cluster.",
                  "sandstore cluster up",
                  "sandstore cluster up --nodes 5"),
              new Entry(
                  "prepare",
                  "Write configuration and certificates for several machines.",
                  "sandstore prepare prod node1,node2,node3"),
              new Entry(
                  "context",
                  "Name clusters, and choose the one that commands use.",
                  "sandstore context add prod --target node1,node2 --certs prod/admin",
                  "sandstore context add --kubernetes --namespace storage",
                  "sandstore context use prod"),
              new Entry(
                  "node",
                  "Run a node, or add, drain, remove and replace nodes.",
                  "sandstore node --config prod/node1/node.env",
                  "sandstore node --variables",
                  "sandstore node settings --changed",
                  "sandstore node add prod node4",
                  "sandstore node remove node2"),
              new Entry(
                  "disk",
                  "List, add and drain the disks of nodes.",
                  "sandstore disk list",
                  "sandstore disk add node1 hdd=/mnt/hdd2",
                  "sandstore disk drain node1 /mnt/hdd1"),
              new Entry(
                  "status", "Show the cluster's health and its nodes.", "sandstore status --watch"),
              new Entry(
                  "top",
                  "Show live where the time of a cluster or a mount goes.",
                  "sandstore top",
                  "sandstore top /mnt/sandstore"),
              new Entry(
                  "fsck",
                  "Check metadata and replicas, and list damaged files.",
                  "sandstore fsck",
                  "sandstore fsck --read --json /data"),
              new Entry(
                  "finalize",
                  "Finish an upgrade now: enable new features, give up rollback.",
                  "sandstore finalize"),
              new Entry(
                  "df", "Show capacity, free space, and file and block counts.", "sandstore df"),
              new Entry(
                  "profile",
                  "List, check and compare profiles, or convert a running cluster.",
                  "sandstore profile explain raft ../mine.conf",
                  "sandstore profile check mine.conf",
                  "sandstore profile change large")),
          new Group(
              "Transfer files",
              new Entry(
                  "put",
                  "Copy files and directories into the cluster.",
                  "sandstore put ~/Pictures /pictures",
                  "sandstore put a.jpg b.jpg /pictures",
                  "tar c . | sandstore put - /backup.tar"),
              new Entry(
                  "get",
                  "Copy files and directories out of the cluster.",
                  "sandstore get /pictures /tmp/back",
                  "sandstore get --resume /backup.tar ."),
              new Entry(
                  "sync",
                  "Synchronize a directory to or from the cluster, one way.",
                  "sandstore sync ~/Pictures sand:/pictures",
                  "sandstore sync --delete --dry-run sand:/pictures /tmp/back"),
              new Entry(
                  "model",
                  "Publish, list, tag and delete versions of models and data sets.",
                  "sandstore model publish ./out acme/tiny --tag v1",
                  "sandstore model publish sand:/corpus datasets/acme/news",
                  "sandstore model list acme/tiny")),
          new Group(
              "Serve files",
              new Entry(
                  "mount",
                  "Mount the cluster on a local directory.",
                  "sandstore mount /mnt/sand --target host:9070",
                  "sandstore mount --allow-other /mnt/sand"),
              new Entry("umount", "Unmount a mounted cluster.", "sandstore umount /mnt/sand"),
              new Entry(
                  "csi",
                  "Run the CSI driver that gives Kubernetes pods volumes.",
                  "sandstore csi /run/csi/csi.sock --target host:9070"),
              new Entry(
                  "s3",
                  "Run an S3 gateway that serves directories as buckets.",
                  "sandstore s3 --keys ~/.s3-keys",
                  "sandstore s3 --keys keys --listen 0.0.0.0:9000 --root /buckets",
                  "sandstore s3 --cache-dir /nvme/cache -- python train.py"),
              new Entry(
                  "mcp",
                  "Run a Model Context Protocol server for an AI agent.",
                  "sandstore mcp --certs certs/agent --root /agents/a --allow-write",
                  "sandstore mcp --certs certs/agent --http 9100 --token-file mcp.token"),
              new Entry(
                  "ui",
                  "Open the web console: health, files, snapshots, workspaces and users.",
                  "sandstore ui",
                  "sandstore ui --port 9200 --no-open --keys ~/.s3-keys")),
          new Group(
              "Read and search files",
              new Entry(
                  "ls",
                  "List directories.",
                  "sandstore ls -lah /pictures",
                  "sandstore ls '/pictures/2024-*/*.jpg'"),
              new Entry("stat", "Show file attributes.", "sandstore stat --json /pictures"),
              new Entry(
                  "info",
                  "Show a file's blocks and nodes, quotas, grants and snapshots.",
                  "sandstore info /pictures/cat.jpg"),
              new Entry("cat", "Write files to standard output.", "sandstore cat /notes | less"),
              new Entry("head", "Print the first lines of files.", "sandstore head -n 3 /log"),
              new Entry(
                  "tail",
                  "Print the last lines of files, or follow a file with -f.",
                  "sandstore tail -n 100 /log",
                  "sandstore tail -f /log"),
              new Entry(
                  "find",
                  "Find files by name, type, size and time.",
                  "sandstore find /logs -name '*.gz' -mtime +30 -delete",
                  "sandstore find / -type f -size +1G"),
              new Entry("du", "Show the total file size of directories.", "sandstore du -h -d 1 /"),
              new Entry(
                  "watch",
                  "Print changes to a directory as they happen.",
                  "sandstore watch -r /inbox",
                  "sandstore watch --json --after 4711.1 /inbox")),
          new Group(
              "Snapshots, workspaces and quotas",
              new Entry(
                  "workspace",
                  "Run an agent in its own clone, then review and merge its work.",
                  "sandstore workspace run /repo --name fix -- make test",
                  "sandstore workspace review fix",
                  "sandstore workspace merge fix"),
              new Entry(
                  "snapshot",
                  "Create, list, restore, delete and schedule snapshots.",
                  "sandstore snapshot create /data monday --ttl 7d",
                  "sandstore snapshot restore /data monday",
                  "sandstore snapshot schedule /data --every 5m --keep 2h"),
              new Entry(
                  "history",
                  "List the versions of a path that snapshots have.",
                  "sandstore history /data/notes"),
              new Entry(
                  "undelete",
                  "Restore deleted or overwritten files from a snapshot.",
                  "sandstore undelete /data/notes",
                  "sandstore undelete /data/notes --at 2026-05-01T12:30 --to /data/old-notes"),
              new Entry(
                  "clone",
                  "Create a writable copy of a directory without copying data.",
                  "sandstore clone /repo /clones/fix --owner agent --max-bytes 1GiB"),
              new Entry(
                  "diff",
                  "List the paths that differ between two directories.",
                  "sandstore diff /clones/fix",
                  "sandstore diff --json /data/.snapshots/monday /data"),
              new Entry(
                  "promote",
                  "Apply the changes in a clone to its source.",
                  "sandstore promote /clones/fix"),
              new Entry("discard", "Remove a clone.", "sandstore discard /clones/fix"),
              new Entry(
                  "quota",
                  "Limit the bytes and files of a directory or a user.",
                  "sandstore quota set /data --max-bytes 10GiB",
                  "sandstore quota set --user ann --max-files 100000")),
          new Group(
              "Change files",
              new Entry(
                  "cp", "Copy files within the cluster.", "sandstore cp -r -p /pictures /copy"),
              new Entry("mv", "Move or rename files atomically.", "sandstore mv /draft /final"),
              new Entry(
                  "rm",
                  "Remove files, or directories with -r.",
                  "sandstore rm -r /pictures/old",
                  "sandstore rm '/logs/*.gz'"),
              new Entry("mkdir", "Create directories.", "sandstore mkdir -p /a/b/c"),
              new Entry(
                  "mktemp",
                  "Create a file or directory with a unique name.",
                  "sandstore mktemp -d /tmp/job.XXXXXX"),
              new Entry(
                  "ln",
                  "Create hard or symbolic links.",
                  "sandstore ln -s ../shared/config /app/config"),
              new Entry(
                  "touch",
                  "Set file timestamps, creating missing files.",
                  "sandstore touch -d 2024-05-01 /stamp"),
              new Entry(
                  "chmod",
                  "Change file permissions.",
                  "sandstore chmod -R u=rwX,go=rX /site",
                  "sandstore chmod 2775 /team"),
              new Entry(
                  "chown",
                  "Change the owner and group of files.",
                  "sandstore chown -R ann:lab /home/ann",
                  "sandstore chown 1000:100 /notes"),
              new Entry(
                  "truncate",
                  "Shrink a file or extend it with zeros.",
                  "sandstore truncate -s 0 /log")),
          new Group(
              "Back up and recover",
              new Entry(
                  "backup",
                  "Write a point-in-time backup to a directory or S3 bucket.",
                  "sandstore backup / /mnt/disk/backups",
                  "sandstore backup --check /mnt/disk/backups"),
              new Entry(
                  "restore",
                  "Restore a backup into a cluster.",
                  "sandstore restore /mnt/disk/backups /back"),
              new Entry(
                  "import",
                  "Copy from another S3 store, or a model from a Hugging Face hub.",
                  "sandstore import s3://datasets/imagenet /imagenet",
                  "sandstore import s3://models/llama.gguf /models",
                  "sandstore import hf://acme/tiny@v1"),
              new Entry(
                  "prefetch",
                  "Fill an attached bucket from its origin.",
                  "sandstore prefetch /imagenet --prefix train/"),
              new Entry(
                  "recover",
                  "Inspect stopped nodes, or recover from a lost quorum.",
                  "sandstore recover .cluster/sandstore-*/data")),
          new Group(
              "Manage access",
              new Entry(
                  "certs",
                  "Create, show, rotate and revoke TLS certificates.",
                  "sandstore certs create /etc/sandstore/certs --node a,b,c --client admin",
                  "sandstore certs rotate /etc/sandstore/certs"),
              new Entry(
                  "user",
                  "Add, list and revoke users.",
                  "sandstore user add ann --group lab --tree /data=reader --tree "
                      + "/home/ann=user",
                  "sandstore user revoke ann"),
              new Entry("group", "Add, list and revoke groups.", "sandstore group add lab"),
              new Entry(
                  "share",
                  "Let users or a group read or write a directory.",
                  "sandstore share /photos ann bob",
                  "sandstore share /team --group lab --write"),
              new Entry(
                  "token",
                  "Add, list and revoke access tokens.",
                  "sandstore token add ann --days 7"),
              new Entry(
                  "key",
                  "Add, list and revoke S3 access keys.",
                  "sandstore key add ann --keys ~/.s3-keys")),
          new Group(
              "Test and benchmark",
              new Entry(
                  "smoke", "Run a smoke test against a cluster.", "sandstore smoke -t host:9070"),
              new Entry(
                  "bench",
                  "Measure a cluster's throughput and latency.",
                  "sandstore bench --duration 10"),
              new Entry(
                  "ratios",
                  "Compare two labeled sets of benchmark results.",
                  "sandstore ratios bench.csv --of new --over old"),
              new Entry(
                  "machine",
                  "Measure this machine's disk and loopback limits.",
                  "sandstore machine --dir /data"),
              new Entry(
                  "failover",
                  "Measure failover and recovery times on a temporary cluster.",
                  "sandstore failover --profile chain --times 20")),
          new Group(
              "Shell",
              new Entry(
                  "help",
                  "Show the help of a command.",
                  "sandstore help put",
                  "sandstore help snapshot create"),
              new Entry(
                  "completion",
                  "Print a shell completion script.",
                  "source <(sandstore completion bash)")));

  static final List<Entry> ALL = entries();

  private static List<Entry> entries() {
    List<Entry> all = new ArrayList<>();
    for (Group group : GROUPS) {
      all.addAll(group.entries());
    }
    return List.copyOf(all);
  }

  /** A new object of a command; its class is loaded here. */
  private static Object make(String name) {
    return switch (name) {
      case "ls" -> new FileCommands.Ls();
      case "stat" -> new FileCommands.Stat();
      case "info" -> new InfoCommand();
      case "fsck" -> new FsckCommand();
      case "cat" -> new FileCommands.Cat();
      case "head" -> new ReadCommands.Head();
      case "tail" -> new ReadCommands.Tail();
      case "put" -> new PutCommand();
      case "get" -> new CopyCommands.Get();
      case "sync" -> new SyncCommand();
      case "backup" -> new BackupCommand();
      case "restore" -> new RestoreCommand();
      case "import" -> new ImportCommands.Import();
      case "prefetch" -> new ImportCommands.Prefetch();
      case "cp" -> new CopyCommands.Cp();
      case "mv" -> new FileCommands.Mv();
      case "rm" -> new FileCommands.Rm();
      case "mkdir" -> new FileCommands.Mkdir();
      case "mktemp" -> new MakeCommands.Mktemp();
      case "ln" -> new MakeCommands.Ln();
      case "touch" -> new MakeCommands.Touch();
      case "chmod" -> new AttributeCommands.Chmod();
      case "chown" -> new AttributeCommands.Chown();
      case "truncate" -> new FileCommands.Truncate();
      case "find" -> new WalkCommands.Find();
      case "du" -> new WalkCommands.Du();
      case "snapshot" -> new SnapshotCommands();
      case "model" -> new ModelCommands();
      case "history" -> new HistoryCommand();
      case "undelete" -> new UndeleteCommand();
      case "clone" -> new CloneCommands.Clone();
      case "diff" -> new CloneCommands.Diff();
      case "promote" -> new CloneCommands.Promote();
      case "discard" -> new CloneCommands.Discard();
      case "workspace" -> new WorkspaceCommand();
      case "quota" -> new QuotaCommands();
      case "watch" -> new WatchCommand();
      case "mount" -> new MountCommand();
      case "mcp" -> new McpCommand();
      case "ui" -> new UiCommand();
      case "s3" -> new S3Command();
      case "csi" -> new CsiCommand();
      case "umount" -> new UmountCommand();
      case "df" -> new FileCommands.Df();
      case "status" -> new StatusCommand();
      case "top" -> new TopCommand();
      case "smoke" -> new SmokeCommand();
      case "bench" -> new BenchCommand();
      case "ratios" -> new RatiosCommand();
      case "machine" -> new MachineCommand();
      case "demo" -> new DemoCommand();
      case "failover" -> new FailoverCommand();
      case "cluster" -> new ClusterCommand();
      case "prepare" -> new PrepareCommand();
      case "context" -> new ContextCommands();
      case "node" -> new NodeCommand();
      case "disk" -> new DiskCommand();
      case "profile" -> new ProfileCommand();
      case "certs" -> new CertsCommand();
      case "user" -> new AccountCommands.Users();
      case "group" -> new AccountCommands.Groups();
      case "share" -> new ShareCommand();
      case "token" -> new AccountCommands.Tokens();
      case "key" -> new AccountCommands.Keys();
      case "finalize" -> new FinalizeUpgradeCommand();
      case "recover" -> new RecoverCommand();
      case "help" -> new HelpCommand();
      case "completion" -> new CompletionCommand();
      default -> throw new IllegalArgumentException("no class for " + name);
    };
  }

  /** Adds every command. */
  static void addAll(CommandLine root) {
    for (Entry entry : ALL) {
      add(root, entry);
    }
  }

  /**
   * Adds the command that is called; where none is, all as the list shows them, without their
   * options.
   */
  static void addCalled(CommandLine root, String[] args) {
    String first = GlobalOptions.command(List.of(args));
    if (first.equals(ManifestsCommand.NAME)) { // In no list, so help and the reference omit it.
      CommandLine hidden =
          new CommandLine(new ManifestsCommand()).addSubcommand(new ClaimsCommand());
      completeHelp(hidden);
      root.addSubcommand(first, hidden);
      return;
    }
    for (Entry entry : ALL) {
      if (entry.name.equals(first)) {
        add(root, entry);
        return;
      }
    }
    for (Entry entry : ALL) {
      CommandSpec listed = CommandSpec.create().name(entry.name);
      listed.usageMessage().header(entry.summary);
      root.addSubcommand(entry.name, listed);
    }
  }

  private static void add(CommandLine root, Entry entry) {
    CommandLine line = new CommandLine(make(entry.name));
    if (line.getCommand() instanceof ProfileCommand) {
      line.addSubcommand(new ProfileChangeCommand()); // It is in a higher layer.
    }
    UsageMessageSpec usage = line.getCommandSpec().usageMessage();
    usage.header(entry.summary);
    completeHelp(line);
    List<String> footer = new ArrayList<>();
    footer.add(entry.examples.size() == 1 ? "%nExample:" : "%nExamples:");
    entry.examples.forEach(example -> footer.add("  " + example.replace("%", "%%")));
    footer.addAll(List.of(usage.footer()));
    usage.footer(footer.toArray(String[]::new));
    root.addSubcommand(entry.name, line);
  }

  /** Adds the standard options, and lets descriptions wrap to the terminal as one paragraph. */
  private static void completeHelp(CommandLine line) {
    CommandSpec spec = line.getCommandSpec();
    // Not picocli's mixin: added this late, it would shift the arguments of a @Command method.
    if (spec.findOption("--help") == null) {
      var help =
          spec.findOption("-h") == null
              ? OptionSpec.builder("-h", "--help")
              : OptionSpec.builder("--help");
      spec.addOption(help.usageHelp(true).description("Show this help message and exit.").build());
      var version = OptionSpec.builder("-V", "--version").versionHelp(true);
      spec.addOption(version.description("Print version information and exit.").build());
    }
    var debug = OptionSpec.builder(GlobalOptions.DEBUG).type(boolean.class);
    spec.addOption(debug.description("log details, and print the stack trace of an error").build());
    UsageMessageSpec usage = spec.usageMessage();
    usage.description(String.join(" ", usage.description()));
    line.getSubcommands().values().forEach(Commands::completeHelp);
  }
}
