package io.sandstore.namespace.internal.state;

import io.sandstore.namespace.internal.table.Keys;
import io.sandstore.namespace.internal.table.Moment;
import io.sandstore.namespace.internal.table.Saved;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * Lets compaction see and move the extents that only snapshots keep. Each appears once, under its
 * inode number in the snapshot that it is saved for.
 */
public record SavedExtents(Moments moments, SavedRows saved) {

  /**
   * A part of a scan.
   *
   * @param next where to continue, or null at the end
   */
  public record Page(List<Map.Entry<Keys.Offset, Keys.Run>> extents, Keys.@Nullable Offset next) {}

  /** Looks at about as many saved rows, of all kinds, from a position on. */
  public Page scan(Keys.Offset from, int rowsMax) {
    List<Map.Entry<Keys.Offset, Keys.Run>> found = new ArrayList<>();
    int looked = 0;
    for (Moment moment = moments.from(from.inode());
        moment != null;
        moment = moments.from(moment.base() + moment.number())) {
      if (!moment.keepsData()) {
        continue;
      }
      Saved.Key start =
          from.inode() < moment.base()
              ? key(moment, new Keys.Offset(moment.base(), 0))
              : key(moment, from);
      var rows =
          saved.index.range(new Saved.Indexed(start), Saved.Indexed.start(moment.number() + 1, 0));
      for (Saved.Indexed row : rows.keySet()) {
        Saved.Key key = row.key();
        boolean isExtent = key.kind() == Saved.Kind.EXTENT;
        if (++looked > rowsMax) {
          long inode = key.inode() + (key.kind().compareTo(Saved.Kind.EXTENT) > 0 ? 1 : 0);
          return new Page(
              found, new Keys.Offset(moment.base() + inode, isExtent ? key.position() : 0));
        }
        if (isExtent && saved.rows.get(key) instanceof Keys.Run run) {
          found.add(Map.entry(new Keys.Offset(moment.base() + key.inode(), key.position()), run));
        }
      }
    }
    return new Page(found, null);
  }

  /** Returns the extent that is saved at exactly this position. */
  Keys.@Nullable Run get(Keys.Offset at) {
    Moment moment = moments.of(at.inode());
    return moment != null && saved.rows.get(key(moment, at)) instanceof Keys.Run run ? run : null;
  }

  /** Replaces the result of {@link #get} with an extent of the same length. */
  void replace(Keys.Offset at, Keys.Run run) {
    Moment moment = moments.of(at.inode());
    if (moment != null) {
      saved.rows.put(key(moment, at), run);
    }
  }

  private static Saved.Key key(Moment moment, Keys.Offset at) {
    return new Saved.Key(
        at.inode() - moment.base(), Saved.Kind.EXTENT, "", at.offset(), moment.number());
  }
}
