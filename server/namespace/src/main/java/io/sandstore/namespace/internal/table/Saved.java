package io.sandstore.namespace.internal.table;

/**
 * The rows that copy-on-write snapshots keep (decision 71). A value is that of the row's own table,
 * {@link #ABSENT}, or a {@link Pin}.
 */
public final class Saved {

  /** The table that a row comes from. The order is part of the format on disk. */
  public enum Kind {
    INODE,
    PIN,
    ENTRY,
    EXTENT,
    XATTR,
    LINK
  }

  private enum Absent {
    ROW
  }

  /** The value of a row that did not exist. */
  public static final Object ABSENT = Absent.ROW;

  private Saved() {}

  /**
   * A row of any table, and the newest snapshot that needs its value.
   *
   * @param inode for an entry, its directory
   * @param name of an entry or an extended attribute
   * @param position the offset of an extent, or the directory of a link
   * @param snapshot 0 for a pin
   */
  public record Key(long inode, Kind kind, String name, long position, long snapshot)
      implements Comparable<Key> {

    public static Key of(long inode, Kind kind) {
      return new Key(inode, kind, "", 0, 0);
    }

    public Key in(long otherSnapshot) {
      return new Key(inode, kind, name, position, otherSnapshot);
    }

    /** Compares without the snapshot. */
    public int compareRow(Key other) {
      if (inode != other.inode) {
        return Long.compare(inode, other.inode);
      }
      if (kind != other.kind) {
        return kind.compareTo(other.kind);
      }
      int byName = Keys.compareBytes(name, other.name);
      return byName != 0 ? byName : Long.compare(position, other.position);
    }

    @Override
    public int compareTo(Key other) {
      int byRow = compareRow(other);
      return byRow != 0 ? byRow : Long.compare(snapshot, other.snapshot);
    }
  }

  /** A key in the order of snapshots, by which a deleted snapshot finds its rows and pins. */
  public record Indexed(Key key) implements Comparable<Indexed> {

    /** Sorts before the rows of an inode. */
    public static Indexed start(long snapshot, long inode) {
      return new Indexed(Key.of(inode, Kind.INODE).in(snapshot));
    }

    public static Indexed of(Key key, Object value) {
      return new Indexed(value instanceof Pin pin ? key.in(pin.reviewWith) : key);
    }

    @Override
    public int compareTo(Indexed other) {
      int bySnapshot = Long.compare(key.snapshot, other.key.snapshot);
      return bySnapshot != 0 ? bySnapshot : key.compareRow(other.key);
    }
  }

  /**
   * The snapshots that contain an inode, where its present directories would give other ones.
   *
   * @param since the inode inherits only snapshots above this number from its directories
   * @param reviewWith the snapshot whose deletion may make the pin unnecessary
   */
  public record Pin(long since, long reviewWith, Cover cover) {}
}
