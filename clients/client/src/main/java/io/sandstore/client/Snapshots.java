package io.sandstore.client;

import static io.sandstore.client.internal.metadata.MetadataClient.location;

import io.sandstore.client.internal.cache.CachedNames;
import io.sandstore.client.internal.metadata.MetadataClient;
import io.sandstore.client.internal.tree.Protection;
import io.sandstore.client.internal.tree.SnapshotRestore;
import io.sandstore.rpc.PosixException;
import io.sandstore.wire.Answer;
import io.sandstore.wire.Command;
import io.sandstore.wire.CreateSnapshot;
import io.sandstore.wire.DeleteSnapshot;
import io.sandstore.wire.Errno;
import io.sandstore.wire.GetHeldSpace;
import io.sandstore.wire.HeldSpace;
import io.sandstore.wire.ListSnapshots;
import io.sandstore.wire.Query;
import io.sandstore.wire.SnapshotPurpose;
import io.sandstore.wire.TreeRecord;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.TimeUnit;

/**
 * Named, read-only, point-in-time copies of directories. A snapshot shares all blocks with its
 * source and is readable at {@code DIRECTORY/.snapshots/NAME}. Listings omit {@code .snapshots},
 * and changes below it fail with EROFS. A directory that has named snapshots cannot be removed.
 *
 * <p>Every method is atomic, except for a large {@link #restore}. Thread-safe.
 */
public final class Snapshots {
  /** The name of the hidden directory that holds a directory's snapshots. */
  public static final String DIRECTORY = CachedNames.SNAPSHOTS;

  /**
   * Describes a snapshot.
   *
   * @param expires the earliest time at which the cluster deletes it
   * @param creator the uid that created it
   * @param files the number of files and directories, including the top one; 0, like the bytes,
   *     above 100,000 and for a scheduled snapshot
   */
  public record Snapshot(
      String name,
      Instant created,
      Optional<Instant> expires,
      int creator,
      long bytes,
      long files) {}

  /**
   * Describes a snapshot as {@link Snapshot} does, and the space that it holds.
   *
   * @param heldBytes the data that was deleted or overwritten since, and is kept for this snapshot
   * @param scheduled one of the {@link Schedules} took it
   * @param removedPath empty, unless the snapshot has outlived the directory that it was taken of:
   *     then the former path of that, relative to the directory that has the snapshot now
   */
  public record Details(
      String name,
      Instant created,
      Optional<Instant> expires,
      int creator,
      long bytes,
      long files,
      long heldBytes,
      boolean scheduled,
      String removedPath) {
    /** Describes a snapshot of an existing directory. */
    public Details(
        String name,
        Instant created,
        Optional<Instant> expires,
        int creator,
        long bytes,
        long files,
        long heldBytes,
        boolean scheduled) {
      this(name, created, expires, creator, bytes, files, heldBytes, scheduled, "");
    }

    private Snapshot summary() {
      return new Snapshot(name, created, expires, creator, bytes, files);
    }
  }

  /**
   * The deleted or overwritten data that snapshots keep.
   *
   * @param snapshots the number that hold any
   * @param largest at most ten
   */
  public record Held(long bytes, int snapshots, List<Holder> largest) {}

  /** A snapshot, by its path, and its part of {@link Held}. */
  public record Holder(String path, long bytes) {}

  private final SandstoreClient client;
  private final MetadataClient metadata;

  public Snapshots(SandstoreClient client) {
    this.client = client;
    this.metadata = client.metadata();
  }

  /** Returns the path at which a snapshot can be read. */
  public static String path(String directory, String name) {
    return directory + (directory.endsWith("/") ? "" : "/") + DIRECTORY + "/" + name;
  }

  /**
   * Creates a snapshot. It takes constant time. The caller must be able to change the directory.
   *
   * @throws PosixException EEXIST if the name is taken; EDQUOT if users' snapshots could hold more
   *     than eight times a quota
   */
  public void create(String directory, String name) throws IOException {
    create(directory, name, 0);
  }

  /** Creates a snapshot that the cluster deletes after a time of at least 1 ms. */
  public void create(String directory, String name, Duration ttl) throws IOException {
    create(directory, name, positiveMillis(ttl));
  }

  /**
   * Postpones the expiry of a snapshot to at least a time from now. It never shortens a lifetime,
   * and a snapshot without one keeps none. The caller needs the permission to {@link #delete} it.
   */
  public void renew(String directory, String name, Duration ttl) throws IOException {
    long millis = positiveMillis(ttl);
    var op = DeleteSnapshot.newBuilder().setDirectory(location(directory)).setName(name);
    metadata.mutate(Command.newBuilder().setDeleteSnapshot(op.setKeepForMs(millis)));
  }

  private static long positiveMillis(Duration ttl) throws PosixException {
    long millis = TimeUnit.MILLISECONDS.convert(ttl);
    if (millis <= 0) {
      throw new PosixException(Errno.EINVAL, "the lifetime of a snapshot must be positive");
    }
    return millis;
  }

  private void create(String directory, String name, long ttlMs) throws IOException {
    var op = CreateSnapshot.newBuilder().setDirectory(location(directory)).setName(name);
    metadata.copyTree(
        Command.newBuilder()
            .setCreateSnapshot(op.setTtlMs(ttlMs).setPurpose(SnapshotPurpose.NAMED)));
  }

  /** Returns the snapshots of a directory, oldest first. */
  public List<Snapshot> list(String directory) throws IOException {
    return details(directory).stream().map(Details::summary).toList();
  }

  /** As {@link #list}, with the space that each snapshot holds. */
  public List<Details> details(String directory) throws IOException {
    return list(ListSnapshots.newBuilder().setDirectory(location(directory)));
  }

  /** As {@link #details}, but faster, because {@code bytes} and {@code files} may be 0. */
  public List<Details> listWithoutSizes(String directory) throws IOException {
    return list(ListSnapshots.newBuilder().setDirectory(location(directory)).setWithoutSizes(true));
  }

  /** As {@link #listWithoutSizes(String)}, for an open directory. */
  public List<Details> listWithoutSizes(SandDirectory directory) throws IOException {
    return list(
        ListSnapshots.newBuilder().setDirectory(location(directory.inode())).setWithoutSizes(true));
  }

  private List<Details> list(ListSnapshots.Builder op) throws IOException {
    List<Details> all = new ArrayList<>();
    Answer page;
    do {
      op.setAfter(all.isEmpty() ? "" : all.getLast().name());
      page = metadata.query(Query.newBuilder().setListSnapshots(op));
      page.getTreesList().forEach(tree -> all.add(describe(tree)));
    } while (page.getMore());
    all.sort(Comparator.comparing(Details::created));
    return all;
  }

  /** Returns true if the directory has any snapshot. */
  public boolean existIn(SandDirectory directory) throws IOException {
    var op =
        ListSnapshots.newBuilder().setDirectory(location(directory.inode())).setWithoutSizes(true);
    return metadata.query(Query.newBuilder().setListSnapshots(op)).getTreesCount() > 0;
  }

  private static Details describe(TreeRecord tree) {
    Instant created = Instant.ofEpochMilli(tree.getCreatedMs());
    Optional<Instant> expires =
        tree.getTtlMs() == 0 ? Optional.empty() : Optional.of(created.plusMillis(tree.getTtlMs()));
    return new Details(
        tree.getName(),
        created,
        expires,
        tree.getCreator(),
        tree.getBytes(),
        tree.getFiles(),
        tree.getHeldBytes(),
        tree.getScheduled(),
        tree.getRemovedPath());
  }

  /** Returns what the snapshots hold that the caller can list. */
  public Held held() throws IOException {
    Query.Builder query = Query.newBuilder().setGetHeldSpace(GetHeldSpace.getDefaultInstance());
    HeldSpace space = metadata.query(query).getHeldSpace();
    return new Held(
        space.getBytes(),
        space.getSnapshots(),
        space.getLargestList().stream().map(Snapshots::holder).toList());
  }

  /** The base of a clone has no name, and is listed under the clone's path. */
  private static Holder holder(TreeRecord tree) {
    String directory = tree.getSourcePath();
    return new Holder(
        tree.getName().isEmpty() ? directory : path(directory, tree.getName()),
        tree.getHeldBytes());
  }

  /**
   * Makes a directory, with its own mode and owner, equal to a snapshot, which remains. Unchanged
   * files and directories keep their inodes. The caller needs the permissions for each change. The
   * present state is saved in a snapshot first. A snapshot with a {@link Details#removedPath}
   * restores only that path.
   *
   * <p>Above 100,000 changed entries or 64 MiB of metadata it takes several commands, and is not
   * atomic. If it fails midway, call it again.
   *
   * @throws PosixException ENOTEMPTY if it would remove a subdirectory that has snapshots; EPERM if
   *     a subdirectory would lose a grant or quota; EEXIST, after restoring all other paths, if it
   *     has kept files that were written between those commands
   */
  public void restore(String directory, String name) throws IOException {
    var _ = restore(directory, name, Undo.Mode.SNAPSHOT);
  }

  /**
   * As {@link #restore(String, String)}.
   *
   * @return the way back; empty if none was wanted or needed, and below feature level 13
   */
  public Optional<Undo> restore(String directory, String name, Undo.Mode mode) throws IOException {
    Protection protection = new Protection(client, mode);
    new SnapshotRestore(client).run(directory, name, protection);
    return protection.undos().stream().findFirst();
  }

  /**
   * Deletes a snapshot. Its open files become stale.
   *
   * @throws PosixException EPERM unless the caller created it, is root, or owns the directory and
   *     root did not create it
   */
  public void delete(String directory, String name) throws IOException {
    var op = DeleteSnapshot.newBuilder().setDirectory(location(directory)).setName(name);
    metadata.mutate(Command.newBuilder().setDeleteSnapshot(op));
  }
}
