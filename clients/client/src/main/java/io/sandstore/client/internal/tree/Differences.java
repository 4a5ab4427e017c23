package io.sandstore.client.internal.tree;

import io.sandstore.client.OpenFlag;
import io.sandstore.client.SandFile;
import io.sandstore.client.SandstoreClient;
import io.sandstore.wire.Attributes;
import io.sandstore.wire.CloneChange;
import io.sandstore.wire.FileType;
import io.sandstore.wire.PathDifference;
import io.sandstore.wire.PathDifference.Kind;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.Set;

/** Completes the differences that a node finds from metadata alone. */
public final class Differences {
  private static final int CHUNK_BYTES = 1 << 20;

  private Differences() {}

  /** Returns the kind of a difference. Reads both files if only their bytes can tell. */
  public static Kind kind(SandstoreClient client, PathDifference found) throws IOException {
    return found.getCompareBytes() && !haveEqualBytes(client, found)
        ? Kind.CHANGED
        : found.getKind();
  }

  /** Returns how the clone's file differs from the source's. It must have both. */
  public static PathDifference toSource(CloneChange change) {
    return compare(change, change.getTheirs(), change.getSameContents(), true)
        .addAllAttributes(change.getAttributesList())
        .build();
  }

  /**
   * Returns what a clone has done to a path since it was created. The source's file stands for the
   * base where it is unchanged, because it always has its data.
   *
   * @param withSource whether the change was listed with the source
   */
  public static PathDifference sinceCloned(CloneChange change, boolean withSource) {
    PathDifference.Builder found = PathDifference.newBuilder().setPath(change.getPath());
    if (!change.getOursChanged()) {
      return found.build();
    }
    if (!change.hasBase()) {
      found.setKind(Kind.ADDED).setNow(change.getOurs().getAttributes());
      return found.addAllAttributes(change.getAttributesList()).build();
    }
    boolean sourceIsBase = change.hasTheirs() && !change.getTheirsChanged();
    CloneChange.File before = sourceIsBase ? change.getTheirs() : change.getBase();
    if (!change.hasOurs()) {
      return found.setKind(Kind.REMOVED).setBefore(before.getAttributes()).build();
    }
    if (sourceIsBase) {
      return toSource(change);
    }
    boolean same = !withSource && change.getSameContents();
    found = compare(change, before, same, change.getBaseReadable());
    if (!withSource) {
      return found.addAllAttributes(change.getAttributesList()).build();
    }
    if (before.getAttributes().getMode() != found.getNow().getMode()) {
      found.addAttributes("mode");
    }
    if (change.getOursReattributed()) {
      boolean sameOwner = before.getAttributes().getUid() == found.getNow().getUid();
      boolean sameGroup = before.getAttributes().getGid() == found.getNow().getGid();
      found.addAttributes(!sameOwner ? "owner" : !sameGroup ? "group" : "xattr:*");
    }
    if (found.getKind() != Kind.CHANGED) {
      found.setKind(found.getAttributesCount() == 0 ? Kind.SAME : Kind.ATTRIBUTES);
    }
    return found.build();
  }

  private static PathDifference.Builder compare(
      CloneChange change, CloneChange.File before, boolean sameContents, boolean readable) {
    Attributes old = before.getAttributes();
    Attributes now = change.getOurs().getAttributes();
    boolean unknown = !sameContents && now.getType() == FileType.REGULAR && now.getSize() > 0;
    boolean changed =
        old.getType() != now.getType()
            || old.getSize() != now.getSize()
            || old.getDevice() != now.getDevice()
            || !before.getTarget().equals(change.getOurs().getTarget())
            || (unknown && !readable);
    Kind otherwise = change.getAttributesCount() == 0 ? Kind.SAME : Kind.ATTRIBUTES;
    return PathDifference.newBuilder()
        .setPath(change.getPath())
        .setKind(changed ? Kind.CHANGED : otherwise)
        .setCompareBytes(unknown && !changed)
        .setBefore(old)
        .setNow(now);
  }

  private static boolean haveEqualBytes(SandstoreClient client, PathDifference found)
      throws IOException {
    long size = found.getNow().getSize();
    ByteBuffer one = ByteBuffer.allocate((int) Math.min(size, CHUNK_BYTES));
    ByteBuffer other = ByteBuffer.allocate(one.capacity());
    try (SandFile before = client.open(found.getBefore().getInode(), Set.of(OpenFlag.O_RDONLY));
        SandFile now = client.open(found.getNow().getInode(), Set.of(OpenFlag.O_RDONLY))) {
      for (long offset = 0; offset < size; offset += CHUNK_BYTES) {
        before.read(one.clear(), offset);
        now.read(other.clear(), offset);
        if (!one.flip().equals(other.flip())) {
          return false;
        }
      }
      return true;
    }
  }
}
