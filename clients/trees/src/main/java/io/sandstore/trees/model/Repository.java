package io.sandstore.trees.model;

import io.sandstore.client.FileStat;
import io.sandstore.client.SandFile;
import io.sandstore.client.SandstoreClient;
import io.sandstore.client.Snapshots;
import io.sandstore.client.WholeFiles;
import io.sandstore.client.internal.tree.AtomicFile;
import io.sandstore.client.internal.tree.TreeEntry;
import io.sandstore.client.internal.tree.TreeWalk;
import io.sandstore.host.internal.FileBytes;
import io.sandstore.rpc.PosixException;
import io.sandstore.rpc.internal.Attempts;
import io.sandstore.trees.model.VersionIndex.Version;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;

/**
 * Reads the versions of a model or data set and moves its tags, with the permissions of a client.
 * Each version is a snapshot of the directory {@link #files}. Thread-safe.
 */
public record Repository(SandstoreClient client, RepositoryName name) {

  /** Snapshots keep their modes, so everything is open and only the repository's top restricts. */
  public static final int FILE_MODE = 0644;

  private static final String FILES = "/files";
  private static final int ATTEMPTS_MAX = 100;

  /** A change of the index. It runs again if another client has changed the index meanwhile. */
  interface Change {
    void apply(VersionIndex index) throws IOException;
  }

  private record Stored(FileStat file, VersionIndex index) {}

  /**
   * Returns the names that have a directory, as far as the client may list them.
   *
   * @param org empty for all
   */
  public static List<RepositoryName> names(
      SandstoreClient client, RepositoryName.Kind kind, String org) throws IOException {
    List<RepositoryName> names = new ArrayList<>();
    if (!org.isEmpty() && !RepositoryName.isOrg(org)) {
      return names;
    }
    String prefix = org.isEmpty() ? "" : org + "/";
    String top = kind.directory() + "/" + prefix;
    Attempts.run(
        () -> {
          TreeWalk walk = TreeWalk.of(client.parts(), top).maxDepth(org.isEmpty() ? 2 : 1);
          walk.onUnreadable((_, _) -> {});
          for (TreeEntry entry = walk.next(); entry != null; entry = walk.next()) {
            String[] parts = (prefix + entry.path()).split("/", -1);
            if (parts.length == 2 && entry.stat().isDirectory()) {
              RepositoryName.of(kind, parts[0], parts[1]).ifPresent(names::add);
            }
          }
        },
        Errno.ENOENT,
        Errno.ENOTDIR,
        Errno.EACCES);
    return names;
  }

  /** Returns the directory in which a publisher assembles the next version. */
  String files() {
    return name.directory() + FILES;
  }

  /** Returns true for the names on the path of such a directory, which no reader uses. */
  public static boolean isWorkingCopy(List<String> path) {
    return path.size() == 5
        && Arrays.stream(RepositoryName.Kind.values())
            .flatMap(kind -> RepositoryName.of(kind, path.get(2), path.get(3)).stream())
            .anyMatch(name -> (name.directory() + FILES).equals("/" + String.join("/", path)));
  }

  /** Returns the read-only directory of a version. */
  public String path(String id) {
    return Snapshots.path(files(), id);
  }

  public HashedListing listing(String id) {
    return new HashedListing(client, path(id));
  }

  private String indexPath() {
    return name.directory() + "/versions";
  }

  /** Returns an empty index if nothing has been published. */
  public VersionIndex index() throws IOException {
    return read().map(Stored::index).orElseGet(VersionIndex::new);
  }

  /** Returns empty if the repository has no version or the client may not read it, alike. */
  public Optional<VersionIndex> visibleIndex() throws IOException {
    return Attempts.get(this::index, Errno.EACCES).filter(index -> !index.versions().isEmpty());
  }

  private Optional<Stored> read() throws IOException {
    return Attempts.get(this::readExisting, Errno.ENOENT, Errno.ENOTDIR, Errno.EISDIR);
  }

  private Stored readExisting() throws IOException {
    try (SandFile file = new WholeFiles(client).open(indexPath()).file()) {
      FileStat stat = file.statWhenOpened();
      byte[] bytes = new byte[(int) Math.min(stat.size(), VersionIndex.BYTES_MAX)];
      FileBytes.fill(file::read, ByteBuffer.wrap(bytes), 0);
      return new Stored(stat, VersionIndex.parse(indexPath(), bytes));
    }
  }

  /** Replaces the index atomically, and returns the new one. */
  VersionIndex update(Change change) throws IOException {
    for (int attempt = 0; attempt < ATTEMPTS_MAX; attempt++) {
      Optional<Stored> old = read();
      VersionIndex index = old.map(Stored::index).orElseGet(VersionIndex::new);
      change.apply(index);
      AtomicFile file = new AtomicFile(client, indexPath()).mode(FILE_MODE);
      AtomicFile guarded = old.isPresent() ? file.ifUnchanged(old.get().file) : file.exclusive();
      if (Attempts.run(() -> guarded.write(index.bytes()), Errno.EEXIST)) {
        return index;
      }
    }
    throw new PosixException(Errno.EAGAIN, "other clients keep changing " + name + ": try again");
  }

  /** Like {@link VersionIndex#find}, but fails with ENOENT. */
  public Version require(VersionIndex index, String revision) throws PosixException {
    String missing =
        index.versions().isEmpty() ? "no versions" : "no tag or version '" + revision + "'";
    return index
        .find(revision)
        .orElseThrow(() -> new PosixException(Errno.ENOENT, name + " has " + missing));
  }

  /** Creates or moves a tag. */
  public void tag(String tag, String revision) throws IOException {
    VersionIndex.requireTag(tag);
    update(index -> index.tag(tag, require(index, revision)));
  }

  /** Deletes a tag, but not its version. */
  public void untag(String tag) throws IOException {
    if (tag.equals(VersionIndex.MAIN)) {
      throw new IllegalArgumentException("the tag main can be moved, but not deleted");
    }
    update(
        index -> {
          if (!index.tags().containsKey(tag)) {
            throw new PosixException(Errno.ENOENT, name + " has no tag '" + tag + "'");
          }
          index.untag(tag);
        });
  }
}
