package io.sandstore.cli.internal.file;

import io.sandstore.cli.internal.connection.ClusterFiles;
import io.sandstore.cli.internal.connection.RequestPipeline;
import io.sandstore.cli.internal.output.Text;
import io.sandstore.client.AttributeChange;
import io.sandstore.client.ExtendedAttributes;
import io.sandstore.client.FileStat;
import io.sandstore.client.SandFile;
import io.sandstore.client.SandstoreClient;
import io.sandstore.client.Workspaces;
import io.sandstore.client.internal.Attempts;
import io.sandstore.client.internal.KeptXattrs;
import io.sandstore.client.internal.tree.AtomicFile;
import io.sandstore.rpc.PosixException;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.time.temporal.ChronoUnit;
import java.util.HashSet;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.Consumer;

/**
 * Copies files and directories out of a snapshot with the caller's rights, and reports their new
 * paths. A regular file or a directory appears atomically, and only if its name is free. A
 * directory with unreadable contents is instead filled entry by entry, and those are skipped.
 */
public final class Restoration {
  private static final int SET_IDS = 06000;

  private final SandstoreClient client;
  private final Consumer<String> restored;
  private final Consumer<String> notes;
  private final Set<String> skipped = new HashSet<>();

  /**
   * @param restored gets the path of each copy
   * @param notes gets a sentence, not escaped, about each thing that was kept or skipped
   */
  public Restoration(SandstoreClient client, Consumer<String> restored, Consumer<String> notes) {
    this.client = client;
    this.restored = restored;
    this.notes = notes;
  }

  /**
   * Brings a version back without replacing anything. An existing directory gets its missing
   * entries, and an existing file gets the version next to it.
   */
  public void restore(Version version, String live) throws IOException {
    Optional<FileStat> present =
        Attempts.get(() -> client.lstat(live), Errno.ENOENT, Errno.ENOTDIR);
    if (present.isEmpty()) {
      createParents(version.path(), live);
      copy(version.path(), live);
    } else if (present.get().isDirectory() && version.stat().isDirectory()) {
      long kept = copyMissing(version.path(), live);
      if (kept > 0) {
        notes.accept(
            "kept %d existing file(s) with other contents: undelete each by its own path"
                .formatted(kept));
      }
    } else {
      String time = version.time().truncatedTo(ChronoUnit.SECONDS).toString();
      String beside = live + ".undeleted-" + time.replace("-", "").replace(":", "");
      copy(version.path(), beside);
      notes.accept(
          "%s exists and was kept; to replace it: sandstore mv %s %s"
              .formatted(live, Text.shellWord(beside), Text.shellWord(live)));
    }
  }

  /**
   * @throws PosixException EEXIST if the target exists
   */
  void copy(String source, String target) throws IOException {
    create(source, client.lstat(source), target);
    restored.accept(target);
  }

  private void create(String source, FileStat stat, String target) throws IOException {
    switch (stat.type()) {
      case DIRECTORY -> copyDirectory(source, stat, target);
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
  }

  private void copyDirectory(String source, FileStat stat, String target) throws IOException {
    if (Attempts.run(() -> new Workspaces(client).clone(source, target), Errno.EACCES)) {
      copyXattrs(source, target); // A clone lacks those of its top directory.
      return;
    }
    client.access(source, SandstoreClient.READ);
    client.mkdir(target, 0700);
    Copies copies = new Copies();
    MissingEntries.list(client, source, target, copies);
    copies.requests.finish();
    copyXattrs(source, target);
    keepOwner(stat, change -> client.setattr(target, change));
    client.setattr(
        target,
        AttributeChange.NONE.withMode(stat.mode()).withAtime(stat.atime()).withMtime(stat.mtime()));
  }

  private void copyXattrs(String source, String target) throws IOException {
    for (Map.Entry<String, byte[]> xattr : KeptXattrs.of(client.xattrs(source)).entrySet()) {
      Attempts.run(() -> client.xattrs(target).set(xattr.getKey(), xattr.getValue()), Errno.EACCES);
    }
  }

  private void copyFile(String source, FileStat stat, String target) throws IOException {
    AtomicFile copy = new AtomicFile(client, target).mode(AtomicFile.PRIVATE).exclusive();
    AttributeChange times = AttributeChange.NONE.withAtime(stat.atime()).withMtime(stat.mtime());
    try (SandFile from = ClusterFiles.openToRead(client, source)) {
      copy.xattrs(xattrs(from.xattrs()));
      copy.write(
          file -> {
            file.copyFrom(from);
            int mode = keepOwner(stat, file::setattr) ? stat.mode() : stat.mode() & ~SET_IDS;
            copy.attributes(times.withMode(mode));
          });
    } catch (PosixException e) {
      throw e.errno() == Errno.EISDIR ? new PosixException(Errno.EEXIST, target + " exists") : e;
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
  private void createParents(String source, String target) throws IOException {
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
  private long copyMissing(String source, String target) throws IOException {
    Copies copies = new Copies();
    MissingEntries entries = new MissingEntries(client, copies, this::skip);
    entries.search(source, target);
    copies.requests.finish();
    return entries.different();
  }

  /** Copies files concurrently. Directories and reports follow in order, on the calling thread. */
  private final class Copies implements MissingEntries.Visitor {
    final RequestPipeline<Attempts.Task> requests =
        new RequestPipeline<>(client.parts().host(), Attempts.Task::run);

    @Override
    public boolean visit(String source, String target) throws IOException {
      if (!skipped.contains(target)) {
        requests.add(() -> start(source, target));
      }
      return true;
    }

    private Attempts.Task start(String source, String target) throws IOException {
      FileStat stat = Attempts.get(() -> client.lstat(source), Errno.EACCES).orElse(null);
      if (stat == null) {
        return () -> skip(target);
      }
      return stat.isDirectory()
          ? () -> tryCreate(source, stat, target).run()
          : tryCreate(source, stat, target);
    }

    /** Returns the report. A name that was taken meanwhile stays as it is. */
    private Attempts.Task tryCreate(String source, FileStat stat, String target)
        throws IOException {
      try {
        create(source, stat, target);
        return () -> restored.accept(target);
      } catch (PosixException e) {
        return switch (e.errno()) {
          case EEXIST -> () -> {};
          case EACCES -> () -> skip(target);
          default -> throw e;
        };
      }
    }
  }

  private void skip(String target) {
    if (skipped.add(target)) {
      notes.accept("skipped " + target + ": permission denied");
    }
  }

  /**
   * @throws PosixException EACCES if anything was skipped
   */
  public void requireComplete() throws PosixException {
    if (!skipped.isEmpty()) {
      throw new PosixException(
          Errno.EACCES,
          "%d path(s) were not restored: their owner or an admin can undelete them"
              .formatted(skipped.size()));
    }
  }
}
