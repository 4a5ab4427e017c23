package io.sandstore.namespace.internal.table;

import java.util.Comparator;

/** Keys and values of the namespace's maps. */
public final class Keys {

  /** Name of the extended attribute that marks a cache. */
  public static final String CACHE_MARK = "user.sandstore.cache";

  /** Name of the extended attribute that holds the checksums of an S3 object. */
  public static final String SUMS = "user.sandstore.sums";

  /** The least difference between a high surrogate and a character that UTF-16 sorts after it. */
  private static final int SURROGATE_DISTANCE =
      Character.MAX_SURROGATE + 1 - Character.MAX_HIGH_SURROGATE;

  private Keys() {}

  /**
   * A name in a directory. Its natural order is that of UTF-16, in which names were before feature
   * level POSIX; from that level on it is {@link #BY_BYTES}.
   */
  public record Dentry(long parent, String name) implements Comparable<Dentry> {

    /** A directory's names in the order of their UTF-8 bytes. */
    public static final Comparator<Dentry> BY_BYTES =
        (a, b) ->
            a.parent != b.parent ? Long.compare(a.parent, b.parent) : compareBytes(a.name, b.name);

    /** Sorts before every name in a directory. */
    public static Dentry start(long directory) {
      return new Dentry(directory, "");
    }

    /** Returns the smallest key after this one. */
    public Dentry successor() {
      return new Dentry(parent, name + '\0');
    }

    @Override
    public int compareTo(Dentry other) {
      int byParent = Long.compare(parent, other.parent);
      return byParent != 0 ? byParent : name.compareTo(other.name);
    }
  }

  /**
   * Compares as UTF-8 would. UTF-16 differs only where one has a surrogate, which stands for what
   * is above all characters that need none.
   */
  public static int compareBytes(String a, String b) {
    int order = a.compareTo(b); // An intrinsic, which returns the first difference.
    if (Math.abs(order) < SURROGATE_DISTANCE) {
      return order;
    }
    int common = Math.min(a.length(), b.length());
    for (int i = 0; i < common; i++) {
      char one = a.charAt(i);
      char other = b.charAt(i);
      if (one != other) {
        int bySurrogate = Boolean.compare(Character.isSurrogate(one), Character.isSurrogate(other));
        return bySurrogate != 0 ? bySurrogate : one - other;
      }
    }
    return a.length() - b.length();
  }

  /** An extended attribute of a file. */
  public record Xattr(long inode, String name) implements Comparable<Xattr> {
    @Override
    public int compareTo(Xattr other) {
      int byInode = Long.compare(inode, other.inode);
      return byInode != 0 ? byInode : compareBytes(name, other.name);
    }
  }

  /** A position in a file. */
  public record Offset(long inode, long offset) implements Comparable<Offset> {
    @Override
    public int compareTo(Offset other) {
      int byInode = Long.compare(inode, other.inode);
      return byInode != 0 ? byInode : Long.compare(offset, other.offset);
    }
  }

  /** Bytes of a file that lie in a block. */
  public record Run(int length, long block, int blockOffset) {
    public Run from(int skip) {
      return new Run(length - skip, block, blockOffset + skip);
    }

    public Run cut(int newLength) {
      return new Run(newLength, block, blockOffset);
    }
  }

  /**
   * A block that files refer to.
   *
   * @param references number of extents
   * @param where for {@link io.sandstore.replication.Whereabouts} to understand
   */
  public record Block(int length, int references, long where) {}

  public record Request(long session, long sequence) implements Comparable<Request> {
    @Override
    public int compareTo(Request other) {
      int bySession = Long.compare(session, other.session);
      return bySession != 0 ? bySession : Long.compare(sequence, other.sequence);
    }
  }

  /**
   * A client.
   *
   * @param outcomes how many of its requests are remembered
   * @param reserved the inode numbers that it may still give to new files
   */
  public record Session(
      long nonce, int owner, long usedMs, long acknowledgedBelow, int outcomes, Reserved reserved) {
    public Session used(long newUsedMs, long newAcknowledgedBelow, int newOutcomes) {
      return new Session(nonce, owner, newUsedMs, newAcknowledgedBelow, newOutcomes, reserved);
    }

    public Session reserving(Reserved numbers) {
      return new Session(nonce, owner, usedMs, acknowledgedBelow, outcomes, numbers);
    }

    /** True if no request came under it yet, so that nothing is lost with it. */
    public boolean isUnused() {
      return acknowledgedBelow == 0 && outcomes == 0;
    }
  }

  /** A range of inode numbers, without its end. */
  public record Reserved(long from, long end) {
    public static final Reserved NONE = new Reserved(0, 0);

    public static Reserved of(long from, long end) {
      return from < end ? new Reserved(from, end) : NONE;
    }
  }
}
