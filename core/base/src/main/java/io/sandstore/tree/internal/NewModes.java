package io.sandstore.tree.internal;

/** The rule for the permissions of an entry whose creator names none (decision 123). */
public final class NewModes {

  /**
   * Set in the mode of a new entry, it leaves the decision to the entry's directory. The permission
   * bits are then an upper bound. Ignored below feature level 13.
   */
  public static final int BY_DIRECTORY = 1 << 20;

  private static final int SET_GID = 02000;
  private static final int STICKY = 01000;
  private static final int LISTERS = 044;
  private static final int OTHERS_SEARCH = 001;

  private NewModes() {}

  /** Returns true if a directory lets other users in without sharing its entries with them. */
  public static boolean sharesNothing(boolean isRoot, int mode) {
    boolean common = (mode & (STICKY | SET_GID | OTHERS_SEARCH)) == (STICKY | OTHERS_SEARCH);
    return isRoot || common || isPassage(mode);
  }

  /** Returns true if everyone may pass through a directory, and only its owner may list it. */
  public static boolean isPassage(int mode) {
    return (mode & (LISTERS | OTHERS_SEARCH)) == OTHERS_SEARCH;
  }
}
