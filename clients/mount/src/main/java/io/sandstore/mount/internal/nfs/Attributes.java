package io.sandstore.mount.internal.nfs;

import io.sandstore.client.FileStat;
import io.sandstore.mount.internal.files.Owners;
import io.sandstore.mount.internal.rpc.XdrWriter;
import java.time.Instant;
import java.util.List;

/** Encodes file attributes, fattr3. */
final class Attributes {

  /** The values of ftype3, from 1 on. */
  static final List<FileStat.Type> TYPES =
      List.of(
          FileStat.Type.FILE,
          FileStat.Type.DIRECTORY,
          FileStat.Type.BLOCK_DEVICE,
          FileStat.Type.CHARACTER_DEVICE,
          FileStat.Type.SYMLINK,
          FileStat.Type.SOCKET,
          FileStat.Type.FIFO);

  static final int MODE_BITS = 07777;

  private static final long FILE_SYSTEM_ID = 1;
  private static final long SECONDS_MAX = 0xffff_ffffL;

  private Attributes() {}

  static void write(XdrWriter out, FileStat file, Owners owners) {
    out.int32(TYPES.indexOf(file.type()) + 1).int32(file.mode() & MODE_BITS).int32(file.links());
    out.int32(owners.uid(file.uid())).int32(owners.gid(file.gid()));
    out.int64(file.size()).int64(file.size()); // The second is the space used.
    out.int32(major(file.device())).int32(minor(file.device()));
    out.int64(FILE_SYSTEM_ID).int64(file.inode());
    out.int64(time(file.atime())).int64(time(file.mtime())).int64(time(file.ctime()));
  }

  /** Returns an nfstime3, whose seconds cover 1970 to 2106, as one number. */
  static long time(Instant time) {
    return (Math.clamp(time.getEpochSecond(), 0L, SECONDS_MAX) << 32) | time.getNano();
  }

  /** Returns a device number in Linux's encoding, which the cluster stores. */
  static long device(long major, long minor) {
    return ((minor & 0xfff00) << 12) | ((major & 0xfff) << 8) | (minor & 0xff);
  }

  private static int major(long device) {
    return (int) ((device >> 8) & 0xfff);
  }

  private static int minor(long device) {
    return (int) (((device >> 12) & 0xfff00) | (device & 0xff));
  }
}
