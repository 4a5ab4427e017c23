package io.sandstore.integration.mount;

import static io.sandstore.integration.mount.SystemCalls.call;
import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.sandstore.integration.ShortTempDir;
import io.sandstore.integration.TestCluster;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.net.StandardProtocolFamily;
import java.net.UnixDomainSocketAddress;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.channels.ServerSocketChannel;
import java.nio.channels.SocketChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.FileTime;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.concurrent.Callable;
import java.util.concurrent.FutureTask;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** The mount's caches with a real kernel: what they show, and which requests they save. */
@Tag("slow")
@Timeout(value = 180, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
class MountCacheTest {

  private static final int USER = 4711;
  private static final int EACCES = 13;
  private static final int SIGCONT = 18;
  private static final int SIGSTOP = 19;

  @TempDir(factory = ShortTempDir.class)
  static Path directory;

  private static MountedCluster mounted;
  private static Path shared;
  private static Path cached;
  private static Path own;
  private static Path writeBack;
  private static int tests;

  /** The test's directory through {@link #own} and through {@link #shared}. */
  private Path here;

  private Path there;

  @BeforeAll
  @Timeout(value = 180, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
  static void start() throws Exception {
    MountedCluster.assumeMountsAreAllowed(directory);
    call("chmod", directory.toString(), 0755);
    mounted =
        new MountedCluster(
            directory, new TestCluster(directory.resolve("cluster"), Map.of(), true));
    shared = mounted.mount("shared", "--allow-other");
    cached = mounted.mount("cached", "--allow-other", "--cache");
    own = mounted.mount("own");
    writeBack = mounted.mount("writeback", "--allow-other", "--writeback");
  }

  @AfterAll
  @Timeout(value = 180, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
  static void stop() throws Exception {
    if (mounted != null) {
      mounted.close();
    }
  }

  @BeforeEach
  void newDirectory() throws IOException {
    here = Files.createDirectory(own.resolve("test" + tests++));
    there = shared.resolve(here.getFileName());
  }

  private static String shell(Path in, String script) throws Exception {
    Process process =
        new ProcessBuilder("sh", "-ec", script)
            .directory(in.toFile())
            .redirectErrorStream(true)
            .start();
    String output = new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
    assertThat(process.waitFor()).as(output).isZero();
    return output.strip();
  }

  private static <T> T asUser(Callable<T> action) throws Exception {
    call("setfsgid", USER);
    call("setfsuid", USER);
    try {
      return action.call();
    } finally {
      call("setfsuid", 0);
      call("setfsgid", 0);
    }
  }

  // --- Coherence ---

  /** Unlike mv, this looks nothing up before it calls rename. */
  private void rename(String from, String to) throws IOException {
    Files.move(here.resolve(from), here.resolve(to), StandardCopyOption.ATOMIC_MOVE);
  }

  @ParameterizedTest
  @ValueSource(strings = {"c/x", "a/x", "b/z", "c/empty"})
  void movedDirectoryCanBeRenamed(String target) throws Exception {
    shell(here, "mkdir -p x/sub a/empty b c; echo data >x/sub/f");
    rename("x", "a/x");
    shell(there, "mv a/x b; mv a/empty c");
    rename("b/x", target);
    assertThat(shell(there, "find . -type f")).isEqualTo("./" + target + "/sub/f");
  }

  @Test
  void movedDirectoriesCanBeLookedUpAtOnce() throws Exception {
    shell(here, "mkdir a b; cd a; mkdir $(seq 256)");
    shell(there, "mv a/* b");
    assertThat(shell(here, "for i in $(seq 256); do ls -d b/$i & done | wc -l")).isEqualTo("256");
  }

  /** Each lookup locks the directory from which the others' old entries must be dropped. */
  @Test
  void directoriesThatMovedInOppositeDirectionsCanBeLookedUpAtOnce() throws Exception {
    shell(here, "mkdir a b $(seq -f a/x%g 128) $(seq -f b/y%g 128)");
    shell(there, "mv a/x* b; mv b/y* a");
    String script = "for i in $(seq 128); do ls -d b/x$i & ls -d a/y$i & done | wc -l";
    assertThat(shell(here, script)).isEqualTo("256");
  }

  @Test
  void movedDirectoryCanBeLookedUpWhileItsOldParentIsBusy() throws Exception {
    shell(here, "mkdir a b; cd a; mkdir $(seq 20)");
    shell(there, "mv a/* b");
    String script = "touch $(seq -f a/f%g 300) & ls -d $(seq -f b/%g 20) | wc -l; wait";
    assertThat(shell(here, script)).isEqualTo("20");
  }

  /** The creation locks the old parent until the paused mount's lease has expired. */
  @ParameterizedTest
  @ValueSource(ints = {1, 256})
  void lookupsOfMovedDirectoriesWaitForTheLockOfTheOldParent(int count) throws Exception {
    shell(here, "mkdir a b; cd a; mkdir $(seq %d)".formatted(count));
    shell(there, "mv a/* b; ls a");
    String script =
        """
        kill -STOP %d; (sleep 1.5; kill -CONT %<d) &
        touch a/f & sleep 0.2
        for i in $(seq %d); do ls -d b/$i & ls -d b/$i & done | wc -l; wait"""
            .formatted(mounted.server(shared).pid(), count);
    assertThat(shell(here, script)).isEqualTo("" + 2 * count);
  }

  @Test
  void movedDirectoryStaysTheWorkingDirectory() throws Exception {
    String script =
        "mkdir -p a/x b; cd a/x; mv %s/a/x %<s/b; touch %s/b/x/f; ls; /bin/pwd -P"
            .formatted(there, here);
    assertThat(shell(here, script)).isEqualTo("f\n" + here.resolve("b/x").toRealPath());
  }

  @Tag("mount")
  @ParameterizedTest
  @ValueSource(strings = {"two users", "root on a private mount", "write-back", "write-back alone"})
  void randomCallsThroughTwoMountsMatchALocalDirectory(String mode) throws Exception {
    boolean withUser = !mode.startsWith("root");
    MountOracle.assumeComparable(Files.createTempDirectory(directory, "probe"));
    long from = Long.getLong("oracle.from", 100L * mode.length());
    for (long seed = from; seed < from + Integer.getInteger("oracle.seeds", 2); seed++) {
      Path name = here.getFileName().resolve("seed" + seed);
      Files.createDirectory((mode.startsWith("write-back") ? writeBack : own).resolve(name));
      List<Path> roots =
          switch (mode) {
            case "two users" -> List.of(shared, cached);
            case "write-back" -> List.of(writeBack, writeBack, writeBack, shared);
            case "write-back alone" -> List.of(writeBack);
            default -> List.of(shared, own);
          };
      List<Path> mounts = roots.stream().map(root -> root.resolve(name)).toList();
      Path local = Files.createTempDirectory(directory, "local");
      try (MountOracle oracle = new MountOracle(mounts, withUser, local, seed)) {
        oracle.run(Integer.getInteger("oracle.steps", 400));
      }
    }
  }

  @Test
  void openFileShowsAnotherMountsChangeThatKeepsSizeAndTime() throws Exception {
    Path written = Files.write(there.resolve("file"), new byte[] {0});
    try (FileChannel reader = FileChannel.open(here.resolve("file"))) {
      for (byte i = 1; i < 20; i++) {
        Files.write(written, new byte[] {i}, StandardOpenOption.WRITE);
        Files.setLastModifiedTime(written, FileTime.fromMillis(0));
        for (int again = 0; again < 3; again++) {
          ByteBuffer read = ByteBuffer.allocate(2);
          assertThat(reader.read(read, 0)).isEqualTo(1);
          assertThat(read.get(0)).isEqualTo(i);
        }
      }
    }
  }

  @Test
  void readerOfAFileThatAnotherMountAppendsToSeesEveryByte() throws Exception {
    Path log = Files.createFile(there.resolve("log"));
    try (FileChannel reader = FileChannel.open(here.resolve("log"))) {
      FutureTask<String> writer =
          new FutureTask<>(() -> shell(there, "for i in $(seq 200); do printf x >>log; done"));
      Thread.ofPlatform().start(writer);
      ByteBuffer all = ByteBuffer.allocate(300);
      while (!writer.isDone()) {
        reader.read(all);
      }
      writer.get();
      reader.read(all);
      assertThat(new String(all.array(), 0, all.position(), StandardCharsets.UTF_8))
          .isEqualTo(Files.readString(log))
          .hasSize(200);
    }
  }

  @Test
  void endOfAFileIsRightAfterAnotherMountCutsOffALocalWrite() throws Exception {
    Path path = Files.write(here.resolve("file"), new byte[100]);
    int reader = (int) call("open", path.toString(), SystemCalls.O_RDONLY, 0);
    try (FileChannel writer = FileChannel.open(path, StandardOpenOption.WRITE)) {
      writer.write(ByteBuffer.allocate(100), 100);
      writer.force(false);
      call("truncate", there.resolve("file").toString(), 100L);
      assertThat(call("lseek", reader, 0L, 2)).isEqualTo(100);
    } finally {
      call("close", reader);
    }
  }

  @Test
  void directoryThatAnotherMountMovedIsGoneAtOnce() throws Exception {
    Files.createDirectories(there.resolve("0/sub"));
    for (int i = 0; i < 3; i++) {
      assertThat(here.resolve(i + "/sub")).isDirectory();
      Files.move(there.resolve("" + i), there.resolve("" + (i + 1)));
      assertThat(here.resolve(i + "/sub")).doesNotExist();
    }
  }

  @Test
  void pausedMountDelaysAWriterAndThenShowsItsChange() throws Exception {
    Files.writeString(there.resolve("file"), "old");
    try (FileChannel reader = FileChannel.open(here.resolve("file"))) {
      reader.read(ByteBuffer.allocate(3), 0);
      int server = (int) mounted.server(own).pid();
      call("kill", server, SIGSTOP);
      try {
        Files.writeString(there.resolve("file"), "new");
      } finally {
        call("kill", server, SIGCONT);
      }
      ByteBuffer read = ByteBuffer.allocate(3);
      reader.read(read, 0);
      assertThat(read.array()).asString().isEqualTo("new");
    }
  }

  // --- Permissions ---

  @Test
  void anotherUserCannotFollowCachedNamesIntoAPrivateDirectory() throws Exception {
    for (Path mount : List.of(shared, cached)) {
      Path home = mount.resolve(here.getFileName()).resolve(mount.getFileName());
      Path notes = Files.createDirectories(home.resolve("sub")).resolve("notes");
      Files.writeString(notes, "private");
      call("chmod", home.toString(), 0700);
      assertThat(notes).hasContent("private");
      assertThat(asUser(() -> call("open", notes.toString(), SystemCalls.O_RDONLY, 0)))
          .isEqualTo(-EACCES);
    }
  }

  @Test
  void anotherUserCannotConnectToAPrivateSocket() throws Exception {
    UnixDomainSocketAddress address = UnixDomainSocketAddress.of(there.resolve("s"));
    Callable<Boolean> connects =
        () -> {
          try (SocketChannel client = SocketChannel.open(address)) {
            return client.isConnected();
          } catch (IOException e) {
            return false;
          }
        };
    try (ServerSocketChannel _ =
        ServerSocketChannel.open(StandardProtocolFamily.UNIX).bind(address)) {
      call("chmod", address.getPath().toString(), 0666);
      assertThat(asUser(connects)).isTrue();
      call("chmod", address.getPath().toString(), 0600);
      assertThat(asUser(connects)).isFalse();
    }
  }

  // --- As on a local file system ---

  @Test
  void ofdLockEndsWithItsOpenFile() throws Exception {
    String path = Files.createFile(here.resolve("disk")).toString();
    int holder = (int) call("open", path, SystemCalls.O_RDWR, 0);
    int other = (int) call("open", path, SystemCalls.O_RDWR, 0);
    try (Arena arena = Arena.ofConfined()) {
      int setOfdLock = 37;
      MemorySegment wholeFile = arena.allocate(32, 8);
      wholeFile.set(ValueLayout.JAVA_SHORT, 0, (short) 1);
      assertThat(call("fcntl", holder, setOfdLock, wholeFile)).isZero();
      call("close", (int) call("dup", holder));
      assertThat(call("fcntl", other, setOfdLock, wholeFile)).isNegative();
      call("close", holder);
      TestCluster.await(() -> call("fcntl", other, setOfdLock, wholeFile) == 0);
    } finally {
      call("close", other);
    }
  }

  @Test
  void holesTakeNoBlocksAndInodesAreFree() throws Exception {
    try (RandomAccessFile file = new RandomAccessFile(here.resolve("sparse").toFile(), "rw")) {
      file.seek(8 << 20);
      file.write(new byte[1024]);
      file.setLength(16 << 20);
    }
    assertThat(shell(here, "stat -c %b sparse")).isEqualTo("2");
    assertThat(shell(there, "stat -c %b sparse")).isEqualTo("2");
    assertThat(Long.parseLong(shell(here, "stat -f -c %d ."))).isBetween(100_000L, 2_000_000L);
  }

  @Test
  void removedDirectoryIsEmptyForAProcessInIt() throws Exception {
    for (Path in : List.of(here, there)) {
      assertThat(
              shell(in, "mkdir gone; cd gone; rmdir ../gone; ls -A; stat -c %h .; ! touch x 2>&1"))
          .startsWith("0\n")
          .contains("No such file");
    }
  }

  @Test
  void readdirOffsetWorksOnANewDescriptor() throws Exception {
    shell(here, "touch a b c");
    int fd = (int) call("open", here.toString(), SystemCalls.O_RDONLY, 0);
    try (Arena arena = Arena.ofConfined()) {
      MemorySegment entries = arena.allocate(4096, 8);
      call("lseek", fd, 4L, 0);
      assertThat(call("getdents64", fd, entries, 4096L)).isEqualTo(24);
      assertThat(entries.getString(19)).isEqualTo("c");
    } finally {
      call("close", fd);
    }
  }

  // --- Requests ---

  /** Returns the number of queries, commands and block transfers that clients have sent. */
  private static long requests() throws IOException {
    return mounted.requests("");
  }

  /**
   * Returns the requests of the second script. On a busy machine a mount can miss a renewal and
   * lose its cache, so this takes the best of three attempts.
   */
  private long requestsOf(String preparation, String script, long goal) throws Exception {
    long fewest = Long.MAX_VALUE;
    for (int attempt = 0; attempt < 3 && fewest > goal; attempt++) {
      shell(here, preparation);
      Thread.sleep(Duration.ofMillis(100)); // The kernel's own timeouts expire.
      long before = requests();
      shell(here, script);
      fewest = Math.min(fewest, requests() - before);
    }
    return fewest;
  }

  @Test
  void firstReadOfASmallFileTakesOneRequestAndRepeatedCallsTakeNone() throws Exception {
    Files.createDirectories(there.resolve("a/b/c/d/e"));
    String file = "a/b/c/d/e/file";
    String replace = "head -c 100000 /dev/urandom >%s/%s; stat %s".formatted(there, file, file);
    assertThat(requestsOf(replace, "cat " + file + " >/dev/null", 1)).isEqualTo(1);
    String again = "stat %s; cat %s >/dev/null; ls -lR; ! stat missing".formatted(file, file);
    assertThat(requestsOf(again, again, 0)).isZero();
  }

  @Test
  void hundredSqliteQueriesTakeAtMostTwentyRequests() throws Exception {
    assumeTrue(Files.isExecutable(Path.of("/usr/bin/sqlite3")), "needs sqlite3");
    String create = "sqlite3 db 'create table if not exists t(a); insert into t values(1)'";
    String queries = "yes 'select count(*) from t;' | head -100 | sqlite3 db | wc -l | grep -x 100";
    assertThat(requestsOf(create, queries, 20)).isLessThanOrEqualTo(20);
  }

  @Test
  void sqliteOnTwoMountsLosesNoRow() throws Exception {
    assumeTrue(Files.isExecutable(Path.of("/usr/bin/sqlite3")), "needs sqlite3");
    shell(
        here,
        """
        sqlite3 db 'create table t(a)'
        add() { yes 'insert into t select count(*) from t;' | head -20 | sqlite3 -cmd '.timeout 60000' $1/db; }
        add . & add %s
        wait $!
        """
            .formatted(there));
    assertThat(shell(there, "sqlite3 db 'select count(distinct a) from t'")).isEqualTo("40");
  }

  @Test
  void processThatWaitsForTheDelegationOfAPausedMountCanBeKilled() throws Exception {
    int paused = (int) mounted.server(own).pid();
    String pause =
        "open F, q(>lock); for (1..20) { flock F, 2; flock F, 8 } kill STOP, %d; warn; <STDIN>"
            .formatted(paused);
    Process holder = new ProcessBuilder("perl", "-e", pause).directory(here.toFile()).start();
    try {
      assertThat(holder.getErrorStream().read()).isPositive();
      Process asks = new ProcessBuilder("flock", "-n", there + "/lock", "true").start();
      asks.waitFor(Duration.ofSeconds(2));
      asks.destroyForcibly();
      assertThat(asks.waitFor(Duration.ofSeconds(25))).isTrue();
    } finally {
      call("kill", paused, SIGCONT);
      holder.destroy();
      holder.waitFor();
    }
    shell(there, "flock -w 30 lock true");
  }

  @Test
  void fiveHundredSmallReadsOfAWritableFileTakeAtMostTwentyRequests() throws Exception {
    String write = "head -c 200000 /dev/urandom >file";
    String read =
        "perl -e 'open F, q(+<file); for (1..500) { sysseek F, rand 199000, 0; sysread F, $x, 99 }'";
    assertThat(requestsOf(write, read, 20)).isLessThanOrEqualTo(20);
  }

  @Test
  void fileThatIsRenamedBeforeItIsClosedHasItsContentsElsewhere() throws Exception {
    for (int i = 0; i < 5; i++) {
      try (var file = Files.newOutputStream(here.resolve("temporary"))) {
        file.write(("version " + i).getBytes(StandardCharsets.UTF_8));
        Files.move(
            here.resolve("temporary"), here.resolve("final"), StandardCopyOption.ATOMIC_MOVE);
        assertThat(there.resolve("final")).hasContent("version " + i);
      }
    }
  }

  /** The reader uses the page cache, and the writer does so only with --cache. */
  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void descriptorsOfOneMountSeeEachOthersWritesWithoutCommits(boolean cache) throws Exception {
    Path path = (cache ? cached.resolve(here.getFileName()) : here).resolve("file");
    byte[] expected = new byte[300_000];
    int size = 100_000;
    Files.write(path, new byte[size]);
    Random random = new Random(1);
    long before = mounted.requests(COMMANDS);
    try (FileChannel reader = FileChannel.open(path);
        FileChannel first = FileChannel.open(path, StandardOpenOption.WRITE);
        FileChannel second = FileChannel.open(path, StandardOpenOption.WRITE)) {
      for (int i = 0; i < 200; i++) {
        byte[] data = new byte[1 + random.nextInt(500)];
        random.nextBytes(data);
        int offset = random.nextBoolean() ? size + random.nextInt(500) : random.nextInt(size);
        (i % 2 == 0 ? first : second).write(ByteBuffer.wrap(data), offset);
        System.arraycopy(data, 0, expected, offset, data.length);
        size = Math.max(size, offset + data.length);
        ByteBuffer read = ByteBuffer.allocate(expected.length);
        assertThat(reader.read(read, 0)).isEqualTo(size);
        assertThat(Arrays.mismatch(read.array(), expected)).isNegative();
      }
    }
    assertThat(mounted.requests(COMMANDS) - before).isBetween(1L, 100L);
    assertThat(there.resolve("file")).hasBinaryContent(Arrays.copyOf(expected, size));
  }

  // --- Commits ---

  private static final String COMMANDS =
      "(create|mkdir|write|set_attributes|compound|reserve_inodes)\"";

  /** Extracts an archive of small files into a new directory, and returns the commands per file. */
  private double commandsPerFile(Path mount, int files) throws Exception {
    Path source = Files.createTempDirectory(directory, "source");
    shell(
        source,
        "mkdir t; for i in $(seq %d); do echo $i >t/$i; done; tar cf t.tar t".formatted(files));
    Path target = Files.createDirectory(mount.resolve("extracted" + tests++));
    long before = mounted.requests(COMMANDS);
    shell(target, "tar xf %s/t.tar; sync .".formatted(source));
    double commands = mounted.requests(COMMANDS) - before;
    shell(shared.resolve(target.getFileName()), "tar df %s/t.tar".formatted(source));
    return commands / files;
  }

  /** The mount also commits every 200 ms, so a busy machine needs more commits. */
  @Test
  void extractingWithWriteBackTakesAtMostOneCommitPerTenFiles() throws Exception {
    long start = System.nanoTime();
    double commands = commandsPerFile(writeBack, 500);
    double periodic = Duration.ofNanos(System.nanoTime() - start).toMillis() / 200.0 / 500;
    assertThat(commands).isBetween(0.001, Math.max(0.1, 0.05 + periodic));
  }

  @Test
  void extractingTakesOneCommitPerFile() throws Exception {
    // A busy machine can cost the mount its lease for a while.
    assertThat(commandsPerFile(own, 200)).isBetween(1.0, 1.9);
  }

  @Test
  void extractingWithDirsyncCommitsEachCreateByItself() throws Exception {
    Path mount = mounted.mount("dirsync", "--dirsync");
    try {
      assertThat(commandsPerFile(mount, 50)).isBetween(3.0, 4.2);
      assertThat(Files.readAllLines(Path.of("/proc/self/mounts")))
          .anyMatch(line -> line.contains(mount + " ") && line.contains("dirsync"));
    } finally {
      MountedCluster.unmount(mount);
    }
  }

  @Test
  void chownOfANewFileToItsOwnerUsuallyTakesNoCommit() throws Exception {
    long before = mounted.requests("set_attributes");
    shell(here, "perl -e 'for (1..40) { open F, qq(>$_); chown 0, 0, *F or die }'");
    assertThat(mounted.requests("set_attributes") - before).isLessThan(40);
  }

  @Test
  void chownToTheSameOwnerStillClearsSetIdBitsAndNeedsPermission() throws Exception {
    String path = Files.createFile(there.resolve("file")).toString();
    for (int i = 0; i < 10; i++) {
      call("chmod", path, 04755);
      call("chown", path, 0, 0);
      assertThat((int) Files.getAttribute(Path.of(path), "unix:mode") & 07777).isEqualTo(0755);
      call("chmod", path, 0755);
      assertThat(asUser(() -> call("chmod", path, 0755))).isNegative();
    }
  }

  @Test
  void mountWithOtherOptionsCommitsTheJournalOfOneThatWasKilledWithItsSupervisor()
      throws Exception {
    Path mount = mounted.mount("abandoned", "--writeback");
    Path in = Files.createDirectory(mount.resolve("abandoned"));
    ProcessHandle server = mounted.server(mount);
    mounted.keeper(mount).destroyForcibly();
    for (int i = 0; i < 20; i++) {
      Files.writeString(in.resolve("file" + i), "text");
    }
    server.destroyForcibly();
    MountedCluster.unmount(mount, "--force");

    mounted.mount("abandoned");
    for (int i = 0; i < 20; i++) {
      assertThat(in.resolve("file" + i)).hasContent("text");
    }
    assertThat(mounted.nodes.run("status").out()).doesNotContain("write-back on " + mount);
    MountedCluster.unmount(mount);
  }

  @Test
  void killedWriteBackMountKeepsEveryClosedFile() throws Exception {
    Path mount = mounted.mount("killed", "--writeback");
    Path in = Files.createDirectory(mount.resolve("killed"));
    shell(in, "echo synced >synced; sync synced");
    ProcessHandle server = mounted.server(mount);
    int files = 0;
    for (; files < 20; files++) {
      Files.writeString(in.resolve("file" + files), "text");
    }
    server.destroyForcibly();
    server.onExit().get();

    assertThat(in.resolve("synced")).hasContent("synced");
    for (int i = 0; i < files; i++) {
      assertThat(in.resolve("file" + i)).hasContent("text");
    }
    assertThat(MountedCluster.umount(mount)).isZero();
  }

  @Test
  @Tag("long")
  @Tag("programs")
  void secondGitStatusOfAThousandFilesTakesAtMostTwentyRequests() throws Exception {
    shell(
        there,
        """
        export HOME=$PWD
        for d in $(seq 50); do mkdir $d; for f in $(seq 20); do echo $((f % 3)) >$d/$f; done; done
        sleep 1; git init -q .; git add .; git -c user.name=test -c user.email=test@example.org commit -qm all
        """);
    assertThat(requestsOf("git status", "git status", 20)).isLessThanOrEqualTo(20);
  }

  @Test
  @Tag("long")
  @Tag("etcd")
  void mountContinuesAfterAnInMemoryClusterRestarts() throws Exception {
    Path chain = Files.createDirectory(directory.resolve("chain"));
    try (MountedCluster memory =
        new MountedCluster(
            chain,
            new TestCluster(chain.resolve("cluster"), Map.of("SANDSTORE_PROFILE", "chain")))) {
      Path mount = memory.mount("mount");
      Files.writeString(mount.resolve("old"), "old");
      int old = (int) call("open", mount.resolve("old").toString(), SystemCalls.O_RDWR, 0);
      for (String node : memory.nodes.nodes.names()) {
        memory.nodes.nodes.kill(node);
      }
      memory.nodes.nodes.startAll();
      memory.nodes.awaitAll();

      Files.writeString(mount.resolve("new"), "new");
      assertThat(call("write", old, "xxx", 3L)).isEqualTo(-116);
      call("close", old);
      memory.server(mount).destroyForcibly();
      assertThat(shell(mount, "ls; cat new")).isEqualTo("new\nnew");
    }
  }
}
