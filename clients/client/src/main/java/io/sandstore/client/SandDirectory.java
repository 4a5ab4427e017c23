package io.sandstore.client;

import io.sandstore.client.internal.metadata.MetadataClient;
import io.sandstore.wire.Command;
import io.sandstore.wire.Exchange;
import io.sandstore.wire.FileType;
import io.sandstore.wire.Location;
import io.sandstore.wire.Lookup;
import io.sandstore.wire.MakeNode;
import io.sandstore.wire.Mkdir;
import io.sandstore.wire.ReadLink;
import io.sandstore.wire.Rename;
import io.sandstore.wire.Rmdir;
import io.sandstore.wire.SetAttributes;
import io.sandstore.wire.Symlink;
import io.sandstore.wire.Unlink;
import java.io.IOException;
import java.util.Map;
import java.util.Set;

/**
 * A directory by its inode, whatever its name is now: what openat(2) and its kin take. Paths are
 * relative to it, of at most 4,096 bytes each, so that trees of any depth can be reached; one that
 * begins with '/' begins at the root. An empty path is the directory itself. {@code .} and {@code
 * ..} are refused with EINVAL.
 *
 * <p>Holds nothing in the cluster and needs no closing. Once the directory is removed, all calls
 * fail with ESTALE. Thread-safe. What each call does is described at {@link SandstoreClient}.
 */
public final class SandDirectory {

  private final SandstoreClient client;
  private final MetadataClient metadata;
  private final long inode;

  SandDirectory(SandstoreClient client, long inode) {
    this.client = client;
    this.metadata = client.metadata();
    this.inode = inode;
  }

  public long inode() {
    return inode;
  }

  Location location(String path) {
    return MetadataClient.location(path.startsWith("/") ? 0 : inode, path);
  }

  /**
   * Returns a location for a request that another client may send.
   *
   * @throws io.sandstore.rpc.PosixException ESTALE if this directory's cluster was replaced
   */
  Location operand(String path) throws IOException {
    client.cluster.requireNotAbandoned();
    return location(path);
  }

  /**
   * A directory below this one.
   *
   * @throws io.sandstore.rpc.PosixException ENOTDIR if it is none, ELOOP if the last name is a
   *     symbolic link
   */
  public SandDirectory openDirectory(String path) throws IOException {
    return client.directory(metadata.lookupDirectory(location(path), true));
  }

  public SandFile open(String path, Set<OpenFlag> flags, int mode) throws IOException {
    return client.opener.open(metadata, location(path), flags, mode);
  }

  public FileStat stat(String path) throws IOException {
    return metadata.lookup(Lookup.newBuilder().setLocation(location(path)));
  }

  public FileStat lstat(String path) throws IOException {
    return metadata.lookup(Lookup.newBuilder().setLocation(location(path)).setNoFollow(true));
  }

  public FileStat setattr(String path, AttributeChange change) throws IOException {
    return metadata.setattr(SetAttributes.newBuilder().setLocation(location(path)), change);
  }

  public FileStat lsetattr(String path, AttributeChange change) throws IOException {
    return metadata.setattr(
        SetAttributes.newBuilder().setLocation(location(path)).setNoFollow(true), change);
  }

  /**
   * A page of what is in this directory; see {@link SandstoreClient#readdir}. Where the cluster
   * lets clients keep that, who asks again and again asks nobody while nothing changes.
   */
  public DirectoryPage readdir(String after, int limit) throws IOException {
    return metadata.readdirCached(inode, after, limit);
  }

  public FileStat mkdir(String path, int mode) throws IOException {
    var op = Mkdir.newBuilder().setLocation(location(path)).setMode(metadata.applyUmask(mode));
    return metadata.create(Command.newBuilder().setMkdir(op));
  }

  public void rmdir(String path) throws IOException {
    metadata.mutate(Command.newBuilder().setRmdir(Rmdir.newBuilder().setLocation(location(path))));
  }

  public void unlink(String path) throws IOException {
    metadata.mutate(
        Command.newBuilder().setUnlink(Unlink.newBuilder().setLocation(location(path))));
  }

  public void rename(String from, SandDirectory toDirectory, String to, boolean noReplace)
      throws IOException {
    var op = Rename.newBuilder().setFrom(location(from)).setTo(toDirectory.operand(to));
    metadata.mutate(Command.newBuilder().setRename(op.setNoReplace(noReplace)));
  }

  public void exchange(String first, SandDirectory secondDirectory, String second)
      throws IOException {
    var op =
        Exchange.newBuilder().setFirst(location(first)).setSecond(secondDirectory.operand(second));
    metadata.mutate(Command.newBuilder().setExchange(op));
  }

  public void link(String existing, SandDirectory nameDirectory, String name) throws IOException {
    metadata.link(location(existing), nameDirectory.operand(name), false);
  }

  /** Names an open file; see {@link SandstoreClient#link(SandFile, String)}. */
  public void link(SandFile file, String name) throws IOException {
    Location location = location(name);
    file.fsync();
    metadata.link(file.inode(), location);
    file.writer.setNameless(false);
  }

  public FileStat symlink(String target, String path) throws IOException {
    var op = Symlink.newBuilder().setLocation(location(path)).setTarget(target);
    return metadata.create(Command.newBuilder().setSymlink(op));
  }

  public String readlink(String path) throws IOException {
    return metadata.readlink(ReadLink.newBuilder().setLocation(location(path)));
  }

  public FileStat makeNode(String path, FileStat.Type type, int mode, long device)
      throws IOException {
    FileType wireType =
        type == FileStat.Type.FILE ? FileType.REGULAR : FileType.valueOf(type.name());
    var op = MakeNode.newBuilder().setLocation(location(path)).setType(wireType).setDevice(device);
    return metadata.create(Command.newBuilder().setMakeNode(op.setMode(metadata.applyUmask(mode))));
  }

  /**
   * A file of these bytes, at most {@link WholeFiles#PUBLISHED_BYTES_MAX}, in one round trip; what
   * had the name loses it, if the condition holds.
   */
  public FileStat publish(String path, byte[] bytes, int mode, WholeFiles.Condition condition)
      throws IOException {
    return new WholeFiles(client).publish(location(path), bytes, mode, Map.of(), condition);
  }

  /** Likewise of an open file, all of which is durable first. */
  public FileStat publish(String path, SandFile file, WholeFiles.Condition condition)
      throws IOException {
    return new WholeFiles(client).publish(file, location(path), Map.of(), condition);
  }

  /** A file without a name; see {@link SandstoreClient#createUnnamed}. */
  public SandFile createUnnamed(int mode) throws IOException {
    return client.opener.createUnnamed(metadata, location(""), mode);
  }

  /** Of what a path names; a symbolic link at its end is followed. */
  public ExtendedAttributes xattrs(String path) {
    return new ExtendedAttributes(metadata, 0, location(path), false);
  }

  /** Like {@link #xattrs}, but of a symbolic link itself. */
  public ExtendedAttributes lxattrs(String path) {
    return new ExtendedAttributes(metadata, 0, location(path), true);
  }
}
