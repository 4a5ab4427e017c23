package io.sandstore.namespace.internal.snapshot;

import com.google.protobuf.ByteString;
import io.sandstore.namespace.internal.auth.Callers;
import io.sandstore.namespace.internal.effect.Arrivals;
import io.sandstore.namespace.internal.effect.Bindings;
import io.sandstore.namespace.internal.effect.BoundedWalk;
import io.sandstore.namespace.internal.effect.CopyRules;
import io.sandstore.namespace.internal.effect.Names;
import io.sandstore.namespace.internal.effect.OwnerRuns;
import io.sandstore.namespace.internal.effect.ProjectWalk;
import io.sandstore.namespace.internal.effect.SavedWeights;
import io.sandstore.namespace.internal.effect.SnapshotDirectories;
import io.sandstore.namespace.internal.effect.TreeDeletion;
import io.sandstore.namespace.internal.effect.TreeVersion;
import io.sandstore.namespace.internal.effect.UnchangedFiles;
import io.sandstore.namespace.internal.fault.Reason;
import io.sandstore.namespace.internal.fault.Refused;
import io.sandstore.namespace.internal.state.Access;
import io.sandstore.namespace.internal.state.NamespaceState;
import io.sandstore.namespace.internal.state.QuotaDemand;
import io.sandstore.namespace.internal.state.Tree;
import io.sandstore.namespace.internal.state.Usage;
import io.sandstore.namespace.internal.table.Cover;
import io.sandstore.namespace.internal.table.Inode;
import io.sandstore.namespace.internal.table.Keys;
import io.sandstore.namespace.internal.table.Limits;
import io.sandstore.namespace.internal.table.Weights;
import io.sandstore.wire.Binding;
import io.sandstore.wire.Change;
import io.sandstore.wire.Errno;
import io.sandstore.wire.TreeRecord;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.function.Consumer;
import java.util.function.LongPredicate;
import org.jspecify.annotations.Nullable;

/**
 * Makes one tree equal to another, sharing its blocks. Snapshots, clones, restores and promotions
 * all use it. Planning checks permissions and limits and changes nothing; {@link #apply} cannot
 * fail.
 */
public final class TreeSync {
  /** The most heap that the copies of one command may take. */
  public static final long HEAP_BYTES_MAX = 64L << 20;

  /** A directory whose entries are yet to be planned. */
  private record Pending(String name, Inode source, Inode target) {}

  /** A new inode, with the attributes of {@code source} and the data of {@code contents}. */
  private record Copy(
      Keys.Dentry name, Inode source, Inode contents, CopyRules rules, Inode result) {}

  /** The new attributes of a directory. */
  private record Update(CopyRules rules, Inode source, Inode result) {}

  private record Wanted(
      BoundedWalk.Entry entry, Inode directory, BoundedWalk.@Nullable Entry present) {}

  private record HardLink(Keys.Dentry name, long inode) {}

  /** A source file with hard links. It gets one counterpart in each project. */
  private record Linked(long source, int project) {}

  final QuotaDemand demand;

  private final NamespaceState state;
  private final Tree tree;
  private final CopyRules rules;
  private final long heapBytesMax;
  private final long firstInode;
  private final BoundedWalk sources;
  private final BoundedWalk targets;
  private final TreeDeletion deletion;
  private final Rebinding rebinding;

  private final ArrayDeque<Pending> pending = new ArrayDeque<>();
  private final List<Copy> copies = new ArrayList<>();
  private final List<Update> updates = new ArrayList<>();
  private final List<HardLink> hardLinks = new ArrayList<>();

  /** For each source file with hard links, its counterpart in the target. */
  private final Map<Linked, Inode> counterparts = new HashMap<>();

  /**
   * Target files with hard links that were compared already. Each stands for one source file at
   * most.
   */
  private final Set<Long> claimed = new HashSet<>();

  final UnchangedFiles unchanged;
  private final SavedWeights saving;

  /** Hard links to files that a skipped part of the target may have. */
  private final List<Wanted> postponed = new ArrayList<>();

  /** Existing directories that get an ordinary entry named {@code .snapshots}. */
  private final List<Long> gainingSnapshotsName = new ArrayList<>();

  /** The source's inodes whose copies are only for their owners. */
  private final Set<Long> closed = new HashSet<>();

  private @Nullable PreparedCopy prepared;
  private OwnerTracking owners = OwnerTracking.NONE;
  private @Nullable Revival revival;
  private @Nullable EarlierLinks earlier;
  private long numbersUsed;
  private long heapBytes;
  private long fileBytes;

  /**
   * Starts an empty plan.
   *
   * @param firstInode the number of the first copy; all from it on must be unused
   */
  TreeSync(NamespaceState state, Names names, CopyRules rules, long heapBytesMax, long firstInode) {
    this.state = state;
    this.tree = state.tree;
    this.rules = rules;
    this.heapBytesMax =
        Math.min(heapBytesMax, HEAP_BYTES_MAX * tree.walkLimit / Limits.TREE_ENTRIES_MAX);
    this.firstInode = firstInode;
    this.demand = new QuotaDemand(state.quotas);
    this.sources = new BoundedWalk(tree, state.caller);
    this.targets = new BoundedWalk(tree, state.caller);
    this.deletion = new TreeDeletion(state, names, demand, targets, false);
    this.saving = deletion.saving;
    this.unchanged = new UnchangedFiles(state);
    this.rebinding = new Rebinding(state);
  }

  /**
   * Plans a copy of a tree under a new name, and describes it. In a read-only directory it is
   * read-only.
   */
  TreeRecord.Builder planCopy(Inode source, Inode directory, String name) {
    copy(new BoundedWalk.Entry(new Keys.Dentry(source.parent(), name), source), directory, null);
    reserve(saving.ofEntry(directory.id(), name));
    TreeVersion version = new TreeVersion(state, source);
    planPending(version::add);
    return TreeRecord.newBuilder()
        .setSource(source.id())
        .setSourceVersion(version.finish())
        .setRoot(firstInode)
        .setCreatedMs(state.time.dateMs())
        .setCreator(Callers.ids(state.caller).uid())
        .addAllBindings(bindings(source))
        .setOwners(originalOwners())
        .setBytes(fileBytes)
        .setFiles((long) copies.size() + hardLinks.size());
  }

  /** Returns true if a planned copy lets a group read what its original does not. */
  boolean opensToGroup() {
    return copies.stream().anyMatch(copy -> CloneModes.opensToGroup(copy.source, copy.result));
  }

  private ByteString originalOwners() {
    OwnerRuns runs = new OwnerRuns(ByteString.EMPTY);
    if (!rules.preserves() && state.semantics().recordsOwners()) {
      copies.forEach(copy -> runs.add(copy.result.id(), copy.source, true));
    }
    return runs.toBytes();
  }

  private List<Binding> bindings(Inode top) {
    if (!state.semantics().rebindsDirectories()) {
      return List.of();
    }
    Map<Long, Inode> subdirectories = new LinkedHashMap<>();
    copies.stream()
        .skip(1)
        .filter(copy -> copy.source.isDirectory())
        .forEach(copy -> subdirectories.put(copy.result.id(), copy.source));
    return new Bindings(state).ofCopy(top, subdirectories);
  }

  /** Plans the changes that give a directory the contents of a snapshot or clone. */
  void planOnto(TreeRecord applied, Inode target) {
    planChanges(
        applied,
        () -> pending.add(new Pending("the directory", tree.inode(applied.getRoot()), target)));
  }

  /** Plans changes from a snapshot or clone that the caller selects through the methods below. */
  void planChanges(TreeRecord applied, Runnable selection) {
    rebinding.load(applied);
    if (state.semantics().recordsOwners()) {
      owners =
          applied.getName().isEmpty()
              ? new PromotedOwners(state, applied, rules)
              : new RestoredOwners(state);
    }
    selection.run();
    planPending(_ -> {});
    owners.changedRecords().forEach(record -> reserve(Weights.message(0L, record)));
    if (state.semantics().rebindsDirectories()) {
      rebinding.finish(deletion.directories(), this::reserve);
      reserve(deletion.savedBytes());
    }
    if (gainingSnapshotsName.stream().anyMatch(deletion::relocatesInto)) {
      throw SnapshotDirectories.nameTaken();
    }
  }

  /** Plans the changes to the top directory's own attributes. */
  void planTop(Inode source, Inode target) {
    planUpdate(rules.forTop(), source, target, "the directory");
  }

  /** Says that a snapshot of the target is taken before this plan is applied. */
  void expectSnapshot() {
    saving.expectSnapshot();
  }

  private void planPending(Consumer<BoundedWalk.Entry> sourceEntries) {
    while (!pending.isEmpty()) {
      Pending next = pending.removeFirst();
      LongPredicate skipped = skipped(next.source, next.target);
      Map<String, BoundedWalk.Entry> present = new LinkedHashMap<>();
      if (!isNew(next.target.id())) {
        targets
            .list(next.target, next.name, skipped)
            .forEach(entry -> present.put(entry.name(), entry));
      }
      for (BoundedWalk.Entry entry : sources.list(next.source, next.name, skipped)) {
        sourceEntries.accept(entry);
        planOrPostpone(entry, next.target, present.remove(entry.name()));
      }
      present.values().forEach(entry -> planRemoval(next.target, entry));
    }
    for (Wanted wanted : postponed) {
      Inode source = wanted.entry.inode();
      unchanged
          .keptOriginal(source)
          .ifPresent(kept -> counterparts.putIfAbsent(linked(source, kept), kept));
      plan(wanted.entry, wanted.directory, wanted.present);
    }
  }

  /** Returns a test for the entries that two directories have in common, unchanged. */
  LongPredicate skipped(Inode source, Inode target) {
    return isRevived(target.id()) ? _ -> false : unchanged.between(source, target);
  }

  void planOrPostpone(
      BoundedWalk.Entry wanted, Inode directory, BoundedWalk.@Nullable Entry present) {
    if (unchanged.isLinkedFile(wanted.inode())) {
      postponed.add(new Wanted(wanted, directory, present));
    } else {
      plan(wanted, directory, present);
    }
  }

  /** Returns the counterpart of the directory just planned, whose entries the caller plans. */
  Inode takeDirectory() {
    return pending.removeLast().target;
  }

  boolean isHalfFull() {
    return heapBytes + deletion.savedBytes() > heapBytesMax / 2;
  }

  /** Lets the plan move directories out of a copy instead of copying them. */
  void use(PreparedCopy copy) {
    prepared = copy;
  }

  /** Lets the plan revive deleted inodes instead of copying them. */
  void revive(Revival selection) {
    revival = selection;
  }

  /** Makes the copy of an inode private, because its new place hides less than its old one. */
  void close(long source) {
    closed.add(source);
  }

  /** Lets the plan add hard links to the files that earlier commands have restored. */
  void linkTo(EarlierLinks files) {
    earlier = files;
  }

  /** Returns true if the plan must not be applied, and the client should send it again later. */
  boolean awaitsDeletion() {
    return revival != null && revival.isPostponed();
  }

  private boolean isRevived(long inode) {
    return revival != null && revival.includes(inode);
  }

  void planRemoval(Inode directory, BoundedWalk.Entry entry) {
    deletion.add(directory, entry);
  }

  boolean isNew(long inode) {
    return inode >= firstInode || isRevived(inode);
  }

  /** Returns true if a directory can stay in place for one that has its path in the source. */
  boolean matches(BoundedWalk.Entry wanted, Inode present) {
    return rebinding.matches(wanted.inode(), present) && owners.matches(wanted, present);
  }

  /** Plans that a name in a directory gets a file or tree. */
  void plan(BoundedWalk.Entry wanted, Inode directory, BoundedWalk.@Nullable Entry present) {
    Inode source = wanted.inode();
    if (present != null
        && source.isDirectory()
        && present.inode().isDirectory()
        && matches(wanted, present.inode())) {
      planUpdate(rules, source, present.inode(), present.name());
      pending.add(new Pending(present.name(), source, present.inode()));
      return;
    }
    if (present != null && !source.isDirectory() && keeps(source, present.inode())) {
      return;
    }
    planName(wanted.key(), directory, present);
    Inode counterpart = source.links() > 1 ? counterparts.get(linked(source, directory)) : null;
    boolean links = source.links() > 1 && !source.isDirectory() && !closed.contains(source.id());
    if (counterpart == null && revival != null && links) {
      counterpart = revival.linkTarget(source, directory);
    }
    if (counterpart == null && earlier != null && links) {
      counterpart = earlier.find(source, file -> canBeLinked(source, file, directory));
      if (counterpart != null) {
        counterparts.put(linked(source, directory), counterpart);
      }
    }
    if (counterpart == null) {
      copy(wanted, directory, present == null ? null : present.inode());
    } else {
      Keys.Dentry name = new Keys.Dentry(directory.id(), wanted.name());
      reserve(Weights.dentry(name, 0L) + 2 * Weights.linked());
      reserve(counterpart.id() >= firstInode ? 0 : saving.ofLink(counterpart.id()));
      demand.add(
          rebinding.charged(counterpart),
          counterpart.has(Inode.EXEMPT) ? Usage.NONE : Usage.ONE_NAME);
      hardLinks.add(new HardLink(name, counterpart.id()));
    }
  }

  private boolean canBeLinked(Inode source, Inode file, Inode directory) {
    return file.links() < source.links()
        && state.caller.owns(file)
        && linked(source, file).equals(linked(source, directory))
        && isSameFile(source, file);
  }

  private boolean isSameFile(Inode source, Inode present) {
    return source.hasShapeOf(present)
        && source.mtimeMs() == present.mtimeMs()
        && source.mtimeNs() == present.mtimeNs()
        && rules.haveSameAttributes(state.xattrs, source, present)
        && state.extents.areEqual(source.id(), present.id());
  }

  /** Plans a new directory like one of the source, and returns it. The caller plans its entries. */
  Inode planDirectory(
      BoundedWalk.Entry wanted, Inode directory, BoundedWalk.@Nullable Entry present) {
    if (prepared != null) {
      prepared.split(wanted.inode());
    }
    plan(wanted, directory, present);
    return takeDirectory();
  }

  /**
   * Plans that a name gets a file with the attributes of one file and the data of another.
   *
   * @param model has the name, and is not a directory
   * @param heir null if the model is the source's file of that name, to which the usual rules for
   *     owners apply. Otherwise root's copy gets the owner of this inode
   */
  void planComposed(
      BoundedWalk.Entry model,
      Inode contents,
      @Nullable Inode heir,
      Inode directory,
      BoundedWalk.@Nullable Entry present) {
    planName(model.key(), directory, present);
    Inode replaced = present == null ? null : present.inode();
    boolean adopts = heir != null && state.caller.isRoot();
    CopyRules applied = adopts ? CopyRules.ADOPT : rules;
    Inode source = model.inode().withContent(contents.size(), state.time.dateMs());
    Inode result = draft(applied, source, model.name(), directory, adopts ? heir : replaced);
    if (heir == null) {
      result = owners.copy(model, directory, replaced, result);
    }
    Keys.Dentry key = new Keys.Dentry(directory.id(), model.name());
    reserve(Weights.dentry(key, 0L) + state.copyWeight(source) + state.copyWeight(contents));
    demand.change(null, result);
    copies.add(new Copy(key, source, contents, applied, result));
    numbersUsed++;
  }

  private void planName(Keys.Dentry wanted, Inode directory, BoundedWalk.@Nullable Entry present) {
    if (present != null) {
      deletion.add(directory, present);
    }
    if (!isNew(directory.id())) {
      requireAdd(directory, wanted.name());
      reserve(saving.ofEntry(directory.id(), wanted.name()));
    } else if (isRevived(directory.id())) {
      // A later snapshot of the directory may have to save that it lacks the name.
      reserve(Weights.dentry(wanted, 0L));
    }
  }

  private void requireAdd(Inode directory, String name) {
    if (!state.caller.owns(directory)) {
      state.caller.require(directory, Access.WRITE | Access.EXECUTE, "the directory of " + name);
    }
    if (name.equals(Tree.SNAPSHOTS)) {
      if (tree.snapshotsOf(directory).isPresent()) {
        throw SnapshotDirectories.nameTaken();
      }
      gainingSnapshotsName.add(directory.id());
    }
  }

  /** Plans that a directory gets the attributes of another. */
  void planUpdate(Inode source, Inode target, String name) {
    planUpdate(rules, source, target, name);
  }

  private void planUpdate(CopyRules applied, Inode source, Inode target, String name) {
    if (!applied.haveSameAttributes(state.xattrs, source, target)) {
      state.caller.requireOwner(target, name);
      Inode result = applied.updated(source, target, state.time.dateMs());
      long saved = saving.ofInode(target.id());
      reserve(saved + (saved == 0 ? 1 : 3) * state.copyWeight(source));
      demand.change(target, result);
      updates.add(new Update(applied, source, result));
    }
  }

  /** Returns true if the present file can stand for the source, including its hard links. */
  private boolean keeps(Inode source, Inode present) {
    Inode counterpart = counterparts.get(linked(source, present));
    if (counterpart != null) {
      return counterpart.id() == present.id();
    }
    boolean same =
        source.hasShapeOf(present)
            && source.mtimeMs() == present.mtimeMs()
            && source.mtimeNs() == present.mtimeNs()
            && (present.links() == 1 || claimed.add(present.id()))
            && rules.haveSameAttributes(state.xattrs, source, present)
            && state.extents.areEqual(source.id(), present.id());
    if (same && source.links() > 1) {
      counterparts.put(linked(source, present), present);
    }
    return same;
  }

  private Inode draft(
      CopyRules applied, Inode source, String name, Inode directory, @Nullable Inode replaced) {
    BoundedWalk.requireRead(state.caller, source, name);
    boolean frozen = directory.has(Inode.READ_ONLY);
    if (source.isDevice() && !frozen && !state.caller.isRoot()) {
      throw new Refused(Errno.EPERM, Reason.ROOT_ONLY_DEVICE_COPY, name);
    }
    Inode result =
        applied
            .owned(source, directory, replaced, frozen ? source.ctimeMs() : state.time.dateMs())
            .copied(
                firstInode + numbersUsed, source.isDirectory() ? source.links() : 1, directory.id())
            .tagged(
                frozen ? Inode.SNAPSHOT : Inode.CLONED,
                frozen ? directory.project() : new ProjectWalk(state).projectOf(directory));
    return Arrivals.record(state, result);
  }

  private void copy(BoundedWalk.Entry wanted, Inode directory, @Nullable Inode replaced) {
    Inode source = wanted.inode();
    String name = wanted.name();
    Inode result = draft(rules, source, name, directory, replaced);
    if (closed.contains(source.id())) {
      result = result.withMode(result.mode() & ~077);
    }
    if (revival != null) {
      result = revival.plan(wanted, result);
    }
    result = owners.copy(wanted, directory, replaced, result);
    if (source.isDirectory()) {
      result = rebinding.bind(source, result, name);
    }
    Keys.Dentry key = new Keys.Dentry(directory.id(), name);
    reserve(Weights.dentry(key, 0L) + state.copyWeight(source));
    if (prepared != null && prepared.planMove(source, result, key)) {
      reserve(Weights.pin(Cover.NONE));
      return;
    }
    demand.change(null, rebinding.charged(result));
    fileBytes = Usage.saturate(fileBytes + (source.isRegular() ? source.size() : 0));
    copies.add(new Copy(key, source, source, rules, result));
    if (!isRevived(result.id())) {
      numbersUsed++;
    } else if (source.isDirectory()) {
      reserve(state.copyWeight(source)); // A later snapshot may lack its attributes.
    }
    if (source.isDirectory()) {
      pending.add(new Pending(name, source, result));
    } else if (source.links() > 1) {
      counterparts.put(linked(source, result), result);
    }
  }

  private Linked linked(Inode source, Inode target) {
    return new Linked(source.id(), new ProjectWalk(state).projectOf(target));
  }

  /** Counts heap that the command will take. */
  void reserve(long bytes) {
    heapBytes += bytes;
    if (heapBytes > heapBytesMax) {
      throw new Refused(Errno.E2BIG, Reason.TREE_TOO_LARGE, heapBytesMax);
    }
  }

  void apply() {
    tree.nextInode = firstInode + numbersUsed;
    rebinding.apply();
    owners.changedRecords().forEach(this::storeOwners);
    updates.forEach(this::update);
    copies.forEach(this::create);
    deletion.apply();
    copies.forEach(copy -> link(copy.name, copy.result));
    hardLinks.forEach(this::addHardLink);
    if (prepared != null) {
      prepared.apply(this::link);
      prepared.release();
    }
    if (revival != null) {
      revival.apply();
    }
    deletion.keepEmptiedPrefixes();
  }

  /** The rest of the record may have changed with its bindings. */
  private void storeOwners(TreeRecord clone) {
    TreeRecord stored = Objects.requireNonNull(state.copies.get(clone.getRoot()));
    state.copies.put(clone.getRoot(), stored.toBuilder().setOwners(clone.getOwners()).build());
  }

  private void update(Update update) {
    long id = update.result.id();
    tree.inodes.put(id, update.result);
    update
        .rules
        .xattrs(state.xattrs, update.result)
        .keySet()
        .forEach(name -> state.xattrs.drop(new Keys.Xattr(id, name)));
    copyXattrs(update.rules, update.source, id);
    state.changes.attributes(update.result);
  }

  private void create(Copy copy) {
    if (isRevived(copy.result.id()) && state.orphans.remove(copy.result.id()) != null) {
      // An orphan still has its extents and attributes.
      state.linked.forget(copy.result.id());
      tree.inodes.put(copy.result.id(), copy.result);
      return;
    }
    tree.inodes.put(copy.result.id(), copy.result);
    tree.directories += copy.result.isDirectory() ? 1 : 0;
    if (copy.result.isRegular() && state.extents.copyAll(copy.contents, copy.result.id()) > 1) {
      Inode original = tree.inodes.get(state.history.original(copy.contents.id()));
      if (original != null && !original.has(Inode.CLONED)) {
        tree.inodes.put(original.id(), original.with(Inode.CLONED, true));
      }
    }
    CopyRules applied = isRevived(copy.result.id()) ? CopyRules.PRESERVE : copy.rules;
    copyXattrs(applied, copy.source, copy.result.id());
    if (copy.contents.id() != copy.source.id()) {
      CopyRules.DERIVED.forEach(name -> state.xattrs.drop(new Keys.Xattr(copy.result.id(), name)));
    }
  }

  private void copyXattrs(CopyRules applied, Inode source, long target) {
    applied
        .xattrs(state.xattrs, source)
        .forEach((name, value) -> state.xattrs.keep(new Keys.Xattr(target, name), value));
  }

  private void addHardLink(HardLink link) {
    Inode file = tree.inode(link.inode);
    state.linked.follow(file);
    state.linked.count(file.id(), link.name.parent(), 1);
    boolean dated = !isNew(file.id()) && state.semantics().datesRestoredLinks();
    Inode linked = file.withLinks(file.links() + 1, dated ? state.time.dateMs() : file.ctimeMs());
    tree.inodes.put(file.id(), Arrivals.record(state, linked));
    link(link.name, file);
    new ProjectWalk(state).named(link.name);
  }

  /** Watchers see only the top of each new tree appear, as in a rename. */
  private void link(Keys.Dentry name, Inode inode) {
    tree.link(name, inode.id());
    if (!isNew(name.parent())) {
      tree.touch(name.parent(), inode.isDirectory() ? 1 : 0, state.time.dateMs());
      if (!inode.has(Inode.READ_ONLY)) {
        state.changes.added(name, inode, Change.Scope.TREE);
      }
    }
  }
}
