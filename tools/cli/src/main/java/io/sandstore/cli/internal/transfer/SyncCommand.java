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
import picocli.CommandLine.Mixin;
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

  @Mixin final UndoSnapshots undo = new UndoSnapshots();

  @Option(
      names = {"-n", "--dry-run"},
      description = "print the changes without making them")
  boolean dryRun;

  @Option(
      names = {"-v", "--verbose"},
      description = "print each change")
  boolean verbose;

  /**
   * The two directories. The target is {@code remote} if {@code up}, and otherwise {@code local}.
   */
  private record Trees(
      SandstoreClient client, TreeTransfer copy, Path local, String remote, boolean up) {

    /** Lists one of them, or returns null if it does not exist. */
    @Nullable Plan plan(boolean inCluster) throws IOException {
      if (inCluster) {
        return ClusterFiles.find(client, remote, true).isPresent() ? copy.plan(remote) : null;
      }
      return Files.exists(local) ? TreeTransfer.plan(local.toRealPath()) : null;
    }

    boolean sameBytes(Item item) throws IOException {
      String path = ClusterFiles.join(remote, item.path());
      return copy.mismatch(TreeTransfer.local(local, item), path, item.size()) < 0;
    }

    void removeFromTarget(List<Node> nodes) throws IOException {
      for (Node node : nodes) {
        if (!up) {
          Files.delete(TreeTransfer.local(local, node.item));
        } else if (node.directory) {
          client.rmdir(ClusterFiles.join(remote, node.item.path()));
        } else {
          client.unlink(ClusterFiles.join(remote, node.item.path()));
        }
      }
    }

    void setAttributes(Item item) throws IOException {
      if (up) {
        Replacement.update(client, ClusterFiles.join(remote, item.path()), copy.attributes(item));
      } else {
        copy.keepAttributes(item, TreeTransfer.local(local, item));
      }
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
  protected boolean isDestructive() {
    return delete && !dryRun;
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
    Trees trees = new Trees(client, copy, local, remote, up);
    Plan source = directory(trees.plan(!up), from);
    Plan target = trees.plan(up);
    Work work = compare(trees, source, target == null ? Map.of() : nodes(directory(target, to)));
    print(work);
    NameCollisions collisions = new NameCollisions();
    if (!dryRun) {
      if (up && !(work.inTheWay.isEmpty() && work.surplus.isEmpty())) {
        undo.protection(client).before(remote, remote);
      }
      trees.removeFromTarget(work.inTheWay);
      if (!up) {
        leaveOutCollisions(work, trees, source, collisions);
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
      trees.removeFromTarget(work.surplus);
      for (Item item : work.attributes) {
        trees.setAttributes(item);
      }
    }
    requireAll(source.skipped(), collisions.skipped());
  }

  private static void leaveOutCollisions(
      Work work, Trees trees, Plan source, NameCollisions collisions) throws IOException {
    if (!work.surplus.isEmpty()
        && !new NameCollisions().without(source, trees.remote, trees.local, true).equals(source)) {
      // After a rename that changed only the case, the old name must go first.
      trees.removeFromTarget(work.surplus);
      work.surplus.clear();
    }
    Set<String> copyable =
        nodes(collisions.without(source, trees.remote, trees.local, true)).keySet();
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

  private Work compare(Trees trees, Plan source, Map<String, Node> target) throws IOException {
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
          || !isSame(item, there.item, trees)) {
        work.files.add(item);
        changed.add(ClusterFiles.parent(item.path()));
      } else if (!item.isLink() && !trees.copy.sameAttributes(item, there.item)) {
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
          && (changed.contains(item.path()) || !trees.copy.sameAttributes(item, there.item))) {
        work.attributes.add(item);
      }
    }
    return work;
  }

  private boolean isSame(Item item, Item there, Trees trees) throws IOException {
    if (item.isLink()) {
      return item.linkTarget().equals(there.linkTarget());
    }
    return item.size() == there.size()
        && (checksum ? trees.sameBytes(item) : item.mtimeMs() == there.mtimeMs());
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
