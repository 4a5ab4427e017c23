package io.sandstore.chaos.mixed;

import com.google.protobuf.ByteString;
import io.sandstore.client.OpenFlag;
import io.sandstore.client.SandFile;
import io.sandstore.control.MemberView;
import java.io.Closeable;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.channels.FileLock;
import java.nio.file.StandardOpenOption;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.EnumSet;
import java.util.List;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;

/**
 * Increments a counter under a lock, from both mounts and the Java client. A free lock is granted
 * without waiting, a held one is exclusive, also across a failover, and its next holder reads what
 * the previous one wrote.
 */
final class LocksFeature implements Feature {

  /** The counter is stored at each of these offsets, so that an increment writes out of order. */
  private static final List<Integer> OFFSETS = List.of(70_000, 0, 4090);

  /** Enough uncontended locks in a row for a client to get the file delegated. */
  private static final int ROUNDS_ALONE = 12;

  private static final int ROUNDS_CONTENDED = 5;
  private static final Duration LOCK_TIMEOUT = Duration.ofMinutes(2);

  @Override
  public int period() {
    return 350;
  }

  @Override
  public boolean isReady(World world) {
    return !world.full && !world.faulty;
  }

  @Override
  public void run(World world) throws Exception {
    JavaClient admin = world.clients.admin;
    admin.put(World.SCRATCH, ByteString.copyFrom(new byte[Collections.max(OFFSETS) + Long.BYTES]));
    admin.chmod(World.SCRATCH, 0666);
    Counter counter = new Counter(world.journal, new AtomicLong());
    try (Handle mount = new MountHandle(world.clients.mount);
        Handle writeBack = new MountHandle(world.clients.writeBack);
        Handle java =
            new JavaHandle(world.admin().open(World.SCRATCH, EnumSet.of(OpenFlag.O_RDWR), 0))) {
      List<Handle> handles = new ArrayList<>(List.of(mount, writeBack, java));
      Collections.shuffle(handles, world.random);
      for (Handle handle : handles) {
        counter.incrementRepeatedly(handle, ROUNDS_ALONE, false);
      }
      holdAgainstOthers(world, counter, handles.getLast(), handles.subList(0, 2));
      World.concurrently(
          handles.stream()
              .<Action>map(one -> () -> counter.incrementRepeatedly(one, ROUNDS_CONTENDED, true))
              .toList());
    }
    world.clients.writeBack.sync();
    admin.unlink(World.SCRATCH);
  }

  private static void holdAgainstOthers(
      World world, Counter counter, Handle holder, List<Handle> others) throws Exception {
    boolean failover =
        world.features.stream().anyMatch(KillsFeature.class::isInstance)
            && world.random.nextInt(3) == 0;
    world.journal.check(holder.lock(false), holder.label() + " was denied a free lock");
    if (failover) {
      world.deployment.awaitHealthy();
      String primary = new MemberView(world.admin().status()).source().getName();
      world.journal.log("kill " + primary + " while " + holder.label() + " holds a lock");
      world.deployment.cluster.kill(primary);
      world.deployment.startNode(primary);
      world.deployment.awaitHealthy();
    }
    for (Handle other : others) {
      world.journal.check(
          !other.lock(false), other.label() + " got the lock that " + holder.label() + " holds");
    }
    counter.increment(holder);
    holder.unlock();
  }

  private record Counter(Journal journal, AtomicLong expected) {

    void incrementRepeatedly(Handle handle, int rounds, boolean wait) throws IOException {
      for (int i = 0; i < rounds; i++) {
        journal.check(handle.lock(wait), handle.label() + " was denied a free lock");
        increment(handle);
        handle.unlock();
        journal.progress();
      }
    }

    /** The caller holds the lock. */
    void increment(Handle handle) throws IOException {
      long value = expected.getAndIncrement();
      for (int offset : OFFSETS) {
        ByteBuffer bytes = ByteBuffer.allocate(Long.BYTES);
        handle.read(bytes, offset);
        long actual = bytes.getLong(0);
        journal.check(
            actual == value,
            "%s read %d instead of %d under a lock".formatted(handle.label(), actual, value));
        handle.write(bytes.clear().putLong(0, value + 1), offset);
      }
    }
  }

  /** One client's open file. */
  private interface Handle extends Closeable {
    String label();

    /** Locks the whole file exclusively. Returns false if another client holds a lock. */
    boolean lock(boolean wait) throws IOException;

    void unlock() throws IOException;

    void read(ByteBuffer bytes, int offset) throws IOException;

    void write(ByteBuffer bytes, int offset) throws IOException;
  }

  private static final class MountHandle implements Handle {
    private final String label;
    private final FileChannel file;
    private @Nullable FileLock held;

    MountHandle(MountClient mount) throws IOException {
      label = mount.label();
      file =
          FileChannel.open(
              mount.local(World.SCRATCH), StandardOpenOption.READ, StandardOpenOption.WRITE);
    }

    @Override
    public String label() {
      return label;
    }

    @Override
    public boolean lock(boolean wait) throws IOException {
      held = wait ? file.lock() : file.tryLock();
      return held != null;
    }

    @Override
    public void unlock() throws IOException {
      if (held != null) {
        held.release();
      }
    }

    @Override
    public void read(ByteBuffer bytes, int offset) throws IOException {
      file.read(bytes, offset);
    }

    @Override
    public void write(ByteBuffer bytes, int offset) throws IOException {
      MountClient.writeFully(file.position(offset), bytes);
    }

    @Override
    public void close() throws IOException {
      file.close();
    }
  }

  private record JavaHandle(SandFile file) implements Handle {

    @Override
    public String label() {
      return "the Java client";
    }

    @Override
    public boolean lock(boolean wait) throws IOException {
      return wait ? file.lock(0, 0, false, LOCK_TIMEOUT) : file.tryLock(0, 0, false);
    }

    @Override
    public void unlock() throws IOException {
      file.unlock(0, 0);
    }

    @Override
    public void read(ByteBuffer bytes, int offset) throws IOException {
      file.read(bytes, offset);
    }

    @Override
    public void write(ByteBuffer bytes, int offset) throws IOException {
      file.write(bytes, offset);
    }

    @Override
    public void close() throws IOException {
      file.close();
    }
  }
}
