package io.sandstore.mount.internal.nfs;

import io.sandstore.client.AttributeChange;
import io.sandstore.client.FileStat;
import io.sandstore.client.InodeCache;
import io.sandstore.client.SandstoreClient;
import io.sandstore.client.WriteBack;
import io.sandstore.host.Failures;
import io.sandstore.mount.internal.files.MountRoot;
import io.sandstore.mount.internal.files.MountedTree;
import io.sandstore.mount.internal.files.Owners;
import io.sandstore.mount.internal.files.RedundantChanges;
import io.sandstore.mount.internal.rpc.XdrReader;
import io.sandstore.mount.internal.rpc.XdrWriter;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.time.Instant;
import java.util.Optional;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** One cluster as the NFS client sees it: handles, attributes and the files in use. Thread-safe. */
final class Export {

  private static final Logger LOG = LoggerFactory.getLogger(Export.class);

  private final SandstoreClient caller;
  private final Owners owners;
  private final FileHandles handles;
  private final long clusterTag;
  private final InodeCache inodes;
  private final long root;
  private final MountedTree tree;
  private final RedundantChanges redundant;
  private final FileTable table;
  private final @Nullable WriteBack writeBack;

  /**
   * Enables write-back if there is a journal. Waits for no request.
   *
   * @param client a client that knows its cluster's ID
   */
  Export(
      SandstoreClient client,
      InodeCache inodes,
      Owners owners,
      FileHandles handles,
      MountRoot root,
      Optional<WriteBack.Storage> journal)
      throws IOException {
    this.caller = client.as(owners.cluster().withUmask(0)); // The kernel has applied the umask.
    this.owners = owners;
    this.handles = handles;
    this.clusterTag = FileHandles.tagOf(client.clusterId());
    this.inodes = inodes;
    this.writeBack =
        journal.isPresent() ? WriteBack.enable(client, journal.get(), LOG::warn) : null;
    this.root = root.inode();
    this.tree = new MountedTree(caller, inodes, root.inode());
    inodes.setTop(root.inode(), root.path());
    this.redundant = new RedundantChanges(inodes);
    this.table = new FileTable(caller, owners, inodes, journal.isPresent());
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

  boolean isRoot(long inode) {
    return inode == root;
  }

  MountedTree tree() {
    return tree;
  }

  FileTable table() {
    return table;
  }

  Instant now() {
    return Instant.ofEpochMilli(inodes.clock().millis());
  }

  // --- Durability ---

  boolean writesBack() {
    return writeBack != null;
  }

  /**
   * Makes the completed changes durable on this machine. Without write-back the cluster has them.
   */
  void persist() throws IOException {
    if (writeBack != null) {
      writeBack.persist();
    }
  }

  /** Closes the files in use, and commits the journal. */
  void close() {
    table.closeAll();
    try {
      if (writeBack != null) {
        writeBack.close();
      }
    } catch (IOException e) {
      LOG.warn("cannot complete write-back: {}", Failures.describe(e));
    }
  }

  // --- Files ---

  FileStat stat(long inode) throws IOException {
    FileStat file = inodes.stat(inode).stat();
    if (file.isFile() && file.links() == 0) {
      throw new NfsException(Status.STALE, "inode " + inode + " was removed");
    }
    return file;
  }

  /** Returns a file's attributes if they cost no request. */
  Optional<FileStat> cachedStat(long inode) {
    return inodes.leased(inode, Duration.ZERO).map(InodeCache.Inode::stat);
  }

  /** Reads up to the end of the buffer or of the file. */
  void read(long inode, ByteBuffer into, long offset) throws IOException {
    table.use(inode, file -> file.read(into, offset));
  }

  void write(long inode, ByteBuffer data, long offset) throws IOException {
    table.use(inode, file -> file.write(data, offset));
  }

  FileStat setAttributes(long inode, NewAttributes values) throws IOException {
    if (values.isEmpty()) {
      return stat(inode);
    }
    if (values.size().isEmpty()) {
      return change(inode, values.change());
    }
    if (!owners.owns(inodes.stat(inode).stat())) {
      caller.inode(inode).access(SandstoreClient.WRITE);
    }
    return caller.inode(inode).setattr(values.change(), values.size().getAsLong());
  }

  private FileStat change(long inode, AttributeChange change) throws IOException {
    Optional<FileStat> unchanged = redundant.unchangedBy(caller, inode, change);
    if (unchanged.isPresent()) {
      return unchanged.get();
    }
    FileStat changed = caller.inode(inode).setattr(change);
    redundant.applied(caller, change, changed);
    return changed;
  }

  // --- Encoding ---

  /**
   * Reads a file handle.
   *
   * @throws NfsException STALE if it is of an earlier cluster, whose inode numbers repeat
   */
  FileId readFile(XdrReader in) throws IOException {
    FileHandles.Handle handle = handles.read(in);
    if (!handle.file().equals(FileHandles.ROOT_ID) && handle.clusterTag() != clusterTag) {
      throw new NfsException(Status.STALE, "the file's cluster no longer exists");
    }
    return handle.file();
  }

  /** Reads the handle of an ordinary file or a directory, and returns its inode. */
  long readHandle(XdrReader in) throws IOException {
    if (readFile(in) instanceof FileId.Ordinary(long inode)) {
      return inode;
    }
    throw new NfsException(Status.NOTSUPP, "a sidecar of macOS does not support this call");
  }

  NewAttributes readAttributes(XdrReader in) throws IOException {
    return NewAttributes.read(in, owners, inodes.clock());
  }

  void writeHandle(XdrWriter out, FileId file) {
    out.opaque(handles.sign(clusterTag, file));
  }

  /** Writes a post_op_attr. */
  void writeAttributes(XdrWriter out, FileStat file) {
    Attributes.write(out.bool(true), file, owners);
  }

  /** Writes a post_op_attr, which is empty unless {@link #cachedStat} has the attributes. */
  void writeCachedAttributes(XdrWriter out, long inode) {
    cachedStat(inode).ifPresentOrElse(file -> writeAttributes(out, file), () -> out.bool(false));
  }

  void writeCachedAttributes(XdrWriter out, FileId file) {
    if (file instanceof Sidecar) {
      out.bool(false);
    } else {
      writeCachedAttributes(out, file.inode());
    }
  }

  /**
   * Writes a wcc_data. It has no attributes from before the change: the client would conclude from
   * them that no other client changed the file in between.
   */
  void writeChange(XdrWriter out, long inode) {
    writeCachedAttributes(out.bool(false), inode);
  }

  void writeChange(XdrWriter out, FileId file) {
    writeCachedAttributes(out.bool(false), file);
  }
}
