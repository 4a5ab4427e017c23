package io.sandstore.namespace.internal.state;

import io.sandstore.namespace.internal.table.Cover;
import io.sandstore.namespace.internal.table.Inode;
import io.sandstore.namespace.internal.table.Saved;
import io.sandstore.namespace.internal.table.Table;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import org.jspecify.annotations.Nullable;

/**
 * Finds the snapshots that contain a live or removed inode: those taken of it, those in its pin,
 * and the later ones that contain one of its directories. Only the creation and deletion of a
 * snapshot change a cover, because {@link #keep} pins it when the inode's directories change.
 */
final class Covers {

  private static final int CACHED_MAX = 8192;

  private final Table<Long, Inode> inodes;
  private final LinkedFiles linked;
  private final Moments moments;
  private final SavedRows saved;

  /** Readers fill it concurrently. */
  private final Map<Long, Cover> ofDirectories = new ConcurrentHashMap<>();

  Covers(Table<Long, Inode> inodes, LinkedFiles linked, Moments moments, SavedRows saved) {
    this.inodes = inodes;
    this.linked = linked;
    this.moments = moments;
    this.saved = saved;
  }

  void snapshotsChanged() {
    ofDirectories.clear();
  }

  Cover of(long id) {
    Cover known = known(id);
    if (known != null) {
      return known;
    }
    Inode inode = inodes.get(id);
    return inode != null && inode.isDirectory() ? ofDirectory(id) : compute(id, inode, pin(id));
  }

  private @Nullable Cover known(long id) {
    return id >= moments.newest() ? Cover.NONE : ofDirectories.get(id);
  }

  /** Works down from the nearest known ancestor, since a tree can be too deep for recursion. */
  private Cover ofDirectory(long id) {
    ArrayDeque<Long> unknown = new ArrayDeque<>();
    Cover cover = known(id);
    for (long at = id; cover == null; ) {
      unknown.push(at);
      List<Long> parent = directories(inodes.get(at));
      at = parent.isEmpty() ? 0 : parent.getFirst();
      cover = at == 0 ? Cover.NONE : known(at);
    }
    for (long at : unknown) {
      cover = combine(at, inodes.get(at), pin(at), cover.spans());
      if (ofDirectories.size() >= CACHED_MAX) {
        ofDirectories.clear();
      }
      ofDirectories.put(at, cover);
    }
    return cover;
  }

  private Cover compute(long id, @Nullable Inode inode, Saved.@Nullable Pin pin) {
    List<Cover.Span> inherited = new ArrayList<>();
    directories(inode).forEach(directory -> inherited.addAll(ofDirectory(directory).spans()));
    return combine(id, inode, pin, inherited);
  }

  private Cover combine(
      long id, @Nullable Inode inode, Saved.@Nullable Pin pin, List<Cover.Span> inherited) {
    if (inode != null && inode.has(Inode.READ_ONLY)) {
      return Cover.NONE;
    }
    List<Cover.Span> spans = new ArrayList<>(pin == null ? List.of() : pin.cover().spans());
    long after = pin == null ? id : Math.max(id, pin.since());
    for (Cover.Span span : inherited) {
      spans.add(new Cover.Span(span.series(), Math.max(span.first(), after + 1), span.last()));
    }
    if (inode == null || inode.isDirectory()) {
      moments.addTakenOf(id, spans);
    }
    return spans.isEmpty() ? Cover.NONE : moments.among(spans);
  }

  /** Returns every directory that names an inode. */
  List<Long> directories(@Nullable Inode inode) {
    if (inode == null || inode.links() == 0 || inode.id() == Inode.ROOT) {
      return List.of();
    }
    return inode.isDirectory() ? List.of(inode.parent()) : linked.allDirectories(inode);
  }

  boolean isPinned(long id) {
    return pin(id) != null;
  }

  private Saved.@Nullable Pin pin(long id) {
    return (Saved.Pin) saved.rows.get(Saved.Key.of(id, Saved.Kind.PIN));
  }

  /** Stores or drops a pin, so that an inode has the given cover with its present directories. */
  void keep(long id, Cover cover) {
    Saved.Key key = Saved.Key.of(id, Saved.Kind.PIN);
    Cover unpinned = compute(id, inodes.get(id), null);
    if (pin(id) != null) {
      saved.remove(key);
    }
    if (!unpinned.equals(cover)) {
      long newest = Math.max(cover.newest(false), unpinned.newest(false));
      saved.add(key, new Saved.Pin(moments.newest(), newest, cover));
    }
  }
}
