package io.sandstore.client;

import io.sandstore.tree.internal.NewModes;

/**
 * Modes for a caller that has no particular one in mind. Any method that creates a file or a
 * directory accepts them.
 *
 * <p>The cluster makes the entry private (600 or 700) in a directory that shares nothing: the root,
 * a sticky directory that everyone may enter (unless it is set-group-ID), and one that others may
 * only pass through. Elsewhere it gets 644 or 755, so that it is as open as its directory. Below
 * feature level 13 it always does.
 */
public final class DefaultMode {

  public static final int FILE = 0644 | NewModes.BY_DIRECTORY;
  public static final int DIRECTORY = 0755 | NewModes.BY_DIRECTORY;

  /** For a directory that is private wherever it is, such as a bucket. */
  public static final int PRIVATE_DIRECTORY = 0700 | NewModes.BY_DIRECTORY;

  /** For a directory of unrelated entries, such as buckets: all may list it; it shares nothing. */
  public static final int CONTAINER = 01755;

  private static final long ROOT_INODE = 1;

  private DefaultMode() {}

  /** Returns true if the new entries of a directory are private. */
  public static boolean sharesNothing(FileStat directory) {
    return NewModes.sharesNothing(directory.inode() == ROOT_INODE, directory.mode());
  }

  /** Returns the mode to create a copy with: its source's, unless a new entry would be private. */
  public static int atMost(int mode) {
    return (mode & 077) == 0 ? mode : mode | NewModes.BY_DIRECTORY;
  }
}
