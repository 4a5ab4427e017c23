package io.sandstore.integration.mount;

import static io.sandstore.integration.mount.SystemCalls.call;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIOException;

import io.sandstore.testkit.FileExerciser;
import java.io.IOException;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.nio.ByteBuffer;
import java.nio.MappedByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.Arrays;
import java.util.Optional;

/** A file of this machine, or of a mount, as programs use it. */
final class ExercisedFile implements FileExerciser.Exercised, AutoCloseable {

  private final Path path;
  private FileChannel file;

  /** Whether a call has reported a loss since the last {@link #force}. */
  private boolean lost;

  private interface Call<T> {
    T run() throws IOException;
  }

  ExercisedFile(Path path) throws IOException {
    this.path = path;
    this.file = open();
  }

  private FileChannel open() throws IOException {
    return FileChannel.open(
        path, StandardOpenOption.CREATE, StandardOpenOption.READ, StandardOpenOption.WRITE);
  }

  /** A descriptor fails for good after a loss, so the call is repeated with a new one. */
  private <T> T reopening(Call<T> call) throws IOException {
    for (int attempt = 1; ; attempt++) {
      try {
        return call.run();
      } catch (IOException e) {
        if (attempt == 5 || !String.valueOf(e.getMessage()).contains("Input/output error")) {
          throw e;
        }
        lost = true;
        assertThatIOException().isThrownBy(file::close);
        file = open();
      }
    }
  }

  @Override
  public void write(byte[] data, int at) throws IOException {
    assertThat(reopening(() -> file.write(ByteBuffer.wrap(data), at))).isEqualTo(data.length);
  }

  @Override
  public byte[] read(int at, int length) throws IOException {
    ByteBuffer read = ByteBuffer.allocate(length);
    return Arrays.copyOf(read.array(), Math.max(0, reopening(() -> file.read(read, at))));
  }

  @Override
  public void truncate(int length) throws IOException {
    reopening(() -> file.truncate(length));
  }

  @Override
  public void allocate(int mode, int at, int length) {
    long fd = call("open", path.toString(), SystemCalls.O_RDWR, 0);
    long result = call("fallocate", (int) fd, mode, (long) at, (long) length);
    call("close", (int) fd);
    if (result == -SystemCalls.EIO) {
      allocate(mode, at, length);
    } else {
      assertThat(result).isZero();
    }
  }

  @Override
  public void copy(int at, int to, int length) {
    long from = call("open", path.toString(), SystemCalls.O_RDONLY, 0);
    long into = call("open", path.toString(), SystemCalls.O_RDWR, 0);
    for (int copied = 0; copied < length; ) {
      long more = copyRange((int) from, at + copied, (int) into, to + copied, length - copied);
      assertThat(more).isPositive();
      copied += (int) more;
    }
    call("close", (int) from);
    call("close", (int) into);
  }

  private static long copyRange(int from, long at, int into, long to, long length) {
    try (Arena arena = Arena.ofConfined()) {
      MemorySegment source = arena.allocateFrom(ValueLayout.JAVA_LONG, at);
      MemorySegment target = arena.allocateFrom(ValueLayout.JAVA_LONG, to);
      return call("copy_file_range", from, source, into, target, length, 0);
    }
  }

  @Override
  public Optional<byte[]> map(byte[] data, int at) throws IOException {
    MappedByteBuffer map = file.map(FileChannel.MapMode.READ_WRITE, at, data.length);
    byte[] before = new byte[data.length];
    map.get(before);
    map.put(0, data);
    map.force();
    return Optional.of(before);
  }

  @Override
  public long size() throws IOException {
    return Files.size(path);
  }

  @Override
  public boolean force() throws IOException {
    reopening(
        () -> {
          file.force(true);
          return file;
        });
    boolean intact = !lost;
    lost = false;
    return intact;
  }

  @Override
  public void reopen() throws IOException {
    file.close();
    file = open();
  }

  @Override
  public void close() throws IOException {
    file.close();
  }

  /** Does operations until there were so many, or the time is up; says how many, and how long. */
  String exercise(FileExerciser exerciser) throws IOException {
    long operations = Long.getLong("exercise.operations", 1_000);
    long nanos = 1_000_000_000L * Long.getLong("exercise.seconds", 15);
    long begin = System.nanoTime();
    long now = begin;
    long longest = 0;
    while (exerciser.done() < operations && now - begin < nanos) {
      exerciser.step();
      long next = System.nanoTime();
      longest = Math.max(longest, next - now);
      now = next;
    }
    exerciser.finish();
    return "%,d operations on a file in %d s, the longest took %d ms"
        .formatted(exerciser.done(), (now - begin) / 1_000_000_000, longest / 1_000_000);
  }
}
