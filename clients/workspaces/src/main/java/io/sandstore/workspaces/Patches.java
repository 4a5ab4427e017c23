package io.sandstore.workspaces;

import static io.sandstore.workspaces.FilePatch.FILE_BYTES_MAX;
import static java.nio.charset.StandardCharsets.UTF_8;

import io.sandstore.client.FileStat;
import io.sandstore.client.MergePlan;
import io.sandstore.client.SandFile;
import io.sandstore.client.SandstoreClient;
import io.sandstore.client.TreeDiff;
import io.sandstore.host.internal.FileBytes;
import io.sandstore.rpc.internal.Attempts;
import io.sandstore.task.internal.OrderedTasks;
import io.sandstore.text.Escapes;
import io.sandstore.text.internal.VisibleText;
import io.sandstore.tree.internal.ClusterPaths;
import io.sandstore.trees.ClusterFiles;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.io.PrintStream;
import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import java.util.function.Function;

/** Writes patches that {@code git apply} and {@code patch} can apply, for {@code diff --patch}. */
public final class Patches {
  private final PrintStream out;

  /** A patch must be exact to apply, but a terminal must show all of it and interpret none. */
  private final boolean escapes;

  private long omitted;

  public Patches(PrintStream out, boolean escapes) {
    this.out = out;
    this.escapes = escapes;
  }

  /**
   * Prints each difference between two directories below its heading.
   *
   * @param heading returns complete lines; it is called while the entry's page is the current one
   * @return the number of files and links that the patch only names
   */
  public long print(
      SandstoreClient client,
      String before,
      String now,
      TreeDiff diff,
      Function<TreeDiff.Entry, String> heading)
      throws IOException {
    record Item(String heading, String path, FilePatch patch) {}
    OrderedTasks<Item> items =
        OrderedTasks.ofRequests(
            client.parts().host(),
            item -> {
              out.print(item.heading());
              print(item.path(), item.patch());
            });
    while (diff.hasMore()) {
      for (TreeDiff.Entry entry : diff.nextPage()) {
        String lines = heading.apply(entry);
        items.add(() -> new Item(lines, entry.path(), read(client, before, now, entry)));
      }
    }
    items.finish();
    return omitted;
  }

  /**
   * Prints changes of a plan, from the source to the result, each below its heading.
   *
   * @return the number of files and links that the patch only names
   */
  public long print(
      MergePlan plan, List<MergePlan.Change> changes, Function<MergePlan.Change, String> heading)
      throws IOException {
    PlanPatches.read(
        plan,
        changes,
        true,
        (change, patch) -> {
          out.print(heading.apply(change));
          if (change.conflict().isPresent()) {
            omit("File " + Escapes.value(change.path()) + " is not shown: conflict");
          } else if (change.renamedFrom().isPresent()) {
            // Without git's own headers, the tools would take the two names for one file.
            print(change.renamedFrom().get(), new FilePatch(patch.before(), Optional.empty()));
            print(change.path(), new FilePatch(Optional.empty(), patch.after()));
          } else if (change.kind() != TreeDiff.Kind.ATTRIBUTES) {
            print(change.path(), patch);
          }
        });
    return omitted;
  }

  private void print(String path, FilePatch patch) {
    String name = Escapes.value(path);
    if (printLink("Old", name, patch.before()) + printLink("New", name, patch.after()) > 0) {
      omitted++;
    }
    switch (patch.form()) {
      case TEXT ->
          out.writeBytes(escapes ? VisibleText.text(patch.diff()).getBytes(UTF_8) : patch.diff());
      case EMPTY -> omit("File " + name + " is not shown: empty");
      case BINARY -> omit("Binary file " + name + " differs");
      case TOO_LARGE -> omit("File " + name + " is not shown: larger than 1 MiB");
      case UNREADABLE -> omit("File " + name + " is not shown: permission denied");
      case NOT_KEPT -> omit("File " + name + " is not shown: its old contents are not kept");
      case NO_FILE -> {}
    }
  }

  /** Returns the number of lines printed. */
  private int printLink(String label, String name, Optional<FilePatch.Side> side) {
    if (side.isEmpty() || !side.get().stat().isSymlink()) {
      return 0;
    }
    out.println(label + " link " + name + " -> " + VisibleText.name(side.get().bytes()));
    return 1;
  }

  private void omit(String line) {
    out.println(line);
    omitted++;
  }

  private static FilePatch read(
      SandstoreClient client, String before, String now, TreeDiff.Entry entry) throws IOException {
    Optional<FilePatch.Side> old = Optional.empty();
    Optional<FilePatch.Side> current = Optional.empty();
    TreeDiff.Kind kind = entry.kind();
    if (kind == TreeDiff.Kind.REMOVED || kind == TreeDiff.Kind.CHANGED) {
      FileStat stat = client.lstat(ClusterPaths.join(before, entry.path()));
      old = side(client, before, entry.path(), stat);
    }
    if (kind == TreeDiff.Kind.ADDED || kind == TreeDiff.Kind.CHANGED) {
      current = side(client, now, entry.path(), entry.stat());
    }
    return new FilePatch(old, current);
  }

  private static Optional<FilePatch.Side> side(
      SandstoreClient client, String directory, String name, FileStat stat) throws IOException {
    String path = ClusterPaths.join(directory, name);
    if (stat.isSymlink()) {
      return Optional.of(FilePatch.Side.of(name, stat, client.readlink(path).getBytes(UTF_8)));
    }
    if (!stat.isFile()) {
      return Optional.empty();
    }
    return Attempts.get(() -> FilePatch.Side.of(name, stat, contents(client, path)), Errno.EACCES)
        .or(() -> Optional.of(FilePatch.Side.unread(name, stat, FilePatch.Form.UNREADABLE)));
  }

  /** Reads at most one byte more than the limit. */
  private static byte[] contents(SandstoreClient client, String path) throws IOException {
    try (SandFile file = ClusterFiles.openToRead(client, path)) {
      byte[] bytes = new byte[(int) Math.min(file.statWhenOpened().size(), FILE_BYTES_MAX + 1)];
      return Arrays.copyOf(bytes, FileBytes.fill(file::read, ByteBuffer.wrap(bytes), 0));
    }
  }
}
