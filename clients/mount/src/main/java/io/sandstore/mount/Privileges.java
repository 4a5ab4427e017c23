package io.sandstore.mount;

import io.sandstore.client.FileStat;

/**
 * Whether the kernel is told of attributes that grant privileges. A bind mount can drop the flags
 * nosuid and nodev, but cannot honor what the kernel never sees. Stored attributes are unaffected.
 */
enum Privileges {
  SHOWN,
  HIDDEN;

  private static final int SETUID_AND_SETGID = 06000;

  boolean hides(String attribute) {
    return this == HIDDEN && attribute.equals("security.capability");
  }

  /** No driver has the device number 0. A directory's setgid bit grants nothing. */
  FileStat show(FileStat stat) {
    boolean harmless = (stat.mode() & SETUID_AND_SETGID) == 0 && stat.device() == 0;
    if (this == SHOWN || harmless || stat.isDirectory()) {
      return stat;
    }
    return new FileStat(
        stat.inode(),
        stat.type(),
        stat.mode() & ~SETUID_AND_SETGID,
        stat.uid(),
        stat.gid(),
        stat.size(),
        stat.links(),
        stat.atimeMs(),
        stat.mtimeMs(),
        stat.ctimeMs(),
        stat.atimeNs(),
        stat.mtimeNs(),
        stat.ctimeNs(),
        0);
  }
}
