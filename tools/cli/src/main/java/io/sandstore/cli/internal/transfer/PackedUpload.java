package io.sandstore.cli.internal.transfer;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.sandstore.backup.Parallel;
import io.sandstore.cli.internal.connection.ClusterFiles;
import io.sandstore.cli.internal.output.ProgressBar;
import io.sandstore.cli.internal.transfer.TreeTransfer.Item;
import io.sandstore.client.BatchWriter;
import io.sandstore.client.NewFile;
import io.sandstore.client.SandstoreClient;
import io.sandstore.client.WholeFiles;
import io.sandstore.rpc.PosixException;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;

/** Uploads the small, new files of a tree in batches, each with one block and one commit. */
final class PackedUpload {

  static final int FILE_BYTES_MAX = 256 << 10;

  /** Each takes up to 8 MiB of memory. */
  private static final int BATCHES_IN_FLIGHT = 4;

  /** More than a file's metadata takes in a batch, without its path. */
  private static final int ATTRIBUTE_BYTES = 64;

  private final SandstoreClient client;
  private final Path root;
  private final String target;
  private final Set<String> newDirectories;
  private final ProgressBar bar;
  private final Set<Item> uploaded = ConcurrentHashMap.newKeySet();

  /**
   * @param newDirectories relative paths of the directories that were empty a moment ago
   */
  PackedUpload(
      SandstoreClient client,
      Path root,
      String target,
      Set<String> newDirectories,
      ProgressBar bar) {
    this.client = client;
    this.root = root;
    this.target = target;
    this.newDirectories = newDirectories;
    this.bar = bar;
  }

  /**
   * Returns the files that remain to be copied one by one. They include those that cannot be read
   * or were rejected, so that each gets its own error.
   */
  List<Item> upload(List<Item> files, int parallel) throws IOException, InterruptedException {
    Parallel.forEach(Math.min(parallel, BATCHES_IN_FLIGHT), groups(files), this::uploadGroup);
    return files.stream().filter(file -> !uploaded.contains(file)).toList();
  }

  private List<List<Item>> groups(List<Item> files) {
    List<List<Item>> groups = new ArrayList<>();
    long bytes = 0;
    long metadata = 0;
    for (Item file : files) {
      if (file.isLink() || file.path().isEmpty() || file.size() > FILE_BYTES_MAX) {
        continue;
      }
      int own = ATTRIBUTE_BYTES + path(file).getBytes(UTF_8).length;
      bytes += file.size();
      metadata += own;
      if (groups.isEmpty()
          || groups.getLast().size() == BatchWriter.FILES_MAX
          || bytes > BatchWriter.BYTES_MAX
          || metadata > BatchWriter.METADATA_BYTES_MAX) {
        groups.add(new ArrayList<>());
        bytes = file.size();
        metadata = own;
      }
      groups.getLast().add(file);
    }
    return groups;
  }

  private void uploadGroup(List<Item> group) throws IOException {
    if (!client.supportsBatches()) {
      return;
    }
    BatchWriter batch = new BatchWriter(client);
    List<Item> added = new ArrayList<>();
    try {
      for (Item file : group) {
        Optional<byte[]> bytes = isNew(file) ? read(file) : Optional.empty();
        if (bytes.isPresent()) {
          batch.add(
              NewFile.of(path(file), bytes.get())
                  .withMode(file.mode() & TreeTransfer.PERMISSIONS)
                  .withMtime(file.mtime())
                  .exclusive());
          added.add(file);
        }
      }
      batch.commit();
    } catch (BatchWriter.RejectedException e) {
      return;
    } catch (PosixException e) {
      if (e.errno() == Errno.ETIMEDOUT) {
        throw e;
      }
      return;
    }
    uploaded.addAll(added);
    for (Item file : added) {
      bar.bytes(file.size());
      bar.file();
    }
  }

  private boolean isNew(Item file) throws IOException {
    String parent = ClusterFiles.parent(file.path());
    return newDirectories.contains(parent)
        || new WholeFiles(client).findNoFollow(path(file)).isEmpty();
  }

  /** Returns empty if the file is unreadable or no longer has its planned size. */
  private Optional<byte[]> read(Item file) {
    try (InputStream in = Files.newInputStream(root.resolve(file.path()))) {
      return Optional.of(in.readNBytes((int) file.size() + 1))
          .filter(bytes -> bytes.length == file.size());
    } catch (IOException e) {
      return Optional.empty();
    }
  }

  private String path(Item file) {
    return ClusterFiles.join(target, file.path());
  }
}
