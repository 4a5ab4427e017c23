package io.sandstore.cli.internal.transfer;

import io.sandstore.cli.internal.connection.ClusterFiles;
import io.sandstore.cli.internal.connection.Location;
import io.sandstore.cli.internal.connection.Seeds;
import io.sandstore.cli.internal.output.ProgressBar;
import io.sandstore.cli.internal.transfer.TreeTransfer.Item;
import io.sandstore.cli.internal.transfer.TreeTransfer.Plan;
import io.sandstore.client.SandstoreClient;
import io.sandstore.rpc.PosixException;
import io.sandstore.text.Escapes;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.NotDirectoryException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** Makes a tree like another. */
@Command(
    description =
        "Copy the contents of directory FROM to directory TO, with permissions and "
            + "modification times. One of them is in the cluster, written sand:/path or "
            + "sand://HOST:PORT/path; the other "
            + "is local. Files with the same size and modification time are skipped, or with "
            + "--checksum, files with the same content. Files that exist only in TO are kept "
            + "unless --delete is given.")
public final class SyncCommand extends CopyCommands.Copy implements Seeds.Operands {

  /** The result of {@code sand:/$ABSOLUTE}, unless its first component may be an address. */
  private static final Pattern DOUBLED_SLASH =
      Pattern.compile("(?s)sand:/(/(?!(?i:localhost)(?:/|\\z))\\.?[^/:.]+(?:/.*)?)");

  @Parameters(
      index = "0",
      paramLabel = "FROM",
      description = "source: a local directory or sand:/directory")
  String from = "";

  @Parameters(
      index = "1",
      paramLabel = "TO",
      description = "target: a local directory or sand:/directory")
  String to = "";

  @Option(
      names = {"-c", "--checksum"},
      description = "compare files of equal size by content instead of by time")
  boolean checksum;

  @Option(names = "--delete", description = "delete files that exist only in TO")
  boolean delete;

  @Option(
      names = {"-n", "--dry-run"},
      description = "print the changes without making them")
  boolean dryRun;

  @Option(
      names = {"-v", "--verbose"},
      description = "print each change")
  boolean verbose;

  /** One end of it. */
  private interface End {
    /** What is there; nothing if there is no such directory. */
    @Nullable Plan plan() throws IOException;

    void remove(Item item, boolean directory) throws IOException;

    void setAttributes(Item item) throws IOException;
  }

  /** A directory of the cluster. */
  private record Remote(SandstoreClient client, TreeTransfer copy, String root) implements End {
    @Override
    public @Nullable Plan plan() throws IOException {
      return ClusterFiles.find(client, root, true).isPresent() ? copy.plan(root) : null;
    }

    @Override
    public void remove(Item item, boolean directory) throws IOException {
      if (directory) {
        client.rmdir(ClusterFiles.join(root, item.path()));
      } else {
        client.unlink(ClusterFiles.join(root, item.path()));
      }
    }

    @Override
    public void setAttributes(Item item) throws IOException {
      Replacement.update(client, ClusterFiles.join(root, item.path()), copy.attributes(item));
    }
  }

  /** A directory of this machine. */
  private record Local(TreeTransfer copy, Path root) implements End {
    @Override
    public @Nullable Plan plan() throws IOException {
      return Files.exists(root) ? TreeTransfer.plan(root.toRealPath()) : null;
    }

    @Override
    public void remove(Item item, boolean directory) throws IOException {
      Files.delete(TreeTransfer.local(root, item));
    }

    @Override
    public void setAttributes(Item item) throws IOException {
      copy.keepAttributes(item, TreeTransfer.local(root, item));
    }
  }

  /** A file, link or directory of a tree. */
  private record Node(Item item, boolean directory) {
    boolean isKindOf(Node other) {
      return directory == other.directory && item.isLink() == other.item.isLink();
    }
  }

  /** What is to be done, in this order. */
  private static final class Work {
    final List<Node> inTheWay = new ArrayList<>();
    final List<Item> directories = new ArrayList<>();
    final List<Item> files = new ArrayList<>();
    final List<Item> attributes = new ArrayList<>();
    final List<Node> surplus = new ArrayList<>();
  }

  @Override
  public List<String> selectingCluster() {
    return Stream.of(from, to).filter(DOUBLED_SLASH.asMatchPredicate().negate()).toList();
  }

  private static String remotePath(String text) {
    Matcher doubled = DOUBLED_SLASH.matcher(text);
    if (!doubled.matches()) {
      return Location.withScheme(text).path();
    }
    String path = absolute(doubled.group(1));
    System.err.printf(
        "sandstore: warning: %s has no HOST:PORT; using the path %s%n",
        Escapes.value(text), Escapes.value(path));
    return path;
  }

  @Override
  void transfer(SandstoreClient client) throws IOException, InterruptedException {
    boolean up = Location.hasScheme(to);
    if (up == Location.hasScheme(from)) {
      throw new IllegalArgumentException(
          "exactly one of FROM and TO must be a cluster path, such as sand:/pictures; to "
              + "copy within the cluster, use cp");
    }
    TreeTransfer copy =
        new TreeTransfer(client, parallel, TreeTransfer.Way.REPLACE, keep, temporaries);
    String remote = remotePath(up ? to : from);
    Path local = Location.local(up ? from : to);
    End inside = new Remote(client, copy, remote);
    End outside = new Local(copy, local);
    Plan source = directory(up ? outside.plan() : inside.plan(), from);
    Plan target = up ? inside.plan() : outside.plan();
    End end = up ? inside : outside;
    Work work =
        compare(
            copy,
            source,
            target == null ? Map.of() : nodes(directory(target, to)),
            item ->
                copy.same(
                    TreeTransfer.local(local, item),
                    ClusterFiles.join(remote, item.path()),
                    item.size()));
    print(work);
    NameCollisions collisions = new NameCollisions();
    if (!dryRun) {
      for (Node node : work.inTheWay) {
        end.remove(node.item, node.directory);
      }
      if (!up) {
        leaveOutCollisions(work, end, source, remote, local, collisions);
      }
      long bytes = work.files.stream().mapToLong(Item::size).sum();
      Plan rest = new Plan(work.directories, work.files, List.of(), bytes);
      try (ProgressBar bar = bar("sync", rest)) {
        if (up) {
          copy.put(rest, local.toRealPath(), remote, bar);
        } else {
          copy.get(rest, remote, local, bar);
        }
        report(rest, bar);
      }
      for (Node node : work.surplus) {
        end.remove(node.item, node.directory);
      }
      for (Item item : work.attributes) {
        end.setAttributes(item);
      }
    }
    requireAll(source.skipped(), collisions.skipped());
  }

  private static void leaveOutCollisions(
      Work work, End end, Plan source, String root, Path target, NameCollisions collisions)
      throws IOException {
    if (!work.surplus.isEmpty()
        && !new NameCollisions().without(source, root, target, true).equals(source)) {
      // After a rename that changed only the case, the old name must go first.
      for (Node node : work.surplus) {
        end.remove(node.item, node.directory);
      }
      work.surplus.clear();
    }
    Set<String> copyable = nodes(collisions.without(source, root, target, true)).keySet();
    for (List<Item> items : List.of(work.directories, work.files, work.attributes)) {
      items.removeIf(item -> !copyable.contains(item.path()));
    }
  }

  private static Plan directory(@Nullable Plan plan, String name) throws IOException {
    if (plan == null) {
      throw new NoSuchFileException(name);
    }
    if (plan.directories().isEmpty()) {
      throw new NotDirectoryException(name);
    }
    return plan;
  }

  private static Map<String, Node> nodes(Plan plan) {
    Map<String, Node> nodes = new TreeMap<>();
    plan.directories().forEach(item -> nodes.put(item.path(), new Node(item, true)));
    plan.files().forEach(item -> nodes.put(item.path(), new Node(item, false)));
    return nodes;
  }

  private Work compare(
      TreeTransfer copy, Plan source, Map<String, Node> target, TreeTransfer.Comparison bytes)
      throws IOException {
    Work work = new Work();
    Map<String, Node> wanted = nodes(source);
    Set<String> kept = new HashSet<>(source.skipped());
    Set<String> changed = new HashSet<>(); // directories whose times change by what is done
    Set<String> wrong = new HashSet<>(); // directories that have to go, with all that is in them
    for (Map.Entry<String, Node> there : target.entrySet()) {
      Node want = wanted.get(there.getKey());
      boolean wrongKind = want != null && !want.isKindOf(there.getValue());
      if (wrongKind || wrong.contains(ClusterFiles.parent(there.getKey()))) {
        work.inTheWay.add(there.getValue());
        if (there.getValue().directory) {
          wrong.add(there.getKey());
        }
      } else if (want == null && delete && !kept.contains(there.getKey())) {
        work.surplus.add(there.getValue());
        changed.add(ClusterFiles.parent(there.getKey()));
      }
    }
    if (!work.inTheWay.isEmpty() && !delete) {
      throw new PosixException(
          Errno.EEXIST,
          to
              + ": "
              + work.inTheWay.getFirst().item.path()
              + " has a different file type in the target; use --delete to replace it");
    }
    Collections.reverse(work.inTheWay); // contents first
    Collections.reverse(work.surplus);
    for (Item item : source.files()) {
      Node there = target.get(item.path());
      if (there == null
          || !there.isKindOf(new Node(item, false))
          || !isSame(item, there.item, bytes)) {
        work.files.add(item);
        changed.add(ClusterFiles.parent(item.path()));
      } else if (!item.isLink() && !copy.sameAttributes(item, there.item)) {
        work.attributes.add(item);
      }
    }
    for (Item item : source.directories()) {
      Node there = target.get(item.path());
      if (there == null || !there.directory) {
        work.directories.add(item);
        changed.add(ClusterFiles.parent(item.path()));
      }
    }
    for (Item item : source.directories()) {
      Node there = target.get(item.path());
      if (there != null
          && there.directory
          && (changed.contains(item.path()) || !copy.sameAttributes(item, there.item))) {
        work.attributes.add(item);
      }
    }
    return work;
  }

  private boolean isSame(Item item, Item there, TreeTransfer.Comparison bytes) throws IOException {
    if (item.isLink()) {
      return item.linkTarget().equals(there.linkTarget());
    }
    return item.size() == there.size()
        && (checksum ? bytes.same(item) : item.mtimeMs() == there.mtimeMs());
  }

  private void print(Work work) {
    if (dryRun || verbose) {
      work.inTheWay.forEach(node -> print("delete", node.item));
      work.directories.forEach(item -> print("mkdir", item));
      work.files.forEach(item -> print("copy", item));
      work.surplus.forEach(node -> print("delete", node.item));
    }
  }

  private static void print(String change, Item item) {
    System.out.printf("%-6s %s%n", change, Escapes.value(item.path()));
  }
}
