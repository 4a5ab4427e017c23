package io.sandstore.mount.internal.nfs;

import io.sandstore.client.AttributeChange;
import io.sandstore.host.Clock;
import io.sandstore.mount.internal.files.Owners;
import io.sandstore.mount.internal.rpc.XdrReader;
import java.io.IOException;
import java.time.Instant;
import java.util.OptionalInt;
import java.util.OptionalLong;

/**
 * The attributes that a call sets, sattr3.
 *
 * @param change with the cluster's IDs
 */
record NewAttributes(AttributeChange change, OptionalLong size) {

  private static final int DONT_CHANGE = 0;
  private static final int SERVER_TIME = 1;
  private static final int CLIENT_TIME = 2;
  private static final int NANOS_MAX = 999_999_999;

  static NewAttributes read(XdrReader in, Owners owners, Clock clock) throws IOException {
    AttributeChange change = AttributeChange.NONE;
    if (in.bool()) {
      change = change.withMode(in.int32() & Attributes.MODE_BITS);
    }
    if (in.bool()) {
      change = change.withUid(owners.uid(in.int32()));
    }
    if (in.bool()) {
      change = change.withGid(owners.gid(in.int32()));
    }
    OptionalLong size = in.bool() ? OptionalLong.of(in.int64()) : OptionalLong.empty();
    if (size.orElse(0) < 0) {
      throw new NfsException(Status.FBIG, "a file has at most 2^60 bytes");
    }
    Instant now = Instant.ofEpochMilli(clock.millis());
    int atimeSource = in.choice(CLIENT_TIME + 1);
    Instant atime = atimeSource == CLIENT_TIME ? time(in) : now;
    int mtimeSource = in.choice(CLIENT_TIME + 1);
    Instant mtime = mtimeSource == CLIENT_TIME ? time(in) : now;
    if (atimeSource == SERVER_TIME && mtimeSource == SERVER_TIME) {
      return new NewAttributes(change.withTimesNow(), size);
    }
    if (atimeSource != DONT_CHANGE) {
      change = change.withAtime(atime);
    }
    // A new size sets the time anyway, and needs only write permission for it.
    if (mtimeSource == CLIENT_TIME || (mtimeSource == SERVER_TIME && size.isEmpty())) {
      change = change.withMtime(mtime);
    }
    return new NewAttributes(change, size);
  }

  private static Instant time(XdrReader in) throws IOException {
    long seconds = in.uint32();
    long nanos = in.uint32();
    if (nanos > NANOS_MAX) {
      throw new NfsException(Status.INVAL, "a time has " + nanos + " nanoseconds");
    }
    return Instant.ofEpochSecond(seconds, nanos);
  }

  int modeOr(int otherwise) {
    return change.mode().orElse(otherwise);
  }

  /** Returns what is left to set after a file was created. The cluster chooses its owner. */
  NewAttributes afterCreation() {
    OptionalInt none = OptionalInt.empty();
    AttributeChange times =
        new AttributeChange(
            none,
            none,
            none,
            change.atimeMs(),
            change.mtimeMs(),
            change.atimeNs(),
            change.mtimeNs(),
            false);
    return new NewAttributes(times, size.orElse(0) > 0 ? size : OptionalLong.empty());
  }

  NewAttributes onlySize() {
    return new NewAttributes(AttributeChange.NONE, size);
  }

  boolean isEmpty() {
    return size.isEmpty() && change.equals(AttributeChange.NONE);
  }
}
