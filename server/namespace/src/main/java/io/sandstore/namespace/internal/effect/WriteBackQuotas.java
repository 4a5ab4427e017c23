package io.sandstore.namespace.internal.effect;

import io.sandstore.namespace.internal.auth.Callers;
import io.sandstore.namespace.internal.fault.Reason;
import io.sandstore.namespace.internal.fault.Refused;
import io.sandstore.namespace.internal.state.NamespaceState;
import io.sandstore.namespace.internal.state.QuotaDemand;
import io.sandstore.namespace.internal.state.QuotaReservations;
import io.sandstore.namespace.internal.state.QuotaTable;
import io.sandstore.namespace.internal.state.Usage;
import io.sandstore.namespace.internal.table.Inode;
import io.sandstore.wire.Compound;
import io.sandstore.wire.Errno;
import io.sandstore.wire.Location;
import io.sandstore.wire.Outcome;
import io.sandstore.wire.QuotaRecord;
import io.sandstore.wire.QuotaReservation;
import io.sandstore.wire.ReserveQuota;
import io.sandstore.wire.SetAttributes;
import io.sandstore.wire.Write;
import io.sandstore.wire.WriteBackTerms;
import java.util.List;
import java.util.Optional;

/**
 * Reserves space in quotas for write-back mounts, so that no quota rejects a change that a mount
 * has acknowledged (decision 74).
 */
public record WriteBackQuotas(NamespaceState state) {
  /** Clients use a reservation for 10 s. The rest is for committing, also through a failover. */
  public static final long LIFETIME_MS = 60_000;

  public static final int RESERVATIONS_MAX = 4096;

  /** A reservation lists its quotas, so their number bounds its size. */
  private static final int QUOTAS_MAX = 32;

  /** A reservation takes at most one part in this many of the unreserved space. */
  private static final int SHARES = 4;

  private static final long BYTES_MAX = 64 << 20;
  private static final long FILES_MAX = 8192;

  // Less would not save commits.
  private static final long BYTES_MIN = 64 << 10;
  private static final long FILES_MIN = 16;

  /** Returns the rules for a user's local changes in a directory, or empty if it may make none. */
  public Optional<WriteBackTerms> terms(long id, int uid) {
    Inode directory = state.tree.inodes.get(id);
    if (directory == null || state.quotas.isOfUpload(directory) || awaitsQuota(id)) {
      return Optional.empty();
    }
    boolean limited = !state.quotas.limits(directory.project(), uid).isEmpty();
    return Optional.of(
        WriteBackTerms.newBuilder()
            .setProject(state.quotas.undissolved(directory.project()))
            .setLimited(limited)
            .setCoversResizes(limited && state.semantics().prepaysResizes())
            .setHasSnapshots(state.tree.snapshotsOf(directory).isPresent())
            .build());
  }

  private boolean awaitsQuota(long directory) {
    return state.quotas.move() != null
        && state.tree.scopes(directory, Integer.MAX_VALUE).stream()
            .anyMatch(new ProjectWalk(state)::awaitsQuota);
  }

  public Outcome reserve(long session, ReserveQuota op) {
    QuotaReservations reservations = state.quotas.reservations;
    if (op.getDirectory() == 0) {
      reservations.removeIf(row -> row.getSession() == session);
      return Outcome.getDefaultInstance();
    }
    Inode directory = state.tree.open(op.getDirectory());
    if (!directory.isDirectory()) {
      throw new Refused(Errno.ENOTDIR, Reason.NOT_DIRECTORY);
    }
    state.caller.requireAdd(directory);
    QuotaReservations.Key key = key(session, directory, Callers.ids(state.caller).uid());
    reservations.remove(key);

    List<QuotaRecord> limits = state.quotas.limits(key.project(), key.uid());
    long bytes = BYTES_MAX;
    long files = FILES_MAX;
    for (QuotaRecord quota : limits) {
      Usage free = QuotaDemand.unreserved(state.quotas, quota);
      bytes = Math.min(bytes, Math.min(free.bytes(), free.heldBytes()) / SHARES);
      files = Math.min(files, Math.min(free.files(), free.heldFiles()) / SHARES);
    }
    if (bytes < BYTES_MIN
        || files < FILES_MIN
        || limits.isEmpty()
        || limits.size() > QUOTAS_MAX
        || reservations.rows.size() >= RESERVATIONS_MAX) {
      return Outcome.getDefaultInstance();
    }
    reservations.put(
        QuotaReservation.newBuilder()
            .setSession(session)
            .setProject(key.project())
            .setUid(key.uid())
            .addAllQuotas(limits.stream().map(QuotaRecord::getId).toList())
            .setBytes(bytes)
            .setFiles(files)
            .setExpiresAgeMs(state.time.ageMs() + LIFETIME_MS)
            .build());
    return Outcome.newBuilder().setValue(bytes).setReservedFiles(files).build();
  }

  /**
   * Takes what a step adds from the session's reservation.
   *
   * @param uid of the caller
   * @return false if the step must pass the usual check instead
   */
  public boolean draw(long session, int uid, Compound.Step step) {
    return switch (step.getOpCase()) {
      case CREATE -> drawFile(session, uid, step.getCreate().getLocation());
      case SYMLINK -> drawFile(session, uid, step.getSymlink().getLocation());
      case MKDIR ->
          step.getMkdir().getQuotaOf() == 0
              && drawFile(session, uid, step.getMkdir().getLocation());
      case WRITE -> {
        Write write = step.getWrite();
        long end = write.getInlineOffset() + write.getInlineData().size() + step.getBlockLength();
        yield drawBytes(session, write.getInode(), end, write.getAppend());
      }
      case SET_ATTRIBUTES -> {
        SetAttributes op = step.getSetAttributes();
        yield state.semantics().prepaysResizes()
            && drawBytes(session, op.getInode(), op.getSize(), false);
      }
      default -> false;
    };
  }

  private boolean drawFile(long session, int uid, Location name) {
    Inode directory = state.tree.inodes.get(name.getBase());
    return directory != null && state.quotas.reservations.draw(key(session, directory, uid), 0, 1);
  }

  private boolean drawBytes(long session, long inode, long end, boolean append) {
    Inode file = state.tree.inodes.get(inode);
    if (file == null || file.links() == 0) {
      return false; // A deleted file that grows counts in full again.
    }
    long growth = append ? end : end - file.size();
    return growth > 0 && state.quotas.reservations.draw(key(session, file, file.uid()), growth, 0);
  }

  private QuotaReservations.Key key(long session, Inode inode, int uid) {
    return new QuotaReservations.Key(session, state.quotas.undissolved(inode.project()), uid);
  }

  /**
   * Returns true if the reservations in a quota should be returned before it grows this much. The
   * margin is for concurrent commands, and for those whose growth is not forecast.
   */
  public boolean isCrowded(QuotaRecord quota, long bytes, long files) {
    QuotaTable quotas = state.quotas;
    Usage reserved = quotas.reservations.in(quota.getId());
    Usage free = QuotaDemand.unreserved(quotas, quota);
    return Math.min(free.bytes(), free.heldBytes()) - reserved.bytes() / SHARES < bytes
        || Math.min(free.files(), free.heldFiles()) - reserved.files() / SHARES < files;
  }
}
