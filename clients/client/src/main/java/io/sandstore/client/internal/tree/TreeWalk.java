package io.sandstore.client.internal.tree;

import io.sandstore.client.FileStat;
import io.sandstore.client.internal.metadata.ClientParts;
import io.sandstore.client.internal.metadata.MetadataClient;
import io.sandstore.client.internal.tree.Listings.Listing;
import io.sandstore.rpc.PosixException;
import io.sandstore.rpc.internal.Attempts;
import io.sandstore.tree.internal.TreeListings;
import io.sandstore.wire.Answer;
import io.sandstore.wire.DirectoryEntry;
import io.sandstore.wire.Errno;
import io.sandstore.wire.Lookup;
import io.sandstore.wire.Query;
import io.sandstore.wire.ReadTree;
import java.io.IOException;
import java.util.ArrayDeque;
import java.util.Collections;
import java.util.Iterator;
import org.jspecify.annotations.Nullable;

/**
 * Streams a tree of any size and depth: the top first, each directory before its contents, and
 * names in the order of their UTF-8 bytes. Symbolic links are not followed.
 *
 * <p>A walk is no snapshot, but a name that stays in place appears exactly once. A subdirectory
 * that is removed meanwhile appears empty. One that the caller may not list fails the walk, unless
 * {@link #onUnreadable} accepts it.
 *
 * <p>It holds two pages, and up to 1,000 entries of each directory above its position. Set options
 * before the first {@link #next}. Not thread-safe.
 */
public final class TreeWalk {
  /** Receives a subdirectory that the caller may not list. The walk continues after it. */
  public interface Unreadable {
    void accept(TreeEntry directory, PosixException cause) throws IOException;
  }

  /** A directory on the way to the current entry. */
  private static final class Level {
    final TreeEntry directory;
    ReadTree.Listing position = ReadTree.Listing.getDefaultInstance();
    Iterator<DirectoryEntry> entries = Collections.emptyIterator();

    /** The listings of the subdirectories among the entries, then that of the following entries. */
    ArrayDeque<Listing> successors = new ArrayDeque<>(1);

    /** Set until it is reported: the parent may be listed, but not searched. */
    boolean unreachable;

    Level(TreeEntry directory) {
      this.directory = directory;
    }
  }

  private final ClientParts client;
  private final String path;
  private final FileStat top;
  private final ReadTree.Builder options = ReadTree.newBuilder();
  private final ArrayDeque<Level> levels = new ArrayDeque<>();
  private int maxDepth = Integer.MAX_VALUE;
  private boolean revisits;
  private boolean immutable;
  private boolean sawRemoval;
  private String start = "";
  private @Nullable Unreadable unreadable;
  private @Nullable Listings listings;
  private @Nullable TreeEntry last;

  /**
   * @param path of the top, for error messages only
   */
  public TreeWalk(ClientParts client, String path, FileStat top) {
    this.client = client;
    this.path = path;
    this.top = top;
  }

  /** Looks up the top of a walk. If it is no directory, it is the only entry. */
  public static TreeWalk of(ClientParts client, String path) throws IOException {
    Lookup.Builder op = Lookup.newBuilder().setLocation(MetadataClient.location(path));
    return new TreeWalk(client, path, client.metadata().lookup(op.setNoFollow(true)));
  }

  public TreeWalk maxDepth(int depth) {
    maxDepth = depth;
    return this;
  }

  /** Returns each directory a second time, after its contents. */
  public TreeWalk revisitDirectories() {
    revisits = true;
    return this;
  }

  /** Resumes at a relative path, or after it if it no longer exists. */
  public TreeWalk startAt(String relativePath) {
    start = relativePath;
    return this;
  }

  public TreeWalk onUnreadable(Unreadable handler) {
    unreadable = handler;
    return this;
  }

  /** Requests the extents of the readable files up to a size. */
  public TreeWalk withLayouts(int bytesMax) {
    options.setLayoutBytes(bytesMax);
    return this;
  }

  /** Requests extents, link targets and all extended attributes, at any level. Only root may. */
  public TreeWalk withContents() {
    options.getOptionsBuilder().setContents(true);
    return this;
  }

  /** Makes a removed subdirectory fail the walk with ESTALE, for a tree that must not change. */
  public TreeWalk immutable() {
    immutable = true;
    return this;
  }

  /** Returns the next entry, or null at the end. After a timeout, the call can be repeated. */
  public @Nullable TreeEntry next() throws IOException {
    last = listings == null ? begin() : advance(listings);
    return last;
  }

  /** Omits the contents of the entry that {@link #next} has just returned. */
  public void skip() {
    Level level = levels.peek();
    if (listings != null && level != null && level.directory == last) {
      level.successors.forEach(listings::drop);
      level.successors.clear();
      level.unreachable = false;
    }
  }

  private @Nullable TreeEntry begin() throws IOException {
    Listings fetched = new Listings(client, options.build());
    levels.clear();
    TreeEntry entry = new TreeEntry("", 0, 0, top, DirectoryEntry.getDefaultInstance(), false);
    for (String name : start.split("/", -1)) {
      if (entry != null && !name.isEmpty()) {
        entry = enter(fetched, entry, name) ? find(entry, name) : null;
      }
    }
    listings = fetched;
    if (entry == null) {
      return advance(fetched);
    }
    enter(fetched, entry, "");
    return entry;
  }

  /** Returns true if the entry has contents to visit. */
  private boolean enter(Listings fetched, TreeEntry entry, String after) {
    if (!entry.stat().isDirectory()) {
      return false;
    }
    Level level = new Level(entry);
    levels.push(level);
    if (entry.depth() < maxDepth) {
      level.successors.add(
          fetched.push(
              ReadTree.Listing.newBuilder()
                  .setDirectory(entry.stat().inode())
                  .setAfter(after)
                  .setLevels(maxDepth - entry.depth() - 1)
                  .build()));
    }
    return !level.successors.isEmpty();
  }

  private @Nullable TreeEntry find(TreeEntry directory, String name) throws IOException {
    if (name.equals(".") || name.equals("..")) {
      throw new PosixException(Errno.EINVAL, "cannot resume a walk at " + start);
    }
    Query.Builder query = Query.newBuilder();
    query
        .getLookupBuilder()
        .setLocation(MetadataClient.location(directory.stat().inode(), name))
        .setNoFollow(true);
    return Attempts.get(
            () -> client.metadata().query(query), Errno.ENOENT, Errno.ESTALE, Errno.EACCES)
        .map(found -> DirectoryEntry.newBuilder().setAttributes(found.getAttributes()))
        .map(entry -> directory.child(entry.setName(name).build()))
        .orElse(null);
  }

  private @Nullable TreeEntry advance(Listings fetched) throws IOException {
    while (!levels.isEmpty()) {
      requireTop();
      Level level = levels.getFirst();
      if (level.entries.hasNext()) {
        return visit(level, level.entries.next());
      } else if (!level.successors.isEmpty()) {
        load(fetched, level);
      } else if (level.unreachable) {
        level.unreachable = false;
        fail(level.directory, new PosixException(Errno.EACCES, "cannot search its directory"));
      } else {
        levels.pop();
        if (revisits) {
          return level.directory.left();
        }
      }
    }
    return null;
  }

  /**
   * A tree that is deleted during the walk, such as an expired snapshot, must not look complete.
   */
  private void requireTop() throws IOException {
    if (sawRemoval
        && !Attempts.run(
            () -> client.metadata().readdir(MetadataClient.location(top.inode()), "", 1),
            Errno.ESTALE)) {
      throw new PosixException(Errno.ESTALE, path + " was removed while it was being listed");
    }
    sawRemoval = false;
  }

  private TreeEntry visit(Level parent, DirectoryEntry listed) {
    TreeEntry entry = parent.directory.child(listed);
    if (entry.stat().isDirectory()) {
      Level level = new Level(entry);
      if (TreeListings.enters(parent.position, listed)) {
        level.successors.add(parent.successors.pop());
      }
      level.unreachable = entry.stat().links() == 0 && entry.depth() < maxDepth;
      levels.push(level);
    }
    return entry;
  }

  private void load(Listings fetched, Level level) throws IOException {
    Listing listing = level.successors.getFirst();
    Answer answer = fetched.take(listing);
    level.position = listing.position;
    level.successors = listing.successors;
    level.entries = answer.getEntriesList().iterator();
    sawRemoval = fetched.takeRemoval();
    if (answer.hasFault()) {
      fail(level.directory, PosixException.of(answer.getFault()));
    }
  }

  private void fail(TreeEntry directory, PosixException cause) throws IOException {
    boolean isTop = directory.depth() == 0;
    if (!isTop && cause.errno() == Errno.EACCES && unreadable != null) {
      unreadable.accept(directory, cause);
    } else if (isTop || immutable || cause.errno() != Errno.ESTALE) {
      throw new PosixException(cause.errno(), directory.below(path) + ": " + cause.getMessage());
    }
  }
}
