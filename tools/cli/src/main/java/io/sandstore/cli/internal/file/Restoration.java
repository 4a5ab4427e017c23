package io.sandstore.cli.internal.file;

import io.sandstore.cli.internal.connection.ClusterFiles;
import io.sandstore.client.AttributeChange;
import io.sandstore.client.ExtendedAttributes;
import io.sandstore.client.FileStat;
import io.sandstore.client.SandFile;
import io.sandstore.client.SandstoreClient;
import io.sandstore.client.TreeDiff;
import io.sandstore.client.Workspaces;
import io.sandstore.client.internal.Attempts;
import io.sandstore.client.internal.KeptXattrs;
import io.sandstore.rpc.PosixException;
import io.sandstore.text.Escapes;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.util.Map;

/**
 * Copies files and directories out of a snapshot with the caller's rights, and prints their new
 * paths. A regular file or a directory appears atomically, and only if its name is free.
 */
final class Restoration {
  private static final int SET_IDS = 06000;

  private final SandstoreClient client;

  Restoration(SandstoreClient client) {
    this.client = client;
  }

  /**
   * @throws PosixException EEXIST if the target exists
   */
  void copy(String source, String target) throws IOException {
    FileStat stat = client.lstat(source);
    switch (stat.type()) {
      case DIRECTORY -> {
        new Workspaces(client).clone(source, target);
        // A clone lacks those of its top directory.
        for (Map.Entry<String, byte[]> xattr : KeptXattrs.of(client.xattrs(source)).entrySet()) {
          Attempts.run(
              () -> client.xattrs(target).set(xattr.getKey(), xattr.getValue()), Errno.EACCES);
        }
      }
      case FILE -> copyFile(source, stat, target);
      case SYMLINK -> {
        client.symlink(client.readlink(source), target);
        keepOwner(stat, change -> client.lsetattr(target, change));
      }
      default -> {
        client.makeNode(target, stat.type(), stat.mode() & ~SET_IDS, stat.device());
        keepOwner(stat, change -> client.lsetattr(target, change));
      }
    }
    System.out.println(Escapes.value(target));
  }

  private void copyFile(String source, FileStat stat, String target) throws IOException {
    try (SandFile from = ClusterFiles.openToRead(client, source);
        SandFile copy = client.createUnnamed(Version.parent(target), 0600)) {
      copy.copyFrom(from);
      for (Map.Entry<String, byte[]> xattr : xattrs(from.xattrs()).entrySet()) {
        copy.xattrs().set(xattr.getKey(), xattr.getValue());
      }
      int mode = keepOwner(stat, copy::setattr) ? stat.mode() : stat.mode() & ~SET_IDS;
      copy.setattr(
          AttributeChange.NONE.withMode(mode).withAtime(stat.atime()).withMtime(stat.mtime()));
      client.link(copy, target);
    }
  }

  /** The contents are the same, so the metadata of an S3 object applies as well. */
  private static Map<String, byte[]> xattrs(ExtendedAttributes old) throws IOException {
    Map<String, byte[]> kept = KeptXattrs.of(old);
    for (String name : old.list()) {
      if (name.startsWith("user.s3.")) {
        kept.put(name, old.get(name));
      }
    }
    return kept;
  }

  private interface AttributeSetter {
    void set(AttributeChange change) throws IOException;
  }

  /** Returns false if the caller may not give the copy away, and so owns it. */
  private static boolean keepOwner(FileStat stat, AttributeSetter copy) throws IOException {
    return Attempts.run(
        () -> copy.set(AttributeChange.NONE.withOwner(stat.uid(), stat.gid())), Errno.EPERM);
  }

  /** Creates the target's missing parents, no more open to others than they were. */
  void createParents(String source, String target) throws IOException {
    String parent = Version.parent(target);
    if (ClusterFiles.find(client, parent, true).isEmpty()) {
      createParents(Version.parent(source), parent);
      FileStat stat = client.stat(Version.parent(source));
      client.mkdir(parent, 0700);
      keepOwner(stat, change -> client.setattr(parent, change));
      client.setattr(parent, AttributeChange.NONE.withMode(stat.mode() | 0700));
    }
  }

  /**
   * Copies the entries at any depth that the target lacks.
   *
   * @return the number of paths that exist in both with different contents
   */
  long copyMissing(String source, String target) throws IOException {
    long different = 0;
    String handled = "/"; // The prefix of the paths below the last copied or conflicting entry.
    TreeDiff diff = new TreeDiff(client, source, target, "");
    while (diff.hasMore()) {
      for (TreeDiff.Entry entry : diff.nextPage()) {
        String path = entry.path();
        if (path.startsWith(handled)) {
          continue;
        }
        if (entry.kind() == TreeDiff.Kind.REMOVED) {
          Attempts.Task copy =
              () -> copy(ClusterFiles.join(source, path), ClusterFiles.join(target, path));
          different += Attempts.run(copy, Errno.EEXIST) ? 0 : 1;
          handled = path + "/";
        } else if (entry.kind() == TreeDiff.Kind.CHANGED) {
          different++;
          handled = path + "/";
        }
      }
    }
    return different;
  }
}
