package io.sandstore.mount.internal.nfs;

import io.sandstore.client.FileStat;
import io.sandstore.client.Identity;

/**
 * Shows the files of the mount's cluster identity under the local user's IDs. It swaps the two, so
 * that another cluster user who happens to have the local uid does not appear as the local user.
 */
record Owners(Identity cluster, int localUid, int localGid) {

  /** Maps a uid in either direction. */
  int uid(int uid) {
    return swap(uid, cluster.uid(), localUid);
  }

  /** Maps a gid in either direction. */
  int gid(int gid) {
    return swap(gid, cluster.gid(), localGid);
  }

  boolean owns(FileStat file) {
    return file.uid() == cluster.uid();
  }

  private static int swap(int id, int first, int second) {
    if (id == first) {
      return second;
    }
    return id == second ? first : id;
  }
}
