package io.sandstore.namespace.internal.effect;

import io.sandstore.namespace.internal.fault.Reason;
import io.sandstore.namespace.internal.fault.Refused;
import io.sandstore.namespace.internal.state.Access;
import io.sandstore.namespace.internal.state.Changes;
import io.sandstore.namespace.internal.state.NamespaceState;
import io.sandstore.namespace.internal.state.QuotaDemand;
import io.sandstore.namespace.internal.state.Tree;
import io.sandstore.namespace.internal.table.Inode;
import io.sandstore.namespace.internal.table.Keys;
import io.sandstore.tree.internal.NewModes;
import io.sandstore.wire.Change;
import io.sandstore.wire.Create;
import io.sandstore.wire.CreateUnnamed;
import io.sandstore.wire.Errno;
import io.sandstore.wire.Exchange;
import io.sandstore.wire.Expected;
import io.sandstore.wire.FileType;
import io.sandstore.wire.Link;
import io.sandstore.wire.Location;
import io.sandstore.wire.MakeNode;
import io.sandstore.wire.Mkdir;
import io.sandstore.wire.NewExtent;
import io.sandstore.wire.Outcome;
import io.sandstore.wire.Publish;
import io.sandstore.wire.Rename;
import io.sandstore.wire.Rmdir;
import io.sandstore.wire.Symlink;
import io.sandstore.wire.TreeRecord;
import io.sandstore.wire.Unlink;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Optional;
import java.util.function.UnaryOperator;

/**
 * Commands that change which names there are, and what they name. Where more than one rule refuses,
 * it is the one that Linux comes to first.
 */
public final class Names {

  /** Names of one file, as on ext4. */
  public static final int LINKS_MAX = 65_000;

  /** mkdir(2) takes no set-id bits. */
  private static final int MKDIR_MASK = 01777 | NewModes.BY_DIRECTORY;

  private final NamespaceState namespace;
  private final Tree tree;
  private final Contents contents;
  private final ObjectRules objects;
  private final PrefixRules prefixes;
  private final DefaultModes defaults;

  public Names(NamespaceState namespace, Contents contents) {
    this.namespace = namespace;
    this.tree = namespace.tree;
    this.contents = contents;
    this.objects = new ObjectRules(namespace);
    this.prefixes = new PrefixRules(namespace);
    this.defaults = new DefaultModes(namespace);
  }

  private long nowMs() {
    return namespace.time.dateMs();
  }

  private void link(Tree.Place place, Inode inode) {
    tree.link(place.key(), inode.id());
    if (inode.links() > 1) {
      namespace.linked.count(inode.id(), place.directory().id(), 1);
    } else {
      namespace.linked.forget(inode.id()); // its parent tells it again
    }
    namespace.changes.added(place.key(), inode, scope(inode));
  }

  private void unlink(Tree.Place place, Inode inode) {
    tree.dentries.remove(place.key());
    if (inode.links() > 1) { // of its last name it keeps the place, as an open file
      namespace.linked.count(inode.id(), place.directory().id(), -1);
    }
    namespace.changes.removed(place.key(), inode, scope(inode));
  }

  private Change.Scope scope(Inode inode) {
    if (!inode.isDirectory()) {
      return Change.Scope.ENTRY;
    }
    if (!tree.isEmpty(inode)) {
      return Change.Scope.TREE;
    }
    return hasXattr(inode, ObjectRules.IMPLICIT) && !hasXattr(inode, Changes.MARKER)
        ? Change.Scope.IMPLICIT
        : Change.Scope.ENTRY;
  }

  private boolean hasXattr(Inode inode, String name) {
    return namespace.xattrs.values.get(new Keys.Xattr(inode.id(), name)) != null;
  }

  // --- Making ---

  public Outcome create(Create op) {
    Tree.Place place = placeToOpen(op);
    if (place.inode().isPresent()) {
      if (op.getExclusive()) {
        throw new Refused(Errno.EEXIST, Reason.EXISTS, place.name());
      }
      return Outcomes.attributes(opened(op, place.name(), place.inode().get()));
    }
    Inode.Draft draft = new Inode.Draft(FileType.REGULAR, op.getMode(), op.getUid(), op.getGid());
    return make(place, draft(place, draft), false);
  }

  /** Nothing is there only if something may be made there. */
  private Tree.Place placeToOpen(Create op) {
    boolean follow = !op.getExclusive() && !(op.getNoFollow() && namespace.semantics().isPosix());
    if (op.getNoCreate()) {
      Tree.Place place = tree.look(op.getLocation(), follow, namespace.caller);
      place.require();
      return place;
    }
    Tree.Place place = tree.resolveToMake(op.getLocation(), follow, namespace.caller);
    if (place.slash()) {
      throw new Refused(Errno.EISDIR, Reason.TRAILING_SLASH, place.name());
    }
    return place;
  }

  /** A file that is there, and is opened for its bytes. */
  private Inode opened(Create op, String name, Inode inode) {
    if (inode.isDirectory()) {
      throw new Refused(Errno.EISDIR, Reason.IS_DIRECTORY, name);
    }
    if (inode.isSymlink()) {
      throw new Refused(Errno.ELOOP, Reason.IS_SYMLINK, name);
    }
    int mask = op.getMask() & (Access.READ | Access.WRITE);
    namespace.caller.require(inode, op.getTruncate() ? mask | Access.WRITE : mask, name);
    if (inode.isSpecial()) {
      throw new Refused(Errno.ENXIO, Reason.IS_SPECIAL_FILE, name, inode.type());
    }
    return op.getTruncate() ? contents.resize(inode, 0) : inode;
  }

  public Outcome mkdir(Mkdir op) {
    int mode = namespace.semantics().isPosix() ? op.getMode() & MKDIR_MASK : op.getMode();
    Tree.Place place = free(op.getLocation(), true);
    Inode charged =
        op.getQuotaOf() != 0 && objects.inForce() ? tree.open(op.getQuotaOf()) : place.directory();
    Inode created =
        draft(place, new Inode.Draft(FileType.DIRECTORY, mode, op.getUid(), op.getGid()))
            .inProject(charged.project());
    Outcome made =
        make(
            place,
            defaults.inherits(mode, op.getImplicit(), place.directory())
                ? prefixes.inherit(created, place.directory())
                : created,
            op.getForParts()
                && op.getQuotaOf() != 0
                && namespace.semantics().chargesPartsToTheirTarget());
    if (!op.getImplicit() || !objects.inForce()) {
      return made;
    }
    Inode directory = tree.inode(made.getAttributes().getInode());
    objects.markImplicit(directory);
    return ObjectRules.honored(directory);
  }

  public Outcome symlink(Symlink op) {
    String target = op.getTarget();
    int size =
        namespace.semantics().isPosix()
            ? target.getBytes(StandardCharsets.UTF_8).length
            : target.length();
    return make(
        op.getLocation(),
        new Inode.Draft(FileType.SYMLINK, 0777, op.getUid(), op.getGid(), target, size, 0));
  }

  public Outcome makeNode(MakeNode op) {
    boolean device =
        op.getType() == FileType.CHARACTER_DEVICE || op.getType() == FileType.BLOCK_DEVICE;
    return make(
        op.getLocation(),
        new Inode.Draft(
            op.getType(),
            op.getMode(),
            op.getUid(),
            op.getGid(),
            "",
            0,
            device ? op.getDevice() : 0));
  }

  private Outcome make(Location location, Inode.Draft draft) {
    Tree.Place place = free(location, draft.type() == FileType.DIRECTORY);
    return make(place, draft(place, draft), false);
  }

  private Inode draft(Tree.Place place, Inode.Draft draft) {
    return draft(place.directory(), draft);
  }

  private Inode draft(Inode directory, Inode.Draft draft) {
    Inode created = tree.draft(directory, draft, nowMs(), namespace.caller);
    return defaults.apply(draft.mode(), created, directory);
  }

  private Outcome make(Tree.Place place, Inode inode, boolean forParts) {
    namespace.requireQuota(null, inode);
    if (forParts) {
      namespace.quotas.addUpload(inode.id());
    }
    namespace.changes.added(place.key(), tree.create(place, inode, nowMs()));
    return Outcomes.attributes(inode);
  }

  /** A place where nothing is. */
  public Tree.Place free(Location location, boolean forDirectory) {
    Tree.Place place = tree.resolve(location, false, namespace.caller);
    if (place.inode().isPresent()) {
      throw new Refused(Errno.EEXIST, Reason.EXISTS, place.isBase() ? "/" : place.name());
    }
    if (place.slash() && !forDirectory) {
      throw new Refused(Errno.ENOENT, Reason.NO_SUCH_DIRECTORY, place.name());
    }
    return place;
  }

  /** A file without a name goes as orphans go, unless somebody says that it is open. */
  public Outcome createUnnamed(CreateUnnamed op) {
    Inode directory = tree.find(op.getDirectory(), true, namespace.caller);
    if (!directory.isDirectory()) {
      throw new Refused(Errno.ENOTDIR, Reason.NOT_DIRECTORY);
    }
    Inode.Draft draft = new Inode.Draft(FileType.REGULAR, op.getMode(), op.getUid(), op.getGid());
    Inode inode = draft(directory, draft).withLinks(0, nowMs());
    if (!op.getResumeKey().isEmpty() && namespace.semantics().keepsPartialUploads()) {
      return new PartialUploads(namespace).add(inode, op);
    }
    namespace.requireQuota(null, inode);
    tree.add(inode);
    namespace.orphans.put(inode.id(), namespace.time.ageMs());
    return Outcomes.attributes(inode);
  }

  /** One more name. A file that lost its last one gets one again, if it is still there. */
  public Outcome link(Link op) {
    Inode inode = tree.find(op.getInode(), op.getFrom(), op.getFollow(), namespace.caller);
    Tree.Place place = free(op.getTo(), false);
    namespace.caller.requireAdd(place.directory());
    if (inode.isDirectory()) {
      throw new Refused(Errno.EPERM, Reason.LINK_TO_DIRECTORY);
    }
    if (inode.links() >= LINKS_MAX) {
      throw new Refused(Errno.EMLINK, Reason.TOO_MANY_LINKS, LINKS_MAX);
    }
    Inode linked = Arrivals.record(namespace, withAnotherName(inode, place));
    namespace.requireQuota(inode, linked);
    addName(inode, linked, place);
    MoveTargets.record(namespace, inode, null, place);
    return Outcomes.attributes(linked);
  }

  /**
   * A whole file gets a name; nobody sees it without its attributes, or the name without a file.
   */
  public Outcome publish(Publish op) {
    List<NewExtent> uploaded = op.getExtentsList();
    if (uploaded.isEmpty()) {
      return publish(op, size(op), made -> contents.begin(made, op.getData()));
    }
    uploaded.forEach(block -> namespace.blocks.checkNew(block.getBlock(), block.getWhere()));
    try {
      return publish(op, size(op), made -> contents.begin(made, uploaded));
    } catch (Refused refused) {
      if (refused.coded().getErrno()
          == Errno.EDQUOT) { // A writer at its quota must not fill the disks.
        uploaded.forEach(namespace.blocks::discard);
      }
      throw refused;
    }
  }

  /** Returns the number of bytes that a valid command brings for a new file. */
  public static int size(Publish op) {
    int size = op.getData().size();
    for (NewExtent block : op.getExtentsList()) {
      size += block.getLength();
    }
    return size;
  }

  /**
   * @param size of a new file
   * @param fill gives a new file its data
   */
  public Outcome publish(Publish op, int size, UnaryOperator<Inode> fill) {
    Tree.Place place = placeToPublish(op);
    if (namespace.quotas.isEnforced()) {
      QuotaDemand demand = new QuotaDemand(namespace.quotas);
      addDemand(demand, op, size, place);
      demand.require();
    }
    Inode file = op.getInode() == 0 ? publishedNew(op, place) : publishedOpen(op);
    if (op.getInode() == 0) {
      tree.add(file);
      file = fill.apply(file);
    }
    long id = file.id();
    op.getXattrsList()
        .forEach(x -> namespace.xattrs.keep(new Keys.Xattr(id, x.getName()), x.getValue()));
    if (place.inode().filter(replaced -> replaced.id() == id).isPresent()) {
      return Outcomes.attributes(file);
    }
    place.inode().ifPresent(replaced -> remove(place, replaced));
    if (op.hasKeep() && file.links() == 0) {
      objects.keepPin(file, place, op.getKeep());
    }
    Inode named = published(op, file, place);
    addName(file, named, place);
    MoveTargets.record(namespace, file, null, place);
    return op.hasKeep() && objects.inForce()
        ? ObjectRules.honored(named)
        : Outcomes.attributes(named);
  }

  private Inode published(Publish op, Inode file, Tree.Place place) {
    boolean touches = op.getTouch() && namespace.semantics().touchesPublishedFiles();
    Inode dated = touches && file.links() == 0 ? file.withContent(file.size(), nowMs()) : file;
    Inode named = movedTo(withAnotherName(dated, place), place);
    return op.hasKeep() && objects.inForce() && file.links() == 0
        ? objects.withKeptPermissions(named, place, op.getKeep())
        : named;
  }

  private Inode movedTo(Inode inode, Tree.Place place) {
    return Arrivals.record(namespace, inode.movedTo(place.directory().id(), nowMs()));
  }

  /** Adds what publishing a file does to the quotas. */
  public void addDemand(QuotaDemand demand, Publish op, int size, Tree.Place place) {
    Inode open = op.getInode() == 0 ? null : publishedOpen(op);
    Inode file = open == null ? publishedNew(op, place).withContent(size, nowMs()) : open;
    demand.change(open, published(op, file, place));
    place.inode().ifPresent(demand::unlink);
  }

  /** Returns where a file would be published, after every check that applies to a new file. */
  public Tree.Place placeToPublish(Publish op) {
    requireLinked(op.getWhileLinked());
    Tree.Place place = tree.resolve(op.getTo(), false, namespace.caller);
    if (place.isBase() || place.slash() || place.inode().filter(Inode::isDirectory).isPresent()) {
      throw new Refused(Errno.EISDIR, Reason.IS_DIRECTORY, place.name());
    }
    if (op.hasExpected()) {
      requireExpected(op.getExpected(), place);
    }
    objects.requireNoOtherFile(op);
    namespace.caller.requireAdd(place.directory());
    place.inode().ifPresent(replaced -> requireRemove(place, replaced));
    return place;
  }

  private Inode withAnotherName(Inode file, Tree.Place place) {
    file.requireWritable();
    ProjectWalk projects = new ProjectWalk(namespace);
    if (file.links() > 0 && projects.projectOf(file) != projects.projectOf(place.directory())) {
      throw ProjectMove.hardLinkAcrossProjects();
    }
    int project = file.links() > 0 ? file.project() : place.directory().project();
    Inode named =
        file.withLinks(file.links() + 1, nowMs()).tagged(file.bits() & Inode.CLONED, project);
    boolean moves = file.links() == 0 && namespace.semantics().tracksParentsOfFiles();
    return moves ? named.movedTo(place.directory().id(), nowMs()) : named;
  }

  /** Replaces a file with its successor that has one more name. */
  private void addName(Inode file, Inode named, Tree.Place place) {
    if (namespace.semantics().tracksParentsOfFiles()) {
      namespace.linked.follow(file);
    }
    tree.inodes.put(file.id(), named);
    new PartialUploads(namespace).complete(file.id());
    namespace.orphans.remove(file.id());
    link(place, named);
    if (file.links() > 0) {
      new ProjectWalk(namespace).named(place.key());
    }
    tree.touch(place.directory().id(), 0, nowMs());
  }

  private Inode publishedNew(Publish op, Tree.Place place) {
    Inode.Draft draft = new Inode.Draft(FileType.REGULAR, op.getMode(), op.getUid(), op.getGid());
    return draft(place, draft).withLinks(0, nowMs());
  }

  private Inode publishedOpen(Publish op) {
    Inode inode = tree.open(op.getInode());
    inode.requireWritable();
    if (!inode.isRegular()) {
      throw new Refused(Errno.EINVAL, Reason.NOT_REGULAR);
    }
    if (inode.links() >= LINKS_MAX) {
      throw new Refused(Errno.EMLINK, Reason.TOO_MANY_LINKS, LINKS_MAX);
    }
    if (op.getXattrsCount() > 0) {
      namespace.caller.requireOwner(inode, "");
      if (namespace.xattrs.hasAny(inode.id())) {
        throw new Refused(Errno.EEXIST, Reason.PUBLISH_HAS_XATTRS);
      }
    }
    return inode;
  }

  /**
   * @param inode 0 requires nothing
   */
  private void requireLinked(long inode) {
    if (inode != 0 && namespace.semantics().checksLinkedInodes()) {
      Inode found = tree.inodes.get(inode);
      if (found == null || found.links() == 0) {
        throw new Refused(Errno.ESTALE, Reason.PUBLISH_REMOVED, inode);
      }
    }
  }

  private void requireExpected(Expected expected, Tree.Place place) {
    if (expected.getInode() == 0) {
      if (place.inode().isPresent()) {
        throw new Refused(Errno.EEXIST, Reason.EXISTS, place.name());
      }
      return;
    }
    Inode found = place.require();
    boolean same =
        found.id() == expected.getInode()
            && found.size() == expected.getSize()
            && found.mtimeMs() == expected.getMtimeMs()
            && found.mtimeNs() == expected.getMtimeNs();
    if (expected.hasOverwrites() && namespace.semantics().countsOverwrites()) {
      same &= found.overwrites() == expected.getOverwrites();
    }
    if (expected.getNoXattrs() && namespace.semantics().expectsNoXattrs()) {
      same &= !namespace.xattrs.hasAny(found.id());
    }
    if (!same) {
      throw new Refused(Errno.EEXIST, Reason.PUBLISH_CONFLICT, place.name());
    }
  }

  // --- Removing ---

  public Outcome unlink(Unlink op) {
    Tree.Place place = tree.resolve(op.getLocation(), false, namespace.caller);
    if (op.hasExpected()) {
      requireExpected(op.getExpected(), place);
    }
    Inode inode = place.require();
    requireRemove(place, inode);
    if (inode.isDirectory()) {
      throw new Refused(Errno.EISDIR, Reason.IS_DIRECTORY, place.name());
    }
    if (place.slash()) {
      throw place.notADirectory();
    }
    if (op.getSavedIn() != 0 && new UnsavedData(namespace, op.getSavedIn()).isIn(inode)) {
      throw new Refused(Errno.EEXIST, Reason.FILE_NOT_SAVED, place.name());
    }
    unlink(place, inode);
    tree.touch(place.directory().id(), 0, nowMs());
    drop(inode);
    if (!op.hasExpected()) { // A gateway, which states it, removes the directory next.
      prefixes.keepIfEmptied(place.directory());
    }
    return Outcome.getDefaultInstance();
  }

  /** A directory that is named as the base itself is refused for that, by all alike. */
  private void requireRemove(Tree.Place place, Inode inode) {
    if (!place.isBase()) {
      namespace.caller.requireRemove(place.directory(), inode, place.name());
    }
  }

  /** Takes a name from a file; without names it stays for those that have it open. */
  private void drop(Inode inode) {
    drop(inode, namespace.time.ageMs());
  }

  void drop(Inode inode, long usedMs) {
    if (inode.links() > 1) {
      Inode rest = inode.withLinks(inode.links() - 1, nowMs());
      if (namespace.quotas.isOfUpload(inode)) { // It is a part only while it has a name there.
        rest = rest.movedTo(namespace.linked.directories(inode).getFirst(), nowMs());
      }
      tree.inodes.put(inode.id(), rest);
    } else if (inode.isRegular()) {
      tree.inodes.put(
          inode.id(), inode.withLinks(0, nowMs()).with(Inode.DELETED, objects.inForce()));
      namespace.orphans.put(inode.id(), usedMs);
    } else {
      namespace.remove(inode.id());
    }
  }

  /** Removes a file or an empty directory, but updates neither its directory nor the watchers. */
  void removeInTree(BoundedWalk.Entry entry, long usedMs) {
    Inode inode = tree.inode(entry.inode().id());
    tree.dentries.remove(entry.key());
    if (inode.isDirectory()) {
      namespace.remove(inode.id());
      tree.directories--;
      return;
    }
    if (inode.links() > 1) {
      namespace.linked.count(inode.id(), entry.key().parent(), -1);
    }
    drop(inode, usedMs);
  }

  /**
   * Takes a file out of a cache.
   *
   * @param open it may be read by somebody, who says so; else it is unused since ever
   */
  void evict(Keys.Dentry name, Inode directory, Inode inode, boolean open) {
    unlink(new Tree.Place(directory, name.name(), Optional.of(inode), false), inode);
    tree.touch(directory.id(), 0, nowMs());
    drop(inode, open ? namespace.time.ageMs() : 0);
  }

  /** Marks a tree copy as no longer in use. Returns false for any other directory. */
  private boolean releaseCopy(Inode directory) {
    if (namespace.orphans.get(directory.id()) == null) {
      return false;
    }
    if (!namespace.caller.isRoot()) {
      throw new Refused(Errno.EPERM, Reason.ROOT_ONLY_RELEASE);
    }
    namespace.orphans.put(directory.id(), 0L);
    return true;
  }

  public Outcome rmdir(Rmdir op) {
    Tree.Place place = tree.resolve(op.getLocation(), false, namespace.caller);
    if (place.isBase()) {
      if (releaseCopy(place.directory())) {
        return Outcome.getDefaultInstance();
      }
      throw new Refused(Errno.EINVAL, Reason.DIRECTORY_NOT_REMOVABLE);
    }
    Inode inode = place.require();
    requireRemove(place, inode);
    if (!inode.isDirectory()) {
      throw place.notADirectory();
    }
    if (prefixes.keeps(op, inode, place.directory())) {
      throw new Refused(Errno.EEXIST, Reason.NOT_IMPLICIT, place.name());
    }
    removeDirectory(place, inode);
    if (!op.getOnlyImplicit()) {
      prefixes.keepIfEmptied(place.directory());
    }
    return Outcome.getDefaultInstance();
  }

  private void removeDirectory(Tree.Place place, Inode inode) {
    if (!tree.isEmpty(inode)) {
      SnapshotDirectories snapshots = new SnapshotDirectories(namespace);
      if (!snapshots.of(inode, "").allMatch(snapshots::givesWay)) {
        throw SnapshotDirectories.inTheWay(place.name());
      }
      if (BoundedWalk.count(tree, inode, 0) > 0) {
        throw notEmpty(place);
      }
      List<TreeRecord> all = snapshots.of(inode, "").toList();
      if (namespace.semantics().keepsUndo()) {
        SnapshotRelocation relocation = new SnapshotRelocation(namespace);
        all.forEach(snapshot -> relocation.add(place.key(), snapshot));
        relocation.apply();
      } else {
        all.forEach(snapshots::delete);
      }
    }
    unlink(place, inode);
    namespace.remove(inode.id());
    tree.touch(place.directory().id(), -1, nowMs());
    tree.directories--;
  }

  private static Refused notEmpty(Tree.Place place) {
    return new Refused(Errno.ENOTEMPTY, Reason.NOT_EMPTY, place.name());
  }

  // --- Moving ---

  public Outcome rename(Rename op) {
    Tree.Place from = tree.resolve(op.getFrom(), false, namespace.caller);
    if (!namespace.semantics().isPosix()) {
      from.require();
    }
    Tree.Place to = tree.resolve(op.getTo(), false, namespace.caller);
    requireNamed(from, to);
    Inode moved = from.require();
    boolean onlyFile = op.getOnlyFile() && prefixes.inForce();
    if (onlyFile && !moved.isRegular()) {
      throw new Refused(Errno.EEXIST, Reason.NAME_NOT_REGULAR, from.name());
    }
    if (namespace.semantics().isPosix()) {
      checkRename(op, from, moved, to);
    } else {
      checkNotInto(moved, to);
      checkNoReplace(op, to);
    }
    if (to.inode().isPresent()) {
      Inode replaced = to.inode().get();
      if (replaced.id() == moved.id()) {
        if (onlyFile && !from.key().equals(to.key())) {
          requireRemove(from, moved);
          remove(from, moved);
          tree.touch(from.directory().id(), 0, nowMs());
        }
        return Outcomes.attributes(tree.inode(moved.id()));
      }
      requireRemove(from, moved);
      requireReplace(from, moved, to, replaced);
    } else {
      requireRemove(from, moved);
      namespace.caller.requireAdd(to.directory());
      requireOtherParent(from, moved, to);
    }
    ProjectMove projects = new ProjectMove(namespace).rename(from, to);
    projects.require(to.inode());
    to.inode().ifPresent(replaced -> remove(to, replaced));
    unlink(from, moved);
    link(to, moved);
    MoveTargets.record(namespace, moved, from, to);
    Inode result =
        movedTo(
            op.getKeepPrivate() ? defaults.moved(moved, from.directory(), to.directory()) : moved,
            to);
    tree.inodes.put(moved.id(), result);
    int directory = moved.isDirectory() ? 1 : 0;
    boolean elsewhere = from.directory().id() != to.directory().id();
    tree.touch(from.directory().id(), elsewhere ? -directory : 0, nowMs());
    tree.touch(to.directory().id(), elsewhere ? directory : 0, nowMs());
    projects.apply();
    if (elsewhere && !onlyFile) {
      prefixes.keepIfEmptied(from.directory());
    }
    return Outcomes.attributes(result);
  }

  private static void requireNamed(Tree.Place from, Tree.Place to) {
    if (from.isBase() || to.isBase()) {
      throw new Refused(Errno.EINVAL, Reason.DIRECTORY_NOT_MOVABLE);
    }
  }

  private void checkRename(Rename op, Tree.Place from, Inode moved, Tree.Place to) {
    checkNoReplace(op, to);
    if (!moved.isDirectory() && (from.slash() || to.slash())) {
      throw from.notADirectory();
    }
    checkNotInto(moved, to);
    if (to.inode().isPresent() && isInside(from.directory(), to.inode().get())) {
      throw notEmpty(to);
    }
  }

  private static void checkNoReplace(Rename op, Tree.Place to) {
    if (op.getNoReplace() && to.inode().isPresent()) {
      throw new Refused(Errno.EEXIST, Reason.EXISTS, to.name());
    }
  }

  private void checkNotInto(Inode moved, Tree.Place to) {
    if (isInside(to.directory(), moved)) {
      throw new Refused(Errno.EINVAL, Reason.MOVE_INTO_ITSELF);
    }
  }

  private boolean isInside(Inode directory, Inode above) {
    return above.isDirectory() && tree.isAbove(above, directory);
  }

  /** A directory that moves elsewhere gets another parent, which is a change of it, too. */
  private void requireOtherParent(Tree.Place from, Inode moved, Tree.Place to) {
    if (moved.isDirectory() && from.directory().id() != to.directory().id()) {
      namespace.caller.require(moved, Access.WRITE, from.name());
    }
  }

  private void requireReplace(Tree.Place from, Inode moved, Tree.Place to, Inode replaced) {
    requireRemove(to, replaced);
    if (replaced.isDirectory() && !moved.isDirectory()) {
      throw new Refused(Errno.EISDIR, Reason.IS_DIRECTORY, to.name());
    }
    if (!replaced.isDirectory() && moved.isDirectory()) {
      throw to.notADirectory();
    }
    requireOtherParent(from, moved, to);
  }

  private void remove(Tree.Place to, Inode replaced) {
    if (replaced.isDirectory()) {
      removeDirectory(to, replaced);
    } else {
      unlink(to, replaced);
      drop(replaced);
    }
  }

  public Outcome exchange(Exchange op) {
    Tree.Place first = tree.resolve(op.getFirst(), false, namespace.caller);
    Tree.Place second = tree.resolve(op.getSecond(), false, namespace.caller);
    requireNamed(first, second);
    Inode one = first.require();
    Inode other = second.require();
    if (second.slash() && !other.isDirectory()) {
      throw second.notADirectory();
    }
    if (first.slash() && !one.isDirectory()) {
      throw first.notADirectory();
    }
    checkNotInto(one, second);
    checkNotInto(other, first);
    if (one.id() == other.id()) {
      return Outcomes.attributes(one);
    }
    requireRemove(first, one);
    requireRemove(second, other);
    requireOtherParent(first, one, second);
    requireOtherParent(second, other, first);
    ProjectMove projects = new ProjectMove(namespace).rename(first, second).rename(second, first);
    projects.require(Optional.empty());
    unlink(first, one);
    unlink(second, other);
    link(first, other);
    link(second, one);
    MoveTargets.record(namespace, one, first, second);
    MoveTargets.record(namespace, other, second, first);
    Inode moved = movedTo(one, second);
    tree.inodes.put(one.id(), moved);
    tree.inodes.put(other.id(), movedTo(other, first));
    boolean elsewhere = first.directory().id() != second.directory().id();
    int gained = (other.isDirectory() ? 1 : 0) - (one.isDirectory() ? 1 : 0);
    tree.touch(first.directory().id(), elsewhere ? gained : 0, nowMs());
    tree.touch(second.directory().id(), elsewhere ? -gained : 0, nowMs());
    projects.apply();
    return Outcomes.attributes(moved);
  }
}
