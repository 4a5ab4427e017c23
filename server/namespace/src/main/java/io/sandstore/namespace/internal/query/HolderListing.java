package io.sandstore.namespace.internal.query;

import io.sandstore.namespace.internal.auth.Callers;
import io.sandstore.namespace.internal.state.Access;
import io.sandstore.namespace.internal.state.DirectoryPaths;
import io.sandstore.namespace.internal.state.NamespaceState;
import io.sandstore.namespace.internal.state.Reclaimable;
import io.sandstore.namespace.internal.state.Tree;
import io.sandstore.namespace.internal.state.Usage;
import io.sandstore.namespace.internal.table.CacheMark;
import io.sandstore.namespace.internal.table.Inode;
import io.sandstore.namespace.internal.table.Keys;
import io.sandstore.namespace.internal.table.Moment;
import io.sandstore.namespace.internal.table.Table;
import io.sandstore.namespace.internal.table.Weights;
import io.sandstore.text.internal.ShellSyntax;
import io.sandstore.tree.internal.SnapshotPurposes;
import io.sandstore.wire.GetHeldSpace;
import io.sandstore.wire.SpaceHolder;
import io.sandstore.wire.TreeRecord;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * Lists what holds space, for one answer. It ranks snapshots and clones by their counters, and
 * divides {@link Tree#walkLimit} rows among the measurements of the largest.
 */
final class HolderListing {
  private static final int RANKED_MAX = 10;
  private static final int MEASURED_TOTALS = 3;

  /** The directory in which an S3 gateway stores parts, directly below its root. */
  private static final String S3_UPLOADS = ".s3-uploads";

  private static final int GATEWAY_ROOTS_MAX = 1000;

  private record Copy(TreeRecord tree, long bytes, long files) {
    boolean isClone() {
      return tree.getName().isEmpty();
    }
  }

  private final NamespaceState state;
  private final Access caller;
  private final DirectoryPaths paths;

  HolderListing(NamespaceState state, Access caller, DirectoryPaths paths) {
    this.state = state;
    this.caller = caller;
    this.paths = paths;
  }

  /** Lists the snapshots and clones that the caller may see, and for root all other holders. */
  List<SpaceHolder> list(List<TreeRecord> visible, GetHeldSpace op) {
    List<Copy> snapshots = new ArrayList<>();
    List<Copy> clones = new ArrayList<>();
    for (TreeRecord tree : visible) {
      Copy copy = estimate(tree);
      (copy.isClone() ? clones : snapshots).add(copy);
    }
    int ranked = Math.clamp(op.getRanked(), 0, RANKED_MAX);
    List<Copy> largest = new ArrayList<>(removeLargest(snapshots, ranked));
    largest.addAll(removeLargest(clones, ranked));
    if (!op.getMeasure()) {
      return largest.stream().map(copy -> describe(copy).build()).toList();
    }
    int rowsEach = state.tree.walkLimit / (largest.size() + MEASURED_TOTALS);
    List<SpaceHolder> holders = new ArrayList<>();
    largest.forEach(copy -> holders.add(measure(copy, rowsEach)));
    holders.add(total("other_snapshots", snapshots));
    holders.add(total("other_clones", clones));
    if (caller.isRoot()) {
      holders.add(caches(rowsEach));
      holders.add(multipartUploads(rowsEach));
      holders.add(unnamed(rowsEach));
      holders.add(deletedSnapshots());
      holders.addAll(tables());
    }
    return holders.stream()
        .filter(
            holder ->
                holder.getMetadataBytes() > 0
                    || holder.getHeldBytes() > 0
                    || holder.getKind().equals("total_with_files"))
        .toList();
  }

  /** A copied tree has the size that it was created with, plus the files that changed since. */
  private Copy estimate(TreeRecord tree) {
    Moment own = state.history.moments.of(tree.getRoot());
    return own != null
        ? new Copy(tree, own.heldBytes(), own.heldFiles())
        : new Copy(
            tree,
            Math.max(tree.getBytes(), hidden(tree).mapToLong(Moment::heldBytes).sum()),
            tree.getFiles() + hidden(tree).mapToLong(Moment::heldFiles).sum());
  }

  private Stream<Moment> hidden(TreeRecord clone) {
    return Stream.of(clone.getBase(), clone.getStart())
        .flatMap(root -> Optional.ofNullable(state.history.moments.of(root)).stream())
        .filter(moment -> moment.parent() == 0);
  }

  /** Data fills the disk and files fill the heap, so both rankings contribute. */
  private static List<Copy> removeLargest(List<Copy> copies, int count) {
    List<Comparator<Copy>> rankings =
        List.of(Comparator.comparingLong(Copy::bytes), Comparator.comparingLong(Copy::files));
    List<Copy> largest = new ArrayList<>();
    for (Comparator<Copy> ranking : rankings) {
      copies.sort(ranking.reversed());
      List<Copy> top = copies.subList(0, Math.min(count, copies.size()));
      largest.addAll(top);
      top.clear();
    }
    return largest;
  }

  private SpaceHolder.Builder describe(Copy copy) {
    TreeRecord tree = copy.tree;
    SpaceHolder.Builder holder =
        SpaceHolder.newBuilder()
            .setKind(copy.isClone() ? "clone" : kind(tree))
            .setForeign(!caller.isRoot() && Callers.ids(caller).uid() != tree.getCreator())
            .setHeldBytes(copy.bytes)
            .setHeldFiles(copy.files)
            .setMetadataBytes(Weights.message(0L, tree));
    // A command with a former path could delete something else.
    Optional<String> current =
        copy.isClone()
            ? paths.current(tree.getRoot(), "")
            : paths.current(tree.getSource(), tree.getSourcePath());
    if (current.isEmpty()) {
      return holder;
    }
    String path = current.get();
    if (copy.isClone()) {
      return holder
          .setPath(path)
          .setCommand("sandstore discard --no-snapshot " + ShellSyntax.printableWord(path));
    }
    String name = tree.getName();
    String arguments = ShellSyntax.printableWord(path) + " " + ShellSyntax.printableWord(name);
    return holder
        .setPath((path.equals("/") ? "" : path) + "/" + Tree.SNAPSHOTS + "/" + name)
        .setCommand("sandstore snapshot delete " + (name.startsWith("-") ? "-- " : "") + arguments);
  }

  private static String kind(TreeRecord snapshot) {
    return switch (SnapshotPurposes.of(snapshot)) {
      case SCHEDULED -> "scheduled_snapshot";
      case BEFORE_DELETE, BEFORE_PROMOTION, BEFORE_RESTORE, BEFORE_TOOL_CALL, UNDO_PROMOTION ->
          "undo_snapshot";
      case BACKUP -> "unfinished_backup";
      case BACKUP_BASE -> "backup_base";
      case NAMED, PURPOSE_UNRECORDED, UNRECOGNIZED -> "snapshot";
    };
  }

  private SpaceHolder measure(Copy copy, int rowsMax) {
    Reclaimable space = new Reclaimable(state, rowsMax);
    if (state.history.moments.of(copy.tree.getRoot()) != null) {
      space.addSnapshot(copy.tree.getRoot());
    } else {
      space.addTree(copy.tree.getRoot());
      hidden(copy.tree).forEach(moment -> space.addSnapshot(moment.root()));
    }
    return space.fillIn(describe(copy));
  }

  private static SpaceHolder total(String kind, List<Copy> copies) {
    long bytes = 0;
    long metadata = 0;
    for (Copy copy : copies) {
      bytes = Usage.saturate(bytes + copy.bytes);
      metadata += Weights.message(0L, copy.tree);
    }
    return row(kind, metadata).setHeldBytes(bytes).build();
  }

  private SpaceHolder caches(int rowsMax) {
    Reclaimable space = new Reclaimable(state, rowsMax);
    space.addDirectories(
        state.xattrs.marked,
        id -> state.xattrs.cacheMark(id).filter(CacheMark::evictable).isPresent());
    return space.fillIn(row("cache_directories", 0));
  }

  /** Covers the gateways whose root is "/" or directly below it. Nodes know no gateway's root. */
  private SpaceHolder multipartUploads(int rowsMax) {
    Reclaimable space = new Reclaimable(state, rowsMax);
    List<Long> roots = new ArrayList<>(List.of(Inode.ROOT));
    Table.head(state.tree.entries(Inode.ROOT), GATEWAY_ROOTS_MAX)
        .forEach(entry -> roots.add(entry.getValue()));
    for (long root : roots) {
      Long uploads = state.tree.dentries.get(new Keys.Dentry(root, S3_UPLOADS));
      if (uploads != null) {
        space.addTree(uploads);
      }
    }
    return space.fillIn(row("multipart_uploads", 0));
  }

  private SpaceHolder unnamed(int rowsMax) {
    Reclaimable space = new Reclaimable(state, rowsMax);
    var orphans = state.orphans.live.keySet().iterator();
    while (orphans.hasNext() && space.isComplete()) {
      space.addTree(orphans.next());
    }
    return space.fillIn(row("unnamed_files", state.orphans.liveBytes()));
  }

  /** Includes the hidden snapshots of copies in progress, which also end by themselves. */
  private SpaceHolder deletedSnapshots() {
    long bytes = 0;
    long metadata = 0;
    for (Moment moment : state.history.moments.all.live.values()) {
      boolean ofCopy =
          moment.parent() == 0 && moment.keepsData() && state.cloneStartedBy(moment) == null;
      if (moment.isDeleted() || ofCopy) {
        bytes = Usage.saturate(bytes + moment.heldBytes());
        metadata += Weights.MOMENT;
      }
    }
    return row("unnamed_snapshots", metadata).setHeldBytes(bytes).build();
  }

  private List<SpaceHolder> tables() {
    long clients =
        state.sessions.sessions.liveBytes()
            + state.sessions.outcomes.liveBytes()
            + state.locks.files.liveBytes()
            + state.journals.rows.liveBytes();
    long settings =
        state.accounts.all.liveBytes()
            + state.quotas.records.liveBytes()
            + state.schedules.records.liveBytes();
    long stored = state.blocks.census().storedBytes();
    return List.of(
        row("sessions", clients).setComplete(true).build(),
        row("settings", settings).setComplete(true).build(),
        row("total_with_files", state.liveBytes())
            .setHeldBytes(stored)
            .setFreedBytes(stored)
            .setComplete(true)
            .build());
  }

  private static SpaceHolder.Builder row(String kind, long metadataBytes) {
    return SpaceHolder.newBuilder().setKind(kind).setMetadataBytes(metadataBytes);
  }
}
