package io.sandstore.trees.history;

import io.sandstore.client.AttributeChange;
import io.sandstore.client.DefaultMode;
import io.sandstore.client.ExtendedAttributes;
import io.sandstore.client.FileStat;
import io.sandstore.client.SandFile;
import io.sandstore.client.SandstoreClient;
import io.sandstore.client.Snapshots;
import io.sandstore.client.Workspaces;
import io.sandstore.client.internal.KeptXattrs;
import io.sandstore.client.internal.tree.AtomicFile;
import io.sandstore.client.internal.tree.EntryName;
import io.sandstore.client.internal.tree.NewAttributes;
import io.sandstore.client.internal.tree.SnapshotRestore;
import io.sandstore.host.internal.IoTask;
import io.sandstore.rpc.PosixException;
import io.sandstore.rpc.internal.Attempts;
import io.sandstore.task.internal.OrderedTasks;
import io.sandstore.text.internal.ShellSyntax;
import io.sandstore.tree.internal.ClusterPaths;
import io.sandstore.trees.ClusterFiles;
import io.sandstore.trees.write.NewEntry;
import io.sandstore.trees.write.TreeWriter;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Consumer;

/**
 * Brings files and directories back from a snapshot with the caller's rights, and reports their
 * paths. The server restores them in place. This class copies them if they get another name, or if
 * some must be skipped as unreadable.
 */
public final class Restoration {
  private static final String SNAPSHOTS = "/.snapshots/";
  private static final int REPORTED_MAX = 100_000;

  private final SandstoreClient client;
  private final TreeWriter writer;
  private final Consumer<String> restored;
  private final Consumer<String> notes;

  /** By directory: those at and above it. Copies run concurrently. */
  private final Map<String, Set<Guard>> guards = new ConcurrentHashMap<>();

  private final Set<String> skipped = new HashSet<>();

  /**
   * @param restored gets the path of each copy
   * @param notes gets a sentence, not escaped, about each thing that was kept or skipped
   */
  public Restoration(SandstoreClient client, Consumer<String> restored, Consumer<String> notes) {
    this.client = client;
    this.writer = new TreeWriter(client);
    this.restored = restored;
    this.notes = notes;
  }

  /**
   * Brings a version back without replacing anything. An existing directory gets its missing
   * entries, and an existing file gets the version next to it.
   */
  public void restore(Version version, String live) throws IOException {
    if (restoreOnServer(version, live)) {
      return;
    }
    Optional<FileStat> present = find(live);
    if (present.isEmpty()) {
      createParents(version.path(), live);
      copy(version.path(), live);
    } else if (present.get().isDirectory() && version.stat().isDirectory()) {
      reportKept(copyMissing(version.path(), live));
    } else {
      String time = version.time().truncatedTo(ChronoUnit.SECONDS).toString();
      String beside = live + ".undeleted-" + time.replace("-", "").replace(":", "");
      copy(version.path(), beside, ~present.get().mode() & 077);
      notes.accept(
          "%s exists and was kept; to replace it: sandstore mv %s %s"
              .formatted(live, ShellSyntax.word(beside), ShellSyntax.word(live)));
    }
  }

  private Optional<FileStat> find(String path) throws IOException {
    return Attempts.get(() -> client.lstat(path), Errno.ENOENT, Errno.ENOTDIR);
  }

  private void reportKept(long kept) {
    if (kept > 0) {
      notes.accept(
          "kept %d existing file(s) with other contents: undelete each by its own path"
              .formatted(kept));
    }
  }

  /** Returns false if the version, or the rest of it, must be copied instead. */
  private boolean restoreOnServer(Version version, String live) throws IOException {
    Optional<FileStat> present = find(live);
    boolean isDirectory = version.stat().isDirectory();
    if (present.isPresent() && !(isDirectory && present.get().isDirectory())) {
      return false;
    }
    List<String> paths = new ArrayList<>();
    MissingEntries missing =
        new MissingEntries(
            client, (_, target) -> paths.add(target) && paths.size() < REPORTED_MAX, _ -> {});
    if (present.isEmpty()) {
      paths.add(live);
    } else if (!missing.search(version.path(), live)) {
      notes.accept("listing only the first " + REPORTED_MAX + " restored paths");
    }
    if (!undelete(version.path(), live) || find(live).isEmpty()) {
      if (isDirectory) {
        notes.accept("restoring copies: directories get no grants, quotas or bucket settings back");
      }
      return false;
    }
    paths.stream().distinct().forEach(restored);
    reportKept(missing.different());
    return true;
  }

  private boolean undelete(String source, String live) throws IOException {
    SnapshotRestore server = new SnapshotRestore(client, notes);
    int at = source.lastIndexOf(SNAPSHOTS);
    if (at < 0) {
      return false;
    }
    String top = at == 0 ? "/" : source.substring(0, at);
    String[] rest = source.substring(at + SNAPSHOTS.length()).split("/", 2);
    String below = rest.length == 1 ? "" : rest[1];
    String removed =
        new Snapshots(client)
            .listWithoutSizes(top).stream()
                .filter(snapshot -> snapshot.name().equals(rest[0]))
                .map(Snapshots.Details::removedPath)
                .findFirst()
                .orElse("");
    String saved = removed.isEmpty() ? top : ClusterPaths.join(top, removed);
    String target = below.isEmpty() ? saved : ClusterPaths.join(saved, below);
    if (!removed.isEmpty() && target.equals(Version.withRealParent(client, live))) {
      createParents(Snapshots.path(top, rest[0]), saved);
    }
    return target.equals(Version.withRealParent(client, live))
        && Attempts.run(
            () -> server.undelete(top, rest[0], below),
            Errno.EACCES,
            Errno.EPERM,
            Errno.E2BIG,
            Errno.EEXIST);
  }

  /**
   * @throws PosixException EEXIST if the target exists
   */
  public void copy(String source, String target) throws IOException {
    copy(source, target, 0);
  }

  private void copy(String source, String target, int denied) throws IOException {
    try {
      create(source, client.lstat(source), target, denied | hiddenBits(source, target));
    } catch (PosixException e) {
      throw SnapshotRestore.sparing(e, source);
    }
    restored.accept(target);
  }

  /**
   * Returns 077 if a directory above the source keeps out users that none above the target does.
   */
  private int hiddenBits(String source, String target) throws IOException {
    Set<Guard> present = guardsAbove(Version.withRealParent(client, target));
    boolean covered = present.containsAll(guardsAbove(source));
    return covered && !DefaultMode.sharesNothing(client.stat(ClusterPaths.absoluteParent(target)))
        ? 0
        : 077;
  }

  /** A directory that not everyone may search. */
  private record Guard(int uid, int gid, int searchBits) {}

  private Set<Guard> guardsAbove(String path) throws IOException {
    if (path.equals("/")) {
      return Set.of();
    }
    String parent = ClusterPaths.absoluteParent(path);
    Set<Guard> known = guards.get(parent);
    if (known == null) {
      known = new HashSet<>(guardsAbove(parent));
      // A confined user can pass directories that it may not read.
      FileStat stat = Attempts.get(() -> client.stat(parent), Errno.EACCES).orElse(null);
      if (stat != null && (stat.mode() & 011) != 011) {
        known.add(
            new Guard(stat.uid(), (stat.mode() & 011) == 0 ? 0 : stat.gid(), stat.mode() & 011));
      }
      guards.put(parent, known);
    }
    return known;
  }

  /**
   * Copies an entry. It stays the caller's if the caller may not give it away.
   *
   * @param denied the permission bits that the copy must not have
   */
  private void create(String source, FileStat stat, String target, int denied) throws IOException {
    EntryName at = EntryName.of(client, target);
    NewAttributes owner = NewAttributes.of(ownerOf(stat)).withOptionalOwner(0);
    switch (stat.type()) {
      case DIRECTORY -> copyDirectory(source, stat, target, denied);
      case FILE -> copyFile(source, stat, at, denied);
      case SYMLINK -> writer.create(NewEntry.symlink(at, client.readlink(source)).with(owner));
      default -> {
        int mode = stat.mode() & ~NewAttributes.SET_ID_BITS & ~denied;
        writer.create(NewEntry.node(at, stat.type(), mode, stat.device()).with(owner));
      }
    }
  }

  private void copyDirectory(String source, FileStat stat, String target, int denied)
      throws IOException {
    if (Attempts.run(() -> new Workspaces(client).clone(source, target), Errno.EACCES)) {
      // A clone lacks the extended attributes of its top directory.
      NewAttributes xattrs = NewAttributes.NONE.withXattrs(KeptXattrs.of(client.xattrs(source)));
      Attempts.run(
          () -> xattrs.applyTo(change -> client.setattr(target, change), client.xattrs(target)),
          Errno.EACCES);
      return;
    }
    client.access(source, SandstoreClient.READ);
    long inode = writer.create(NewEntry.directory(EntryName.of(client, target), 0700)).inode();
    guards.put(target, guardsAbove(source + "/entry")); // It gets the same mode, or a narrower one.
    Copies copies = new Copies();
    MissingEntries.list(client, source, target, copies);
    copies.requests.finish();
    writer.setAttributes(inode, attributes(stat, denied, KeptXattrs.of(client.xattrs(source))));
  }

  private void copyFile(String source, FileStat stat, EntryName at, int denied) throws IOException {
    try (SandFile from = ClusterFiles.openToRead(client, source)) {
      NewAttributes attributes = attributes(stat, denied, xattrs(from.xattrs()));
      writer.write(NewEntry.file(at, AtomicFile.PRIVATE).with(attributes), to -> to.copyFrom(from));
    }
  }

  /** A directory keeps its set-group-ID bit with any owner, so that it stays shared. */
  private static NewAttributes attributes(FileStat stat, int denied, Map<String, byte[]> xattrs) {
    AttributeChange change =
        ownerOf(stat)
            .withMode(stat.mode() & ~denied)
            .withAtime(stat.atime())
            .withMtime(stat.mtime());
    return NewAttributes.of(change)
        .withXattrs(xattrs)
        .withOptionalOwner(stat.isDirectory() ? 0 : NewAttributes.SET_ID_BITS);
  }

  private static AttributeChange ownerOf(FileStat stat) {
    return AttributeChange.NONE.withOwner(stat.uid(), stat.gid());
  }

  /** The contents are the same, so the metadata of an S3 object applies as well. */
  private static Map<String, byte[]> xattrs(ExtendedAttributes old) throws IOException {
    Map<String, byte[]> kept = KeptXattrs.of(old);
    for (String name : old.list()) {
      if (name.startsWith("user.s3.")) {
        kept.put(name, old.get(name));
      }
    }
    return kept;
  }

  /** Creates the target's missing parents, no more open to others than they were. */
  private void createParents(String source, String target) throws IOException {
    String parent = ClusterPaths.absoluteParent(target);
    if (ClusterFiles.find(client, parent, true).isEmpty()) {
      if (source.matches("(?s).*/\\.snapshots/[^/]+")) {
        client.mkdirs(parent, 0700); // The snapshot does not have what was above its top.
        return;
      }
      createParents(ClusterPaths.absoluteParent(source), parent);
      FileStat stat = client.stat(ClusterPaths.absoluteParent(source));
      NewAttributes attributes =
          NewAttributes.of(ownerOf(stat).withMode(stat.mode() | 0700)).withOptionalOwner(0);
      writer.create(NewEntry.directory(EntryName.of(client, parent), 0700).with(attributes));
    }
  }

  /**
   * Copies the entries at any depth that the target lacks.
   *
   * @return the number of paths that exist in both with different contents
   */
  private long copyMissing(String source, String target) throws IOException {
    Copies copies = new Copies();
    MissingEntries entries = new MissingEntries(client, copies, this::skip);
    try {
      entries.search(source, target);
      copies.requests.finish();
    } catch (PosixException e) {
      throw SnapshotRestore.sparing(e, source);
    }
    return entries.different();
  }

  /** Copies files concurrently. Directories and reports follow in order, on the calling thread. */
  private final class Copies implements MissingEntries.Visitor {
    final OrderedTasks<IoTask> requests =
        OrderedTasks.ofRequests(client.parts().host(), IoTask::run);

    @Override
    public boolean visit(String source, String target) throws IOException {
      if (!skipped.contains(target)) {
        requests.add(() -> start(source, target));
      }
      return true;
    }

    private IoTask start(String source, String target) throws IOException {
      FileStat stat = Attempts.get(() -> client.lstat(source), Errno.EACCES).orElse(null);
      if (stat == null) {
        return () -> skip(target);
      }
      return stat.isDirectory()
          ? () -> tryCreate(source, stat, target).run()
          : tryCreate(source, stat, target);
    }

    /** Returns the report. A name that was taken meanwhile stays as it is. */
    private IoTask tryCreate(String source, FileStat stat, String target) throws IOException {
      try {
        create(source, stat, target, hiddenBits(source, target));
        return () -> restored.accept(target);
      } catch (PosixException e) {
        return switch (e.errno()) {
          case EEXIST -> () -> {};
          case EACCES -> () -> skip(target);
          default -> throw e;
        };
      }
    }
  }

  private void skip(String target) {
    if (skipped.add(target)) {
      notes.accept("skipped " + target + ": permission denied");
    }
  }

  /**
   * @throws PosixException EACCES if anything was skipped
   */
  public void requireComplete() throws PosixException {
    if (!skipped.isEmpty()) {
      throw new PosixException(
          Errno.EACCES,
          "%d path(s) were not restored: their owner or an admin can undelete them"
              .formatted(skipped.size()));
    }
  }
}
