package io.sandstore.csi;

import io.sandstore.client.AttributeChange;
import io.sandstore.client.FileStat;
import io.sandstore.client.SandstoreClient;
import io.sandstore.client.internal.Attempts;
import io.sandstore.client.internal.DirectoryCursor;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.util.ArrayDeque;
import java.util.List;

/** Gives a volume to a pod's fsGroup, as the kubelet does with the policy OnRootMismatch. */
record VolumeGroup(int gid) {
  private static final int DIRECTORY_BITS = 02770;
  private static final int FILE_BITS = 0660;

  static VolumeGroup parse(String text) {
    if (!text.matches("[0-9]{1,10}") || Long.parseLong(text) > Integer.MAX_VALUE) {
      throw Errors.invalid(
          "invalid group %s: expected a number up to %d", Errors.quote(text), Integer.MAX_VALUE);
    }
    return new VolumeGroup(Integer.parseInt(text));
  }

  /** Changes the top directory last, so that a retry completes an interrupted call. */
  void apply(SandstoreClient client, String path) throws IOException {
    FileStat top = client.lstat(path);
    if (matches(top)) {
      return;
    }
    ArrayDeque<Long> pending = new ArrayDeque<>(List.of(top.inode()));
    while (!pending.isEmpty()) {
      long directory = pending.removeLast();
      // Running pods may remove what was listed.
      Attempts.run(() -> changeEntries(client, directory, pending), Errno.ENOENT, Errno.ESTALE);
    }
    change(client, top);
  }

  private void changeEntries(SandstoreClient client, long directory, ArrayDeque<Long> pending)
      throws IOException {
    DirectoryCursor entries = new DirectoryCursor(client.directory(directory)::readdir);
    for (var entry = entries.next(); entry != null; entry = entries.next()) {
      FileStat stat = entry.stat();
      if (!stat.isSymlink() && !matches(stat)) {
        Attempts.run(() -> change(client, stat), Errno.ENOENT, Errno.ESTALE);
      }
      if (stat.isDirectory()) {
        pending.add(stat.inode());
      }
    }
  }

  private boolean matches(FileStat stat) {
    return stat.gid() == gid && stat.mode() == mode(stat);
  }

  private void change(SandstoreClient client, FileStat stat) throws IOException {
    client.inode(stat.inode()).setattr(AttributeChange.NONE.withGid(gid).withMode(mode(stat)));
  }

  /** A file loses setuid and setgid, as with chown: the group could otherwise rewrite it. */
  private static int mode(FileStat stat) {
    return stat.isDirectory() ? stat.mode() | DIRECTORY_BITS : (stat.mode() & 01777) | FILE_BITS;
  }
}
