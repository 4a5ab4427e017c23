package io.sandstore.client;

import io.sandstore.client.internal.metadata.MetadataClient;
import io.sandstore.wire.Location;
import io.sandstore.wire.Lookup;
import io.sandstore.wire.SetAttributes;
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
    return Location.newBuilder().setBase(path.startsWith("/") ? 0 : inode).setPath(path).build();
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
    return client.openDirectory(location(path), true);
  }

  public SandFile open(String path, Set<OpenFlag> flags, int mode) throws IOException {
    return client.opener().open(metadata, location(path), flags, mode);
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
    return metadata.mkdir(location(path), mode);
  }

  public void rmdir(String path) throws IOException {
    metadata.rmdir(location(path));
  }

  public void unlink(String path) throws IOException {
    metadata.unlink(location(path));
  }

  public void rename(String from, SandDirectory toDirectory, String to, boolean noReplace)
      throws IOException {
    metadata.rename(location(from), toDirectory.operand(to), noReplace);
  }

  public void exchange(String first, SandDirectory secondDirectory, String second)
      throws IOException {
    metadata.exchange(location(first), secondDirectory.operand(second));
  }

  public void link(String existing, SandDirectory nameDirectory, String name) throws IOException {
    metadata.link(location(existing), nameDirectory.operand(name), false);
  }

  /** Names an open file; see {@link SandstoreClient#link(SandFile, String)}. */
  public void link(SandFile file, String name) throws IOException {
    client.link(file, location(name));
  }

  public FileStat symlink(String target, String path) throws IOException {
    return metadata.symlink(target, location(path));
  }

  public String readlink(String path) throws IOException {
    return metadata.readlink(location(path));
  }

  public FileStat makeNode(String path, FileStat.Type type, int mode, long device)
      throws IOException {
    return metadata.makeNode(location(path), type, mode, device);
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
    return client.opener().createUnnamed(metadata, location(""), mode);
  }

  /** Of what a path names; a symbolic link at its end is followed. */
  public ExtendedAttributes xattrs(String path) {
    return ExtendedAttributes.of(metadata, location(path), false);
  }

  /** Like {@link #xattrs}, but of a symbolic link itself. */
  public ExtendedAttributes lxattrs(String path) {
    return ExtendedAttributes.of(metadata, location(path), true);
  }
}
