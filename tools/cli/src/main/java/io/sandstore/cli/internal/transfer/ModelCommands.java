package io.sandstore.cli.internal.transfer;

import io.sandstore.cli.internal.connection.FileCommand;
import io.sandstore.cli.internal.connection.Location;
import io.sandstore.cli.internal.output.Output;
import io.sandstore.cli.internal.output.ProgressBar;
import io.sandstore.cli.internal.output.Table;
import io.sandstore.client.SandstoreClient;
import io.sandstore.rpc.PosixException;
import io.sandstore.text.Escapes;
import io.sandstore.text.internal.Text;
import io.sandstore.trees.copy.Copier;
import io.sandstore.trees.model.DirectorySource;
import io.sandstore.trees.model.HashedFile;
import io.sandstore.trees.model.Publisher;
import io.sandstore.trees.model.Repository;
import io.sandstore.trees.model.RepositoryName;
import io.sandstore.trees.model.VersionIndex;
import io.sandstore.trees.model.VersionIndex.Version;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.nio.file.Files;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** The command {@code model} and its subcommands. */
@Command(
    synopsisSubcommandLabel = "(publish | list | tag | untag | delete)",
    description = {
      "A version is an immutable directory with a name, ORG/NAME or datasets/ORG/NAME.",
      "The gateway serves it to Hugging Face clients. See docs/guides/models.md."
    },
    subcommands = {
      ModelCommands.Publish.class,
      ModelCommands.Show.class,
      ModelCommands.Tag.class,
      ModelCommands.Untag.class,
      ModelCommands.Delete.class
    })
public final class ModelCommands {

  private static final String NAME = "ORG/NAME or datasets/ORG/NAME";
  private static final String REVISION = "a tag, or at least 7 digits of a version's ID";

  private static Map<String, Object> fields(
      Repository repository, VersionIndex index, Version version) {
    Map<String, Object> fields = new LinkedHashMap<>();
    fields.put("name", repository.name().toString());
    fields.put("version", version.id());
    fields.put("tags", index.tagsOf(version));
    fields.put("created_ms", version.created().toEpochMilli());
    fields.put("files", version.files());
    fields.put("bytes", version.bytes());
    fields.put("message", version.message());
    fields.put("path", repository.path(version.id()));
    return fields;
  }

  @Command(
      name = "publish",
      description = {
        "Publish a directory as a version, atomically, and print its ID.",
        "Unchanged files are not copied, and the same command resumes after an interruption."
      })
  static final class Publish extends TransferCommand {
    @Parameters(
        index = "0",
        paramLabel = "DIR",
        description = "a local directory or sand:/directory")
    String directory = "";

    @Parameters(index = "1", paramLabel = "NAME", description = NAME)
    String name = "";

    @Option(
        names = "--tag",
        paramLabel = "TAG",
        description = "also set or move this tag; can be repeated")
    List<String> tags = new ArrayList<>();

    @Option(names = "--keep-main", description = "do not move the tag main to this version")
    boolean keepMain;

    @Option(
        names = {"-m", "--message"},
        paramLabel = "TEXT",
        description = "one line about the version")
    String message = "";

    @Option(
        names = "--exclude",
        paramLabel = "PATTERN",
        description = "skip matching files and directories, as sync does; can be repeated")
    List<String> excludes = new ArrayList<>();

    @Option(
        names = {"-L", "--follow-links"},
        description = "publish what symbolic links point to (default: a link is an error)")
    boolean followLinks;

    @Option(names = "--json", description = "print JSON")
    boolean json;

    @Override
    protected void run(SandstoreClient client) throws IOException, InterruptedException {
      checkParallel();
      Repository repository = new Repository(client, RepositoryName.parse(name));
      List<String> moved = new ArrayList<>(tags);
      if (!keepMain) {
        moved.add(VersionIndex.MAIN);
      }
      Publisher.Labels labels = new Publisher.Labels(Optional.empty(), moved, message);
      Publisher.Result result;
      try (Phases phases = new Phases(client, parallel, this::bar)) {
        result = phases.publish(repository.name(), source(phases), labels);
      }
      if (json) {
        Map<String, Object> fields = fields(repository, result.index(), result.version());
        fields.put("copied_files", result.copied().size());
        fields.put("copied_bytes", HashedFile.bytes(result.copied()));
        Output.json(fields);
      } else {
        System.out.println(result.version().id());
      }
    }

    private DirectorySource source(Phases phases) throws IOException {
      boolean stored = Location.hasScheme(directory);
      if (!stored && Files.notExists(Location.local(directory))) {
        throw new PosixException(
            Errno.ENOENT,
            directory + " is not on this machine; write a directory in the cluster as sand:/PATH");
      }
      return new DirectorySource(
          phases.transfer,
          stored ? Copier.Direction.WITHIN : Copier.Direction.UPLOAD,
          stored
              ? Location.withScheme(directory).path()
              : Location.local(directory).toRealPath().toString(),
          excludes,
          followLinks,
          failures);
    }
  }

  @Command(
      name = "list",
      description = "List the versions of a name, newest first, or the main version of many names.")
  static final class Show extends FileCommand {
    @Parameters(
        arity = "0..1",
        paramLabel = "NAME",
        description = NAME + ", or ORG (default: all names in directories that you may list)")
    String name = "";

    @Option(names = "--json", description = "print JSON")
    boolean json;

    private final List<Map<String, Object>> rows = new ArrayList<>();
    private final Table table =
        new Table()
            .left("NAME", 24)
            .gap(2)
            .left("VERSION", 12)
            .gap(2)
            .left("CREATED", 20)
            .right("SIZE", 10)
            .right("FILES", 7)
            .gap(2)
            .left("TAGS", 12)
            .gap(2)
            .left("MESSAGE");

    @Override
    protected void run(SandstoreClient client) throws IOException {
      if (name.contains("/")) {
        addVersions(new Repository(client, RepositoryName.parse(name)));
      } else {
        for (RepositoryName.Kind kind : RepositoryName.Kind.values()) {
          for (RepositoryName each : Repository.names(client, kind, name)) {
            Repository repository = new Repository(client, each);
            failures.attempt(each.toString(), () -> addMain(repository));
          }
        }
      }
      if (json) {
        Output.json(rows);
      } else {
        table.print();
      }
    }

    private void addVersions(Repository repository) throws IOException {
      VersionIndex index =
          repository
              .visibleIndex()
              .orElseThrow(
                  () ->
                      new PosixException(
                          Errno.ENOENT, name + " does not exist, or you may not read it"));
      index.versions().forEach(version -> add(repository, index, version));
    }

    private void addMain(Repository repository) throws IOException {
      VersionIndex index = repository.visibleIndex().orElseGet(VersionIndex::new);
      index.find(VersionIndex.MAIN).ifPresent(main -> add(repository, index, main));
    }

    private void add(Repository repository, VersionIndex index, Version version) {
      rows.add(fields(repository, index, version));
      table.row(
          repository.name().toString(),
          version.id().substring(0, 12),
          version.created().truncatedTo(ChronoUnit.SECONDS).toString(),
          Text.bytes(version.bytes()),
          Integer.toString(version.files()),
          String.join(",", index.tagsOf(version)),
          Escapes.value(version.message()));
    }
  }

  abstract static class OnName extends FileCommand {
    @Parameters(index = "0", paramLabel = "NAME", description = NAME)
    String name = "";
  }

  @Command(name = "tag", description = "Set or move a tag. Clients load main by default.")
  static final class Tag extends OnName {
    @Parameters(index = "1", paramLabel = "TAG", description = "the tag")
    String tag = "";

    @Parameters(index = "2", paramLabel = "REVISION", description = REVISION)
    String revision = "";

    @Override
    protected void run(SandstoreClient client) throws IOException {
      new Repository(client, RepositoryName.parse(name)).tag(tag, revision);
    }
  }

  @Command(name = "untag", description = "Delete a tag, but not its version.")
  static final class Untag extends OnName {
    @Parameters(index = "1", paramLabel = "TAG", description = "the tag")
    String tag = "";

    @Override
    protected void run(SandstoreClient client) throws IOException {
      new Repository(client, RepositoryName.parse(name)).untag(tag);
    }
  }

  @Command(
      name = "delete",
      description =
          "Delete a version and its tags for good. It can be main only if it is the last.")
  static final class Delete extends OnName {
    private static final int PARALLEL = 8;

    @Parameters(index = "1", paramLabel = "REVISION", description = REVISION)
    String revision = "";

    @Override
    protected boolean isDestructive() {
      return true;
    }

    @Override
    protected void run(SandstoreClient client) throws IOException, InterruptedException {
      try (Phases phases = new Phases(client, PARALLEL, _ -> ProgressBar.hidden());
          Publisher publisher = new Publisher(phases.transfer, RepositoryName.parse(name))) {
        System.out.println("deleted " + name + "@" + publisher.delete(revision).id());
      }
    }
  }
}
