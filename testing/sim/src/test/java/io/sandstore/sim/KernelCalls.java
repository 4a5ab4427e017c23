package io.sandstore.sim;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.sandstore.client.AttributeChange;
import io.sandstore.client.DirectoryPage;
import io.sandstore.client.FileStat;
import io.sandstore.client.InodeCache;
import io.sandstore.client.OpenFlag;
import io.sandstore.client.SandDirectory;
import io.sandstore.client.SandFile;
import io.sandstore.client.SandstoreClient;
import io.sandstore.rpc.PosixException;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.EnumSet;
import java.util.List;

/** Calls a caching client as a mount does: it looks up each name, and then acts by inode. */
public record KernelCalls(InodeCache cache, SandstoreClient caller, long root) {

  public FileStat stat(String path) throws IOException {
    FileStat at = cache.stat(root).stat();
    for (String name : path.split("/", -1)) {
      at = name.isEmpty() ? at : cache.lookup(caller, at.inode(), name).stat();
    }
    return at;
  }

  private SandDirectory parent(String path) throws IOException {
    long parent = stat(path.substring(0, path.lastIndexOf('/') + 1)).inode();
    try {
      cache.lookup(caller, parent, name(path));
    } catch (PosixException e) {
      if (e.errno() != Errno.ENOENT) {
        throw e;
      }
    }
    return caller.directory(parent);
  }

  private static String name(String path) {
    return path.substring(path.lastIndexOf('/') + 1);
  }

  public void mkdir(String path, int mode) throws IOException {
    parent(path).mkdir(name(path), mode);
  }

  public void symlink(String target, String path) throws IOException {
    parent(path).symlink(target, name(path));
  }

  public SandFile create(String path, int mode) throws IOException {
    var flags = EnumSet.of(OpenFlag.O_RDWR, OpenFlag.O_CREAT, OpenFlag.O_EXCL);
    return parent(path).open(name(path), flags, mode);
  }

  public void create(String path, int mode, String text) throws IOException {
    var flags = EnumSet.of(OpenFlag.O_WRONLY, OpenFlag.O_CREAT, OpenFlag.O_EXCL);
    try (SandFile file = parent(path).open(name(path), flags, mode)) {
      file.write(ByteBuffer.wrap(text.getBytes(UTF_8)));
    }
  }

  /** A negative offset appends. */
  public void write(String path, long offset, String text) throws IOException {
    var flags =
        offset < 0
            ? EnumSet.of(OpenFlag.O_WRONLY, OpenFlag.O_APPEND)
            : EnumSet.of(OpenFlag.O_WRONLY);
    try (SandFile file = caller.open(stat(path).inode(), flags)) {
      file.write(ByteBuffer.wrap(text.getBytes(UTF_8)), Math.max(0, offset));
    }
  }

  public String read(String path) throws IOException {
    FileStat stat = stat(path);
    try (SandFile file = caller.open(stat.inode(), EnumSet.of(OpenFlag.O_RDONLY))) {
      cache.cacheSmallReads(file);
      ByteBuffer into = ByteBuffer.allocate((int) stat.size() + 1);
      return new String(into.array(), 0, Math.max(0, file.read(into, 0)), UTF_8);
    }
  }

  public void rewrite(String path, String text) throws IOException {
    try (SandFile file =
        caller.open(stat(path).inode(), EnumSet.of(OpenFlag.O_WRONLY, OpenFlag.O_TRUNC))) {
      file.write(ByteBuffer.wrap(text.getBytes(UTF_8)));
    }
  }

  public void truncate(String path, long size) throws IOException {
    caller.inode(stat(path).inode()).setattr(AttributeChange.NONE, size);
  }

  public void setattr(String path, AttributeChange change) throws IOException {
    caller.inode(stat(path).inode()).setattr(change);
  }

  public void link(String existing, String path) throws IOException {
    caller.inode(stat(existing).inode()).link(parent(path), name(path));
  }

  public void unlink(String path) throws IOException {
    parent(path).unlink(name(path));
  }

  public void rmdir(String path) throws IOException {
    parent(path).rmdir(name(path));
  }

  public void rename(String from, String to, boolean noReplace) throws IOException {
    parent(from).rename(name(from), parent(to), name(to), noReplace);
  }

  public List<String> list(String path) throws IOException {
    return cache.list(caller, stat(path).inode(), "").entries().stream()
        .map(DirectoryPage.Entry::name)
        .toList();
  }
}
