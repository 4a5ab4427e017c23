package io.sandstore.testkit;

import java.io.Closeable;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.MappedByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.Arrays;
import java.util.Optional;

/**
 * A file for {@link FileExerciser} on a file system without fallocate, such as NFSv3. As a program,
 * it takes a path, a seed and a number of operations.
 */
public final class PlainExercisedFile implements FileExerciser.Exercised, Closeable {

  private static final int KEEP_SIZE = 1;

  private final Path path;
  private FileChannel file;

  private PlainExercisedFile(Path path) throws IOException {
    this.path = path;
    this.file = open(path);
  }

  public static void main(String[] args) throws IOException {
    try (PlainExercisedFile file = new PlainExercisedFile(Path.of(args[0]))) {
      FileExerciser exerciser = new FileExerciser(file, Long.parseLong(args[1]), false);
      while (exerciser.done() < Long.parseLong(args[2])) {
        exerciser.step();
      }
      exerciser.finish();
    }
  }

  private static FileChannel open(Path path) throws IOException {
    return FileChannel.open(
        path, StandardOpenOption.CREATE, StandardOpenOption.READ, StandardOpenOption.WRITE);
  }

  @Override
  public void write(byte[] data, int at) throws IOException {
    ByteBuffer rest = ByteBuffer.wrap(data);
    while (rest.hasRemaining()) {
      file.write(rest, (long) at + rest.position());
    }
  }

  @Override
  public byte[] read(int at, int length) throws IOException {
    byte[] data = new byte[length];
    return Arrays.copyOf(data, Math.max(0, file.read(ByteBuffer.wrap(data), at)));
  }

  @Override
  public void truncate(int length) throws IOException {
    file.truncate(length);
  }

  /** Writes zeros with the same effect. Mode 0 only extends the file. */
  @Override
  public void allocate(int mode, int at, int length) throws IOException {
    int size = (int) size();
    int start = mode == 0 ? Math.max(size, at + length - 1) : at;
    int end = (mode & KEEP_SIZE) == 0 ? at + length : Math.min(size, at + length);
    write(new byte[Math.max(0, end - start)], start);
  }

  @Override
  public void copy(int from, int to, int length) throws IOException {
    write(read(from, length), to);
  }

  @Override
  public Optional<byte[]> map(byte[] data, int at) throws IOException {
    MappedByteBuffer map = file.map(FileChannel.MapMode.READ_WRITE, at, data.length);
    byte[] before = new byte[data.length];
    map.get(before).put(0, data);
    map.force();
    return Optional.of(before);
  }

  @Override
  public long size() throws IOException {
    return Files.size(path);
  }

  @Override
  public boolean force() throws IOException {
    file.force(true);
    return true;
  }

  @Override
  public void reopen() throws IOException {
    file.close();
    file = open(path);
  }

  @Override
  public void close() throws IOException {
    file.close();
  }
}
