package io.sandstore.integration.mount;

import static io.sandstore.integration.mount.SystemCalls.call;
import static java.lang.foreign.ValueLayout.ADDRESS;
import static java.lang.foreign.ValueLayout.JAVA_BYTE;
import static java.lang.foreign.ValueLayout.JAVA_INT;
import static java.lang.foreign.ValueLayout.JAVA_LONG;
import static java.nio.file.StandardOpenOption.APPEND;
import static java.nio.file.StandardOpenOption.CREATE;
import static java.nio.file.StandardOpenOption.DSYNC;
import static java.nio.file.StandardOpenOption.READ;
import static java.nio.file.StandardOpenOption.WRITE;
import static org.assertj.core.api.Assertions.assertThat;

import io.sandstore.integration.TestCluster;
import java.io.IOException;
import java.lang.foreign.Arena;
import java.lang.foreign.MemoryLayout;
import java.lang.foreign.MemorySegment;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.channels.FileChannel.MapMode;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Iterator;
import java.util.List;
import java.util.concurrent.CyclicBarrier;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Loads each of a mount's pools (decision 31) with at least four times its size. */
@Tag("long")
@Tag("mount")
@Timeout(value = 300, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
class MountPoolsTest {

  private static final int REQUEST_BUFFERS = 32;
  private static final int HANDOVER_RECORDS = 512;
  private static final int READ_AHEAD_COPIES = 64;
  private static final int LOCK_POLLS = 64;
  private static final int DIRECTORY_CURSORS = 1024;
  private static final int PAGE = 4096;
  private static final int LOCK_EX = 2;

  @TempDir static Path directory;
  private static MountedCluster mounted;
  private static Path mount;

  @BeforeAll
  @Timeout(value = 180, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
  static void start() throws Exception {
    MountedCluster.assumeMountsAreAllowed(directory);
    mounted = new MountedCluster(directory);
    mount = mounted.mount("mount");
  }

  @AfterAll
  @Timeout(value = 180, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
  static void stop() throws Exception {
    if (mounted != null) {
      mounted.close();
    }
  }

  @Test
  void followedLogsCompleteBeyondTheHandoverRecords() throws Exception {
    FollowedLogs.run(mount.resolve("records"), 4 * HANDOVER_RECORDS, 3, APPEND);
  }

  @ParameterizedTest
  @ValueSource(strings = {"cache", "writeback"})
  void followedLogsCompleteBeyondTheRequestBuffers(String option) throws Exception {
    Path other = mounted.mount(option, "--" + option);
    FollowedLogs.run(other.resolve(option + "-append"), 4 * REQUEST_BUFFERS, 4, APPEND);
    FollowedLogs.run(other.resolve(option + "-write"), 4 * REQUEST_BUFFERS, 4, WRITE);
    MountedCluster.unmount(other);
  }

  @Test
  void followedAppendsHappenOnceWhenTheProcessIsKilled() throws Exception {
    Path logs = mount.resolve("killed");
    Concurrently.run(
        2,
        index -> {
          if (index == 0) {
            FollowedLogs.run(logs, 4 * REQUEST_BUFFERS, 12, APPEND, DSYNC);
          } else {
            TestCluster.await(() -> logs.resolve("log0").toFile().length() > 50_000);
            mounted.server(mount).destroyForcibly();
          }
        });
  }

  @Test
  void readsOfFilesWithDirtyMappingsCompleteBeyondTheRequestBuffers() throws Exception {
    CyclicBarrier dirty = new CyclicBarrier(4 * REQUEST_BUFFERS);
    Concurrently.run(
        dirty.getParties(),
        index -> {
          Path path = Files.write(mount.resolve("mapped" + index), new byte[] {9});
          try (Arena arena = Arena.ofConfined();
              FileChannel file = FileChannel.open(path, READ, WRITE)) {
            file.map(MapMode.READ_WRITE, PAGE, 8 * PAGE, arena).fill((byte) 1);
            dirty.await();
            ByteBuffer first = ByteBuffer.allocate(1);
            file.read(first, 0);
            assertThat(first.array()).containsExactly(9);
          }
          assertThat(Files.readAllBytes(path)).endsWith(1);
        });
  }

  /** Each read keeps one of the kernel's background slots, and the dirty page needs one too. */
  @Test
  @EnabledOnOs(architectures = "amd64")
  void asynchronousReadsOfAFileWithADirtyMappingComplete() throws IOException {
    long ioSetup = 206;
    long ioDestroy = 207;
    long ioGetEvents = 208;
    long ioSubmit = 209;
    int directIo = 040000;
    long reads = 256;
    Path path = Files.write(mount.resolve("asynchronous"), new byte[2 * PAGE]);
    int fd = (int) call("open", path.toString(), SystemCalls.O_RDWR | directIo, 0);
    try (Arena arena = Arena.ofConfined();
        FileChannel file = FileChannel.open(path, READ, WRITE)) {
      MemorySegment requests = arena.allocate(ADDRESS, reads);
      for (int i = 0; i < reads; i++) {
        MemorySegment iocb = arena.allocate(64, 8);
        iocb.set(JAVA_INT, 20, fd);
        iocb.set(ADDRESS, 24, arena.allocate(PAGE, PAGE));
        iocb.set(JAVA_LONG, 32, PAGE);
        requests.setAtIndex(ADDRESS, i, iocb);
      }
      MemorySegment created = arena.allocate(JAVA_LONG);
      assertThat(call("syscall", ioSetup, reads, created)).isZero();
      long context = created.get(JAVA_LONG, 0);
      file.map(MapMode.READ_WRITE, PAGE, PAGE, arena).set(JAVA_BYTE, 0, (byte) 1);

      assertThat(call("syscall", ioSubmit, context, reads, requests)).isEqualTo(reads);
      MemorySegment events = arena.allocate(32 * reads, 8);
      assertThat(call("syscall", ioGetEvents, context, reads, reads, events, 0L)).isEqualTo(reads);
      assertThat(events.elements(MemoryLayout.sequenceLayout(4, JAVA_LONG)))
          .allMatch(event -> event.get(JAVA_LONG, 16) == PAGE);
      call("syscall", ioDestroy, context);
    } finally {
      call("close", fd);
    }
  }

  /** Every stream stops in the middle, with its buffers, until all have come that far. */
  @Test
  void streamsCompleteBeyondTheWriteAndReadAheadBuffers() throws Exception {
    int part = 128 << 10;
    byte[] content = TestCluster.content(1, 4 * part);
    CyclicBarrier step = new CyclicBarrier(4 * READ_AHEAD_COPIES);
    Concurrently.run(
        step.getParties(),
        index -> {
          try (FileChannel file =
              FileChannel.open(mount.resolve("s" + index), CREATE, READ, WRITE)) {
            file.write(ByteBuffer.wrap(content));
            step.await();
            for (int at = 0; at < content.length; at += part) {
              ByteBuffer found = ByteBuffer.allocate(part);
              file.read(found, at);
              assertThat(found.flip()).isEqualTo(ByteBuffer.wrap(content, at, part));
              step.await();
            }
          }
        });
  }

  @Test
  void lockWaitersBeyondThePollsAllGetTheLock() throws Exception {
    String path = Files.createFile(mount.resolve("lock")).toString();
    AtomicInteger holders = new AtomicInteger();
    Concurrently.run(
        4 * LOCK_POLLS,
        _ -> {
          int fd = (int) call("open", path, SystemCalls.O_WRONLY | SystemCalls.O_APPEND, 0);
          try {
            assertThat(call("flock", fd, LOCK_EX)).isZero();
            assertThat(holders.incrementAndGet()).isEqualTo(1);
            call("write", fd, "x", 1L);
            holders.decrementAndGet();
          } finally {
            call("close", fd);
          }
        });
    assertThat(Path.of(path)).hasSize(4 * LOCK_POLLS);
  }

  @Test
  @SuppressWarnings("StreamResourceLeak") // They are closed together.
  void listingsCompleteBeyondTheDirectoryCursors() throws IOException {
    Path listed = Files.createDirectory(mount.resolve("listed"));
    Path entry = Files.createFile(listed.resolve("entry"));
    List<DirectoryStream<Path>> streams = new ArrayList<>();
    try {
      while (streams.size() < 4 * DIRECTORY_CURSORS) {
        streams.add(Files.newDirectoryStream(listed));
        Iterator<Path> entries = streams.getLast().iterator();
        assertThat(entries).toIterable().containsExactly(entry);
      }
    } finally {
      for (DirectoryStream<Path> stream : streams) {
        stream.close();
      }
    }
  }
}
