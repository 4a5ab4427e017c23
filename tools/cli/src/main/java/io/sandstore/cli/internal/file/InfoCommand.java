package io.sandstore.cli.internal.file;

import io.sandstore.cli.internal.connection.FileCommand;
import io.sandstore.cli.internal.output.Output;
import io.sandstore.client.FileStat;
import io.sandstore.client.Quotas;
import io.sandstore.client.Quotas.Quota;
import io.sandstore.client.SandstoreClient;
import io.sandstore.rpc.internal.Attempts;
import io.sandstore.text.Escapes;
import io.sandstore.text.internal.Text;
import io.sandstore.trees.check.Diagnostics;
import io.sandstore.trees.history.Version;
import io.sandstore.wire.Errno;
import io.sandstore.wire.Extent;
import io.sandstore.wire.UserGrant;
import java.io.IOException;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.function.Function;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** The command {@code info}. Each part is a query that the nodes check with the caller's rights. */
@Command(
    description = {
      "Shows the blocks of a file and the nodes that hold them, and the quotas, grants and",
      "snapshots that apply to a file or directory. Follows symbolic links. A user sees only",
      "the blocks and snapshots that it may read, and only its own grant.",
      "See docs/operations/fsck.md."
    })
public final class InfoCommand extends FileCommand {
  private static final int LIMIT_MAX = 100_000;

  @Parameters(paramLabel = "PATH", description = "file or directory")
  String path = "";

  @Option(
      names = "--limit",
      paramLabel = "N",
      description = "list at most this many extents, up to 100000 (default: 100)")
  int limit = 100;

  @Option(names = "--json", description = "print JSON")
  boolean json;

  /** The first extents of a file, and totals over all of them. */
  private final class Data {
    final List<Extent> listed = new ArrayList<>();
    final SortedMap<String, Long> bytesByNode = new TreeMap<>();
    long extents;

    boolean add(Extent extent) {
      if (extents++ < limit) {
        listed.add(extent);
      }
      extent
          .getHoldersList()
          .forEach(n -> bytesByNode.merge(n, (long) extent.getLength(), Long::sum));
      return true;
    }
  }

  /**
   * @param data empty unless it is a regular file that the caller may read
   * @param grants empty if the cluster's release cannot report them
   */
  private record Info(
      String path,
      FileStat stat,
      Optional<Data> data,
      List<Quota> quotas,
      Optional<List<UserGrant>> grants,
      List<Version> snapshots) {}

  @Override
  protected void run(SandstoreClient client) throws IOException {
    if (limit < 0 || limit > LIMIT_MAX) {
      throw new IllegalArgumentException(
          "--limit must be from 0 to %d, not %d".formatted(LIMIT_MAX, limit));
    }
    String file = absolute(path);
    FileStat stat = client.stat(file);
    Diagnostics diagnostics = new Diagnostics(client);
    Data data = new Data();
    boolean readable =
        stat.isFile() && Attempts.run(() -> diagnostics.extents(file, data::add), Errno.EACCES);
    Info info =
        new Info(
            file,
            stat,
            readable ? Optional.of(data) : Optional.empty(),
            quotas(client, file, stat),
            Attempts.get(() -> diagnostics.grants(file), Errno.EACCES),
            Version.all(client, file));
    if (json) {
      Output.json(fields(info));
    } else {
      print(info);
    }
  }

  /** Returns the quotas of the directories, and the owner's if the caller may see it. */
  private static List<Quota> quotas(SandstoreClient client, String file, FileStat stat)
      throws IOException {
    Quotas quotas = new Quotas(client);
    List<Quota> found = new ArrayList<>(quotas.at(file));
    found.removeIf(quota -> quota.isOfUser() && quota.uid() != stat.uid());
    if (found.stream().noneMatch(Quota::isOfUser) && client.mayActForOthers()) {
      Attempts.get(quotas::list, Errno.EPERM).orElse(List.of()).stream()
          .filter(quota -> quota.isOfUser() && quota.uid() == stat.uid())
          .forEach(found::add);
    }
    return found;
  }

  private static void print(Info info) {
    json(info.path, info.stat).forEach((key, value) -> line(key, value.toString()));
    info.data.ifPresent(InfoCommand::print);
    if (info.data.isEmpty() && info.stat.isFile()) {
      line("extents", "not shown: you may not read this file");
    }
    lines("quota", info.quotas, InfoCommand::text);
    info.grants.ifPresentOrElse(
        grants -> lines("grant", grants, InfoCommand::text),
        () -> line("grant", "not shown: you may not list them"));
    lines("snapshot", info.snapshots, version -> version.time() + "  " + version.path());
  }

  private static void print(Data data) {
    data.bytesByNode.forEach((node, bytes) -> line("node", node + ": " + Text.bytes(bytes)));
    lines("extent", data.listed, InfoCommand::text);
    if (data.extents > data.listed.size()) {
      line("extent", (data.extents - data.listed.size()) + " more; see --limit");
    }
  }

  private static <T> void lines(String label, List<T> items, Function<T, String> text) {
    items.forEach(item -> line(label, text.apply(item)));
    if (items.isEmpty()) {
      line(label, "none");
    }
  }

  private static void line(String label, String text) {
    System.out.printf("%-9s %s%n", label, Escapes.value(text));
  }

  private static String text(Extent extent) {
    return "offset %d, %d bytes: block %d at %d, on %s"
        .formatted(
            extent.getOffset(),
            extent.getLength(),
            extent.getBlock(),
            extent.getBlockOffset(),
            extent.getHoldersCount() == 0 ? "no node" : String.join(", ", extent.getHoldersList()));
  }

  private static String text(Quota quota) {
    return "%s: %s%s, %d%s files"
        .formatted(
            quota.isOfUser() ? "uid " + Integer.toUnsignedString(quota.uid()) : quota.path(),
            Text.bytes(quota.bytes()),
            quota.bytesMax() == Quotas.UNLIMITED ? "" : " of " + Text.bytes(quota.bytesMax()),
            quota.files(),
            quota.filesMax() == Quotas.UNLIMITED ? "" : " of " + quota.filesMax());
  }

  private static String text(UserGrant grant) {
    return "%s: %s in %s".formatted(grant.getUser(), role(grant), grant.getGrant().getPath());
  }

  private static String role(UserGrant grant) {
    return grant.getGrant().getWrites() ? "user" : "reader";
  }

  private static Map<String, Object> fields(Info info) {
    Map<String, Object> fields = json(info.path, info.stat);
    info.data.ifPresent(
        data -> {
          fields.put("bytes_by_node", data.bytesByNode);
          fields.put("extent_count", data.extents);
          fields.put("extents", data.listed.stream().map(InfoCommand::fields).toList());
        });
    fields.put("quotas", info.quotas.stream().map(QuotaCommands.Report::fields).toList());
    info.grants.ifPresent(
        grants -> fields.put("grants", grants.stream().map(InfoCommand::fields).toList()));
    fields.put("snapshots", info.snapshots.stream().map(InfoCommand::fields).toList());
    return fields;
  }

  private static Map<String, Object> fields(Extent extent) {
    Map<String, Object> fields = new LinkedHashMap<>();
    fields.put("offset", extent.getOffset());
    fields.put("length", extent.getLength());
    fields.put("block", extent.getBlock());
    fields.put("block_offset", extent.getBlockOffset());
    fields.put("nodes", extent.getHoldersList());
    return fields;
  }

  private static Map<String, Object> fields(UserGrant grant) {
    return new TreeMap<>(
        Map.of("user", grant.getUser(), "role", role(grant), "path", grant.getGrant().getPath()));
  }

  private static Map<String, Object> fields(Version version) {
    return new TreeMap<>(
        Map.of("path", version.path(), "snapshot_ms", version.time().toEpochMilli()));
  }
}
