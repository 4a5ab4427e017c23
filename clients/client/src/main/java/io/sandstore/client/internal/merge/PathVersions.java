package io.sandstore.client.internal.merge;

import io.sandstore.client.FileStat;
import org.jspecify.annotations.Nullable;

/**
 * The three versions of one path. "Ours" is the workspace, "theirs" its source, and "base" the
 * workspace as it was created. A version is null if the path does not exist there.
 *
 * @param path relative to the top of the tree
 * @param oursChanged ours may differ from the base; for a directory, its entries do not count
 * @param theirsChanged likewise for theirs
 * @param equal ours and theirs are known to have the same contents, without reading them
 */
public record PathVersions(
    String path,
    @Nullable FileStat base,
    @Nullable FileStat ours,
    @Nullable FileStat theirs,
    boolean oursChanged,
    boolean theirsChanged,
    boolean equal,
    Attributes attributes) {

  /** The side that has changed the extended attributes or the owner, compared with the base. */
  public enum Attributes {
    UNCHANGED,
    OURS,
    THEIRS,
    /** Both sides have changed them, or added the path, and they are equal. */
    BOTH_ALIKE,
    /** Both sides have changed them, or added the path, and they differ. */
    BOTH_DIFFERENTLY
  }

  /** Creates the versions of a path whose extended attributes and owner are unchanged. */
  PathVersions(
      String path,
      @Nullable FileStat base,
      @Nullable FileStat ours,
      @Nullable FileStat theirs,
      boolean oursChanged,
      boolean theirsChanged) {
    this(path, base, ours, theirs, oursChanged, theirsChanged, false, Attributes.UNCHANGED);
  }
}
