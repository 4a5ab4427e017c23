package io.sandstore.mount.internal.files;

import io.sandstore.client.FileStat;
import io.sandstore.client.Identity;

/**
 * Shows the files of the mount's cluster identity under the local user's IDs. It swaps the two, so
 * that another cluster user who happens to have the local uid does not appear as the local user.
 */
public record Owners(Identity cluster, int localUid, int localGid) {

  /** Shows the cluster's IDs. */
  public static final Owners UNMAPPED = new Owners(Identity.of(0, 0), 0, 0);

  /** Maps a uid in either direction. */
  public int uid(int uid) {
    return swap(uid, cluster.uid(), localUid);
  }

  /** Maps a gid in either direction. */
  public int gid(int gid) {
    return swap(gid, cluster.gid(), localGid);
  }

  public boolean owns(FileStat file) {
    return file.uid() == cluster.uid();
  }

  /** Returns a file's attributes with the local IDs. */
  public FileStat show(FileStat stat) {
    if (uid(stat.uid()) == stat.uid() && gid(stat.gid()) == stat.gid()) {
      return stat;
    }
    return new FileStat(
        stat.inode(),
        stat.type(),
        stat.mode(),
        uid(stat.uid()),
        gid(stat.gid()),
        stat.size(),
        stat.links(),
        stat.atimeMs(),
        stat.mtimeMs(),
        stat.ctimeMs(),
        stat.atimeNs(),
        stat.mtimeNs(),
        stat.ctimeNs(),
        stat.device());
  }

  private static int swap(int id, int first, int second) {
    if (id == first) {
      return second;
    }
    return id == second ? first : id;
  }
}
