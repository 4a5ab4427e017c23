package io.sandstore.cli;

import static io.sandstore.cli.internal.output.ProgressBar.hidden;

import io.sandstore.cli.internal.transfer.TreeTransfer;
import io.sandstore.client.SandstoreClient;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Path;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** Copies trees into, out of and within a cluster. {@link TreeTransfer} describes each member. */
public final class TreeCopy {

  public enum Way {
    REPLACE,
    IN_PLACE,
    RESUME
  }

  public record Plan(List<Item> directories, List<Item> files, List<String> skipped, long bytes) {
    private static Plan of(TreeTransfer.Plan plan) {
      var directories = plan.directories().stream().map(Item::of).toList();
      var files = plan.files().stream().map(Item::of).toList();
      return new Plan(
          new ArrayList<>(directories), new ArrayList<>(files), plan.skipped(), plan.bytes());
    }

    private TreeTransfer.Plan internal() {
      return new TreeTransfer.Plan(
          directories.stream().map(Item::internal).toList(),
          files.stream().map(Item::internal).toList(),
          skipped,
          bytes);
    }
  }

  public record Item(
      String path,
      long size,
      int mode,
      int uid,
      int gid,
      Instant atime,
      Instant mtime,
      String linkTarget) {
    private static Item of(TreeTransfer.Item i) {
      return new Item(
          i.path(), i.size(), i.mode(), i.uid(), i.gid(), i.atime(), i.mtime(), i.linkTarget());
    }

    private TreeTransfer.Item internal() {
      return new TreeTransfer.Item(path, size, mode, uid, gid, atime, mtime, linkTarget);
    }
  }

  private final TreeTransfer transfer;

  public TreeCopy(SandstoreClient client, int parallel) {
    this(client, parallel, Way.REPLACE, false);
  }

  public TreeCopy(SandstoreClient client, int parallel, Way way, boolean keep) {
    transfer = new TreeTransfer(client, parallel, TreeTransfer.Way.valueOf(way.name()), keep);
  }

  public static Plan plan(Path root) throws IOException {
    return Plan.of(TreeTransfer.plan(root));
  }

  public Plan plan(String root) throws IOException {
    return Plan.of(transfer.plan(root));
  }

  public void put(InputStream in, String target) throws IOException {
    transfer.put(in, target);
  }

  public void put(Plan plan, Path root, String target, @Nullable ProgressBar bar)
      throws IOException, InterruptedException {
    transfer.put(plan.internal(), root, target, hidden());
  }

  public void get(Plan plan, String root, Path target, @Nullable ProgressBar bar)
      throws IOException, InterruptedException {
    transfer.get(plan.internal(), root, target, hidden());
  }

  public void copy(
      Plan plan, String root, String target, boolean noReplace, @Nullable ProgressBar bar)
      throws IOException, InterruptedException {
    transfer.copy(plan.internal(), root, target, noReplace, hidden());
  }
}
