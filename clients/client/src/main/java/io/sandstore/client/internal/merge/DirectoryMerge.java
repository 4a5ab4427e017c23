package io.sandstore.client.internal.merge;

import io.sandstore.client.FileStat;
import io.sandstore.client.internal.merge.PathOutcome.Action;
import io.sandstore.client.internal.merge.PathOutcome.KeepTheirs;
import io.sandstore.client.internal.merge.PathOutcome.Remove;
import io.sandstore.client.internal.merge.PathOutcome.TakeOurs;
import io.sandstore.client.internal.merge.PathVersions.Attributes;
import org.jspecify.annotations.Nullable;

/**
 * Merges the directories at one path, without their entries. Git does not track directories, so one
 * that a side has removed never conflicts: it stays if the other side still has a use for it.
 */
final class DirectoryMerge {
  private DirectoryMerge() {}

  static boolean isDirectory(@Nullable FileStat file) {
    return file != null && file.isDirectory();
  }

  /** Merges the attributes of a directory that both sides have. */
  static Action mergeAttributes(PathVersions path, FileStat ours, FileStat theirs) {
    if (!path.oursChanged() || !path.theirsChanged()) {
      return path.oursChanged() ? new TakeOurs() : new KeepTheirs();
    }
    boolean modesDiffer = ours.mode() != theirs.mode();
    boolean needsOurs =
        (modesDiffer && changedMode(path, ours)) || path.attributes() == Attributes.OURS;
    boolean needsTheirs =
        (modesDiffer && changedMode(path, theirs)) || path.attributes() == Attributes.THEIRS;
    if ((needsOurs && needsTheirs) || path.attributes() == Attributes.BOTH_DIFFERENTLY) {
      return FileMerge.conflict(
          "both sides changed the directory's mode, owner or extended attributes");
    }
    return needsOurs ? new TakeOurs() : new KeepTheirs();
  }

  /**
   * Decides a path that gets no file, and at which at most one side has a directory.
   *
   * @param hasEntries the result has something below the path
   * @return {@link Remove} if the result has no directory there
   */
  static Action mergeExistence(PathVersions path, boolean hasEntries) {
    for (MergeSide side : MergeSide.values()) {
      FileStat directory = side.file(path);
      if (directory != null
          && directory.isDirectory()
          && (hasEntries
              || !isDirectory(path.base())
              || changedMode(path, directory)
              || (side.changed(path) && side.changedAttributes(path)))) {
        return side == MergeSide.OURS ? new TakeOurs() : new KeepTheirs();
      }
    }
    return new Remove();
  }

  private static boolean changedMode(PathVersions path, FileStat directory) {
    FileStat base = path.base();
    return base != null && base.isDirectory() && base.mode() != directory.mode();
  }
}
