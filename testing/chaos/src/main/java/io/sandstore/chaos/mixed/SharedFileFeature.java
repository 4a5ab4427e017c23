package io.sandstore.chaos.mixed;

import com.google.protobuf.ByteString;
import io.sandstore.client.OpenFlag;
import io.sandstore.client.SandFile;
import io.sandstore.testkit.FileExerciser;
import java.io.IOException;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.Arrays;
import java.util.EnumSet;
import java.util.Optional;

/** Runs {@link FileExerciser} on a file that both mounts keep open and mapped, and use in turns. */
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
    try (FileChannel first = open(world.clients.mount.local(World.SCRATCH));
        FileChannel second = open(world.clients.writeBack.local(World.SCRATCH));
        FileChannel bounce = open(world.deployment.directory.resolve("bounce"));
        SandFile direct = world.admin().open(World.SCRATCH, EnumSet.of(OpenFlag.O_RDWR), 0);
        Arena arena = Arena.ofConfined()) {
      Shared file = new Shared(Side.map(first, arena), Side.map(second, arena), direct, bounce);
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

  private record Side(FileChannel file, MemorySegment memory) {
    static Side map(FileChannel file, Arena arena) throws IOException {
      return new Side(file, file.map(FileChannel.MapMode.READ_WRITE, 0, FileExerciser.MOST, arena));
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
      MountClient.writeFully(active.file.position(at), ByteBuffer.wrap(data));
    }

    @Override
    public byte[] read(int at, int length) throws IOException {
      return read(active.file, at, length);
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
      read(at, 1);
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
