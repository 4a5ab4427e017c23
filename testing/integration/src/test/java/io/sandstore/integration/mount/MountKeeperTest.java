package io.sandstore.integration.mount;

import static io.sandstore.integration.mount.MountedCluster.unmount;
import static io.sandstore.integration.mount.SystemCalls.call;
import static java.nio.file.StandardCopyOption.COPY_ATTRIBUTES;
import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.sandstore.devcluster.internal.JvmOptions;
import io.sandstore.testkit.FileExerciser;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.BooleanSupplier;
import java.util.function.IntSupplier;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** The process that serves a mount is killed, and programs go on. */
@Timeout(value = 120, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
@Tag("long")
@Tag("mount")
class MountKeeperTest {

  private static final int O_DSYNC = 010000;
  private static final int LOCK_EX = 2;
  private static final int EACCES = 13;

  @TempDir static Path directory;
  private static MountedCluster mounted;
  private static Path first;
  private static Path second;

  @BeforeAll
  @Timeout(value = 180, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
  static void start() throws Exception {
    MountedCluster.assumeMountsAreAllowed(directory);
    mounted = new MountedCluster(directory);
    first = mounted.mount("first");
    second = mounted.mount("second");
  }

  @AfterAll
  @Timeout(value = 180, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
  static void stop() throws Exception {
    try (AutoCloseable all = mounted) {
      // Whatever a test did.
    }
  }

  /** Kills the process that serves, and waits until the next one has done something. */
  private static void replaceServer() throws Exception {
    ProcessHandle server = mounted.server(first);
    server.destroyForcibly();
    server.onExit().join();
    assertThat(Files.exists(first.resolve("nothing"))).isFalse();
  }

  private static int open(Path path, int flags) {
    long fd = call("open", path.toString(), flags, 0600);
    assertThat(fd).as("open %s", path).isNotNegative();
    return (int) fd;
  }

  private static long write(int fd, String text) {
    try (Arena arena = Arena.ofConfined()) {
      MemorySegment bytes = arena.allocateFrom(text);
      return call("write", fd, bytes, bytes.byteSize() - 1);
    }
  }

  private interface Step {
    void run(int i) throws Exception;
  }

  /** Waits until something got on, or will not any more: what comes now is in the middle of it. */
  private static void awaitMore(IntSupplier done, int more, BooleanSupplier isOver)
      throws InterruptedException {
    int goal = done.getAsInt() + more;
    while (done.getAsInt() < goal && !isOver.getAsBoolean()) {
      Thread.sleep(1);
    }
  }

  private static int count(Path directory) {
    try (var names = Files.list(directory)) {
      return (int) names.count();
    } catch (IOException | UncheckedIOException e) {
      return 0; // it is gone
    }
  }

  /** Does something again and again until it is told to end. */
  private static FutureTask<Integer> repeat(AtomicInteger goal, Step step) {
    FutureTask<Integer> task =
        new FutureTask<>(
            () -> {
              int i = 0;
              while (i < goal.get()) {
                step.run(i++);
              }
              return i;
            });
    Thread.ofPlatform().start(task);
    return task;
  }

  @Test
  void pagesOfAClosedFileFromBeforeATakeoverAreDropped() throws Exception {
    Path path = second.resolve("cached");
    Files.setLastModifiedTime(Files.writeString(path, "old"), FileTime.fromMillis(0));
    assertThat(first.resolve("cached")).hasContent("old");
    replaceServer();
    Files.setLastModifiedTime(Files.writeString(path, "new"), FileTime.fromMillis(0));

    assertThat(first.resolve("cached")).hasContent("new");
  }

  @Test
  void programsGoOnAndWhatTheyDoIsDoneOnce() throws Exception {
    Path names = Files.createDirectory(first.resolve("names"));
    int log = open(first.resolve("log"), 01 | SystemCalls.O_CREAT | SystemCalls.O_APPEND | O_DSYNC);
    int unnamed = open(first.resolve("gone"), SystemCalls.O_RDWR | SystemCalls.O_CREAT);
    assertThat(write(unnamed, "unnamed")).isEqualTo(7);
    assertThat(call("fsync", unnamed)).isZero();
    Files.delete(first.resolve("gone"));
    int lock = open(first.resolve("lock"), SystemCalls.O_RDWR | SystemCalls.O_CREAT);
    assertThat(call("flock", lock, LOCK_EX)).isZero();

    AtomicInteger goal = new AtomicInteger(Integer.MAX_VALUE);
    AtomicInteger steps = new AtomicInteger();
    List<FutureTask<Integer>> programs = new ArrayList<>();
    for (int n = 0; n < 4; n++) {
      Path mine = names.resolve("program" + n);
      programs.add(
          repeat(
              goal,
              i -> { // each of these would fail if it, or the one before, was done twice or never
                Files.createDirectory(mine);
                Files.move(mine, names.resolve(mine.getFileName() + "." + i));
                Files.createFile(mine);
                Files.delete(mine);
                steps.incrementAndGet();
              }));
    }
    programs.add(
        repeat(
            goal,
            i -> assertThat(write(log, "line %06d\n".formatted(i))).as("line").isEqualTo(12)));
    for (int kill = 0; kill < 3; kill++) {
      awaitMore(steps::get, 10, () -> programs.stream().anyMatch(FutureTask::isDone));
      replaceServer();
      Path theirs = second.resolve("lock");
      int other = open(theirs, SystemCalls.O_RDWR);
      assertThat(call("flock", other, LOCK_EX | 4)).as("kill %d", kill).isNegative();
      call("close", other);
    }
    goal.set(0);
    for (int n = 0; n < 4; n++) {
      int done = programs.get(n).get();
      String prefix = "program" + n + ".";
      try (var made = Files.list(second.resolve("names"))) {
        assertThat(made.filter(path -> path.getFileName().toString().startsWith(prefix)).count())
            .isEqualTo(done);
      }
    }
    List<String> lines =
        IntStream.range(0, programs.get(4).get()).mapToObj("line %06d"::formatted).toList();
    assertThat(call("close", log)).isZero();
    assertThat(Files.readAllLines(second.resolve("log"))).isEqualTo(lines);
    try (Arena arena = Arena.ofConfined()) {
      assertThat(call("pread", unnamed, arena.allocate(10), 10L, 0L)).isEqualTo(7);
    }
    call("close", unnamed);
    call("close", lock);
    int other = open(second.resolve("lock"), SystemCalls.O_RDWR);
    assertThat(call("flock", other, LOCK_EX | 4)).isZero();
    call("close", other);
  }

  @Test
  void aTreeIsRemovedWhileItsServerIsReplaced() throws Exception {
    Path tree = Files.createDirectory(first.resolve("tree"));
    for (int i = 0; i < 2000; i++) {
      call(
          "mknod", tree.resolve("a name as long as others %04d".formatted(i)).toString(), 0600, 0L);
    }
    Process removes = new ProcessBuilder("rm", "-r", tree.toString()).inheritIO().start();
    for (int kill = 0; kill < 3; kill++) {
      awaitMore(() -> -count(tree), 50, () -> !removes.isAlive());
      replaceServer();
    }
    assertThat(removes.waitFor()).isZero();
    assertThat(second.resolve("tree")).doesNotExist();
  }

  @Test
  void bytesThatAKilledProcessHadAreThereOrAnErrorOfTheNextFsync() throws Exception {
    boolean told = false;
    for (int i = 0; i < 5 && !told; i++) {
      Path path = first.resolve("bytes" + i);
      int fd = open(path, SystemCalls.O_RDWR | SystemCalls.O_CREAT);
      assertThat(write(fd, "stored")).isEqualTo(6);
      assertThat(call("fsync", fd)).isZero();
      assertThat(write(fd, " and taken")).isEqualTo(10);
      replaceServer();
      long result = call("fsync", fd);
      told = result == -SystemCalls.EIO;
      assertThat(Files.readString(second.resolve("bytes" + i)))
          .isEqualTo(result == 0 ? "stored and taken" : "stored");
      assertThat(call("fsync", fd)).isEqualTo(result);
      assertThat(call("close", fd)).isEqualTo(result);
      fd = open(path, SystemCalls.O_RDWR);
      assertThat(call("lseek", fd, 0L, 2)).isEqualTo(result == 0 ? 16 : 6);
      assertThat(write(fd, " once more")).isEqualTo(10);
      assertThat(call("close", fd)).isZero();
      assertThat(Files.readString(second.resolve("bytes" + i))).endsWith(" once more");
    }
    assertThat(told).as("a process was killed with bytes that it had not stored").isTrue();
  }

  @Test
  @Timeout(value = 1, unit = TimeUnit.DAYS, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
  void bytesAreWhatWasWrittenOrSaidToBeLost() throws Exception {
    long pause = Long.getLong("exercise.pause", 500);
    AtomicInteger goal = new AtomicInteger(Integer.MAX_VALUE);
    FutureTask<Integer> servers =
        repeat(
            goal,
            i -> {
              Thread.sleep(pause);
              replaceServer();
            });
    FutureTask<Integer> nodes =
        repeat(
            goal,
            i -> {
              String node = mounted.nodes.nodes.names().get(i % 3);
              mounted.nodes.nodes.kill(node);
              Thread.sleep(pause);
              mounted.nodes.nodes.start(node);
              mounted.nodes.awaitAll();
            });
    try (ExercisedFile file = new ExercisedFile(first.resolve("exercised"))) {
      FileExerciser exerciser = new FileExerciser(file, Long.getLong("exercise.seed", 12), true);
      String done = file.exercise(exerciser);
      goal.set(0);
      System.out.printf(
          "%s; its server was killed %d times, a node %d times; %d times bytes were lost, and told%n",
          done, servers.get(), nodes.get(), exerciser.losses());
    } finally {
      goal.set(0);
      nodes.get(); // the next test wants all three
    }
  }

  /** Runs this program as somebody who may not mount, but may read this program. */
  private static String asUser(Path path, int code, String... command) throws Exception {
    List<String> words =
        new ArrayList<>(List.of("setpriv", "--reuid=65534", "--regid=65534", "--clear-groups"));
    words.addAll(List.of("--inh-caps=+dac_read_search", "--ambient-caps=+dac_read_search"));
    words.addAll(List.of("env", "PATH=" + path));
    words.addAll(List.of(command));
    Process process = new ProcessBuilder(words).redirectErrorStream(true).start();
    process.getOutputStream().close();
    String said = new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
    assertThat(process.waitFor()).as(said).isEqualTo(code);
    return said;
  }

  private static String[] program(String... words) {
    List<String> all =
        JvmOptions.command(JvmOptions.of("jvm_short_lived"), System.getProperty("java.class.path"));
    all.addAll(List.of(words));
    return all.toArray(String[]::new);
  }

  @Test
  void aUserMountsWithTheHelpOfTheSystem() throws Exception {
    Path programs = Path.of("/usr/bin");
    assumeTrue(Files.exists(programs.resolve("fusermount3")), "there is no fusermount3");
    assumeTrue(Files.exists(programs.resolve("setpriv")), "there is no setpriv");
    int device = (int) Files.getAttribute(Path.of("/dev/fuse"), "unix:mode");
    assumeTrue((device & 6) == 6, "only root may open /dev/fuse");
    call("chmod", directory.toString(), 0755);
    Path at = Files.createDirectories(directory.resolve("user/mount"));
    Path few = Files.createDirectory(directory.resolve("programs"));
    for (String name : List.of("sh", "date", "rm", "sleep")) {
      Files.copy(programs.resolve(name).toRealPath(), few.resolve(name), COPY_ATTRIBUTES);
    }
    Path own = Files.createDirectory(first.resolve("own"));
    for (Path path : List.of(at, at.getParent(), own)) {
      call("chown", path.toString(), 65534, 65534);
    }
    String log = at.resolveSibling("log").toString();
    String seeds = mounted.nodes.nodes.seeds();
    String certs = mounted.nodes.certificates;
    String[] mount =
        program("mount", at.toString(), "--target", seeds, "--certs", certs, "--log", log);
    assertThat(asUser(few, 69, mount)).contains("install fuse3");
    String said = asUser(programs, 0, mount);
    try {
      asUser(programs, 0, "sh", "-c", "echo mine > %s/own/file".formatted(at));
      assertThat(own.resolve("file")).hasContent("mine");
      assertThat(Files.getAttribute(own.resolve("file"), "unix:uid")).isEqualTo(65534);
      asUser(programs, 2, "sh", "-c", "echo theirs > %s/file".formatted(at));
      assertThat(call("access", at.toString(), 0)).as("root, unasked").isEqualTo(-EACCES);
      long keeper = Long.parseLong(said.replaceAll("(?s).* process (\\d+),.*", "$1"));
      ProcessHandle.of(keeper).orElseThrow().children().forEach(ProcessHandle::destroyForcibly);
      assertThat(asUser(programs, 0, "cat", at + "/own/file")).isEqualTo("mine\n");
      asUser(programs, 0, program("umount", at.toString()));
      assertThat(at).isEmptyDirectory();
    } finally {
      call("umount2", at.toString(), 3);
    }
  }

  @Test
  void whoIsToldToEndUnmounts() throws IOException, InterruptedException {
    Path third = mounted.mount("told");
    ProcessHandle keeper = mounted.keeper(third);
    mounted.server(third).destroy();
    keeper.onExit().join();
    assertThat(third).isEmptyDirectory();
    third = mounted.mount("told");
    keeper = mounted.keeper(third);
    unmount(third);
    keeper.onExit().join();
  }
}
