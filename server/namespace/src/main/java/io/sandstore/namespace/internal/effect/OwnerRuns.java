package io.sandstore.namespace.internal.effect;

import com.google.protobuf.ByteString;
import io.sandstore.namespace.internal.state.History;
import io.sandstore.namespace.internal.table.Inode;
import io.sandstore.namespace.internal.table.Moment;
import io.sandstore.wire.TreeRecord;
import java.nio.ByteBuffer;
import java.util.HashSet;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * The owners that the files of a clone had in its source (decision 95). Copies get ascending inode
 * numbers, so consecutive ones with the same owner and group share one entry, a run.
 */
public final class OwnerRuns {

  /** Once there are this many, no further file is recorded. */
  static final int RUNS_MAX = 4096;

  // The offsets of a run's fields.
  private static final int FIRST = 0;
  private static final int LAST = 8;
  private static final int UID = 16;
  private static final int GID = 20;
  private static final int HAS_PRIVATE = 24;
  private static final int RUN_BYTES = 25;

  public record Owner(int uid, int gid) {
    public static Owner of(Inode inode) {
      return new Owner(inode.uid(), inode.gid());
    }

    public Inode assignTo(Inode inode) {
      return inode.withOwner(inode.mode(), uid, gid, inode.ctimeMs());
    }
  }

  private ByteBuffer runs;
  private int length;

  public OwnerRuns(ByteString stored) {
    runs = stored.asReadOnlyByteBuffer().slice();
    length = stored.size();
  }

  /** Returns true if the owner and group decide who can read a file or directory. */
  public static boolean isPrivate(Inode inode) {
    int open = inode.isDirectory() ? 055 : 044;
    return !inode.isSymlink() && (inode.mode() & open) != open;
  }

  /**
   * Records a copy, whose number must be above all earlier ones.
   *
   * @param bridges whether a run may include the numbers since the previous copy
   */
  public void add(long copy, Inode original, boolean bridges) {
    if (isFull()) {
      return;
    }
    if (runs.isReadOnly() || length == runs.capacity()) {
      runs = ByteBuffer.allocate(length + 128 * RUN_BYTES).put(0, runs, 0, length);
    }
    int at = length - RUN_BYTES;
    if (at < 0
        || !ownerAt(at).equals(Owner.of(original))
        || (!bridges && runs.getLong(at + LAST) != copy - 1)) {
      at = length;
      length += RUN_BYTES;
      runs.putLong(at + FIRST, copy)
          .putInt(at + UID, original.uid())
          .putInt(at + GID, original.gid());
    }
    runs.putLong(at + LAST, copy);
    if (isPrivate(original)) {
      runs.put(at + HAS_PRIVATE, (byte) 1);
    }
  }

  /** Returns the recorded owner of an inode in the clone, or in a snapshot of it. */
  public @Nullable Owner find(History history, TreeRecord clone, long inode) {
    if (isForeign(history, clone, inode)) {
      return null;
    }
    long id = history.original(inode);
    int low = 0;
    int high = length / RUN_BYTES;
    while (low < high) {
      int middle = (low + high) >>> 1;
      int at = middle * RUN_BYTES;
      if (id < runs.getLong(at + FIRST)) {
        high = middle;
      } else if (id > runs.getLong(at + LAST)) {
        low = middle + 1;
      } else {
        return ownerAt(at);
      }
    }
    return null;
  }

  /** Returns true for an inode that existed elsewhere when the clone was completed. */
  public static boolean isForeign(History history, TreeRecord clone, long inode) {
    Moment start = history.moments.of(clone.getStart());
    return start != null
        && history.original(inode) < start.number()
        && history.inSnapshot(clone.getStart(), inode) == 0;
  }

  /** Returns the distinct owners of the private files. */
  public Set<Owner> privateOwners() {
    Set<Owner> found = new HashSet<>();
    for (int at = 0; at < length; at += RUN_BYTES) {
      if (runs.get(at + HAS_PRIVATE) != 0) {
        found.add(ownerAt(at));
      }
    }
    return found;
  }

  /** Returns false if the runs are used up, or the clone predates feature level 12. */
  public boolean isComplete() {
    return length > 0 && !isFull();
  }

  /** Returns true if all files are known to have had one owner and group. */
  public boolean isUniform() {
    return length == RUN_BYTES;
  }

  public ByteString toBytes() {
    return ByteString.copyFrom(runs.slice(0, length));
  }

  private boolean isFull() {
    return length == RUNS_MAX * RUN_BYTES;
  }

  private Owner ownerAt(int at) {
    return new Owner(runs.getInt(at + UID), runs.getInt(at + GID));
  }
}
