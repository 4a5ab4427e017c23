package io.sandstore.workspaces.git;

import io.sandstore.client.AttributeChange;
import io.sandstore.client.FileStat;
import io.sandstore.client.SandDirectory;
import io.sandstore.client.SandstoreClient;
import io.sandstore.client.internal.tree.AtomicFile;
import io.sandstore.client.internal.tree.EntryName;
import io.sandstore.client.internal.tree.NewAttributes;
import io.sandstore.rpc.internal.Attempts;
import io.sandstore.task.internal.OrderedTasks;
import io.sandstore.tree.internal.ClusterPaths;
import io.sandstore.trees.write.Existing;
import io.sandstore.trees.write.FileBatches;
import io.sandstore.trees.write.NewEntry;
import io.sandstore.trees.write.TreeWriter;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;

/**
 * Writes below one directory of the cluster without following symbolic links. New entries get that
 * directory's permissions, and its owner if the caller may set that. Not thread-safe.
 */
final class OwnedWriter {

  /** A file to write, with at most the given permission bits. */
  record LocalFile(String path, int bits, Path contents) {}

  private final ClusterTree tree;
  private final SandstoreClient client;
  private final TreeWriter writer;
  private final FileStat top;
  private final int permissions;
  private final Map<String, SandDirectory> directories = new HashMap<>();
  private final OrderedTasks<Object> running;

  OwnedWriter(ClusterTree tree) throws IOException {
    this(tree, 0);
  }

  /**
   * @param added permission bits that new entries get although the directory lacks them
   */
  OwnedWriter(ClusterTree tree, int added) throws IOException {
    this.tree = tree;
    this.client = tree.client();
    this.writer = new TreeWriter(client);
    this.top = client.stat(tree.top());
    this.permissions = top.mode() | added;
    this.running = OrderedTasks.ofRequests(client.parts().host(), _ -> {});
    directories.put("", client.directory(top.inode()));
  }

  /** Returns a directory, after creating it and those above it if they are missing. */
  SandDirectory directory(String path) throws IOException {
    SandDirectory known = directories.get(path);
    if (known != null) {
      return known;
    }
    EntryName at = name(path);
    Optional<FileStat> found = Attempts.get(() -> at.directory().lstat(at.path()), Errno.ENOENT);
    if (found.isEmpty()) {
      int mode = permissions & 02777;
      found =
          Attempts.get(
              () -> writer.create(NewEntry.directory(at, mode).with(owned(mode))), Errno.EEXIST);
    }
    FileStat stat = found.isPresent() ? found.get() : at.directory().lstat(at.path());
    if (!stat.isDirectory()) {
      throw Git.refusal(tree.absolute(path) + " is not a directory");
    }
    SandDirectory directory = client.directory(stat.inode());
    directories.put(path, directory);
    return directory;
  }

  private EntryName name(String path) throws IOException {
    return new EntryName(directory(ClusterPaths.parent(path)), ClusterPaths.name(path));
  }

  private NewAttributes owned(int mode) {
    return NewAttributes.of(AttributeChange.NONE.withMode(mode).withOwner(top.uid(), top.gid()))
        .withOptionalOwner(0);
  }

  /** Returns the publisher of a file with at most the given permission bits. */
  AtomicFile file(String path, int bits) throws IOException {
    return new AtomicFile(client, name(path)).attributes(owned(permissions & bits));
  }

  /** Starts to write a file. */
  void start(AtomicFile file, AtomicFile.Content content) throws IOException {
    running.add(() -> file.write(content));
  }

  /** Writes or replaces files, the small ones in batches, and waits for them. */
  void writeAll(List<LocalFile> files) throws IOException {
    FileBatches<LocalFile> batches = new FileBatches<>(this::publish);
    for (LocalFile file : files) {
      long size = Files.size(file.contents);
      if (size <= FileBatches.BYTES_MAX) {
        batches.add(file, size);
      } else {
        startAlone(file);
      }
    }
    batches.flush();
    finish();
  }

  private void startAlone(LocalFile file) throws IOException {
    start(file(file.path, file.bits), contentOf(file.contents));
  }

  private void publish(List<LocalFile> files) throws IOException {
    Map<String, FileStat> present = tree.findAll(files.stream().map(LocalFile::path).toList());
    List<FileBatches.SmallFile> batch = new ArrayList<>();
    for (LocalFile file : files) {
      int mode = permissions & file.bits;
      NewEntry entry =
          NewEntry.file(name(file.path), mode)
              .with(owned(mode))
              .with(new Existing.Update(present.get(file.path), 0));
      batch.add(new FileBatches.SmallFile(entry, Files.readAllBytes(file.contents)));
    }
    List<Optional<FileStat>> results = FileBatches.publish(client.parts(), batch);
    for (int i = 0; i < files.size(); i++) {
      if (results.get(i).isEmpty()) {
        startAlone(files.get(i));
      }
    }
  }

  /** Waits for the files that were started. */
  void finish() throws IOException {
    running.finish();
  }

  static AtomicFile.Content contentOf(Path local) {
    return file -> {
      try (FileChannel in = FileChannel.open(local)) {
        ByteBuffer buffer = ByteBuffer.allocate(Math.clamp(in.size(), 1, 1 << 20));
        while (in.read(buffer.clear()) > 0) {
          file.write(buffer.flip());
        }
      }
    };
  }

  void symlink(String path, String target) throws IOException {
    NewAttributes owner =
        NewAttributes.of(AttributeChange.NONE.withOwner(top.uid(), top.gid())).withOptionalOwner(0);
    var _ =
        writer.create(
            NewEntry.symlink(name(path), target).with(owner).with(new Existing.Update(null, 0)));
  }

  /** Starts to remove a file, if it exists. */
  void unlink(String path) throws IOException {
    EntryName at = name(path);
    running.add(() -> Attempts.run(() -> at.directory().unlink(at.path()), Errno.ENOENT));
  }

  /** Removes those of some directories, and of the ones above them, that are empty. */
  void prune(Collection<String> emptied) throws IOException {
    NavigableMap<Integer, Set<String>> byDepth = new TreeMap<>();
    for (String directory : emptied) {
      for (String path : ClusterPaths.ancestors(directory + "/x")) {
        byDepth
            .computeIfAbsent(ClusterPaths.ancestors(path).size(), _ -> new TreeSet<>())
            .add(path);
      }
    }
    for (Set<String> level : byDepth.reversed().values()) {
      for (String path : level) {
        EntryName at = name(path);
        running.add(
            () ->
                Attempts.run(() -> at.directory().rmdir(at.path()), Errno.ENOTEMPTY, Errno.ENOENT));
        directories.remove(path);
      }
      finish();
    }
  }
}
