package io.sandstore.namespace.internal.table;

import com.google.protobuf.ByteString;
import com.google.protobuf.MessageLite;
import io.sandstore.lock.internal.FileLocks;
import io.sandstore.wire.Account;

/**
 * About how many bytes of the heap the entries of the namespace's maps take, with compact object
 * headers and compressed references: 8 bytes a header, 4 a reference, objects in steps of 8. The
 * measure of admission; a name that was accepted by it is accepted again after a restart.
 */
public final class Weights {

  private static final int ENTRY = 32;
  private static final int LONG = 16;
  private static final int INODE = 96;
  private static final int DENTRY = 24;
  private static final int STRING = 24;

  public static final int EXTENT = ENTRY + 24 + 24;
  public static final int BLOCK = ENTRY + LONG + 24;

  /** An attribute in the form of {@link XattrRow.Sums}. */
  static final int SUMS = ENTRY + 40;

  /** An entry of the set of inodes that have a cache mark. */
  public static final long MARK = ENTRY + LONG;

  /** A bitmap of 64 spent blocks. */
  public static final long SPENT_BITMAP = ENTRY + LONG + LONG;

  /** A lock delegation, and the locks that its return may add: a full node must accept those. */
  public static final long DELEGATION = 168L * (1 + FileLocks.Delegation.LOCKS_MAX);

  /** A copy-on-write snapshot, with its entries in the indexes. */
  public static final long MOMENT = 384;

  /** The index entry of a saved row, which shares the row's key. */
  public static final long INDEXED = ENTRY + 16;

  private static final int SAVED = ENTRY + 40;

  /** A saved row without its name and value. */
  public static final long SAVED_ROW = SAVED + INDEXED;

  private Weights() {}

  /** A saved row that is not packed. Outcomes of commands depend on this upper bound. */
  public static long saved(Saved.Key key, Object value) {
    return SAVED + savedValue(value) + (key.name().isEmpty() ? 0 : string(key.name()));
  }

  public static long savedValue(Object value) {
    return switch (value) {
      case Inode inode -> inode(0L, inode) - ENTRY - LONG;
      case ByteString bytes -> 16 + array(bytes.size());
      case Saved.Pin pin -> pin(pin.cover()) - SAVED_ROW;
      default -> Saved.ABSENT.equals(value) ? 0 : 24;
    };
  }

  /** A pin and its index entry. */
  public static long pin(Cover cover) {
    return SAVED_ROW + 104 + 40L * cover.spans().size();
  }

  public static long inode(Long id, Inode inode) {
    return ENTRY + LONG + INODE + (inode.target().isEmpty() ? 0 : string(inode.target()));
  }

  /** The value is the inode's own key. */
  public static long dentry(Keys.Dentry name, Long inode) {
    return ENTRY + DENTRY + string(name.name());
  }

  /** An upper bound, on which the outcomes of commands depend. See {@link XattrRow#weight}. */
  public static long xattr(Keys.Xattr key, ByteString value) {
    long noted = key.name().equals(Keys.CACHE_MARK) ? MARK : 0;
    return noted + ENTRY + DENTRY + string(key.name()) + 16 + array(value.size());
  }

  public static long extent(Keys.Offset at, Keys.Run run) {
    return EXTENT;
  }

  public static long block(Long id, Keys.Block block) {
    return BLOCK;
  }

  public static long session(Long id, Keys.Session session) {
    return ENTRY + LONG + (session.reserved().end() == 0 ? 48L : 72L);
  }

  public static long outcome(Keys.Request request, ByteString outcome) {
    return ENTRY + 24 + 16 + array(outcome.size());
  }

  public static long account(String key, Account account) {
    int parts = account.getUser().getGroupsCount() + account.getUser().getTreesCount();
    return ENTRY + string(key) + 384 + 96L * parts + 2L * account.getSerializedSize();
  }

  public static long message(Long key, MessageLite message) {
    return ENTRY + LONG + 256 + 2L * message.getSerializedSize();
  }

  public static long linked() {
    return ENTRY + 24;
  }

  public static long spent(Long block, Boolean spent) {
    return ENTRY + LONG;
  }

  public static long orphan(Long inode, Long usedMs) {
    return ENTRY + LONG + LONG;
  }

  /** With what is noted of each beside it. */
  public static long locks(Long inode, FileLocks locks) {
    return ENTRY + LONG + 72 + lockEntries(locks);
  }

  /** Lapsed locks keep their weight, so that a full cluster can expire and reclaim them. */
  private static long lockEntries(FileLocks locks) {
    long bytes =
        168L * locks.held().size()
            + 392L * locks.waiters().size()
            + DELEGATION * locks.delegations().size();
    for (FileLocks.Lapsed lapsed : locks.lapsed()) {
      bytes += lockEntries(lapsed.locks());
    }
    return bytes;
  }

  /** One byte a character while all fit into it, as most names do; else two. */
  public static long string(String text) {
    for (int i = 0; i < text.length(); i++) {
      if (text.charAt(i) > 0xFF) {
        return STRING + array(2 * text.length());
      }
    }
    return STRING + array(text.length());
  }

  private static long array(int bytes) {
    return (12L + bytes + 7) & ~7L;
  }
}
