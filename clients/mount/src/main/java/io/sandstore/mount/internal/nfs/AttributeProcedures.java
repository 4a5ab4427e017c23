package io.sandstore.mount.internal.nfs;

import io.sandstore.client.FileStat;
import io.sandstore.client.Quotas;
import io.sandstore.client.SandstoreClient;
import io.sandstore.mount.internal.rpc.XdrReader;
import io.sandstore.mount.internal.rpc.XdrWriter;
import io.sandstore.rpc.PosixException;
import io.sandstore.wire.Errno;
import io.sandstore.wire.FileSystemStats;
import java.io.IOException;
import java.util.List;

/** The procedures that read or set the attributes of a file or of the file system. Thread-safe. */
final class AttributeProcedures {

  private static final int ACCESS_READ = 0x01;
  private static final int ACCESS_LOOKUP = 0x02;
  private static final int ACCESS_MODIFY_EXTEND = 0x0c;
  private static final int ACCESS_DELETE = 0x10;
  private static final int ACCESS_EXECUTE = 0x20;

  /** FSF3_LINK, FSF3_SYMLINK, FSF3_HOMOGENEOUS and FSF3_CANSETTIME. */
  private static final int PROPERTIES = 0x1b;

  private static final int PAGE_BYTES = 4096;
  private static final int TIME_STEP_NANOS = 1_000_000;
  private static final int LINKS_MAX = 65_000;

  private final Export export;
  private final FileContents contents;
  private final boolean readOnly;

  AttributeProcedures(Export export, FileContents contents, boolean readOnly) {
    this.export = export;
    this.contents = contents;
    this.readOnly = readOnly;
  }

  void get(XdrReader in, XdrWriter out) throws IOException {
    Attributes.write(out, contents.stat(export.readFile(in)), export.owners());
  }

  void set(XdrReader in, XdrWriter out) throws IOException {
    FileId file = export.readFile(in);
    NewAttributes values = export.readAttributes(in);
    if (in.bool() && in.int64() != Attributes.time(contents.stat(file).ctime())) {
      throw new NfsException(Status.NOT_SYNC, "inode " + file.inode() + " has changed meanwhile");
    }
    FileStat changed = contents.setAttributes(file, values);
    export.writeAttributes(out.bool(false), changed);
  }

  void readLink(XdrReader in, XdrWriter out) throws IOException {
    long inode = export.readHandle(in);
    String target = export.caller().inode(inode).readlink();
    export.writeCachedAttributes(out, inode);
    out.string(target);
  }

  // --- Permissions ---

  void access(XdrReader in, XdrWriter out) throws IOException {
    FileId id = export.readFile(in);
    FileStat file = contents.stat(id);
    int wanted = in.int32();
    int granted = 0;
    for (int permission :
        List.of(SandstoreClient.READ, SandstoreClient.WRITE, SandstoreClient.EXECUTE)) {
      int bits = wanted & accessBits(file, permission);
      if (bits != 0 && allowsLocally(file, permission) && clusterAllows(id, permission)) {
        granted |= bits;
      }
    }
    export.writeAttributes(out, file);
    out.int32(granted);
  }

  private static int accessBits(FileStat file, int permission) {
    return switch (permission) {
      case SandstoreClient.READ -> ACCESS_READ;
      case SandstoreClient.WRITE -> ACCESS_MODIFY_EXTEND | (file.isDirectory() ? ACCESS_DELETE : 0);
      default -> file.isDirectory() ? ACCESS_LOOKUP : ACCESS_EXECUTE;
    };
  }

  /**
   * Applies the modes of the user's own files, even if the cluster treats that user as root. It
   * also saves requests, because denials are not cached.
   */
  private boolean allowsLocally(FileStat file, int permission) {
    if (permission == SandstoreClient.WRITE && readOnly) {
      return false;
    }
    if (export.owners().owns(file) && export.owners().localUid() != 0) {
      return ((file.mode() >> 6) & permission) != 0;
    }
    return permission != SandstoreClient.EXECUTE || file.isDirectory() || (file.mode() & 0111) != 0;
  }

  private boolean clusterAllows(FileId file, int permission) throws IOException {
    try {
      contents.access(file, permission);
      return true;
    } catch (PosixException e) {
      if (e.errno() != Errno.EACCES && e.errno() != Errno.EROFS) {
        throw e;
      }
      return false;
    }
  }

  // --- The file system ---

  void fileSystemStats(XdrReader in, XdrWriter out) throws IOException {
    FileId file = export.readFile(in);
    FileSystemStats stats = new Quotas(export.caller()).statfs(file.inode());
    long freeFiles = stats.getAvailableFiles();
    export.writeCachedAttributes(out, file);
    out.int64(stats.getCapacityBytes());
    out.int64(stats.getAvailableBytes()).int64(stats.getAvailableBytes());
    out.int64(stats.getFiles() + stats.getDirectories() + freeFiles);
    out.int64(freeFiles).int64(freeFiles);
    out.int32(0); // The seconds for which these will not change.
  }

  void fileSystemInfo(XdrReader in, XdrWriter out) throws IOException {
    export.writeAttributes(out, contents.stat(export.readFile(in)));
    // The largest and the preferred size and their unit, for reads and then for writes.
    out.int32(NfsService.IO_BYTES_MAX).int32(NfsService.IO_BYTES_MAX).int32(PAGE_BYTES);
    out.int32(NfsService.IO_BYTES_MAX).int32(NfsService.IO_BYTES_MAX).int32(PAGE_BYTES);
    out.int32(ListingProcedures.REPLY_BYTES_MAX).int64(DataProcedures.FILE_BYTES_MAX);
    out.int32(0).int32(TIME_STEP_NANOS).int32(PROPERTIES);
  }

  void pathLimits(XdrReader in, XdrWriter out) throws IOException {
    export.writeCachedAttributes(out, export.readFile(in));
    out.int32(LINKS_MAX).int32(Names.NAME_BYTES_MAX);
    out.bool(true).bool(true); // A long name is an error, and only root may chown.
    out.bool(false).bool(true); // Names are case-sensitive, and keep their case.
  }
}
