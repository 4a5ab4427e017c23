package io.sandstore.namespace.internal.state;

import io.sandstore.namespace.internal.fault.Reason;
import io.sandstore.namespace.internal.fault.Refused;
import io.sandstore.namespace.internal.table.FrozenMap;
import io.sandstore.wire.Errno;
import io.sandstore.wire.JournalRow;
import java.util.Collection;
import java.util.List;
import java.util.Optional;

/**
 * Records how far each client's write-back journal has been applied, so that a client can resend it
 * after any outage (decision 92). A row ends when its client says so, or when it is old and a new
 * one needs its place.
 */
public final class JournalTable {

  public static final int ROWS_MAX = 8192;
  public static final int ROWS_PER_USER_MAX = 2048;

  /** A row is not displaced for this long. Clients add steps to one for at most an hour. */
  public static final long PROTECTED_MS = 25 * 3_600_000L;

  private static final long ROW_BYTES = 160;

  public final FrozenMap<Long, JournalRow> rows = new FrozenMap<>((_, _) -> ROW_BYTES);

  /** Adds a row. The owner 0 stands for all admins, and has no limit of its own. */
  public void add(JournalRow row) {
    if (row.getOwner() != 0) {
      List<JournalRow> own =
          rows.live.values().stream().filter(other -> other.getOwner() == row.getOwner()).toList();
      makeRoom(own, ROWS_PER_USER_MAX, row.getCreatedAgeMs());
    }
    makeRoom(rows.live.values(), ROWS_MAX, row.getCreatedAgeMs());
    put(row);
  }

  private void makeRoom(Collection<JournalRow> oldestFirst, int limit, long ageMs) {
    if (oldestFirst.size() >= limit) {
      JournalRow oldest = oldestFirst.iterator().next();
      if (ageMs - oldest.getCreatedAgeMs() < PROTECTED_MS) {
        throw new Refused(Errno.EMFILE, Reason.JOURNAL_LIMIT, limit);
      }
      rows.remove(oldest.getId());
    }
  }

  public void put(JournalRow row) {
    rows.put(row.getId(), row);
  }

  /** Returns a row, or rejects the command if it is gone or has another owner. */
  public JournalRow require(long id, int owner) {
    return find(id, owner).orElseThrow(() -> new Refused(Errno.ENOENT, Reason.JOURNAL_GONE, id));
  }

  /** Deletes a row if it has this owner. */
  public void end(long id, int owner) {
    find(id, owner).ifPresent(_ -> rows.remove(id));
  }

  private Optional<JournalRow> find(long id, int owner) {
    return Optional.ofNullable(rows.get(id)).filter(row -> row.getOwner() == owner);
  }
}
