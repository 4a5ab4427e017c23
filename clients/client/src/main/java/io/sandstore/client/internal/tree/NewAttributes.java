package io.sandstore.client.internal.tree;

import com.google.protobuf.ByteString;
import io.sandstore.client.AttributeChange;
import io.sandstore.client.ExtendedAttributes;
import io.sandstore.client.FileStat;
import io.sandstore.host.internal.IoTask;
import io.sandstore.rpc.PosixException;
import io.sandstore.rpc.internal.Attempts;
import io.sandstore.wire.Errno;
import io.sandstore.wire.Xattr;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalInt;
import org.jspecify.annotations.Nullable;

/**
 * The attributes that an entry is to get, and the order in which they are set. The owner is first,
 * because changing it clears set-ID bits, capabilities and eviction marks. The extended attributes
 * follow, while the entry is still writable. The mode and the times are last, so an entry that has
 * them is complete. Without extended attributes, one command sets everything.
 *
 * @param change the owner, group, mode and times
 * @param fallback set instead if the owner or an extended attribute is rejected with EPERM; null to
 *     throw that error
 */
public record NewAttributes(
    AttributeChange change, List<Xattr> xattrs, @Nullable AttributeChange fallback) {
  public static final NewAttributes NONE = of(AttributeChange.NONE);

  /** The mode bits that would grant the caller's rights on a file that lacks its owner. */
  public static final int SET_ID_BITS = 06000;

  /** Changes the attributes of one entry. */
  public interface Setter {
    void set(AttributeChange change) throws IOException;
  }

  public static NewAttributes of(AttributeChange change) {
    return new NewAttributes(change, List.of(), null);
  }

  public NewAttributes withChange(AttributeChange other) {
    return new NewAttributes(other, xattrs, fallback);
  }

  public NewAttributes withXattrs(List<Xattr> others) {
    return new NewAttributes(change, others, fallback);
  }

  public NewAttributes withXattrs(Map<String, byte[]> values) {
    List<Xattr> others = new ArrayList<>();
    values.forEach(
        (name, value) ->
            others.add(
                Xattr.newBuilder().setName(name).setValue(ByteString.copyFrom(value)).build()));
    return withXattrs(others);
  }

  /**
   * Lets the entry stay the caller's if the caller may not give it away.
   *
   * @param droppedBits the mode bits that it does not get in that case
   */
  public NewAttributes withOptionalOwner(int droppedBits) {
    AttributeChange rest = withoutOwner();
    OptionalInt mode = rest.mode();
    return new NewAttributes(
        change, xattrs, mode.isPresent() ? rest.withMode(mode.getAsInt() & ~droppedBits) : rest);
  }

  /** Returns true if a file has the owner, group, mode and times already. */
  public boolean matches(FileStat file) {
    return change.uid().orElse(file.uid()) == file.uid()
        && change.gid().orElse(file.gid()) == file.gid()
        && change.mode().orElse(file.mode()) == file.mode()
        && change.atimeMs().orElse(file.atimeMs()) == file.atimeMs()
        && change.atimeNs().orElse(file.atimeNs()) == file.atimeNs()
        && change.mtimeMs().orElse(file.mtimeMs()) == file.mtimeMs()
        && change.mtimeNs().orElse(file.mtimeNs()) == file.mtimeNs();
  }

  /** Sets the attributes. Returns the error because of which the fallback was set instead. */
  public Optional<PosixException> applyTo(Setter entry, ExtendedAttributes stored)
      throws IOException {
    PosixException refusal;
    if (xattrs.isEmpty()) {
      refusal = attempt(() -> set(entry, change));
    } else {
      PosixException ofOwner = attempt(() -> set(entry, owner()));
      PosixException ofXattrs = attempt(() -> setXattrs(stored));
      refusal = ofOwner != null ? ofOwner : ofXattrs;
      if (refusal == null) {
        refusal = attempt(() -> set(entry, withoutOwner()));
      }
    }
    AttributeChange rest = fallback;
    if (refusal != null && rest != null) {
      Attempts.run(() -> set(entry, rest), Errno.EPERM, Errno.EACCES);
    }
    return Optional.ofNullable(refusal);
  }

  /** Returns null on success, and the error if the fallback covers it. */
  private @Nullable PosixException attempt(IoTask request) throws IOException {
    try {
      request.run();
      return null;
    } catch (PosixException e) {
      if (e.errno() != Errno.EPERM || fallback == null) {
        throw e;
      }
      return e;
    }
  }

  private static void set(Setter entry, AttributeChange part) throws IOException {
    if (!part.equals(AttributeChange.NONE)) {
      entry.set(part);
    }
  }

  private void setXattrs(ExtendedAttributes stored) throws IOException {
    for (Xattr xattr : xattrs) {
      stored.set(xattr.getName(), xattr.getValue().toByteArray());
    }
  }

  private AttributeChange owner() {
    AttributeChange owner = AttributeChange.NONE;
    owner = change.uid().isPresent() ? owner.withUid(change.uid().getAsInt()) : owner;
    return change.gid().isPresent() ? owner.withGid(change.gid().getAsInt()) : owner;
  }

  private AttributeChange withoutOwner() {
    return new AttributeChange(
        change.mode(),
        OptionalInt.empty(),
        OptionalInt.empty(),
        change.atimeMs(),
        change.mtimeMs(),
        change.atimeNs(),
        change.mtimeNs(),
        change.timesNow());
  }
}
