package io.sandstore.chaos.mixed;

import static java.util.Map.entry;

import com.google.protobuf.ByteString;
import io.sandstore.client.SandstoreClient;
import io.sandstore.host.Host;
import io.sandstore.mount.internal.nfs.MountSecret;
import io.sandstore.mount.internal.nfs.NfsOptions;
import io.sandstore.mount.internal.nfs.NfsService;
import io.sandstore.mount.internal.rpc.RpcService;
import io.sandstore.rpc.PosixException;
import io.sandstore.testkit.NfsClient;
import io.sandstore.testkit.NfsClient.Handle;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;

/**
 * An NFS server in the test's own process, with the calls that a kernel without caches would send.
 * The local IDs equal the actor's, so owners appear as they are in the cluster.
 */
final class NfsMountClient implements Client.InPlace {

  private static final int CHUNK = NfsService.IO_BYTES_MAX;
  private static final int ACCESS_READ = 1;
  private static final int ACCESS_MODIFY = 4;

  /** By nfsstat3. Any other status is EIO. */
  private static final Map<Integer, Errno> ERRORS =
      Map.ofEntries(
          entry(1, Errno.EPERM),
          entry(2, Errno.ENOENT),
          entry(13, Errno.EACCES),
          entry(17, Errno.EEXIST),
          entry(18, Errno.EXDEV),
          entry(20, Errno.ENOTDIR),
          entry(21, Errno.EISDIR),
          entry(22, Errno.EINVAL),
          entry(28, Errno.ENOSPC),
          entry(30, Errno.EROFS),
          entry(66, Errno.ENOTEMPTY),
          entry(69, Errno.EDQUOT),
          entry(70, Errno.ESTALE),
          entry(10008, Errno.EAGAIN));

  /** The position of the status in the reply to an accepted call. */
  private static final int STATUS_AT = 24;

  private final Actor actor;
  private final NfsClient nfs;
  private final Handle root;

  NfsMountClient(Actor actor, Deployment deployment) throws IOException {
    this.actor = actor;
    Host host = deployment.host(actor);
    SandstoreClient library = deployment.connect(host);
    MountSecret secret = MountSecret.random();
    NfsService service =
        new NfsService(host, library, secret, new NfsOptions(actor.uid, actor.uid, false, false));
    deployment.closeAtEnd(
        () -> {
          try (library) {
            service.close();
          }
        });
    nfs = new NfsClient(call -> exchange(service, call), actor.uid);
    root = nfs.mount(secret.exportPath());
    service.confirmMount();
  }

  private static ByteBuffer exchange(NfsService service, byte[] call) throws PosixException {
    ByteBuffer reply =
        switch (service.accept(call, () -> true)) {
          case RpcService.Immediate immediate -> immediate.reply();
          case RpcService.Deferred deferred -> deferred.work().get();
        };
    int status = reply.limit() > STATUS_AT ? reply.getInt(STATUS_AT) : 0;
    if (status != 0) {
      throw new PosixException(ERRORS.getOrDefault(status, Errno.EIO), "NFS status " + status);
    }
    return reply;
  }

  @Override
  public Actor actor() {
    return actor;
  }

  @Override
  public String kind() {
    return "nfs";
  }

  // --- Paths ---

  private static String name(String path) {
    return path.substring(path.lastIndexOf('/') + 1);
  }

  private Handle parent(String path) throws IOException {
    return find(path.substring(0, path.lastIndexOf('/')));
  }

  private Handle find(String path) throws IOException {
    return path.isEmpty() ? root : nfs.lookup(parent(path), name(path));
  }

  /** Checks the permission, as a kernel does when it opens a file. */
  private Handle open(String path, int access) throws IOException {
    Handle file = find(path);
    if ((nfs.access(file) & access) == 0) {
      throw new PosixException(Errno.EACCES, "ACCESS denies " + path);
    }
    return file;
  }

  // --- Contents ---

  @Override
  public ByteString read(String path) throws IOException {
    Handle file = open(path, ACCESS_READ);
    ByteString contents = ByteString.EMPTY;
    byte[] chunk;
    do {
      chunk = nfs.read(file, contents.size(), CHUNK);
      contents = contents.concat(ByteString.copyFrom(chunk));
    } while (chunk.length == CHUNK);
    return contents;
  }

  @Override
  public void put(String path, ByteString contents) throws IOException {
    store(openEmpty(path), List.of(new Write(0, contents)));
  }

  private Handle openEmpty(String path) throws IOException {
    Handle file;
    try {
      file = open(path, ACCESS_MODIFY);
    } catch (PosixException e) {
      if (e.errno() != Errno.ENOENT) {
        throw e;
      }
      return nfs.create(parent(path), name(path), 0644);
    }
    nfs.truncate(file, 0);
    return file;
  }

  @Override
  public void write(String path, List<Write> writes) throws IOException {
    store(open(path, ACCESS_MODIFY), writes);
  }

  private void store(Handle file, List<Write> writes) throws IOException {
    for (Write write : writes) {
      nfs.store(file, write.offset(), write.bytes().toByteArray());
    }
  }

  @Override
  public void truncate(String path, int size) throws IOException {
    nfs.truncate(open(path, ACCESS_MODIFY), size);
  }

  // --- Names ---

  @Override
  public List<String> list(String directory) throws IOException {
    Handle handle = open(directory, ACCESS_READ);
    List<NfsClient.Entry> entries = new ArrayList<>();
    NfsClient.Page page;
    do {
      // Small pages, so that even the model's directories need several.
      page = nfs.list(handle, entries.isEmpty() ? 0 : entries.getLast().cookie(), 1024, true);
      entries.addAll(page.entries());
    } while (!page.eof());
    return entries.stream()
        .map(NfsClient.Entry::name)
        .filter(name -> !name.equals(".") && !name.equals(".."))
        .toList();
  }

  @Override
  public void unlink(String path) throws IOException {
    nfs.remove(parent(path), name(path));
  }

  @Override
  public void mkdir(String path) throws IOException {
    nfs.mkdir(parent(path), name(path));
  }

  @Override
  public void rmdir(String path) throws IOException {
    nfs.send(nfs.call(NfsClient.RMDIR, parent(path)).string(name(path)));
  }

  @Override
  public void rename(String from, String to) throws IOException {
    nfs.rename(parent(from), name(from), parent(to), name(to));
  }

  @Override
  public void link(String existing, String name) throws IOException {
    nfs.send(nfs.call(NfsClient.LINK, find(existing)).handle(parent(name)).string(name(name)));
  }

  // --- Attributes ---

  @Override
  public void chmod(String path, int mode) throws IOException {
    nfs.send(nfs.call(NfsClient.SETATTR, find(path)).mode(mode).ints(0));
  }

  @Override
  public void chown(String path, int uid, int gid) throws IOException {
    nfs.send(nfs.call(NfsClient.SETATTR, find(path)).ints(0, 1, uid, 1, gid, 0, 0, 0, 0));
  }

  @Override
  public void touch(String path, Instant mtime) throws IOException {
    nfs.setMtime(find(path), Math.toIntExact(mtime.getEpochSecond()));
  }

  @Override
  public List<String> stat(String path) throws IOException {
    NfsClient.Stat stat = nfs.stat(find(path));
    return List.of(Integer.toOctalString(stat.mode()), "" + stat.uid(), "" + stat.gid());
  }
}
