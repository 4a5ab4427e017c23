package io.sandstore.s3.internal.store;

import io.sandstore.client.FileStat;
import io.sandstore.client.ImplicitDirectories;
import io.sandstore.client.SandstoreClient;
import io.sandstore.client.WholeFiles;
import io.sandstore.client.WholeFiles.Condition;
import io.sandstore.client.WholeFiles.Described;
import io.sandstore.rpc.PosixException;
import io.sandstore.s3.internal.protocol.S3Error;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.util.List;
import java.util.Optional;

/**
 * Creates and removes the directories that keys need. Those that the gateway creates are {@link
 * ImplicitDirectories implicit} and go with their last object. Any other one stays until a request
 * names it, and is an object while it is empty.
 */
public final class KeyDirectories {

  private static final int MODE = 0755;
  private static final int SET_GID = 02000;

  /** The errors for a file that another request has replaced or moved. */
  private static final Errnos OVERTAKEN =
      Errnos.MISSING.or(Errno.EEXIST, Errno.EPERM, Errno.EISDIR);

  private final SandstoreClient client;
  private final WholeFiles files;
  private final ImplicitDirectories implicit;

  KeyDirectories(SandstoreClient client, WholeFiles files) {
    this.client = client;
    this.files = files;
    this.implicit = new ImplicitDirectories(client);
  }

  /** Makes what is missing of a chain of directories; objects in its way go beside it. */
  public void create(String above, List<String> names) throws IOException {
    int known = names.size();
    while (known > 0 && find(above + "/" + String.join("/", names.subList(0, known))).isEmpty()) {
      known--;
    }
    for (int i = known; i < names.size(); i++) {
      String parent = String.join("/", names.subList(0, i));
      String directory = parent.isEmpty() ? above : above + "/" + parent;
      try {
        implicit.create(directory + "/" + names.get(i), MODE);
      } catch (PosixException e) {
        if (e.errno() == Errno.EEXIST) {
          moveBeside(directory, names.get(i));
        } else if (!Errnos.MISSING.has(e)) {
          throw e;
        }
        return; // something else is there than before: whoever needs the directories asks again
      }
    }
  }

  /** Returns the directory at a path, which may be a link to it. */
  Optional<FileStat> find(String path) throws IOException {
    return files.find(path).map(Described::stat).filter(FileStat::isDirectory);
  }

  public interface Visitor {
    /** Returns false to end the scan. */
    boolean visit(Described entry) throws IOException;
  }

  /** Visits the entries of a directory that follow a name, with one page in memory. */
  public void scan(String path, String after, int pageSize, Visitor visitor, String... xattrs)
      throws IOException {
    String last = after;
    WholeFiles.Page page;
    do {
      page = files.list(path, last, pageSize, xattrs);
      for (Described entry : page.entries()) {
        last = entry.name();
        if (!visitor.visit(entry)) {
          return;
        }
      }
    } while (page.more());
  }

  /**
   * Gives an object its other name first: whoever looks for it finds it all the time. What gets
   * that name is what has the plain one at that moment, not what had it when this began: others may
   * have moved it meanwhile, and put a newer one in its place.
   */
  private void moveBeside(String directory, String name) throws IOException {
    String path = directory + "/" + name;
    List<String> names = KeyNames.besideDirectory(name);
    String beside = directory + "/" + String.join("/", names);
    Optional<Described> older = files.find(beside);
    Optional<FileStat> found = lstat(path);
    if (found.isEmpty() || found.get().isDirectory()) {
      return;
    }
    if (!found.get().isFile()) {
      throw S3Error.CONFLICT.with(
          "a prefix of the key is a symbolic link or a special file, not a directory");
    }
    create(directory, names.subList(0, names.size() - 1));
    OVERTAKEN.tolerate(
        () -> {
          if (older.isPresent() && older.get().stat().inode() != found.get().inode()) {
            files.unlink(
                beside, new Condition.Unchanged(older.get().stat())); // the plain one counts
          }
          client.link(path, beside);
        });
    OVERTAKEN.tolerate(
        () -> {
          if (isNamed(beside, found.get())) {
            files.unlink(path, new Condition.Unchanged(found.get()));
          }
        });
  }

  /** What has a name, be it a link. */
  public Optional<FileStat> lstat(String path) throws IOException {
    return Errnos.MISSING.get(() -> client.lstat(path));
  }

  boolean isNamed(String path, FileStat file) throws IOException {
    return lstat(path).filter(found -> found.inode() == file.inode()).isPresent();
  }

  /** Returns a directory that is empty and not implicit. */
  Optional<Described> findEmpty(String path, String... xattrs) throws IOException {
    Errnos unreadable = Errnos.MISSING.or(Errno.EACCES);
    return unreadable.find(() -> isEmpty(path) ? findExplicit(path, xattrs) : Optional.empty());
  }

  /** Returns a directory that is not implicit. */
  Optional<Described> findExplicit(String path, String... xattrs) throws IOException {
    Optional<Described> found =
        files.findNoFollow(path, xattrs).filter(entry -> entry.stat().isDirectory());
    return found.isEmpty()
        ? found
        : Errnos.of(Errno.ESTALE)
            .find(() -> implicit.isImplicit(found.get().stat()) ? Optional.empty() : found);
  }

  private boolean isEmpty(String path) throws IOException {
    return files.list(path, "", 1).entries().isEmpty();
  }

  /** Removes the empty implicit directories at the end of a path, as far as the caller may. */
  public void prune(String above, List<String> names) throws IOException {
    for (int i = names.size(); i > 0; i--) {
      String directory = above + "/" + String.join("/", names.subList(0, i));
      try {
        if (!isEmpty(directory) || !implicit.remove(directory)) {
          return;
        }
      } catch (PosixException e) {
        if (e.errno() != Errno.ENOENT && e.errno() != Errno.ESTALE) {
          return; // in use again, or not this caller's to remove
        }
      }
    }
  }

  /**
   * Returns true if removing a directory loses no setting: it is implicit, or has the default mode,
   * its parent's owner and no attributes, as those that release 0.2.0 created do.
   */
  public boolean isPlain(FileStat directory, FileStat parent) throws IOException {
    boolean defaults =
        (directory.mode() & ~SET_GID) == MODE
            && (directory.mode() & SET_GID) == (parent.mode() & SET_GID)
            && directory.uid() == parent.uid()
            && directory.gid() == parent.gid();
    return defaults ? !implicit.hasOtherAttributes(directory) : implicit.isImplicit(directory);
  }

  /** Removes a directory if it is empty and {@link #isPlain plain}, and the caller may. */
  void removeIfPlain(String path) throws IOException {
    try {
      String parent = path.substring(0, path.lastIndexOf('/'));
      if (isEmpty(path) && isPlain(client.lstat(path), client.stat(parent))) {
        client.rmdir(path);
      }
    } catch (PosixException e) {
      // In use again, already removed, or not this caller's to remove.
    }
  }
}
