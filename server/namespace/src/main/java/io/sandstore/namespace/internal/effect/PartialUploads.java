package io.sandstore.namespace.internal.effect;

import com.google.protobuf.ByteString;
import io.sandstore.namespace.internal.state.NamespaceState;
import io.sandstore.namespace.internal.table.Inode;
import io.sandstore.namespace.internal.table.Keys;
import io.sandstore.namespace.internal.table.Limits;
import io.sandstore.wire.CreateUnnamed;
import io.sandstore.wire.Outcome;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Keeps the unnamed file of an interrupted upload, so that its owner can continue it. Such a file
 * is an orphan with a mark, whose time of last use lies a day ahead. It counts toward quotas.
 */
public final class PartialUploads {
  /** More than the heap that a mark takes. */
  public static final int MARK_BYTES = 1024;

  private static final String MARK = "user.sandstore.partial";
  private static final int KEY_LENGTH_MAX = 64;
  private static final long KEPT_MS = 24 * 3_600_000L;
  private static final long IDLE_MS = 5 * 60_000L;
  private static final int RELEASED_MAX = 1024;

  private final NamespaceState state;

  PartialUploads(NamespaceState state) {
    this.state = state;
  }

  /** Adds a new file in place of the earlier attempt, if there is one. */
  Outcome add(Inode file, CreateUnnamed op) {
    Limits.checkCount("characters of a resume key", op.getResumeKey().length(), 1, KEY_LENGTH_MAX);
    Limits.checkCount(
        "characters of a resume version", op.getResumeVersion().length(), 0, KEY_LENGTH_MAX);
    ByteString key = ByteString.copyFromUtf8(op.getResumeKey() + "/");
    ByteString mark = ByteString.copyFromUtf8(op.getResumeKey() + "/" + op.getResumeVersion());
    Inode earlier = earlier(file, key);
    Outcome.Builder outcome = Outcomes.attributes(file).toBuilder();
    if (earlier == null) {
      state.requireQuota(null, file);
    } else {
      outcome.setValue(mark.equals(markOf(earlier.id())) ? earlier.id() : 0);
      release(earlier);
    }
    state.tree.add(file);
    state.xattrs.keep(new Keys.Xattr(file.id(), MARK), mark);
    state.orphans.put(file.id(), state.time.ageMs() + KEPT_MS);
    return outcome.build();
  }

  private void release(Inode file) {
    state.xattrs.drop(new Keys.Xattr(file.id(), MARK));
    state.tree.inodes.put(file.id(), file.with(Inode.DELETED, true));
    state.orphans.put(file.id(), state.time.ageMs());
  }

  /** Releases files whose directory is gone, at most {@code limit} of them. */
  void releaseWithoutDirectory(int limit) {
    withoutDirectory().limit(limit).toList().forEach(this::release);
  }

  public static boolean anyWithoutDirectory(NamespaceState state) {
    return new PartialUploads(state).withoutDirectory().findAny().isPresent();
  }

  /** Returns up to 1,024 matching files that no client has renewed for five minutes. */
  public static List<Long> idle(NamespaceState state, Predicate<Inode> matches) {
    PartialUploads uploads = new PartialUploads(state);
    return uploads
        .all()
        .filter(matches)
        .map(Inode::id)
        .filter(uploads::isIdle)
        .limit(RELEASED_MAX)
        .toList();
  }

  /** Releases those of the files that are still idle. */
  public static void releaseIdle(NamespaceState state, List<Long> inodes) {
    PartialUploads uploads = new PartialUploads(state);
    for (long inode : inodes.subList(0, Math.min(inodes.size(), RELEASED_MAX))) {
      if (uploads.isIdle(inode)) {
        uploads.release(state.tree.inode(inode));
      }
    }
  }

  private boolean isIdle(long inode) {
    return isKept(inode)
        && !markOf(inode).isEmpty()
        && Objects.requireNonNull(state.orphans.get(inode)) - KEPT_MS + IDLE_MS
            <= state.time.ageMs();
  }

  private Stream<Inode> withoutDirectory() {
    return all().filter(file -> state.tree.inodes.get(file.parent()) == null);
  }

  private Stream<Inode> all() {
    return state.orphans.live.entrySet().stream()
        .filter(orphan -> orphan.getValue() > state.time.ageMs())
        .map(Map.Entry::getKey)
        .filter(inode -> isKept(inode) && !markOf(inode).isEmpty())
        .map(state.tree::inode);
  }

  private @Nullable Inode earlier(Inode file, ByteString key) {
    for (Map.Entry<Long, Long> orphan : state.orphans.live.entrySet()) {
      Inode other =
          orphan.getValue() > state.time.ageMs() ? state.tree.inodes.get(orphan.getKey()) : null;
      if (other != null
          && other.uid() == file.uid()
          && other.parent() == file.parent()
          && markOf(other.id()).startsWith(key)) {
        return other;
      }
    }
    return null;
  }

  /** Renews an orphan that has its mark. Returns false if the ordinary rules apply to it. */
  boolean retain(long inode) {
    long now = state.time.ageMs();
    if (!isKept(inode)) {
      return false;
    }
    boolean marked = !markOf(inode).isEmpty();
    state.orphans.put(inode, marked ? now + KEPT_MS : now);
    return marked;
  }

  /** Ends the long retention of a file whose mark was just removed. */
  public static void xattrChanged(NamespaceState state, long inode, String name) {
    if (name.equals(MARK)) {
      new PartialUploads(state).retain(inode);
    }
  }

  /** Removes the mark of a file that is about to get a name. */
  void complete(long inode) {
    if (isKept(inode) && !markOf(inode).isEmpty()) {
      state.xattrs.drop(new Keys.Xattr(inode, MARK));
    }
  }

  private boolean isKept(long inode) {
    Long usedMs = state.orphans.get(inode);
    return usedMs != null && usedMs > state.time.ageMs() && state.semantics().keepsPartialUploads();
  }

  private ByteString markOf(long inode) {
    return Objects.requireNonNullElse(
        state.xattrs.values.get(new Keys.Xattr(inode, MARK)), ByteString.EMPTY);
  }
}
