package io.sandstore.mount.internal.nfs;

import io.sandstore.client.FileStat;
import io.sandstore.client.InodeCache;
import io.sandstore.client.SandstoreClient;
import io.sandstore.mount.internal.files.OpenFiles;
import io.sandstore.mount.internal.files.UnflushedWrites;
import io.sandstore.mount.internal.rpc.XdrReader;
import io.sandstore.mount.internal.rpc.XdrWriter;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.Optional;

/**
 * One cluster as the NFS client sees it: handles, attributes with the buffered writes, and the
 * files in use. Thread-safe.
 */
final class Export {

  private final SandstoreClient caller;
  private final Owners owners;
  private final FileHandles handles;
  private final long clusterTag;
  private final InodeCache inodes;
  private final UnflushedWrites unflushed;
  private final FileTable table;

  /**
   * Enables the client's {@link InodeCache}. Sends no request.
   *
   * @param client a client that knows its cluster's ID
   */
  Export(SandstoreClient client, Owners owners, FileHandles handles, WriteVerifier verifier) {
    this.caller = client.as(owners.cluster().withUmask(0)); // The kernel has applied the umask.
    this.owners = owners;
    this.handles = handles;
    this.clusterTag = FileHandles.tagOf(client.clusterId());
    this.inodes = InodeCache.enable(client, InodeCache.Listener.NONE);
    OpenFiles files = new OpenFiles(OpenFiles.Listener.NONE);
    this.unflushed = new UnflushedWrites(files, inodes, false);
    this.table = new FileTable(caller, owners, inodes, files, verifier);
  }

  SandstoreClient caller() {
    return caller;
  }

  Owners owners() {
    return owners;
  }

  InodeCache inodes() {
    return inodes;
  }

  FileTable table() {
    return table;
  }

  // --- Files ---

  /** Returns the attributes of a file, including its buffered writes. */
  FileStat stat(long inode) throws IOException {
    table.find(inode).ifPresent(ActiveFile::drain);
    FileStat file = unflushed.over(inode, () -> inodes.stat(inode)).stat();
    if (file.isFile() && file.links() == 0) {
      throw new NfsException(Status.STALE, "inode " + inode + " was removed");
    }
    return file;
  }

  /** Returns a file's attributes if they cost neither a request nor a flush. */
  Optional<FileStat> cachedStat(long inode) {
    return table.find(inode).filter(ActiveFile::isUncommitted).isPresent()
        ? Optional.empty()
        : inodes.leased(inode, Duration.ZERO).map(InodeCache.Inode::stat);
  }

  /** Returns true if attributes that were just fetched from the cluster may lack writes. */
  boolean isBeingWritten(long inode) {
    return table.find(inode).filter(ActiveFile::isOpenForWriting).isPresent();
  }

  /** Reads up to the end of the buffer or of the file, including its buffered writes. */
  void read(long inode, ByteBuffer into, long offset) throws IOException {
    table.use(inode, file -> unflushed.read(file.reader(), into, offset));
  }

  void flush(long inode) {
    table.find(inode).filter(ActiveFile::isUncommitted).ifPresent(ActiveFile::flush);
  }

  /** Changes attributes after the buffered writes, which would otherwise reset the times. */
  FileStat setAttributes(long inode, NewAttributes values) throws IOException {
    table.find(inode).ifPresent(ActiveFile::drain);
    if (values.isEmpty()) {
      return stat(inode);
    }
    if (values.size().isEmpty()) {
      return unflushed.setAttributes(caller, inode, values.change());
    }
    if (!owners.owns(inodes.stat(inode).stat())) {
      caller.inode(inode).access(SandstoreClient.WRITE);
    }
    return unflushed.resize(caller, inode, values.change(), values.size().getAsLong());
  }

  // --- Encoding ---

  /**
   * Reads a file handle and returns its inode.
   *
   * @throws NfsException STALE if it is of an earlier cluster, whose inode numbers repeat
   */
  long readHandle(XdrReader in) throws IOException {
    FileHandles.Handle handle = handles.read(in);
    if (handle.inode() != FileHandles.ROOT && handle.clusterTag() != clusterTag) {
      throw new NfsException(Status.STALE, "the file's cluster no longer exists");
    }
    return handle.inode();
  }

  NewAttributes readAttributes(XdrReader in) throws IOException {
    return NewAttributes.read(in, owners, inodes.clock());
  }

  void writeHandle(XdrWriter out, long inode) {
    out.opaque(handles.sign(clusterTag, inode));
  }

  /** Writes a post_op_attr. */
  void writeAttributes(XdrWriter out, FileStat file) {
    Attributes.write(out.bool(true), file, owners);
  }

  /** Writes a post_op_attr, which is empty unless {@link #cachedStat} has the attributes. */
  void writeCachedAttributes(XdrWriter out, long inode) {
    cachedStat(inode).ifPresentOrElse(file -> writeAttributes(out, file), () -> out.bool(false));
  }

  /**
   * Writes a wcc_data. It has no attributes from before the change: the client would conclude from
   * them that no other client changed the file in between.
   */
  void writeChange(XdrWriter out, long inode) {
    writeCachedAttributes(out.bool(false), inode);
  }
}
