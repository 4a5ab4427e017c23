package io.sandstore.cli.internal.file;

import io.sandstore.cli.internal.connection.FileCommand;
import io.sandstore.cli.internal.output.Output;
import io.sandstore.cli.internal.output.Table;
import io.sandstore.client.Quotas;
import io.sandstore.client.Quotas.Quota;
import io.sandstore.client.SandstoreClient;
import io.sandstore.text.Escapes;
import io.sandstore.text.Units;
import io.sandstore.text.internal.Text;
import io.sandstore.workspaces.QuotaLimits;
import java.io.IOException;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** The command {@code quota} and its subcommands. */
@Command(
    synopsisSubcommandLabel = "(set | remove | show | list)",
    description = {
      "A quota limits the bytes and files below a directory or owned by a user.",
      "Only admins change quotas. See docs/guides/quotas.md."
    },
    subcommands = {
      QuotaCommands.SetLimits.class,
      QuotaCommands.Remove.class,
      QuotaCommands.Show.class,
      QuotaCommands.ListAll.class
    })
public final class QuotaCommands {
  /** The options that give limits. */
  public static final class LimitOptions {
    @Option(
        names = "--max-bytes",
        paramLabel = "SIZE",
        description = "limit on the total file size, such as 10GiB, or 'none'")
    @Nullable String bytes;

    @Option(
        names = "--max-files",
        paramLabel = "N",
        description = "limit on the number of files and directories, or 'none'")
    @Nullable String files;

    public boolean isGiven() {
      return bytes != null || files != null;
    }

    public long bytesOr(long absent) {
      return parse().bytes().orElse(absent);
    }

    public long filesOr(long absent) {
      return parse().files().orElse(absent);
    }

    public QuotaLimits parse() {
      return new QuotaLimits(
          QuotaLimits.parse(Units.BYTES, "--max-bytes", bytes),
          QuotaLimits.parse(Units.COUNT, "--max-files", files));
    }
  }

  abstract static class Change extends FileCommand {
    @Parameters(arity = "0..1", paramLabel = "DIR", description = "directory in the cluster")
    @Nullable String directory;

    @Option(
        names = "--user",
        paramLabel = "USER",
        description = "a user's name or uid, instead of a directory")
    @Nullable String user;

    void apply(SandstoreClient client, QuotaLimits limits) throws IOException {
      if (directory != null && user == null) {
        limits.applyToDirectory(client, absolute(directory));
      } else if (user != null && directory == null) {
        limits.applyToUser(client, UserIds.parse(client, user).uid());
      } else {
        throw new IllegalArgumentException("give either a directory or --user");
      }
    }
  }

  @Command(name = "set", description = "Set limits. A limit that is not given stays as it is.")
  static final class SetLimits extends Change {
    @Mixin final LimitOptions limits = new LimitOptions();

    @Override
    protected void run(SandstoreClient client) throws IOException {
      if (!limits.isGiven()) {
        throw new IllegalArgumentException("give --max-bytes, --max-files or both");
      }
      apply(client, limits.parse());
    }
  }

  @Command(name = "remove", description = "Remove both limits.")
  static final class Remove extends Change {
    @Override
    protected void run(SandstoreClient client) throws IOException {
      apply(client, QuotaLimits.UNLIMITED);
    }
  }

  abstract static class Report extends FileCommand {
    @Option(names = "--json", description = "print JSON; a limit of 0 means none")
    boolean json;

    void report(List<Quota> quotas) throws IOException {
      if (json) {
        Output.json(quotas.stream().map(Report::fields).toList());
        return;
      }
      Table table =
          new Table()
              .right("SIZE", 10)
              .right("MAX SIZE", 10)
              .right("FILES", 10)
              .right("MAX FILES", 10)
              .gap(2)
              .left("QUOTA");
      for (Quota quota : quotas) {
        table.row(
            Text.bytes(quota.bytes()),
            quota.bytesMax() == Quotas.UNLIMITED ? "none" : Text.bytes(quota.bytesMax()),
            Long.toString(quota.files()),
            quota.filesMax() == Quotas.UNLIMITED ? "none" : Long.toString(quota.filesMax()),
            quota.isOfUser()
                ? "uid " + Integer.toUnsignedString(quota.uid())
                : Escapes.value(quota.path()));
      }
      table.print();
    }

    static Map<String, Object> fields(Quota quota) {
      Map<String, Object> fields = new LinkedHashMap<>();
      if (quota.isOfUser()) {
        fields.put("uid", Integer.toUnsignedLong(quota.uid()));
      } else {
        fields.put("path", quota.path());
      }
      fields.put("bytes", quota.bytes());
      fields.put("max_bytes", quota.bytesMax());
      fields.put("files", quota.files());
      fields.put("max_files", quota.filesMax());
      return fields;
    }
  }

  @Command(
      name = "show",
      description = "Show the quotas that limit you at a path, with their usage.")
  static final class Show extends Report {
    @Parameters(
        arity = "0..1",
        paramLabel = "PATH",
        description = "path in the cluster (default: /)")
    String path = "/";

    @Override
    protected void run(SandstoreClient client) throws IOException {
      report(new Quotas(client).at(absolute(path)));
    }
  }

  @Command(name = "list", description = "List all quotas with their usage.")
  static final class ListAll extends Report {
    @Override
    protected void run(SandstoreClient client) throws IOException {
      report(new Quotas(client).list());
    }
  }
}
