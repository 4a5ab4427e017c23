package io.sandstore.s3.internal.store;

import io.sandstore.client.DefaultMode;
import io.sandstore.client.FileStat;
import io.sandstore.client.ImplicitDirectories;
import io.sandstore.client.SandstoreClient;
import io.sandstore.client.WholeFiles;
import io.sandstore.client.WholeFiles.Described;
import io.sandstore.rpc.PosixException;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.util.List;
import java.util.Optional;

/**
 * Creates and removes the directories that keys need (decision 117). A directory is an object if it
 * has a {@link FolderMarkers marker}, or is empty. An empty {@link ImplicitDirectories implicit}
 * one is none: a gateway is about to fill or remove it.
 */
public final class KeyDirectories {

  private static final int MODE = 0755;
  private static final int SET_GID = 02000;

  private final SandstoreClient client;
  private final WholeFiles files;
  private final ImplicitDirectories implicit;
  private final SecondNames secondNames;

  KeyDirectories(SandstoreClient client, WholeFiles files) {
    this.client = client;
    this.files = files;
    this.implicit = new ImplicitDirectories(client);
    this.secondNames = new SecondNames(client, files);
  }

  /** Makes what is missing of a chain of directories; objects in its way go beside it. */
  public void create(String above, List<String> names) throws IOException {
    int known = names.size();
    while (known > 0 && find(above + "/" + String.join("/", names.subList(0, known))).isEmpty()) {
      known--;
    }
    for (int i = known; i < names.size(); i++) {
      String directory = join(above, names.subList(0, i));
      try {
        implicit.create(directory + "/" + names.get(i), DefaultMode.DIRECTORY);
      } catch (PosixException e) {
        if (e.errno() == Errno.EEXIST) {
          secondNames.moveBeside(directory, names.get(i));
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

  /** What has a name, be it a link. */
  public Optional<FileStat> lstat(String path) throws IOException {
    return Errnos.MISSING.get(() -> client.lstat(path));
  }

  static boolean hasMarker(Described entry) {
    return entry.stat().isDirectory() && entry.xattrs().containsKey(Attributes.FOLDER);
  }

  /** Returns a directory that is an object. */
  Optional<Described> findObject(String path) throws IOException {
    return Errnos.MISSING
        .or(Errno.EACCES, Errno.ESTALE)
        .find(
            () -> {
              Optional<Described> found = findDirectory(path, Attributes.OF_DIRECTORY);
              return found.isEmpty()
                      || hasMarker(found.get())
                      || (isEmpty(path) && !implicit.isImplicit(found.get().stat()))
                  ? found
                  : Optional.empty();
            });
  }

  /** Returns a directory that is not implicit. */
  Optional<Described> findExplicit(String path, String... xattrs) throws IOException {
    Optional<Described> found = findDirectory(path, xattrs);
    return found.isEmpty()
        ? found
        : Errnos.of(Errno.ESTALE)
            .find(() -> implicit.isImplicit(found.get().stat()) ? Optional.empty() : found);
  }

  private Optional<Described> findDirectory(String path, String[] xattrs) throws IOException {
    return files.findNoFollow(path, xattrs).filter(entry -> entry.stat().isDirectory());
  }

  private boolean isEmpty(String path) throws IOException {
    return files.list(path, "", 1).entries().isEmpty();
  }

  /** Undoes {@link #create}: removes the empty implicit directories at the end of a path. */
  public void prune(String above, List<String> names) throws IOException {
    removeUpwards(above, names, implicit::remove);
  }

  /** Follows a delete: removes the empty directories at the end of a path that have no settings. */
  void removeEmptied(String above, List<String> names) throws IOException {
    removeUpwards(above, names, implicit::removeIfPlain);
  }

  private interface Removal {
    /** Returns false if the directory stays. */
    boolean remove(String path) throws IOException;
  }

  private void removeUpwards(String above, List<String> names, Removal removal) throws IOException {
    for (int i = names.size() - 1; i >= 0; i--) {
      String parent = join(above, names.subList(0, i));
      String directory = parent + "/" + names.get(i);
      try {
        if (!isEmpty(directory) || !removal.remove(directory)) {
          return;
        }
      } catch (PosixException e) {
        if (e.errno() != Errno.ENOENT && e.errno() != Errno.ESTALE) {
          return; // in use again, or not this caller's to remove
        }
      }
      secondNames.restore(parent, names.get(i));
    }
  }

  static String join(String above, List<String> names) {
    return names.isEmpty() ? above : above + "/" + String.join("/", names);
  }

  /**
   * Returns true if removing a directory loses no setting: it is implicit, or has the default mode,
   * its parent's owner and no attributes. The check of a whole bucket, which must remove nothing if
   * it fails, needs this stricter form of the rule that the cluster applies to one directory.
   */
  public boolean isPlain(FileStat directory, FileStat parent) throws IOException {
    boolean defaults =
        (directory.mode() & ~SET_GID) == MODE
            && (directory.mode() & SET_GID) == (parent.mode() & SET_GID)
            && directory.uid() == parent.uid()
            && directory.gid() == parent.gid();
    return defaults ? !implicit.hasOtherAttributes(directory) : implicit.isImplicit(directory);
  }

  /** Removes an empty directory unless it has settings. */
  void removeIfPlain(String path) throws IOException {
    implicit.removeIfPlain(path);
  }
}
