package io.sandstore.mount.internal.nfs;

import io.sandstore.mount.internal.files.MountRoot;

/**
 * The settings of an NFS server.
 *
 * @param uid the local user who mounts; calls of other users, except root, are denied
 * @param gid that user's group
 * @param macOs whether a name also finds its other Unicode forms, and sidecars are hidden
 */
public record NfsOptions(int uid, int gid, boolean readOnly, boolean macOs, MountRoot root) {

  /** Serves the whole cluster. */
  public NfsOptions(int uid, int gid, boolean readOnly, boolean macOs) {
    this(uid, gid, readOnly, macOs, MountRoot.CLUSTER);
  }
}
