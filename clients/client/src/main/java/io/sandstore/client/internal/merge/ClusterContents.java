package io.sandstore.client.internal.merge;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.sandstore.client.FileStat;
import io.sandstore.client.OpenFlag;
import io.sandstore.client.SandFile;
import io.sandstore.client.SandstoreClient;
import io.sandstore.host.internal.FileBytes;
import io.sandstore.rpc.internal.Attempts;
import io.sandstore.task.internal.OrderedTasks;
import io.sandstore.wire.CloneChange;
import io.sandstore.wire.Errno;
import io.sandstore.wire.FileType;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.Collection;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;

/**
 * Reads the files of a {@link ChangeListing} by their inodes, so a file that takes a listed name
 * cannot stand in for the listed one. Thread-safe.
 */
final class ClusterContents {

  private interface Reader<K> {
    Optional<byte[]> read(K key) throws IOException;
  }

  private final SandstoreClient client;
  private final Map<Long, String> targets = new HashMap<>();
  private final Set<Long> withoutData = new HashSet<>();

  ClusterContents(SandstoreClient client, ChangeListing listing) {
    this.client = client;
    for (CloneChange change : listing.all()) {
      for (CloneChange.File file :
          List.of(change.getBase(), change.getOurs(), change.getTheirs())) {
        if (file.getAttributes().getType() == FileType.SYMLINK) {
          targets.put(file.getAttributes().getInode(), file.getTarget());
        }
      }
      if (change.hasBase() && !change.getBaseReadable()) {
        withoutData.add(change.getBase().getAttributes().getInode());
      }
    }
  }

  /** Leaves out a file of a base that has not kept its data. */
  Map<FileStat, byte[]> read(List<FileStat> files) throws IOException {
    return readAll(files, this::read);
  }

  /** Like {@link #read(List)}, but also leaves out the files that the caller may not read. */
  Map<FileStat, byte[]> readPermitted(List<FileStat> files) throws IOException {
    return readAll(
        files, file -> Attempts.get(() -> read(file), Errno.EACCES).flatMap(bytes -> bytes));
  }

  /** Returns empty for a file that has no contents, or a base that has not kept them. */
  Optional<byte[]> read(FileStat file) throws IOException {
    if (file.isSymlink()) {
      return Optional.ofNullable(targets.get(file.inode())).map(target -> target.getBytes(UTF_8));
    }
    if (!file.isFile() || withoutData.contains(file.inode())) {
      return Optional.empty();
    }
    ByteBuffer bytes = ByteBuffer.allocate(Math.toIntExact(file.size()));
    if (bytes.hasRemaining()) {
      try (SandFile open = client.open(file.inode(), Set.of(OpenFlag.O_RDONLY))) {
        FileBytes.fill(open::read, bytes, 0);
      }
    }
    return Optional.of(
        bytes.limit() == bytes.capacity()
            ? bytes.array()
            : Arrays.copyOf(bytes.array(), bytes.limit()));
  }

  private <K> Map<K, byte[]> readAll(Collection<K> keys, Reader<K> reader) throws IOException {
    Map<K, byte[]> found = new HashMap<>();
    OrderedTasks<Map.Entry<K, Optional<byte[]>>> window =
        OrderedTasks.ofQueries(
            client.parts().host(),
            read -> read.getValue().ifPresent(bytes -> found.put(read.getKey(), bytes)));
    for (K key : new LinkedHashSet<>(keys)) {
      window.add(() -> Map.entry(key, reader.read(key)));
    }
    window.finish();
    return found;
  }
}
