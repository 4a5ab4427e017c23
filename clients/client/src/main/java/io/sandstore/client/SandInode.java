package io.sandstore.client;

import io.sandstore.client.internal.metadata.MetadataClient;
import io.sandstore.wire.Access;
import io.sandstore.wire.Lookup;
import io.sandstore.wire.Query;
import io.sandstore.wire.ReadLink;
import io.sandstore.wire.SetAttributes;
import java.io.IOException;
import java.util.OptionalLong;

/**
 * A file, directory or link by its number, whatever its names are now: for programs that keep
 * numbers and not paths, as a kernel does. Holds nothing in the cluster: a file without a name
 * stays only as long as somebody has it open. Every call asks the cluster, and fails with ESTALE if
 * it is gone.
 */
public final class SandInode {

  private final MetadataClient metadata;
  private final long inode;

  SandInode(MetadataClient metadata, long inode) {
    this.metadata = metadata;
    this.inode = inode;
  }

  public FileStat stat() throws IOException {
    return metadata.lookup(Lookup.newBuilder().setInode(inode));
  }

  /**
   * Returns a directory that has a name for this inode, and is {@code top} or below it.
   *
   * @return empty if the node is of release 0.5.0, which cannot tell
   * @throws io.sandstore.rpc.PosixException ESTALE if there is no such directory
   */
  public OptionalLong parentBelow(long top) throws IOException {
    Lookup.Builder lookup = Lookup.newBuilder().setInode(inode).setBelow(top);
    long parent = metadata.query(Query.newBuilder().setLookup(lookup)).getParent();
    return parent == 0 ? OptionalLong.empty() : OptionalLong.of(parent);
  }

  /**
   * Asks for permission; see {@link SandstoreClient#access}.
   *
   * @throws io.sandstore.rpc.PosixException EACCES if it may not do all of it
   */
  public FileStat access(int mask) throws IOException {
    return metadata.access(Access.newBuilder().setInode(inode).setMask(mask));
  }

  public FileStat setattr(AttributeChange change) throws IOException {
    return metadata.setattr(SetAttributes.newBuilder().setInode(inode), change);
  }

  /** Cuts the file or extends it by zeros; whoever calls this has made sure that it may. */
  public FileStat setattr(AttributeChange change, long size) throws IOException {
    return metadata.setattr(SetAttributes.newBuilder().setInode(inode).setSize(size), change);
  }

  /**
   * Where a symbolic link leads.
   *
   * @throws io.sandstore.rpc.PosixException EINVAL if it is none
   */
  public String readlink() throws IOException {
    return metadata.readlink(ReadLink.newBuilder().setInode(inode));
  }

  /** One more name; see {@link SandstoreClient#link(String, String)}. */
  public FileStat link(SandDirectory directory, String name) throws IOException {
    return metadata.link(inode, directory.operand(name));
  }

  public ExtendedAttributes xattrs() {
    return ExtendedAttributes.of(metadata, inode);
  }
}
