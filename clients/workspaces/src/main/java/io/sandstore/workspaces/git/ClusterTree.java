package io.sandstore.workspaces.git;

import io.sandstore.client.BatchItem;
import io.sandstore.client.BatchReader;
import io.sandstore.client.DirectoryPage;
import io.sandstore.client.FileStat;
import io.sandstore.client.OpenFlag;
import io.sandstore.client.SandFile;
import io.sandstore.client.SandstoreClient;
import io.sandstore.client.internal.tree.TreeEntry;
import io.sandstore.client.internal.tree.TreeWalk;
import io.sandstore.rpc.PosixException;
import io.sandstore.rpc.internal.Attempts;
import io.sandstore.task.internal.OrderedTasks;
import io.sandstore.tree.internal.ClusterPaths;
import io.sandstore.wire.Errno;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.ByteBuffer;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;

/** Reads below one directory of the cluster, many files at a time. Paths are relative to it. */
record ClusterTree(SandstoreClient client, String top) {

  private static final int BUFFER_BYTES = 1 << 20;

  String absolute(String path) {
    return ClusterPaths.join(top, path);
  }

  ClusterTree below(String directory) {
    return new ClusterTree(client, absolute(directory));
  }

  /** Does not follow a final symbolic link. Empty if the caller cannot reach the path. */
  Optional<FileStat> find(String path) throws IOException {
    return Attempts.get(
        () -> client.lstat(absolute(path)), Errno.ENOENT, Errno.ENOTDIR, Errno.ELOOP, Errno.EACCES);
  }

  /** Returns no entries if the path is not a directory. */
  List<DirectoryPage.Entry> entries(String directory) throws IOException {
    return Attempts.get(() -> client.readdir(absolute(directory)), Errno.ENOENT, Errno.ENOTDIR)
        .orElse(List.of());
  }

  /** Leaves out the paths that do not exist. */
  Map<String, FileStat> findAll(Collection<String> paths) throws IOException {
    Map<String, FileStat> found = new TreeMap<>();
    OrderedTasks<Optional<Map.Entry<String, FileStat>>> lookups =
        OrderedTasks.ofQueries(
            client.parts().host(),
            entry -> entry.ifPresent(each -> found.put(each.getKey(), each.getValue())));
    for (String path : paths) {
      lookups.add(() -> find(path).map(stat -> Map.entry(path, stat)));
    }
    lookups.finish();
    return found;
  }

  /** Like {@link #findAll}, with few requests if few paths exist. Leaves out dangling links. */
  Map<String, FileStat> findRare(Collection<String> paths) throws IOException {
    List<String> present = new ArrayList<>();
    List<BatchItem> items = paths.stream().map(this::absolute).map(BatchItem::of).toList();
    try (BatchReader reader = new BatchReader(client, items)) {
      for (String path : paths) {
        Errno error = reader.next().error().map(PosixException::errno).orElse(Errno.OK);
        if (error != Errno.ENOENT && error != Errno.ENOTDIR) {
          present.add(path);
        }
      }
    }
    return findAll(present);
  }

  /** Returns the regular files at or below an entry, without following a symbolic link. */
  Map<String, FileStat> files(String path, FileStat entry) throws IOException {
    Map<String, FileStat> found = new TreeMap<>();
    TreeWalk walk = new TreeWalk(client.parts(), absolute(path), entry);
    for (TreeEntry next = walk.next(); next != null; next = walk.next()) {
      if (next.stat().isFile()) {
        found.put(next.below(path), next.stat());
      }
    }
    return found;
  }

  /** Returns a small regular file, or no bytes if there is none. */
  byte[] read(String path) throws IOException {
    Optional<FileStat> file =
        find(path).filter(stat -> stat.isFile() && stat.size() <= BUFFER_BYTES);
    ByteArrayOutputStream out = new ByteArrayOutputStream();
    if (file.isPresent()) {
      copy(file.get(), out);
    }
    return out.toByteArray();
  }

  /** Copies regular files by their inodes. The local files must not exist. */
  void download(Map<String, FileStat> files, Path directory) throws IOException {
    OrderedTasks<Path> downloads = OrderedTasks.ofQueries(client.parts().host(), _ -> {});
    Set<String> created = new HashSet<>();
    for (Map.Entry<String, FileStat> file : files.entrySet()) {
      if (file.getKey().matches("(?s)/.*|(.*/)?\\.\\.(/.*)?")) {
        throw Git.refusal(
            "the repository %s has the invalid path %s".formatted(top, file.getKey()));
      }
      String parent = ClusterPaths.parent(file.getKey());
      if (created.add(parent)) {
        Files.createDirectories(directory.resolve(parent));
      }
      downloads.add(() -> download(file.getValue(), directory.resolve(file.getKey())));
    }
    downloads.finish();
  }

  private Path download(FileStat file, Path local) throws IOException {
    try (OutputStream out = Files.newOutputStream(local, StandardOpenOption.CREATE_NEW)) {
      copy(file, out);
    } catch (FileAlreadyExistsException _) {
      throw Git.refusal(
          "%s has two files named like %s, which this machine's disk cannot tell apart: rename one"
              .formatted(top, local.getFileName()));
    }
    if ((file.mode() & 0100) != 0) {
      var _ = local.toFile().setExecutable(true);
    }
    return local;
  }

  void copy(FileStat file, OutputStream out) throws IOException {
    if (file.size() == 0) {
      return;
    }
    try (SandFile in = client.open(file.inode(), Set.of(OpenFlag.O_RDONLY, OpenFlag.O_AS_OPENED))) {
      ByteBuffer buffer = ByteBuffer.allocate((int) Math.min(file.size(), BUFFER_BYTES));
      for (long done = 0; done < file.size(); done += buffer.position()) {
        if (in.read(buffer.clear(), done) <= 0) {
          throw new PosixException(Errno.ESTALE, "a file in " + top + " keeps changing");
        }
        out.write(buffer.array(), 0, buffer.position());
      }
    }
  }
}
