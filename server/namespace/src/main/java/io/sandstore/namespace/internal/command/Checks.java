package io.sandstore.namespace.internal.command;

import static io.sandstore.namespace.internal.table.Limits.checkCount;
import static io.sandstore.namespace.internal.table.Limits.checkRange;

import io.sandstore.host.Frame;
import io.sandstore.namespace.internal.fault.Reason;
import io.sandstore.namespace.internal.fault.Refused;
import io.sandstore.namespace.internal.state.Tree;
import io.sandstore.wire.Command;
import io.sandstore.wire.Errno;
import io.sandstore.wire.Location;
import io.sandstore.wire.NewExtent;
import java.util.HashSet;
import java.util.List;
import java.util.Set;

/** Validates fields that several commands have. Each method throws {@link Refused}. */
public final class Checks {
  private Checks() {}

  /** Checks the session and sequence numbers. */
  public static void checkNumbering(Command command) {
    boolean numbered = command.getSession() != 0;
    if (numbered && (command.getSession() < 0 || command.getSequence() <= 0)) {
      throw new Refused(Errno.EINVAL, Reason.REQUEST_NUMBER_INVALID);
    }
    long below = command.getAcknowledgedBelow();
    if (numbered && (below < 0 || below > command.getSequence())) {
      throw new Refused(Errno.EINVAL, Reason.REQUEST_ACKNOWLEDGED_EARLY);
    }
  }

  static void checkLocation(Location location) {
    if (location.getBase() < 0) {
      throw new Refused(Errno.EINVAL, Reason.NO_SUCH_DIRECTORY, location.getBase());
    }
    Tree.checkPath(location.getPath());
  }

  /** An open file, or else a path. */
  static void checkFile(long inode, Location location) {
    if (inode == 0) {
      checkLocation(location);
    } else {
      checkId("inode", inode);
    }
  }

  static void checkExtent(NewExtent extent) {
    checkId("block", extent.getBlock());
    checkCount("extent length", extent.getLength(), 1, Frame.PAYLOAD_BYTES_MAX);
    checkRange(extent.getOffset(), extent.getLength());
    if (extent.getWhere() == 0) {
      throw new Refused(Errno.EINVAL, Reason.BLOCK_UNREPLICATED, extent.getBlock());
    }
  }

  static void checkExtents(List<NewExtent> extents) {
    Set<Long> blocks = new HashSet<>();
    for (NewExtent extent : extents) {
      checkExtent(extent);
      if (!blocks.add(extent.getBlock())) {
        throw new Refused(Errno.EINVAL, Reason.BLOCK_LISTED_TWICE, extent.getBlock());
      }
    }
  }

  static void checkIds(String what, List<Long> ids) {
    ids.forEach(id -> checkId(what, id));
  }

  static void checkId(String what, long id) {
    if (id <= 0) {
      throw new Refused(Errno.EINVAL, Reason.NO_SUCH_ID, what, Long.toUnsignedString(id));
    }
  }

  static void checkLimit(String what, long value, long max) {
    if (value < 0 || value > max) {
      throw new Refused(Errno.EINVAL, Reason.LIMIT_OUT_OF_RANGE, what, value, max);
    }
  }
}
