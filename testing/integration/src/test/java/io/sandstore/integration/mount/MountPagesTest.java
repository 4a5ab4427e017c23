package io.sandstore.integration.mount;

import static java.lang.foreign.ValueLayout.JAVA_BYTE;
import static java.nio.file.StandardOpenOption.APPEND;
import static java.nio.file.StandardOpenOption.READ;
import static java.nio.file.StandardOpenOption.WRITE;
import static org.assertj.core.api.Assertions.assertThat;

import io.sandstore.integration.TestCluster;
import java.io.IOException;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.channels.FileChannel.MapMode;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** The kernel's pages and sizes of files that change while they are mapped or followed. */
@Tag("slow")
@Timeout(value = 180, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
class MountPagesTest {

  private static final int RECORDS = Integer.getInteger("follow.records", 40);
  private static final int RECORD_BYTES = 1000;
  private static final int FOLLOWERS = 6;

  @TempDir static Path directory;
  private static MountedCluster mounted;
  private static Path here;
  private static Path there;

  @BeforeAll
  @Timeout(value = 180, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
  static void start() throws Exception {
    MountedCluster.assumeMountsAreAllowed(directory);
    mounted = new MountedCluster(directory);
    here = mounted.mount("here");
    there = mounted.mount("there", "--cache");
  }

  @AfterAll
  @Timeout(value = 180, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
  static void stop() throws Exception {
    if (mounted != null) {
      mounted.close();
    }
  }

  @ParameterizedTest
  @ValueSource(strings = {"read", "fstat", "open"})
  void writableMappingsOnTwoMountsLoseNoIncrement(String call) throws IOException {
    Files.write(here.resolve(call), new byte[8192]);
    List<Path> paths = List.of(here.resolve(call), there.resolve(call));
    try (Arena arena = Arena.ofConfined();
        FileChannel first = FileChannel.open(paths.get(0), READ, WRITE);
        FileChannel second = FileChannel.open(paths.get(1), READ, WRITE)) {
      List<FileChannel> files = List.of(first, second);
      List<MemorySegment> maps =
          List.of(
              first.map(MapMode.READ_WRITE, 0, 8192, arena),
              second.map(MapMode.READ_WRITE, 0, 8192, arena));
      for (byte count = 0; count < 8; count++) {
        int side = count % 2;
        switch (call) {
          case "read" -> files.get(side).read(ByteBuffer.allocate(1), 0);
          case "fstat" -> files.get(side).size();
          default -> FileChannel.open(paths.get(side)).close();
        }
        assertThat(maps.get(side).get(JAVA_BYTE, 5000)).isEqualTo(count);
        maps.get(side).set(JAVA_BYTE, 5000, (byte) (count + 1));
        maps.get(side).force();
        Files.setLastModifiedTime(paths.get(side), FileTime.fromMillis(0));
        maps.get(side).load(); // The new time has made the kernel drop the pages.
      }
    }
  }

  @ParameterizedTest
  @ValueSource(ints = {100, 5000, 9000})
  void firstAndSecondOpenShowAnotherMountsChangeThatKeepsTheTime(int size) throws IOException {
    Path path = here.resolve("unread" + size);
    Path changed = there.resolve(path.getFileName());
    Files.setLastModifiedTime(Files.write(changed, new byte[5000]), FileTime.fromMillis(0));
    assertThat(path).hasSize(5000);
    for (int open = 0; open < 2; open++) {
      byte[] content = TestCluster.content(open, size);
      Files.setLastModifiedTime(Files.write(changed, content), FileTime.fromMillis(0));
      assertThat(path).hasBinaryContent(content);
    }
  }

  @Test
  void mappingReachesAnotherMountsAppendAfterARead() throws IOException {
    Path path = Files.write(here.resolve("grown"), new byte[8192]);
    try (Arena arena = Arena.ofConfined();
        FileChannel file = FileChannel.open(path, READ, WRITE)) {
      MemorySegment map = file.map(MapMode.READ_WRITE, 0, 8192, arena);
      file.truncate(4096);
      Files.write(there.resolve("grown"), new byte[] {7}, APPEND);
      file.read(ByteBuffer.allocate(1), 0);
      assertThat(map.get(JAVA_BYTE, 4096)).isEqualTo((byte) 7);
    }
  }

  @ParameterizedTest
  @ValueSource(strings = {"remote writer", "local writer", "reopening"})
  @Tag("long")
  @Tag("mount")
  void concurrentFollowersReadEverySyncedByte(String mode) throws Exception {
    byte[] content = TestCluster.content(1, RECORDS * RECORD_BYTES);
    Path path = Files.createFile(here.resolve(mode));
    Path written = mode.equals("local writer") ? path : there.resolve(mode);
    AtomicInteger synced = new AtomicInteger();
    Queue<String> wrong = new ConcurrentLinkedQueue<>();
    Concurrently.run(
        1 + FOLLOWERS,
        index -> {
          if (index == 0) {
            append(written, content, synced);
            return;
          }
          while (synced.get() < content.length) {
            try (FileChannel file = FileChannel.open(path)) {
              do {
                checkTail(file, content, synced.get(), wrong);
              } while (!mode.equals("reopening") && synced.get() < content.length);
            }
          }
        });
    assertThat(wrong).isEmpty();
    assertThat(path).hasBinaryContent(content);
  }

  private static void append(Path path, byte[] content, AtomicInteger synced) throws IOException {
    try (FileChannel file = FileChannel.open(path, APPEND)) {
      while (synced.get() < content.length) {
        int count = file.write(ByteBuffer.wrap(content, synced.get(), RECORD_BYTES));
        file.force(false);
        synced.addAndGet(count);
      }
    }
  }

  private static void checkTail(FileChannel file, byte[] content, int synced, Queue<String> wrong)
      throws IOException {
    int start = Math.max(0, synced - RECORD_BYTES);
    ByteBuffer tail = ByteBuffer.allocate(8 * RECORD_BYTES);
    int count = Math.max(0, file.read(tail, start));
    if (start + count < synced) {
      wrong.add("a read ended at %d of %d".formatted(start + count, synced));
    } else if (!tail.flip().equals(ByteBuffer.wrap(content, start, count))) {
      wrong.add("wrong bytes between %d and %d".formatted(start, start + count));
    }
  }

  @Test
  void mountAnswersWithFourFollowedLogsPerRequestBuffer() throws Exception {
    FollowedLogs.run(here.resolve("logs"), 4 * 32, 4, APPEND);
  }

  @Test
  void readerFollowsAFileThatAnotherMountRewritesWithOtherSizes() throws Exception {
    Path path = Files.createFile(there.resolve("rewritten"));
    try (FileChannel file = FileChannel.open(here.resolve("rewritten"))) {
      for (int size : List.of(9000, 100, 5000, 5000, 1, 4097, 4096, 9000)) {
        byte[] content = TestCluster.content(size + Files.size(path), size);
        Files.write(path, content);
        for (int again = 0; again < 2; again++) {
          ByteBuffer found = ByteBuffer.allocate(10_000);
          file.read(found, 0);
          assertThat(found.flip()).isEqualTo(ByteBuffer.wrap(content));
        }
      }
    }
  }
}
