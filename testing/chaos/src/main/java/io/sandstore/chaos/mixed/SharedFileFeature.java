package io.sandstore.chaos.mixed;

import com.google.protobuf.ByteString;
import io.sandstore.client.OpenFlag;
import io.sandstore.client.SandFile;
import io.sandstore.testkit.FileExerciser;
import java.io.Closeable;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.Arrays;
import java.util.EnumSet;
import java.util.Optional;

/**
 * Runs {@link FileExerciser} on a file that both mounts keep open and mapped, and use in turns. On
 * each mount, two descriptors write in turns and a third one reads through the page cache.
 */
final class SharedFileFeature implements Feature {

  @Override
  public int period() {
    return 300;
  }

  @Override
  public boolean isReady(World world) {
    return !world.full;
  }

  @Override
  public void run(World world) throws Exception {
    JavaClient admin = world.clients.admin;
    admin.put(World.SCRATCH, ByteString.EMPTY);
    admin.chmod(World.SCRATCH, 0666);
    admin.truncate(World.SCRATCH, FileExerciser.MOST);
    try (Arena arena = Arena.ofConfined();
        Side first = new Side(world.clients.mount.local(World.SCRATCH), arena);
        Side second = new Side(world.clients.writeBack.local(World.SCRATCH), arena);
        FileChannel bounce = open(world.deployment.directory.resolve("bounce"));
        SandFile direct = world.admin().open(World.SCRATCH, EnumSet.of(OpenFlag.O_RDWR), 0)) {
      Shared file = new Shared(first, second, direct, bounce);
      direct.truncate(0);
      FileExerciser exerciser = new FileExerciser(file, world.random.nextLong(), false);
      while (exerciser.done() < 120) {
        exerciser.step();
        world.journal.progress();
        if (world.random.nextInt(4) == 0) {
          file.reopen();
        }
      }
      exerciser.finish();
    } catch (AssertionError e) {
      world.journal.fail("a file shared by two mounts is wrong at " + e.getMessage());
    }
    world.clients.writeBack.sync();
    admin.unlink(World.SCRATCH);
  }

  private static FileChannel open(Path path) throws IOException {
    return FileChannel.open(
        path, StandardOpenOption.CREATE, StandardOpenOption.READ, StandardOpenOption.WRITE);
  }

  /** The descriptors and the mapping on one mount. */
  private static final class Side implements Closeable {
    final FileChannel file;
    final RandomAccessFile otherWriter;
    final FileChannel reader;
    final MemorySegment memory;

    Side(Path path, Arena arena) throws IOException {
      file = open(path);
      otherWriter = new RandomAccessFile(path.toFile(), "rw");
      reader = FileChannel.open(path);
      memory = file.map(FileChannel.MapMode.READ_WRITE, 0, FileExerciser.MOST, arena);
    }

    @Override
    public void close() throws IOException {
      try (file;
          otherWriter) {
        reader.close();
      }
    }
  }

  /** Uses the Java client for the calls that the JDK lacks. */
  private static final class Shared implements FileExerciser.Exercised {
    private final SandFile direct;
    private final FileChannel bounce;
    private Side active;
    private Side idle;

    Shared(Side active, Side idle, SandFile direct, FileChannel bounce) {
      this.active = active;
      this.idle = idle;
      this.direct = direct;
      this.bounce = bounce;
    }

    @Override
    public void write(byte[] data, int at) throws IOException {
      FileChannel writer = at % 2 == 0 ? active.file : active.otherWriter.getChannel();
      MountClient.writeFully(writer.position(at), ByteBuffer.wrap(data));
    }

    @Override
    public byte[] read(int at, int length) throws IOException {
      return read(at % 2 == 0 ? active.file : active.reader, at, length);
    }

    private static byte[] read(FileChannel file, int at, int length) throws IOException {
      ByteBuffer bytes = ByteBuffer.allocate(length);
      return Arrays.copyOf(bytes.array(), Math.max(0, file.read(bytes, at)));
    }

    @Override
    public void truncate(int length) throws IOException {
      active.file.truncate(length);
    }

    @Override
    public void allocate(int mode, int at, int length) throws IOException {
      if (mode == 0 && at + length > size()) {
        active.otherWriter.setLength(at + length);
        return;
      }
      force();
      switch (mode) {
        case 0 -> direct.allocate(at, length, false);
        case 3 -> direct.punchHole(at, length);
        default -> direct.zeroRange(at, length, false);
      }
    }

    @Override
    public void copy(int from, int to, int length) throws IOException {
      for (long done = 0; done < length; ) {
        done += direct.copyFrom(direct, from + done, to + done, length - done);
      }
    }

    @Override
    public Optional<byte[]> map(byte[] data, int at) throws IOException {
      // A mapping is current after a read.
      read(active.file, at, 1);
      // Only the kernel touches it: a page fault that hangs in Java code would stop the whole JVM.
      MemorySegment range = active.memory.asSlice(at, data.length);
      byte[] before;
      try {
        MountClient.writeFully(bounce.position(0), range.asByteBuffer());
        before = read(bounce, 0, data.length);
      } catch (IOException e) {
        throw new AssertionError("a mapped page inside the file: " + e.getMessage(), e);
      }
      bounce.write(ByteBuffer.wrap(data), 0);
      bounce.read(range.asByteBuffer(), 0);
      range.force();
      return Optional.of(before);
    }

    @Override
    public long size() throws IOException {
      return active.file.size();
    }

    @Override
    public boolean force() throws IOException {
      active.file.force(true);
      return true;
    }

    /** Continues on the other mount. */
    @Override
    public void reopen() throws IOException {
      force();
      Side next = idle;
      idle = active;
      active = next;
    }
  }
}
