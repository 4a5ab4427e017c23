package io.sandstore.cli.internal.file;

import io.sandstore.cli.internal.connection.FileCommand;
import io.sandstore.cli.internal.connection.Patterns;
import io.sandstore.cli.internal.output.DiskTable;
import io.sandstore.cli.internal.output.Output;
import io.sandstore.cli.internal.output.Table;
import io.sandstore.cli.internal.transfer.UndoSnapshots;
import io.sandstore.client.DefaultMode;
import io.sandstore.client.DirectoryPage;
import io.sandstore.client.FileStat;
import io.sandstore.client.Quotas;
import io.sandstore.client.SandFile;
import io.sandstore.client.SandstoreClient;
import io.sandstore.client.Snapshots;
import io.sandstore.client.internal.tree.TreeDelete;
import io.sandstore.rpc.PosixException;
import io.sandstore.text.Escapes;
import io.sandstore.text.Units;
import io.sandstore.text.internal.Text;
import io.sandstore.tree.internal.ClusterPaths;
import io.sandstore.trees.ClusterFiles;
import io.sandstore.trees.Moves;
import io.sandstore.trees.check.SpaceReport;
import io.sandstore.wire.ClusterStatus;
import io.sandstore.wire.Errno;
import io.sandstore.wire.FileSystemStats;
import java.io.IOException;
import java.time.Instant;
import java.time.ZoneId;
import java.time.format.DateTimeFormatter;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.Spec;

/** The commands that everybody knows. */
public final class FileCommands {

  private FileCommands() {}

  /** Returns the letter of {@code find -type}. */
  static char typeLetter(FileStat.Type type) {
    return switch (type) {
      case FILE -> 'f';
      case DIRECTORY -> 'd';
      case SYMLINK -> 'l';
      case FIFO -> 'p';
      case SOCKET -> 's';
      case CHARACTER_DEVICE -> 'c';
      case BLOCK_DEVICE -> 'b';
    };
  }

  public static final class Ls extends FileCommand {
    /** Loads the time zones only for a long listing, because that searches every jar. */
    private static final class Times {
      static final DateTimeFormatter FORMAT =
          DateTimeFormatter.ofPattern("yyyy-MM-dd HH:mm").withZone(ZoneId.systemDefault());
    }

    @Parameters(
        arity = "0..*",
        paramLabel = "PATH",
        description = "directories, files or patterns (default: /)")
    List<String> paths = List.of("/");

    @Option(
        names = "-l",
        description = "show permissions, link count, owner, size and modification time")
    boolean longer;

    @Option(names = "-a", description = "list names that start with a dot, as ls always does")
    boolean dotFiles;

    @Option(
        names = "-h",
        description = "with -l, print sizes in KiB, MiB and so on; without -l or -a, show help")
    boolean human;

    @Option(names = "--json", description = "print one JSON object per line")
    boolean json;

    @Spec CommandSpec spec = CommandSpec.create();

    @Override
    public Integer call() throws IOException, InterruptedException {
      if (human && !longer && !dotFiles) {
        spec.commandLine().usage(spec.commandLine().getOut());
        return exitCode.number();
      }
      return super.call();
    }

    @Override
    protected void run(SandstoreClient client) throws IOException {
      List<String> all = toRead(client).expand(paths);
      forEach(all, path -> listOperand(client, path, all.size() > 1 || paths.size() > 1));
    }

    private void listOperand(SandstoreClient client, String path, boolean several)
        throws IOException {
      FileStat stat = client.stat(path);
      if (!stat.isDirectory()) {
        list(several ? path : ClusterPaths.name(path), path, stat);
        return;
      }
      if (several && !json) {
        System.out.println(Escapes.value(path) + ":");
      }
      list(client, path);
    }

    private void list(SandstoreClient client, String directory) throws IOException {
      String after = "";
      DirectoryPage page;
      do {
        page = client.readdir(directory, after, 1000);
        for (DirectoryPage.Entry entry : page.entries()) {
          list(entry.name(), ClusterPaths.join(directory, entry.name()), entry.stat());
          after = entry.name();
        }
      } while (page.more() && !System.out.checkError());
    }

    private void list(String name, String whole, FileStat stat) throws IOException {
      if (json) {
        Output.json(json(whole, stat));
      } else if (longer) {
        char type = stat.isFile() ? '-' : typeLetter(stat.type());
        System.out.printf(
            "%s %3d %5d %5d %12s %s %s%n",
            Text.mode(type, stat.mode()),
            stat.links(),
            stat.uid(),
            stat.gid(),
            human ? Text.bytes(stat.size()) : Long.toString(stat.size()),
            Times.FORMAT.format(Instant.ofEpochMilli(stat.mtimeMs())),
            Escapes.value(name));
      } else {
        System.out.println(Escapes.value(name));
      }
    }
  }

  public static final class Stat extends FileCommand.OnPaths {
    @Option(names = "--json", description = "print one JSON object per line")
    boolean json;

    @Override
    protected void run(SandstoreClient client) throws IOException {
      forEach(toRead(client).expand(paths), path -> print(json(path, client.lstat(path))));
    }

    private void print(Map<String, Object> fields) throws IOException {
      if (json) {
        Output.json(fields);
      } else {
        fields.forEach((k, v) -> System.out.printf("%-9s %s%n", k, Escapes.value(v.toString())));
      }
    }
  }

  public static final class Cat extends FileCommand.OnPaths {
    @Override
    protected void run(SandstoreClient client) throws IOException {
      byte[] bytes = new byte[1 << 20];
      forEach(
          toRead(client).expand(paths),
          path -> {
            if (!System.out.checkError()) { // Main reports that error.
              try (SandFile file = ClusterFiles.openToRead(client, path)) {
                ReadCommands.print(file, bytes, ReadCommands.ALL, ReadCommands.ALL);
              }
            }
          });
    }
  }

  public static final class Mkdir extends FileCommand {
    @Parameters(arity = "1..*", paramLabel = "PATH", description = "directories to create")
    List<String> paths = List.of();

    @Option(names = "-p", description = "create missing parents; no error if the directory exists")
    boolean parents;

    @Override
    protected void run(SandstoreClient client) throws IOException {
      forEach(
          paths.stream().map(FileCommand::absolute).toList(),
          path -> {
            if (parents) {
              client.mkdirs(path);
            } else {
              client.mkdir(path, DefaultMode.DIRECTORY);
            }
          });
    }
  }

  @Command(
      description =
          "An existing target file is replaced. If the target is a directory, the sources "
              + "are moved into it. What leaves a private directory for / stays private.")
  public static final class Mv extends FileCommand {
    @Parameters(
        arity = "2..*",
        paramLabel = "PATH",
        description = "source paths or patterns, then the target")
    List<String> paths = List.of();

    @Option(names = "-n", description = "do not replace an existing file")
    boolean noReplace;

    @Override
    protected void run(SandstoreClient client) throws IOException {
      String goal = absolute(paths.getLast());
      List<String> sources = toChange(client).expand(paths.subList(0, paths.size() - 1));
      boolean into = ClusterFiles.isDirectory(client, goal);
      checkTarget("moving", paths.size() > 2 || sources.size() > 1, goal, into);
      if (!noReplace) {
        requireDistinctNames(client, sources);
      }
      forEach(
          sources,
          source -> {
            if (!into) {
              checkSlash(paths.getLast(), client.lstat(source).isDirectory());
            }
            Moves.move(
                client,
                source,
                into ? ClusterPaths.join(goal, ClusterPaths.name(source)) : goal,
                noReplace);
          });
    }
  }

  @Command(
      description =
          "A PATH that exists is taken literally; otherwise * and ? in it are wildcards. Brackets are always literal.")
  public static final class Rm extends FileCommand.OnPaths {
    @Option(names = "-r", description = "remove directories recursively")
    boolean recursive;

    @Option(names = "-f", description = "ignore missing paths")
    boolean force;

    @Option(names = "--no-preserve-root", description = "allow -r to remove everything in /")
    boolean noPreserveRoot;

    @Mixin final UndoSnapshots undo = new UndoSnapshots();

    @Override
    protected boolean isDestructive() {
      return true;
    }

    @Override
    protected void run(SandstoreClient client) throws IOException {
      paths.forEach(FileCommand::absolute); // nothing goes if one names nothing
      List<String> all = new ArrayList<>();
      for (String path : paths) {
        try {
          all.addAll(expand(client, path));
        } catch (PosixException e) {
          fail(e);
        }
      }
      new TreeDelete(client, undo.protection(client)).removeAll(all, recursive, this::fail);
    }

    private List<String> expand(SandstoreClient client, String path) throws IOException {
      String named = absolute(path);
      List<String> all = toChange(client).expand(path);
      boolean wholeRoot =
          all.contains("/") || (!all.equals(List.of(named)) && Patterns.fitsAllOfTheRoot(named));
      if (recursive && !noPreserveRoot && wholeRoot) {
        throw preserved();
      }
      return all;
    }

    private void fail(PosixException error) {
      if (!force || error.errno() != Errno.ENOENT) {
        failures.add(error);
      }
    }

    private static PosixException preserved() {
      return new PosixException(
          Errno.EINVAL, "refusing to remove everything in /; use --no-preserve-root to override");
    }
  }

  public static final class Truncate extends FileCommand {
    @Option(
        names = {"-s", "--size"},
        required = true,
        paramLabel = "SIZE",
        description = "new size in bytes, or with a unit such as 64KiB")
    String size = "";

    @Parameters(paramLabel = "PATH", description = "file to resize")
    String path = "";

    @Override
    protected boolean isDestructive() {
      return true;
    }

    @Override
    protected void run(SandstoreClient client) throws IOException {
      if (size.strip().startsWith("+")) { // truncate(1) would extend the file by this much
        throw new IllegalArgumentException(
            "--size must be the new size, not a change such as " + size);
      }
      client.truncate(
          absolute(path), Units.BYTES.parse("--size", size, Long.MIN_VALUE, Long.MAX_VALUE));
    }
  }

  public static final class Df extends FileCommand {
    @Parameters(
        arity = "0..1",
        paramLabel = "PATH",
        description = "show the quota that applies to this path")
    @Nullable String path;

    @Option(names = "--json", description = "print JSON")
    boolean json;

    @Override
    protected void run(SandstoreClient client) throws IOException {
      FileSystemStats s =
          path == null ? client.statfs() : new Quotas(client).statfs(absolute(path));
      Snapshots.Held held = new Snapshots(client).held();
      List<SpaceReport.Holder> holders = SpaceReport.holders(client);
      ClusterStatus nodes = path == null ? client.status() : ClusterStatus.getDefaultInstance();
      if (json) {
        Map<String, Object> fields = new LinkedHashMap<>();
        fields.put("capacity_bytes", s.getCapacityBytes());
        fields.put("available_bytes", s.getAvailableBytes());
        fields.put("files", s.getFiles());
        fields.put("directories", s.getDirectories());
        fields.put("blocks", s.getBlocks());
        fields.put("under_replicated_blocks", s.getUnderReplicatedBlocks());
        fields.put("snapshot_held_bytes", held.bytes());
        fields.put("largest_snapshots", held.largest().stream().map(Df::fields).toList());
        fields.put("holders", holders.stream().map(Df::holderFields).toList());
        FirstLimit.of(s).ifPresent(first -> fields.put("first_limit", first.fields()));
        fields.put("disks", DiskTable.fields(nodes));
        Output.json(fields);
      } else {
        Table table =
            new Table()
                .right("SIZE", 10)
                .right("AVAIL", 10)
                .right("FILES", 10)
                .right("DIRECTORIES", 12)
                .right("BLOCKS", 10)
                .right("UNDER-REPLICATED", 16);
        table.row(
            Text.bytes(s.getCapacityBytes()),
            Text.bytes(s.getAvailableBytes()),
            s.getFiles(),
            s.getDirectories(),
            s.getBlocks(),
            s.getUnderReplicatedBlocks());
        table.print();
        FirstLimit.of(s).ifPresent(first -> System.out.println(first.line()));
        DiskTable.printIfSeveral(nodes);
        print(held);
        boolean nearlyFull = s.getAvailableBytes() <= s.getCapacityBytes() / 10;
        if (holders.stream().anyMatch(holder -> nearlyFull || !holder.path().isEmpty())) {
          printHolders(holders);
        }
      }
    }

    private static Map<String, Object> fields(Snapshots.Holder holder) {
      Map<String, Object> fields = new LinkedHashMap<>();
      fields.put("path", holder.path());
      fields.put("held_bytes", holder.bytes());
      return fields;
    }

    private static Map<String, Object> holderFields(SpaceReport.Holder holder) {
      Map<String, Object> fields = new LinkedHashMap<>();
      fields.put("kind", holder.kind());
      fields.put("path", holder.path());
      fields.put("command", holder.command());
      fields.put("held_bytes", holder.heldBytes());
      fields.put("freed_bytes", holder.freedBytes());
      fields.put("metadata_bytes", holder.metadataBytes());
      fields.put("complete", holder.complete());
      return fields;
    }

    private static void printHolders(List<SpaceReport.Holder> holders) {
      Table table =
          new Table()
              .left("HOLDER", 18)
              .right("FREES DATA", 11)
              .right("FREES HEAP", 14)
              .right("HELD", 10)
              .gap(2)
              .left("PATH");
      for (SpaceReport.Holder holder : holders) {
        String more = holder.complete() ? "" : "+";
        table.row(
            holder.kind(),
            Text.bytes(holder.freedBytes()) + more,
            Text.bytes(holder.metadataBytes()) + more,
            Text.bytes(holder.heldBytes()),
            holder.path().isEmpty() ? "-" : Escapes.value(holder.path()));
      }
      System.out.println();
      table.print();
      System.out.println(
          """
          A snapshot or clone frees less than it holds if it shares blocks with other copies or
          with live files. Delete the oldest first; compaction then frees mostly unused blocks.\
          """);
    }

    private static void print(Snapshots.Held held) {
      if (held.bytes() > 0) {
        System.out.printf(
            "%n%d snapshot(s) hold %s of deleted or overwritten data. The largest:%n",
            held.snapshots(), Text.bytes(held.bytes()));
        Table table = new Table().right("", 10).gap(2).left("");
        for (Snapshots.Holder holder : held.largest()) {
          table.row(Text.bytes(holder.bytes()), Escapes.value(holder.path()));
        }
        table.print();
      }
    }
  }
}
