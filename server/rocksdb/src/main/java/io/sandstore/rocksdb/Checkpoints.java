package io.sandstore.rocksdb;

import io.sandstore.host.NoRoomException;
import io.sandstore.host.jvm.PrivateFiles;
import io.sandstore.replication.CorruptLogException;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HexFormat;
import java.util.List;
import java.util.Set;
import java.util.stream.Stream;

/**
 * The directories of a store. A checkpoint is a database that never changes, and gets its name only
 * when it is durable. It shares its table files with other checkpoints and the working copy through
 * hard links.
 */
final class Checkpoints {
  private static final String PREFIX = "checkpoint-";
  private static final int BUFFER_BYTES = 64 << 10;

  /** A copy leaves this much space to the log. */
  private static final long SPARED_BYTES = 32 << 20;

  private final Path root;

  Checkpoints(Path root) {
    this.root = root;
  }

  Path path(long id) {
    return root.resolve(PREFIX + HexFormat.of().toHexDigits(id));
  }

  Path working() {
    return root.resolve("working");
  }

  /** Replaces the working copy. */
  void checkOut(long id) throws IOException {
    delete(working());
    PrivateFiles.createDirectory(root);
    fsync(root.resolve(".."));
    Files.createDirectory(working());
    for (Path file : list(path(id))) {
      Path copy = working().resolve(file.getFileName());
      if (isTable(file)) {
        Files.createLink(copy, file);
      } else {
        Files.copy(file, copy);
      }
    }
  }

  /** Makes the name of a new checkpoint durable. */
  void forceNames() throws IOException {
    fsync(root);
  }

  void deleteAllBut(Set<Long> ids) throws IOException {
    List<Path> kept = ids.stream().map(this::path).toList();
    for (Path directory : list(root)) {
      if (directory.getFileName().toString().startsWith(PREFIX) && !kept.contains(directory)) {
        delete(directory);
      }
    }
  }

  List<Path> tables(long id) throws IOException {
    return list(path(id)).stream().filter(Checkpoints::isTable).toList();
  }

  void requireSpaceForCopy(long id) throws IOException {
    long needed = SPARED_BYTES;
    for (Path file : list(path(id))) {
      needed += Files.size(file);
    }
    if (Files.getFileStore(root).getUsableSpace() < needed) {
      throw new NoRoomException(
          "a copy of the metadata needs " + (needed >> 20) + " MiB of free space");
    }
  }

  /** Writes the number of files, then the name, size and bytes of each. */
  void pack(long id, DataOutputStream out) throws IOException {
    List<Path> files = list(path(id));
    out.writeInt(files.size());
    for (Path file : files) {
      out.writeUTF(file.getFileName().toString());
      out.writeLong(Files.size(file));
      Files.copy(file, out);
    }
  }

  void unpack(long id, DataInputStream in) throws IOException {
    if (Files.exists(path(id))) {
      for (int left = in.readInt(); left > 0; left--) {
        in.readUTF();
        in.skipNBytes(in.readLong());
      }
      return;
    }
    Path partial = root.resolve(PREFIX + "partial");
    delete(partial);
    PrivateFiles.createDirectory(root);
    Files.createDirectory(partial);
    for (int left = in.readInt(); left > 0; left--) {
      String name = in.readUTF();
      if (!name.matches("\\w[\\w.-]*")) {
        throw new CorruptLogException("the checkpoint has an invalid file name");
      }
      copy(in, in.readLong(), partial.resolve(name));
    }
    fsync(partial);
    Files.move(partial, path(id));
    forceNames();
  }

  private static void copy(DataInputStream in, long bytes, Path file) throws IOException {
    byte[] buffer = new byte[BUFFER_BYTES];
    try (OutputStream out = Files.newOutputStream(file)) {
      for (long left = bytes; left > 0; left -= BUFFER_BYTES) {
        int length = (int) Math.min(left, BUFFER_BYTES);
        in.readFully(buffer, 0, length);
        out.write(buffer, 0, length);
      }
    }
    fsync(file);
  }

  static void delete(Path path) throws IOException {
    for (Path child : list(path)) {
      delete(child);
    }
    Files.deleteIfExists(path);
  }

  static void fsync(Path path) throws IOException {
    try (FileChannel channel = FileChannel.open(path)) {
      channel.force(true);
    }
  }

  private static boolean isTable(Path file) {
    return file.toString().endsWith(".sst");
  }

  private static List<Path> list(Path directory) throws IOException {
    if (!Files.isDirectory(directory)) {
      return List.of();
    }
    try (Stream<Path> files = Files.list(directory)) {
      return files.sorted().toList();
    }
  }
}
