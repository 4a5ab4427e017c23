package io.sandstore.client.internal.cache;

import io.sandstore.wire.Answer;
import io.sandstore.wire.Attributes;
import io.sandstore.wire.Credentials;
import io.sandstore.wire.Extent;
import io.sandstore.wire.FileType;
import io.sandstore.wire.InodeState;
import io.sandstore.wire.Xattr;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/** What is cached of one inode. Not thread-safe. */
public final class CachedInode {

  private static final int CALLERS_MAX = 8;

  /** Well below the hour for which the capabilities in a user's layout are valid. */
  private static final long CAPABILITIES_NANOS = Duration.ofMinutes(20).toNanos();

  public final long scope;
  public final boolean hasXattrs;

  private Answer answer;

  /** Empty unless all are cached. */
  private List<Xattr> xattrs = List.of();

  /** A name that the inode has had in its scope, or empty. Only a hint for prefetching. */
  String name = "";

  /** Whether it was prefetched and has not been used. */
  boolean unused;

  /** The last pass of the file prefetcher in which the contents were fetched. */
  public int fetchedInPass;

  /** Whether this is the result of a local change, whose extents are not known. */
  private boolean local;

  /** Of the contents; 0 if it is not known. */
  private long version;

  private long layoutNanos;

  /** The permissions that the cluster reported for each caller. */
  private Map<Optional<Credentials>, Integer> allowed = Map.of();

  CachedInode(InodeState state, long nowNanos) {
    this.layoutNanos = nowNanos;
    this.xattrs = state.getXattrsList();
    this.scope = state.getScope();
    this.hasXattrs = state.getHasXattrs();
    this.answer = state.getAnswer();
    this.version = state.getHasLayout() ? versionOf(answer) : 0;
  }

  /** Creates the result of a local change, which has no layout and no cached permissions. */
  public CachedInode(Answer answer, long scope, boolean hasXattrs) {
    this.scope = scope;
    this.hasXattrs = hasXattrs;
    this.answer = answer;
    this.local = true;
    // Every change of the bytes changes the size or the count of overwrites.
    this.version = mix(versionOf(answer), answer.getAttributes().getOverwrites()) | 1;
  }

  /** Returns this inode after a local change of its attributes. */
  public CachedInode with(Attributes.Builder attributes) {
    return with(attributes, scope);
  }

  public CachedInode with(Attributes.Builder attributes, long newScope) {
    return with(attributes, newScope, answer.getHoleBytes());
  }

  /**
   * Returns this file after a local change of its contents.
   *
   * @param holeGrowth in bytes; at most the true value, since programs skip what seems a hole
   */
  public CachedInode withHoles(Attributes.Builder attributes, long holeGrowth) {
    return with(attributes, scope, Math.max(0, answer.getHoleBytes() + holeGrowth));
  }

  private CachedInode with(Attributes.Builder attributes, long newScope, long holeBytes) {
    Answer.Builder changed =
        Answer.newBuilder()
            .setAttributes(attributes)
            .setTarget(answer.getTarget())
            .setHoleBytes(holeBytes);
    return new CachedInode(changed.build(), newScope, hasXattrs);
  }

  /**
   * Returns a hash, never 0, that changes with a file's content. Blocks are immutable, so their IDs
   * tell apart even two changes within the same millisecond.
   */
  public static long versionOf(Answer layout) {
    Attributes file = layout.getAttributes();
    long hash = mix(mix(mix(0, file.getInode()), file.getSize()), file.getCtimeMs());
    for (Extent extent : layout.getExtentsList()) {
      hash = mix(mix(hash, extent.getOffset()), extent.getLength());
      hash = mix(mix(hash, extent.getBlock()), extent.getBlockOffset());
    }
    return hash | 1;
  }

  private static long mix(long hash, long value) {
    long mixed = (hash + value) * 0x9E3779B97F4A7C15L;
    return mixed ^ (mixed >>> 29);
  }

  public Answer answer() {
    return answer;
  }

  public Attributes attributes() {
    return answer.getAttributes();
  }

  public long id() {
    return attributes().getInode();
  }

  public long version() {
    return version;
  }

  public String name() {
    return name;
  }

  /** Returns all extended attributes, or null if they are not cached. */
  @Nullable List<Xattr> xattrs() {
    return hasXattrs && xattrs.isEmpty() ? null : xattrs;
  }

  int weight() {
    return 1 + 2 * xattrs.size() + answer.getExtentsCount() + answer.getTarget().length() / 256;
  }

  boolean hasLayout(long nowNanos) {
    if (local) { // Only a file without extents has a known layout.
      return attributes().getType() == FileType.REGULAR
          && answer.getHoleBytes() == attributes().getSize();
    }
    boolean expires =
        answer.getExtentsCount() > 0 && !answer.getExtents(0).getCapability().isEmpty();
    return version != 0 && !(expires && nowNanos - layoutNanos > CAPABILITIES_NANOS);
  }

  void setLayout(Answer layout, long nowNanos) {
    answer = layout;
    version = versionOf(layout);
    layoutNanos = nowNanos;
  }

  /** Returns false also if the caller's permissions are not cached. */
  public boolean allows(Optional<Credentials> caller, int mask) {
    return (allowed.getOrDefault(caller, 0) & mask) == mask;
  }

  void setAllowed(Optional<Credentials> caller, int mask) {
    if (allowed.isEmpty() || allowed.size() == CALLERS_MAX) {
      allowed = Map.of(caller, mask);
    } else if (!allows(caller, mask)) {
      Map<Optional<Credentials>, Integer> more = new HashMap<>(allowed);
      more.put(caller, mask);
      allowed = Map.copyOf(more);
    }
  }
}
