package io.sandstore.namespace.internal.snapshot;

import io.sandstore.namespace.internal.auth.Callers;
import io.sandstore.namespace.internal.effect.Arrivals;
import io.sandstore.namespace.internal.effect.Bindings;
import io.sandstore.namespace.internal.effect.BoundedWalk;
import io.sandstore.namespace.internal.effect.CopyRules;
import io.sandstore.namespace.internal.effect.OwnerRuns;
import io.sandstore.namespace.internal.fault.Reason;
import io.sandstore.namespace.internal.fault.Refused;
import io.sandstore.namespace.internal.state.NamespaceState;
import io.sandstore.namespace.internal.state.Tree;
import io.sandstore.namespace.internal.state.UnnamedTrees;
import io.sandstore.namespace.internal.state.Usage;
import io.sandstore.namespace.internal.table.Inode;
import io.sandstore.namespace.internal.table.Keys;
import io.sandstore.namespace.internal.table.Table;
import io.sandstore.namespace.internal.table.Weights;
import io.sandstore.wire.Binding;
import io.sandstore.wire.CloneProgress;
import io.sandstore.wire.Errno;
import io.sandstore.wire.TreeRecord;
import io.sandstore.wire.UnnamedTree;
import java.util.HashMap;
import java.util.Iterator;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * Copies the next part of a clone, for one command. The position has a constant size, because the
 * parents of the original and of the copy lead back up in parallel.
 */
final class CloneStep {
  /** A step ends after this many entries, extents and extended attributes. */
  private static final int ROWS_MAX = 400;

  private static final int PAGE = 32;

  /** It also ends after this much heap. */
  private static final long BYTES_MAX = 512 << 10;

  /**
   * Adds the last file's extended attributes (1.3 MB at most) and extents, and all bindings and
   * owners.
   */
  static final long HEAP_BYTES_MAX = 3 << 20;

  /**
   * A page of a directory.
   *
   * @param last the name after which the next page starts; null if there is none
   */
  private record Listing(Iterator<Map.Entry<Keys.Dentry, Long>> entries, @Nullable String last) {}

  private final NamespaceState state;
  private final Tree tree;
  private final long root;
  private final CloneProgress.Builder progress;
  private final TreeRecord.Builder record;
  private final CopyRules rules;
  private final OwnerRuns originalOwners;

  /** Decides the owners in a {@link PreparedCopy}, from feature level 12. */
  private final @Nullable PromotedOwners promotion;

  /** The originals of the new directories, by the inode number of their copy. */
  private final Map<Long, Inode> subdirectories = new LinkedHashMap<>();

  /** By original. On disk, a search costs as much as a page. */
  private final Map<Long, Listing> listings = new HashMap<>();

  private final Map<Long, Boolean> insideNew = new HashMap<>();

  /** The directory that is being filled. */
  private Inode target;

  private int rows;
  private long heapBytes;

  CloneStep(NamespaceState state, UnnamedTree clone) {
    this.state = state;
    this.tree = state.tree;
    this.root = clone.getRoot();
    this.progress = clone.getClone().toBuilder();
    this.record = progress.getRecord().toBuilder();
    this.rules = CopyRules.ofClone(state.semantics(), progress.getRequest(), state.caller);
    this.target = tree.inode(clone.getDirectory());
    this.originalOwners = new OwnerRuns(record.getOwners());
    this.promotion =
        progress.getSince() != 0 && state.semantics().recordsOwners()
            ? promotionOf(state, progress.getTop())
            : null;
  }

  private static PromotedOwners promotionOf(NamespaceState state, long top) {
    TreeRecord clone = state.copies.get(state.history.original(top));
    if (clone == null) {
      throw new Refused(Errno.ESTALE, Reason.PROMOTE_COPY_OUTDATED);
    }
    return new PromotedOwners(
        state, clone, CopyRules.ofPromotion(state.semantics(), state.caller, clone));
  }

  /**
   * Returns the new position.
   *
   * @throws Refused after a part of the step, so the clone cannot continue
   */
  UnnamedTree run() {
    if (progress.getDirectory() != 0) {
      requireSource();
    }
    while (progress.getDirectory() != 0 && rows < ROWS_MAX && heapBytes < BYTES_MAX) {
      if (progress.getOffset() == 0) {
        visitNextName();
      } else {
        copyExtents(lastVisited(progress.getDirectory()), lastVisited(target.id()).id());
      }
    }
    if (progress.getDirectory() == 0) {
      var _ = tree.unnamed.forgetCopiedFiles(root, ROWS_MAX);
    }
    recordBindings();
    record.setOwners(originalOwners.toBytes());
    return UnnamedTree.newBuilder()
        .setRoot(root)
        .setDirectory(target.id())
        .setClone(progress.setRecord(record))
        .build();
  }

  /** Only a snapshot with a name can be deleted meanwhile. */
  private void requireSource() {
    long directory = progress.getDirectory();
    if (progress.getSnapshot() == 0
        && (tree.inodes.get(directory) == null || state.isInUnnamedTree(directory))) {
      throw new Refused(Errno.ESTALE, Reason.CLONE_SOURCE_DELETED);
    }
  }

  private Inode lastVisited(long directory) {
    return tree.child(directory, progress.getAfter())
        .orElseThrow(() -> new Refused(Errno.ESTALE, Reason.CLONE_SOURCE_DELETED));
  }

  private void visitNextName() {
    rows++;
    long directory = progress.getDirectory();
    Listing listing = listings.computeIfAbsent(directory, this::list);
    if (listing.entries.hasNext()) {
      Map.Entry<Keys.Dentry, Long> entry = listing.entries.next();
      progress.setAfter(entry.getKey().name());
      Inode source = tree.inode(entry.getValue());
      if (progress.getSince() == 0 || isPrepared(source, directory)) {
        copy(source, entry.getKey().name());
      }
    } else if (listing.last == null) {
      leaveDirectory();
    } else {
      progress.setAfter(listing.last);
      listings.remove(directory);
    }
  }

  /**
   * Reads the next page of a directory. It ends with a page of the live directory, because a
   * snapshot's listing steps over all names that were added since.
   */
  private Listing list(long directory) {
    Keys.Dentry after = new Keys.Dentry(directory, progress.getAfter());
    Keys.Dentry liveAfter = new Keys.Dentry(state.history.original(directory), after.name());
    var live = Table.head(tree.entriesAfter(liveAfter), PAGE);
    String last = live.size() < PAGE ? null : live.getLast().getKey().name();
    Keys.Dentry end =
        last == null
            ? Keys.Dentry.start(directory + 1)
            : new Keys.Dentry(directory, last).successor();
    var page = Table.head(tree.dentries.range(after.successor(), end), PAGE);
    rows += 1 + live.size() / 8;
    return new Listing(page.iterator(), page.size() < PAGE ? last : page.getLast().getKey().name());
  }

  /** A {@link PreparedCopy} has the new directories, and the changed ones that may lead to some. */
  private boolean isPrepared(Inode source, long directory) {
    long old = state.history.inSnapshot(progress.getSince(), source.id());
    return insideNew.computeIfAbsent(directory, this::isInsideNew)
        || (source.isDirectory() && !state.history.areSame(old, source.id()));
  }

  private boolean isInsideNew(long directory) {
    for (long at = directory; at != progress.getTop(); at = tree.inode(at).parent()) {
      if (state.history.inSnapshot(progress.getSince(), at) == 0) {
        return true;
      }
    }
    return false;
  }

  private void leaveDirectory() {
    if (target.id() == root) {
      progress.clearDirectory().clearAfter();
      return;
    }
    long parent = target.parent();
    var last = tree.dentries.last(Keys.Dentry.start(parent), Keys.Dentry.start(parent + 1));
    progress
        .setDirectory(tree.inode(progress.getDirectory()).parent())
        .setAfter(Objects.requireNonNull(last).getKey().name());
    target = tree.inode(parent);
  }

  private void copy(Inode source, String name) {
    Keys.Dentry key = new Keys.Dentry(target.id(), name);
    heapBytes += Weights.dentry(key, 0L);
    record.setFiles(record.getFiles() + 1);
    boolean isLinked = !source.isDirectory() && source.links() > 1;
    UnnamedTrees.Original original = new UnnamedTrees.Original(root, source.id());
    Long earlier = isLinked ? tree.unnamed.copiedFiles.get(original) : null;
    if (earlier != null) {
      addHardLink(key, tree.inode(earlier));
      return;
    }

    Inode result = create(source, name);
    tree.link(key, result.id());
    if (isLinked) {
      tree.unnamed.copiedFiles.put(original, result.id());
      heapBytes += UnnamedTrees.COPIED_FILE_BYTES;
    }
    if (source.isDirectory()) {
      tree.directories++;
      subdirectories.put(result.id(), source);
      progress.setDirectory(source.id()).clearAfter();
      target = result;
    } else if (source.isRegular()) {
      record.setBytes(Usage.saturate(record.getBytes() + source.size()));
      copyExtents(source, result.id());
    }
  }

  /** The caller's grants were checked at the top. No grant below it can take reading away. */
  private Inode create(Inode source, String name) {
    BoundedWalk.requireRead(Callers.ids(state.caller), source, name);
    if (source.isDevice() && !state.caller.isRoot()) {
      throw new Refused(Errno.EPERM, Reason.ROOT_ONLY_DEVICE_COPY, name);
    }
    Inode result =
        Arrivals.record(
            state,
            owned(source, name)
                .copied(tree.nextInode, source.isDirectory() ? source.links() : 1, target.id())
                .tagged(Inode.CLONED, target.project()));
    state.requireQuota(null, result);
    tree.add(result);
    if (state.semantics().narrowsCopies()
        && progress.getSince() == 0
        && CloneModes.opensToGroup(source, result)) {
      CloneModes.close(tree, root);
    }
    if (progress.getSince() == 0 && !record.getOwners().isEmpty()) {
      originalOwners.add(result.id(), source, true);
    }
    heapBytes += Weights.inode(0L, result);
    state
        .xattrs
        .matching(source.id(), (_, _) -> true)
        .forEach(
            (attribute, value) -> {
              Keys.Xattr key = new Keys.Xattr(result.id(), attribute);
              rows++;
              heapBytes += Weights.xattr(key, value);
              if (rules.copies(attribute, value)) {
                state.xattrs.keep(key, value);
              }
            });
    return result;
  }

  private Inode owned(Inode source, String name) {
    Inode copy = rules.owned(source, target, null, state.time.dateMs());
    if (promotion == null) {
      return copy;
    }
    long directory = progress.getDirectory();
    BoundedWalk.Entry entry = new BoundedWalk.Entry(new Keys.Dentry(directory, name), source);
    if (!insideNew.computeIfAbsent(directory, this::isInsideNew)) {
      return promotion.owned(entry, target, null, copy); // The promotion itself checks these.
    }
    promotion.markMoved(directory);
    return promotion.copy(entry, target, null, copy);
  }

  private void addHardLink(Keys.Dentry name, Inode file) {
    Inode linked = Arrivals.record(state, file.withLinks(file.links() + 1, file.ctimeMs()));
    state.requireQuota(file, linked);
    state.linked.follow(file);
    state.linked.count(file.id(), name.parent(), 1);
    tree.inodes.put(file.id(), linked);
    tree.link(name, file.id());
    heapBytes += 2 * Weights.linked();
  }

  private void copyExtents(Inode source, long copy) {
    long from = progress.getOffset();
    int atMost = Math.max(1, ROWS_MAX - rows);
    // The snapshot's extents may have been split or joined since the last step.
    Keys.Run last = from == 0 ? null : state.extents.runs.get(new Keys.Offset(copy, from - 1));
    long start = last == null ? from : from - 1 + last.length();
    Map<Keys.Offset, Keys.Run> rest =
        from == 0
            ? state.extents.extentsOf(source)
            : state.extents.touching(source.id(), start, Long.MAX_VALUE);
    var page = Table.head(rest, atMost);
    long offset = 0;
    for (Map.Entry<Keys.Offset, Keys.Run> extent : page) {
      offset = Math.max(start, extent.getKey().offset());
      int skipped = (int) (offset - extent.getKey().offset());
      Keys.Run run = skipped == 0 ? extent.getValue() : extent.getValue().from(skipped);
      state.blocks.reference(run.block());
      state.blocks.copied.add(run.block());
      state.extents.runs.put(new Keys.Offset(copy, offset), run);
    }
    if (from == 0 && (page.size() > 1 || page.size() == atMost)) {
      markShared(source);
    }
    rows += page.size();
    heapBytes += (long) Weights.EXTENT * page.size();
    progress.setOffset(page.size() < atMost ? 0 : offset + 1);
  }

  /** Keeps the merger from duplicating the data of an original that has not changed since. */
  private void markShared(Inode source) {
    long id = state.history.original(source.id());
    Inode live = progress.getSnapshot() == 0 ? null : tree.inodes.get(id);
    if (live != null && !live.has(Inode.CLONED) && state.history.areSame(source.id(), id)) {
      tree.inodes.put(id, live.with(Inode.CLONED, true));
      heapBytes += Weights.inode(0L, live);
    }
  }

  private void recordBindings() {
    if (subdirectories.isEmpty()) {
      return;
    }
    Map<Long, Inode> originals = subdirectories;
    if (progress.getSnapshot() != 0) {
      originals = new LinkedHashMap<>();
      for (Map.Entry<Long, Inode> each : subdirectories.entrySet()) {
        Inode live = tree.inodes.get(state.history.original(each.getValue().id()));
        if (live != null) {
          originals.put(each.getKey(), live);
        }
      }
    }
    int bytes = record.getBindingsList().stream().mapToInt(Binding::getSerializedSize).sum();
    for (Binding binding : new Bindings(state).ofCopy(tree.inode(progress.getTop()), originals)) {
      if (bytes < Bindings.RECORDED_BYTES_MAX) {
        record.addBindings(binding);
        bytes += binding.getSerializedSize();
      }
    }
  }
}
