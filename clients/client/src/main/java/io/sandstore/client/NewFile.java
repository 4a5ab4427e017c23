package io.sandstore.client;

import com.google.protobuf.ByteString;
import io.sandstore.client.internal.metadata.MetadataClient;
import io.sandstore.wire.Compound;
import io.sandstore.wire.Expected;
import io.sandstore.wire.KeepPermissions;
import io.sandstore.wire.Location;
import io.sandstore.wire.Publish;
import io.sandstore.wire.Xattr;
import java.nio.ByteBuffer;
import java.time.Instant;
import java.time.temporal.ChronoField;

/** A small file to be created by a {@link BatchWriter}. Immutable. */
public final class NewFile {

  private final Compound.Step step;
  private final boolean exactMode;

  private NewFile(Compound.Step.Builder step, boolean exactMode) {
    this.step = step.build();
    this.exactMode = exactMode;
  }

  /**
   * Returns a file with the {@link DefaultMode} and a copy of the bytes. It replaces any file at
   * its path.
   */
  public static NewFile of(String path, byte[] bytes) {
    return of(path, ByteBuffer.wrap(bytes));
  }

  /** Likewise, with the remaining bytes of a buffer, whose position does not change. */
  public static NewFile of(String path, ByteBuffer bytes) {
    return at(MetadataClient.location(path), bytes);
  }

  /** Like {@link #of(String, byte[])}, with a path that is relative to a directory. */
  public static NewFile in(SandDirectory directory, String path, byte[] bytes) {
    return at(directory.location(path), ByteBuffer.wrap(bytes));
  }

  private static NewFile at(Location location, ByteBuffer bytes) {
    return new NewFile(
        Compound.Step.newBuilder()
            .setPublish(
                Publish.newBuilder()
                    .setTo(location)
                    .setMode(DefaultMode.FILE)
                    .setData(ByteString.copyFrom(bytes.duplicate()))),
        false);
  }

  /** Sets the permission bits exactly, as chmod does: the client's umask no longer applies. */
  public NewFile withMode(int mode) {
    return new NewFile(step.toBuilder().setPublish(publish().setMode(mode)), true);
  }

  public NewFile withMtime(Instant mtime) {
    return new NewFile(
        step.toBuilder()
            .setMtimeMs(mtime.toEpochMilli())
            .setMtimeNs(mtime.get(ChronoField.NANO_OF_SECOND) % 1_000_000),
        exactMode);
  }

  /** Sets the access time. */
  public NewFile withAtime(Instant atime) {
    return new NewFile(
        step.toBuilder()
            .setAtimeMs(atime.toEpochMilli())
            .setAtimeNs(atime.get(ChronoField.NANO_OF_SECOND) % 1_000_000),
        exactMode);
  }

  /**
   * Sets the owner and group, if the client is an admin that acts as no other identity. Otherwise
   * the file belongs to the caller. A set-group-ID directory overrides the group.
   */
  public NewFile withOwner(int uid, int gid) {
    return with(publish().setUid(uid).setGid(gid));
  }

  /** Adds an extended attribute, whose name must begin with {@code user.}. */
  public NewFile withXattr(String name, byte[] value) {
    return with(
        publish().addXattrs(Xattr.newBuilder().setName(name).setValue(ByteString.copyFrom(value))));
  }

  /** Makes the batch fail with EEXIST if the path exists. */
  public NewFile exclusive() {
    return with(publish().setExpected(Expected.getDefaultInstance()));
  }

  /**
   * Returns a copy that is rejected with EEXIST while another path leads to a regular file. That
   * path's directory must exist.
   */
  public NewFile unlessFileAt(String otherPath) {
    return with(publish().setUnlessFile(Location.newBuilder().setPath(otherPath)));
  }

  /** See {@link WholeFiles#keepingPermissions}. */
  public NewFile keepingPermissions(int modeMask, String otherName) {
    return with(
        publish()
            .setKeep(KeepPermissions.newBuilder().setModeMask(modeMask).setOtherName(otherName)));
  }

  Compound.Step step() {
    return step;
  }

  NewFile withUmaskOf(MetadataClient caller) {
    return exactMode ? this : withMode(caller.applyUmask(step.getPublish().getMode()));
  }

  private Publish.Builder publish() {
    return step.getPublish().toBuilder();
  }

  private NewFile with(Publish.Builder changed) {
    return new NewFile(step.toBuilder().setPublish(changed), exactMode);
  }
}
