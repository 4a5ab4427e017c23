package io.sandstore.backup;

import io.sandstore.client.AttributeChange;
import io.sandstore.client.ExtendedAttributes;
import io.sandstore.client.FileStat;
import io.sandstore.client.SandDirectory;
import io.sandstore.client.SandFile;
import io.sandstore.client.SandstoreClient;
import io.sandstore.client.WholeFiles;
import io.sandstore.rpc.PosixException;
import io.sandstore.wire.Attributes;
import io.sandstore.wire.BackupBlock;
import io.sandstore.wire.BackupEntry;
import io.sandstore.wire.BackupTree;
import io.sandstore.wire.DirectoryEntry;
import io.sandstore.wire.Errno;
import io.sandstore.wire.Extent;
import io.sandstore.wire.FileType;
import io.sandstore.wire.Xattr;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * Brings a backup into a directory of any cluster. While it does, the directory has an extended
 * attribute that says so, by which the same, begun again, goes on.
 */
public final class Restore {

  /** Of a directory that is not whole yet: which backup comes there, and since when. */
  static final String MARK = "user.sandstore.restore";

  private final SandstoreClient client;
  private final BackupPlace place;
  private final int parallel;

  public Restore(SandstoreClient client, BackupPlace place, int parallel) {
    this.client = client;
    this.place = place;
    this.parallel = parallel;
  }

  /**
   * @param backup name of one; empty: that which was begun there, else the latest
   * @param target path of a directory, which is made if it is missing
   * @param overwrite what is there already gives way where the backup has something
   * @return the backup's name
   */
  public String run(String backup, String target, boolean overwrite, Progress progress)
      throws IOException, InterruptedException {
    client.ping(); // nothing is read, and nothing made, for a cluster that is not there
    Map.Entry<String, Long> file = Backups.find(place, backup);
    client.mkdirs(target);
    Optional<Begun> before = begunBefore(target);
    if (backup.isEmpty() && before.isPresent()) {
      file = Backups.find(place, before.get().backup);
    }
    String name = Backups.shortName(file.getKey());
    BackupTree tree = BackupFiles.tree(place, file.getKey(), file.getValue());
    Begun begun =
        before.isPresent() && before.get().backup.equals(name)
            ? before.get()
            : begin(name, target, overwrite);
    new Run(tree, client.openDirectory(target), begun, progress).run();
    client.xattrs(target).remove(MARK);
    return name;
  }

  /**
   * What comes into a directory.
   *
   * @param ms since when, by the cluster's clock
   * @param fresh nothing was there
   */
  private record Begun(String backup, long ms, boolean fresh) {}

  private Optional<Begun> begunBefore(String target) throws IOException {
    ExtendedAttributes xattrs = client.xattrs(target);
    if (!xattrs.list().contains(MARK)) {
      return Optional.empty();
    }
    String[] words = new String(xattrs.get(MARK), StandardCharsets.UTF_8).split(" ", -1);
    return words.length == 2
        ? Optional.of(new Begun(words[0], Long.parseLong(words[1]), false))
        : Optional.empty();
  }

  private Begun begin(String backup, String target, boolean overwrite) throws IOException {
    boolean fresh = client.readdir(target, "", 1).entries().isEmpty();
    if (!overwrite && !fresh) {
      throw new PosixException(
          Errno.ENOTEMPTY,
          "cannot restore into " + target + ": it is not empty; choose an empty directory");
    }
    ExtendedAttributes xattrs = client.xattrs(target);
    xattrs.set(MARK, new byte[0]); // which dates the directory by the clock that dates the files
    long begunMs = client.stat(target).ctimeMs();
    xattrs.set(MARK, (backup + " " + begunMs).getBytes(StandardCharsets.UTF_8));
    return new Begun(backup, begunMs, fresh);
  }

  private final class Run {
    private final BackupTree tree;
    private final SandDirectory root;
    private final Begun begun;
    private final Progress progress;
    private final Map<Long, BackupBlock> blocks = new HashMap<>();
    private final Map<Long, SandDirectory> directories = new HashMap<>();

    Run(BackupTree tree, SandDirectory root, Begun begun, Progress progress) {
      this.tree = tree;
      this.root = root;
      this.begun = begun;
      this.progress = progress;
      tree.getBlocksList().forEach(block -> blocks.put(block.getBlock(), block));
    }

    void run() throws IOException, InterruptedException {
      List<BackupEntry> inside = new ArrayList<>();
      List<BackupEntry> others = new ArrayList<>();
      List<BackupEntry> links = new ArrayList<>();
      Map<Long, BackupEntry> first = new HashMap<>();
      long bytes = 0;
      for (BackupEntry entry : tree.getEntriesList()) {
        Attributes attributes = entry.getEntry().getAttributes();
        if (attributes.getType() == FileType.DIRECTORY) {
          inside.add(entry);
        } else if (attributes.getLinks() > 1
            && first.putIfAbsent(attributes.getInode(), entry) != null) {
          links.add(entry);
        } else {
          others.add(entry);
          bytes += bytes(entry.getEntry());
        }
      }
      progress.begins(bytes, (long) others.size() + links.size());
      directories.put(tree.getRoot().getAttributes().getInode(), root);
      for (BackupEntry entry : inside) {
        directories.put(entry.getEntry().getAttributes().getInode(), makeDirectory(entry));
      }
      Parallel.forEach(parallel, others, this::make);
      Parallel.forEach(
          parallel,
          links,
          entry -> {
            long inode = entry.getEntry().getAttributes().getInode();
            link(Objects.requireNonNull(first.get(inode)), entry);
          });
      Parallel.forEach(
          parallel,
          inside,
          entry -> {
            long inode = entry.getEntry().getAttributes().getInode();
            keep(directory(inode), "", entry.getEntry());
          });
      keep(root, "", tree.getRoot());
    }

    private SandDirectory in(BackupEntry entry) {
      return directory(entry.getDirectory());
    }

    private SandDirectory directory(long inode) {
      return Objects.requireNonNull(directories.get(inode), "a directory must precede its entries");
    }

    private SandDirectory makeDirectory(BackupEntry entry) throws IOException {
      SandDirectory directory = in(entry);
      String name = entry.getEntry().getName();
      @Nullable FileStat there = there(directory, name);
      if (there != null && there.isDirectory()) {
        return client.directory(there.inode());
      }
      if (there != null) {
        directory.unlink(name);
      }
      return client.directory(directory.mkdir(name, 0700).inode());
    }

    private void make(BackupEntry backup) throws IOException {
      SandDirectory directory = in(backup);
      DirectoryEntry entry = backup.getEntry();
      String name = entry.getName();
      Attributes attributes = entry.getAttributes();
      @Nullable FileStat there = there(directory, name);
      if (there != null && isDone(there, attributes)) {
        progress.bytes(bytes(entry));
        progress.file();
        return;
      }
      // Bytes of a file may be damaged: what is there stays until all of them were read.
      if (there != null && attributes.getType() != FileType.REGULAR) {
        directory.unlink(name);
      }
      switch (attributes.getType()) {
        case REGULAR ->
            write(
                directory,
                entry,
                there == null ? WholeFiles.NOTHING : new WholeFiles.Condition.Unchanged(there));
        case SYMLINK -> directory.symlink(entry.getTarget(), name);
        case FIFO -> directory.makeNode(name, FileStat.Type.FIFO, 0600, 0);
        case SOCKET -> directory.makeNode(name, FileStat.Type.SOCKET, 0600, 0);
        case CHARACTER_DEVICE ->
            directory.makeNode(name, FileStat.Type.CHARACTER_DEVICE, 0600, attributes.getDevice());
        case BLOCK_DEVICE ->
            directory.makeNode(name, FileStat.Type.BLOCK_DEVICE, 0600, attributes.getDevice());
        case DIRECTORY, FILE_TYPE_UNKNOWN, UNRECOGNIZED ->
            throw new IOException(
                "cannot restore " + name + ": this release does not support its file type");
      }
      keep(directory, name, entry);
      progress.file();
    }

    /**
     * Gives a file its name when all of it is there.
     *
     * @param before what must have the name until then
     */
    private void write(SandDirectory directory, DirectoryEntry entry, WholeFiles.Condition before)
        throws IOException {
      long size = entry.getAttributes().getSize();
      boolean whole = entry.getExtentsCount() == 1 && bytes(entry) == size;
      if (whole && size <= WholeFiles.PUBLISHED_BYTES_MAX) {
        Extent extent = entry.getExtents(0);
        int from = extent.getBlockOffset();
        byte[] block = Backups.block(place, tree, blocks.get(extent.getBlock()), entry.getName());
        byte[] bytes = Arrays.copyOfRange(block, from, from + extent.getLength());
        directory.publish(entry.getName(), bytes, 0600, before);
        progress.bytes(size);
        return;
      }
      try (SandFile file = directory.createUnnamed(0600)) {
        long number = 0;
        byte[] bytes = new byte[0];
        long end = 0;
        for (Extent extent : entry.getExtentsList()) {
          if (extent.getBlock() != number) {
            number = extent.getBlock();
            bytes = Backups.block(place, tree, blocks.get(number), entry.getName());
          }
          file.write(
              ByteBuffer.wrap(bytes, extent.getBlockOffset(), extent.getLength()),
              extent.getOffset());
          end = extent.getOffset() + extent.getLength();
          progress.bytes(extent.getLength());
        }
        if (end < size) {
          file.truncate(size); // the rest is a hole
        }
        directory.publish(entry.getName(), file, before);
      }
    }

    private void link(BackupEntry first, BackupEntry entry) throws IOException {
      SandDirectory directory = in(entry);
      String name = entry.getEntry().getName();
      @Nullable FileStat there = there(directory, name);
      if (there != null) {
        if (there.inode() == in(first).lstat(first.getEntry().getName()).inode()) {
          progress.file();
          return;
        }
        directory.unlink(name);
      }
      in(first).link(first.getEntry().getName(), directory, name);
      progress.file();
    }

    private @Nullable FileStat there(SandDirectory directory, String name) throws IOException {
      if (begun.fresh) {
        return null;
      }
      try {
        return directory.lstat(name);
      } catch (PosixException e) {
        if (e.errno() == Errno.ENOENT) {
          return null;
        }
        throw e;
      }
    }

    /** A file gets its times last; who changed it since did not give it these. */
    private boolean isDone(FileStat there, Attributes attributes) {
      return there.ctimeMs() >= begun.ms
          && there.mtime().equals(mtime(attributes))
          && there.atime().equals(atime(attributes))
          && there.size() == attributes.getSize();
    }

    /** Owner before mode, whose set-id bits go with it, and times behind all. */
    private void keep(SandDirectory directory, String name, DirectoryEntry entry)
        throws IOException {
      Attributes attributes = entry.getAttributes();
      AttributeChange owner =
          AttributeChange.NONE.withOwner(attributes.getUid(), attributes.getGid());
      if (attributes.getType() != FileType.SYMLINK) {
        owner = owner.withMode(attributes.getMode());
      }
      if (entry.getXattrsCount() > 0) {
        directory.lsetattr(name, owner);
        ExtendedAttributes xattrs = directory.lxattrs(name);
        for (Xattr xattr : entry.getXattrsList()) {
          if (!xattr.getName().equals(MARK)) {
            xattrs.set(xattr.getName(), xattr.getValue().toByteArray());
          }
        }
        owner = AttributeChange.NONE;
      }
      directory.lsetattr(name, owner.withAtime(atime(attributes)).withMtime(mtime(attributes)));
    }
  }

  private static long bytes(DirectoryEntry entry) {
    return entry.getExtentsList().stream().mapToLong(Extent::getLength).sum();
  }

  private static Instant mtime(Attributes a) {
    return Instant.ofEpochMilli(a.getMtimeMs()).plusNanos(a.getMtimeNs());
  }

  private static Instant atime(Attributes a) {
    return Instant.ofEpochMilli(a.getAtimeMs()).plusNanos(a.getAtimeNs());
  }
}
