package io.sandstore.client.internal.tree;

import io.sandstore.client.FileStat;
import io.sandstore.tree.internal.NewModes;
import org.jspecify.annotations.Nullable;

/**
 * The rule that a copy is never more open than its source or than the path that it updates. The
 * owner's bits are not limited, because the owner can change them.
 *
 * @param allowed the mode bits that remain of what the source's directories hide
 * @param sameGroup a new entry gets the group of its source
 * @param newIsPrivate its directory shares nothing; see {@link io.sandstore.client.DefaultMode}
 */
public record ModeLimit(int allowed, boolean sameGroup, boolean newIsPrivate) {
  public static final ModeLimit NONE = new ModeLimit(07777, true, false);

  private static final int STICKY = 01000;
  private static final int SET_GROUP_ID = 02000;

  /** Gives the group and the others only what both have, for a file that changes its group. */
  public static int forAnyGroup(int mode) {
    int everyone = mode >> 3 & mode & 7;
    return (mode & ~077) | everyone << 3 | everyone;
  }

  /** Returns a mode without the access that an existing entry of the same type denies. */
  public static int noWiderThan(FileStat old, int mode) {
    return (mode & (old.mode() | ~077)) | (old.isDirectory() ? old.mode() & STICKY : 0);
  }

  /** Returns the mode of a copy. Set-ID bits without their owner would grant another's rights. */
  public int mode(FileStat source, @Nullable FileStat old) {
    if (old == null || old.type() != source.type()) {
      return granted(source, sameGroup) & (newIsPrivate ? ~077 : ~0);
    }
    int mode = noWiderThan(old, granted(source, old.gid() == source.gid()));
    if (old.isDirectory() && (old.mode() & SET_GROUP_ID) != 0) {
      // The group of a shared directory continues to write, if it may read the source.
      mode |= SET_GROUP_ID | ((mode & 050) == 050 ? old.mode() & 020 : 0);
    }
    return mode;
  }

  /** Returns the mode for the command that creates an entry. It also selects the default owner. */
  public int toCreate(int mode) {
    return newIsPrivate ? mode | NewModes.BY_DIRECTORY : mode;
  }

  /** Returns the bits that a replaced file may keep: those of the classes that read the source. */
  public int keptBits(FileStat source, FileStat old) {
    int granted = granted(source, old.gid() == source.gid());
    return 0700 | ((granted & 040) == 0 ? 0 : 070) | ((granted & 04) == 0 ? 0 : 07);
  }

  private int granted(FileStat source, boolean hasItsGroup) {
    int mode = source.mode() & 01777 & allowed;
    return hasItsGroup ? mode : forAnyGroup(mode);
  }
}
