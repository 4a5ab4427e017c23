package io.sandstore.namespace.internal.effect;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.protobuf.ByteString;
import io.sandstore.host.internal.Digests;
import io.sandstore.namespace.internal.state.Access;
import io.sandstore.namespace.internal.state.History;
import io.sandstore.namespace.internal.state.NamespaceState;
import io.sandstore.namespace.internal.state.Xattrs;
import io.sandstore.namespace.internal.table.Inode;
import io.sandstore.namespace.internal.table.Packed;
import java.security.MessageDigest;
import java.util.HashSet;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.function.LongPredicate;

/**
 * Hashes the names, contents and permissions below a directory. An inode's number, size and count
 * of overwrites identify its contents, so neither compaction nor the clock affects the result.
 * Clones store the version of their source: the encoding must never change.
 */
public final class TreeVersion {
  public static final int BYTES = 16;
  private static final int BUFFER_BYTES = 16 << 10;

  private final Xattrs xattrs;
  private final History history;
  private final Packed.Out buffer = new Packed.Out();
  private final MessageDigest digest;
  private final Set<Long> linked = new HashSet<>();

  /** The entries must be added in the order of {@link BoundedWalk#forEach}. */
  public TreeVersion(NamespaceState state, Inode top) {
    this.xattrs = state.xattrs;
    this.history = state.history;
    buffer.unsigned(history.original(top.id()));
    digest = Digests.create("SHA-256");
  }

  /** As {@link #of}, but a large clone is identified by its changes alone. */
  public static ByteString toReview(NamespaceState state, Inode top, Access caller) {
    if (!BoundedWalk.isLargeClone(state, top)) {
      return of(state, top, caller);
    }
    TreeVersion version = new TreeVersion(state, top);
    Inode start = state.tree.inode(Objects.requireNonNull(state.copies.get(top.id())).getStart());
    History history = state.history;
    // A directory that was moved in has entries which are unchanged, but not in the snapshot.
    LongPredicate unchanged =
        id -> history.areSame(history.inSnapshot(start.id(), id), history.original(id));
    for (Inode side : List.of(start, top)) {
      new BoundedWalk(state.tree, side.equals(top) ? caller : Access.unchecked())
          .forEach(side, unchanged, (_, entry) -> version.add(entry));
      version.buffer.unsigned(0);
    }
    return version.finish();
  }

  public static ByteString of(NamespaceState state, Inode top, Access caller) {
    TreeVersion version = new TreeVersion(state, top);
    new BoundedWalk(state.tree, caller).forEach(top, (_, entry) -> version.add(entry));
    return version.finish();
  }

  /** Returns true if a directory has the version of its snapshot. Visits only what has changed. */
  public static boolean isUnchanged(NamespaceState state, Inode saved, Inode live) {
    TreeVersion before = ofChanges(state, saved, saved, live);
    return before.finish().equals(ofChanges(state, live, saved, live).finish());
  }

  private static TreeVersion ofChanges(NamespaceState state, Inode top, Inode saved, Inode live) {
    TreeVersion version = new TreeVersion(state, top);
    new BoundedWalk(state.tree, Access.unchecked())
        .forEach(
            top, new UnchangedFiles(state).between(saved, live), (_, entry) -> version.add(entry));
    return version;
  }

  public ByteString finish() {
    flush();
    return ByteString.copyFrom(digest.digest(), 0, BYTES);
  }

  public void add(BoundedWalk.Entry entry) {
    Inode inode = entry.inode();
    buffer.unsigned(history.original(entry.key().parent()));
    add(entry.name().getBytes(UTF_8));
    buffer.unsigned(history.original(inode.id()));
    buffer.unsigned(inode.size());
    buffer.unsigned(inode.overwrites());
    buffer.unsigned(inode.mode());
    buffer.signed(inode.uid());
    buffer.signed(inode.gid());
    if (inode.links() == 1 || linked.add(inode.id())) {
      xattrs
          .of(inode.id())
          .forEach(
              (key, value) -> {
                add(key.name().getBytes(UTF_8));
                add(value.toByteArray());
              });
    }
    buffer.unsigned(0);
    if (buffer.length() >= BUFFER_BYTES) {
      flush();
    }
  }

  private void add(byte[] bytes) {
    buffer.unsigned(bytes.length);
    buffer.raw(bytes, 0, bytes.length);
  }

  private void flush() {
    digest.update(buffer.bytes(), 0, buffer.length());
    buffer.clear();
  }
}
