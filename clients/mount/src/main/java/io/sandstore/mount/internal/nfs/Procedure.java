package io.sandstore.mount.internal.nfs;

import io.sandstore.mount.internal.rpc.RpcReplies;
import io.sandstore.mount.internal.rpc.XdrWriter;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.Locale;
import java.util.Optional;

/** The procedures of NFSv3, in the order of their numbers. */
enum Procedure {
  NULL(Kind.QUERY, 0),
  GETATTR(Kind.PROBE, 0),
  SETATTR(Kind.CHANGE, 2),
  LOOKUP(Kind.QUERY, 1),
  ACCESS(Kind.PROBE, 1),
  READLINK(Kind.QUERY, 1),
  READ(Kind.QUERY, 1),
  WRITE(Kind.DATA, 2),
  CREATE(Kind.CHANGE, 2),
  MKDIR(Kind.CHANGE, 2),
  SYMLINK(Kind.CHANGE, 2),
  MKNOD(Kind.CHANGE, 2),
  REMOVE(Kind.CHANGE, 2),
  RMDIR(Kind.CHANGE, 2),
  RENAME(Kind.CHANGE, 4),
  LINK(Kind.CHANGE, 3),
  READDIR(Kind.QUERY, 1),
  READDIRPLUS(Kind.QUERY, 1),
  FSSTAT(Kind.PROBE, 1),
  FSINFO(Kind.PROBE, 1),
  PATHCONF(Kind.PROBE, 1),
  COMMIT(Kind.DATA, 2);

  enum Kind {
    /** A query that a kernel sends while it mounts. */
    PROBE,

    QUERY,

    /** Stores file data. Repeating it after an unknown outcome is safe. */
    DATA,

    /** Changes metadata. Repeating it after an unknown outcome is not safe. */
    CHANGE
  }

  private static final List<Procedure> BY_NUMBER = List.of(values());

  final Kind kind;
  final String label = name().toLowerCase(Locale.ROOT);

  /** The number of optional attribute fields in the reply to a failed call. */
  private final int failureFields;

  Procedure(Kind kind, int failureFields) {
    this.kind = kind;
    this.failureFields = failureFields;
  }

  static Optional<Procedure> of(int number) {
    return number >= 0 && number < BY_NUMBER.size()
        ? Optional.of(BY_NUMBER.get(number))
        : Optional.empty();
  }

  boolean writes() {
    return kind == Kind.DATA || kind == Kind.CHANGE;
  }

  ByteBuffer failure(int xid, Status status) {
    XdrWriter out = RpcReplies.success(xid).int32(status.code);
    for (int i = 0; i < failureFields; i++) {
      out.bool(false);
    }
    return out.toBuffer();
  }
}
