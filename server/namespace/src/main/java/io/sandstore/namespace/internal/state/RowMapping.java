package io.sandstore.namespace.internal.state;

import com.google.protobuf.ByteString;
import io.sandstore.namespace.internal.table.Inode;
import io.sandstore.namespace.internal.table.Keys;
import io.sandstore.namespace.internal.table.Moment;
import io.sandstore.namespace.internal.table.Saved;
import io.sandstore.namespace.internal.table.Table;
import io.sandstore.wire.TreeRecord;
import java.util.Objects;
import java.util.function.LongFunction;
import java.util.function.LongPredicate;
import org.jspecify.annotations.Nullable;

/** Translates the rows of one table between their live form, their saved form and a snapshot. */
abstract class RowMapping<K, V> {

  final Saved.Kind kind;
  final Class<V> type;

  private RowMapping(Saved.Kind kind, Class<V> type) {
    this.kind = kind;
    this.type = type;
  }

  abstract long inode(K key);

  /** Returns the saved form of a key, given the base of its snapshot or 0. */
  abstract Saved.Key saved(K key, long base);

  /** The reverse of {@link #saved}. */
  abstract K key(Saved.Key row, long base);

  final K live(Saved.Key row) {
    return key(row, 0);
  }

  /** Returns a value as a snapshot shows it, or null if the snapshot omits the row. */
  @Nullable V shown(Moment moment, Saved.Key row, V value) {
    return value;
  }

  /** Returns true if a snapshot omits a value, which is the live one or a saved one. */
  boolean omits(Moment moment, Object value, boolean isLive) {
    return false;
  }

  /** Returns true if no snapshot can tell the two values apart. */
  boolean isInvisible(K key, @Nullable V old, @Nullable V value) {
    return false;
  }

  static RowMapping<Long, Inode> inodes(
      Table<Long, Inode> live, LongFunction<@Nullable TreeRecord> records) {
    return new RowMapping<>(Saved.Kind.INODE, Inode.class) {
      @Override
      long inode(Long key) {
        return key;
      }

      @Override
      Saved.Key saved(Long key, long base) {
        return Saved.Key.of(key - base, kind);
      }

      @Override
      Long key(Saved.Key row, long base) {
        return row.inode() + base;
      }

      @Override
      Inode shown(Moment moment, Saved.Key row, Inode value) {
        long id = moment.base() + value.id();
        Inode frozen = value.tagged(Inode.SNAPSHOT, 0);
        if (value.id() != moment.directory()) {
          return frozen.copied(id, value.links(), moment.base() + value.parent());
        }
        long parent = moment.parent() == 0 ? moment.directory() : moment.parent();
        // Without its directory, a hidden snapshot would be reachable from the root.
        return live.get(parent) == null
            ? frozen.withOwner(0, 0, 0, value.ctimeMs()).copied(id, value.links(), Inode.ROOT)
            : restricted(frozen.copied(id, value.links(), parent), records.apply(id));
      }

      private static Inode restricted(Inode top, @Nullable TreeRecord snapshot) {
        return switch (snapshot == null ? TreeRecord.Readers.BY_MODE : snapshot.getReaders()) {
          case BY_MODE -> top;
          case CREATOR_AND_OWNER -> top.restrictedTo(Objects.requireNonNull(snapshot).getCreator());
          case ROOT, UNRECOGNIZED -> top.restrictedToRoot();
        };
      }

      // A change of flags or project alone. An equal inode still counts, as after a rename.
      @Override
      boolean isInvisible(Long key, @Nullable Inode old, @Nullable Inode value) {
        return old != null
            && value != null
            && old.bits() != value.bits()
            && old.tagged(0, 0).equals(value.tagged(0, 0));
      }
    };
  }

  static RowMapping<Keys.Dentry, Long> entries(Table<Long, Inode> inodes, Covers covers) {
    return new RowMapping<>(Saved.Kind.ENTRY, Long.class) {
      @Override
      long inode(Keys.Dentry key) {
        return key.parent();
      }

      @Override
      Saved.Key saved(Keys.Dentry key, long base) {
        return new Saved.Key(key.parent() - base, kind, key.name(), 0, 0);
      }

      @Override
      Keys.Dentry key(Saved.Key row, long base) {
        return new Keys.Dentry(row.inode() + base, row.name());
      }

      // The entry of a revived inode also spans the snapshots from while it was deleted.
      @Override
      boolean omits(Moment moment, Object value, boolean isLive) {
        return value instanceof Long child
            && (!isLive || covers.isPinned(child))
            && !covers.of(child).contains(moment.series(), moment.number());
      }

      @Override
      @Nullable Long shown(Moment moment, Saved.Key row, Long value) {
        return holdsSnapshots(row.name(), value) ? null : Long.valueOf(moment.base() + value);
      }

      @Override
      boolean isInvisible(Keys.Dentry key, @Nullable Long old, @Nullable Long value) {
        return holdsSnapshots(key.name(), value == null ? old : value);
      }

      private boolean holdsSnapshots(String name, @Nullable Long id) {
        Inode inode = id != null && name.equals(Tree.SNAPSHOTS) ? inodes.get(id) : null;
        return inode != null && inode.has(Inode.READ_ONLY);
      }
    };
  }

  static RowMapping<Keys.Offset, Keys.Run> extents() {
    return new RowMapping<>(Saved.Kind.EXTENT, Keys.Run.class) {
      @Override
      long inode(Keys.Offset key) {
        return key.inode();
      }

      @Override
      Saved.Key saved(Keys.Offset key, long base) {
        return new Saved.Key(key.inode() - base, kind, "", key.offset(), 0);
      }

      @Override
      Keys.Offset key(Saved.Key row, long base) {
        return new Keys.Offset(row.inode() + base, row.position());
      }
    };
  }

  static RowMapping<Keys.Xattr, ByteString> xattrs() {
    return new RowMapping<>(Saved.Kind.XATTR, ByteString.class) {
      @Override
      long inode(Keys.Xattr key) {
        return key.inode();
      }

      @Override
      Saved.Key saved(Keys.Xattr key, long base) {
        return new Saved.Key(key.inode() - base, kind, key.name(), 0, 0);
      }

      @Override
      Keys.Xattr key(Saved.Key row, long base) {
        return new Keys.Xattr(row.inode() + base, row.name());
      }
    };
  }

  /**
   * @param exists tests an inode number of a snapshot
   */
  static RowMapping<LinkedFiles.In, Integer> links(LongPredicate exists) {
    return new RowMapping<>(Saved.Kind.LINK, Integer.class) {
      @Override
      long inode(LinkedFiles.In key) {
        return key.file();
      }

      @Override
      Saved.Key saved(LinkedFiles.In key, long base) {
        return new Saved.Key(key.file() - base, kind, "", key.directory() - base, 0);
      }

      @Override
      LinkedFiles.In key(Saved.Key row, long base) {
        return new LinkedFiles.In(row.inode() + base, row.position() + base);
      }

      @Override
      @Nullable Integer shown(Moment moment, Saved.Key row, Integer value) {
        return row.position() < moment.number() && exists.test(moment.base() + row.position())
            ? value
            : null;
      }
    };
  }
}
