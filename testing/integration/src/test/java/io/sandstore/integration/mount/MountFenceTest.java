package io.sandstore.integration.mount;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/** What programs on two mounts see of each other's locks, and of lost locks and data. */
@Timeout(value = 400, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
@Tag("long")
@Tag("mount")
class MountFenceTest {
  private static final String FAILS = "ESTALE|EIO";
  private static final String SQL_FAILS = "OperationalError";
  private static final String WAL =
      "db = connect(A); db.executescript('pragma journal_mode=wal; create table t(x)')";

  @TempDir static Path directory;
  private static MountedCluster mounted;
  private static List<Path> mounts;
  private static Path other;
  private final List<PythonProcess> processes = new ArrayList<>();

  /** What is left of a scenario once the mount sleeps. */
  private record Scenario(Step meanwhile, Step awake) {}

  private interface Step {
    void run() throws IOException;
  }

  @BeforeAll
  @Timeout(value = 400, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
  static void start() throws Exception {
    MountedCluster.assumeMountsAreAllowed(directory);
    assumeTrue(PythonProcess.isAvailable(), "python3 with sqlite3 is not installed");
    mounted = new MountedCluster(directory);
    mounts = List.of(mounted.mount("plain"), mounted.mount("cached", "--cache", "--writeback"));
    other = mounted.mount("other");
  }

  @AfterAll
  static void stop() throws Exception {
    if (mounted != null) {
      mounted.close();
    }
  }

  @AfterEach
  void endProcesses() {
    processes.forEach(PythonProcess::close);
  }

  static List<Path> mounts() {
    return mounts;
  }

  /** Starts a process for which A is a file on the mount, and B the same on the other mount. */
  private PythonProcess process(Path mount, String file) throws IOException {
    String name = mount.getFileName() + "." + file;
    processes.add(new PythonProcess(mount.resolve(name), other.resolve(name)));
    return processes.getLast();
  }

  private static String signal(Path mount, int number) throws InterruptedException {
    return "os.kill(%d, %d)".formatted(mounted.server(mount).pid(), number);
  }

  @ParameterizedTest
  @MethodSource("mounts")
  void lockIsFreeWhenCloseReturns(Path mount) throws IOException {
    process(mount, "turns")
        .run(
            "def turn(fd, how): flock(fd, how | LOCK_NB); os.close(fd)",
            "for i in range(60): a, b = rw(A), rw(B); turn(a, 1 + i % 2); turn(b, LOCK_EX)",
            "for i in range(60): a, b = rw(A), rw(A); turn(a, LOCK_EX); turn(b, LOCK_EX)",
            "a = rw(A); flock(a, LOCK_EX); os.close(os.dup(a))")
        .expect("EAGAIN", "turn(rw(B), LOCK_SH)", "turn(rw(A), LOCK_SH)");
  }

  @ParameterizedTest
  @MethodSource("mounts")
  void unlockFlushesTheFilesThatTheLockProtects(Path mount) throws IOException {
    process(mount, "protected")
        .run(
            "lock, data, theirs = rw(A + '.lock'), rw(A), rw(B)",
            "def put(how, text): how(lock, LOCK_EX); os.pwrite(data, text, 0); how(lock, LOCK_UN)",
            "put(flock, b'1'); assert os.pread(theirs, 1, 0) == b'1'",
            "put(lockf, b'2'); assert os.pread(theirs, 1, 0) == b'2'");
  }

  @ParameterizedTest
  @MethodSource("mounts")
  void walDatabaseIsWrittenFromOneMountAtATime(Path mount) throws IOException {
    PythonProcess first = process(mount, "wal").run(WAL, "insert(db)");
    process(mount, "wal").run("db = connect(A); insert(db); db.close()");
    PythonProcess second =
        process(mount, "wal").run("db = connect(B)").expect(SQL_FAILS, "insert(db)", "count(db)");
    first.run("db.close()");
    second.run("insert(db); db.close()");
    first.run("db = connect(A + '?mode=ro'); assert count(db) == 3");
    second.run("db = connect(B + '?mode=ro'); assert count(db) == 3");
    process(mount, "wal").expect(SQL_FAILS, "insert(connect(A))");
  }

  @ParameterizedTest
  @MethodSource("mounts")
  void lmdbLockFileIsRefusedToASecondMountButAnEmptyOneIsNot(Path mount) throws IOException {
    process(mount, "env-lock")
        .run(
            "a, b = rw(A), rw(B); lockf(a, LOCK_SH, 1); lockf(b, LOCK_SH, 1)",
            "lockf(b, LOCK_UN, 1); os.ftruncate(a, 8192)")
        .expect("EBUSY", "lockf(b, LOCK_SH, 1)")
        .run("os.close(a); lockf(b, LOCK_EX | LOCK_NB, 1)");
  }

  @ParameterizedTest
  @MethodSource("mounts")
  void killedMountFailsEveryDescriptorOfAFileThatLostData(Path mount) throws Exception {
    PythonProcess program = process(mount, "killed");
    // A periodic flush may come between the write and the kill.
    do {
      program.run(
          "a, b, r, other = rw(A), rw(A), os.open(A, 0), rw(A + '2')",
          "os.write(a, b'old'); os.fsync(a); os.pread(r, 3, 0)",
          "os.write(b, b'new'); " + signal(mount, 9),
          "os.statvfs(A)");
    } while (Files.readString(other.resolve(mount.getFileName() + ".killed")).equals("new"));
    for (int kills = 0; kills < 2; kills++) {
      program
          .expect(
              "EIO",
              "os.pread(a, 1, 0)",
              "os.pread(r, 1, 0)",
              "os.write(a, b'x')",
              "os.fsync(b)",
              "os.fsync(b)",
              "os.ftruncate(a, 0)",
              "os.posix_fallocate(a, 0, 9)",
              "lockf(a, LOCK_EX)")
          .run(
              "os.write(other, b'x'); os.fsync(other)",
              "c = rw(A); assert os.read(c, 3) == b'old'; os.write(c, b'x'); os.fsync(c)",
              signal(mount, 9),
              "os.statvfs(A)");
    }
  }

  /**
   * Without syncs, only this order keeps a kill from damaging a database with a rollback journal.
   */
  @ParameterizedTest
  @MethodSource("mounts")
  void writesToALockedFileAndToOthersAreFlushedInOrder(Path mount) throws IOException {
    process(mount, "ordered")
        .run(
            "db, journal = rw(A), rw(A + '-journal'); lockf(db, LOCK_EX)",
            "os.write(journal, b'old'); os.write(db, b'new'); assert open(B + '-journal').read() == 'old'",
            "os.write(db, b'er'); os.write(journal, b'end'); assert open(B).read() == 'newer'");
  }

  @ParameterizedTest
  @MethodSource("mounts")
  void killedMountLosesNoWalCommit(Path mount) throws Exception {
    String inserts = "db.execute('pragma synchronous=off'); [insert(db) for _ in range(10)]";
    PythonProcess first = process(mount, "writers").run(WAL, inserts);
    PythonProcess second =
        process(mount, "writers").run("db = connect(A)", inserts + "; " + signal(mount, 9));
    process(mount, "writers").expect(SQL_FAILS, "insert(connect(B))").close();
    first.run("db.close()");
    second.run("db.close(); assert count(connect(B)) == 20");
  }

  /**
   * Creates a file with O_EXCL in a new directory, and stops the mount before it can commit that.
   * Returns the program, which has the file as {@code mine}, once the other mount has taken the
   * name.
   */
  private PythonProcess loserOfAName(String directory, String beforeStop) throws Exception {
    Path mount = mounts.getFirst();
    for (int attempt = 0; attempt < 10; attempt++) { // The commit may come before the signal.
      PythonProcess program =
          process(mount, directory + attempt)
              .run(
                  "os.mkdir(A); os.close(rw(A + '/data')); data = rw(A + '/data')",
                  "def excl(path): return os.open(path, os.O_RDWR | os.O_CREAT | os.O_EXCL)",
                  "mine = excl(A + '/mutex'); %s; %s".formatted(beforeStop, signal(mount, 19)));
      String rival =
          process(mount, directory + attempt)
              .outcome(
                  "os.write(fd := os.open(B + '/mutex', os.O_WRONLY | os.O_CREAT | os.O_EXCL), b'winner'); os.close(fd)");
      program.run(signal(mount, 18));
      if (rival.equals("ok")) {
        return program;
      }
      assertThat(rival).isEqualTo("EEXIST");
      program.close();
      Thread.sleep(6000); // The mount writes through after a loss or a recall.
    }
    throw new AssertionError("the mount has committed every create before it was stopped");
  }

  @Test
  void loserOfANameIsFencedUntilItClosesTheFile() throws Exception {
    PythonProcess loser = loserOfAName("fenced", "os.write(data, b'stale')");
    loser.expect(
        FAILS,
        "os.mkdir(A + '/critical')",
        "os.write(mine, b'loser')",
        "os.fsync(mine)",
        "os.unlink(A + '/mutex')",
        "os.rename(A + '/mutex', A + '/data')",
        "os.close(data)");
    process(mounts.getFirst(), "bystander").run("os.mkdir(A)");
    loser
        .expect(FAILS, "os.close(mine)")
        .run("os.mkdir(A + '/later')")
        .expect("ENOENT", "os.unlink(A + '/mutex')")
        .run(
            "assert sorted(os.listdir(B)) == ['data', 'later', 'mutex']",
            "assert open(A + '/mutex').read() == 'winner' and open(B + '/data').read() == ''");
  }

  @Test
  void loserOfANameThatIgnoresCloseGetsTheErrorFromItsNextChange() throws Exception {
    loserOfAName("careless", "pass")
        .expect(FAILS, "os.close(mine)")
        .run("assert subprocess.call(['mkdir', A + '/critical'], stderr=subprocess.DEVNULL) == 1")
        .run("os.mkdir(A + '/later')");
  }

  /** All scenarios share one sleep, which lasts until the other mount gets its first lock. */
  @Test
  void sleepLosesOnlyTheLocksThatAnotherMountTook() throws Exception {
    List<Scenario> scenarios = new ArrayList<>();
    PythonProcess lid = process(other, "lid");
    for (Path mount : mounts) {
      List<Scenario> others =
          List.of(
              idle(mount, "wal"),
              idle(mount, "delete"),
              takenWal(mount),
              child(mount),
              lockFile(mount, "flock"));
      scenarios.add(lockFile(mount, "lockf"));
      scenarios.addAll(others);
      lid.run(signal(mount, 19));
    }
    try {
      for (Scenario scenario : scenarios) {
        scenario.meanwhile.run();
      }
    } finally {
      for (Path mount : mounts) {
        lid.run(signal(mount, 18));
      }
    }
    for (Scenario scenario : scenarios) {
      scenario.awake.run();
    }
  }

  private Scenario idle(Path mount, String mode) throws IOException {
    PythonProcess program =
        process(mount, "idle" + mode).run(WAL.replace("wal", mode), "insert(db)");
    return new Scenario(
        () -> {}, () -> program.run("insert(db); db.close(); assert count(connect(B)) == 2"));
  }

  private Scenario takenWal(Path mount) throws IOException {
    PythonProcess sleeper = process(mount, "taken").run(WAL, "insert(db)");
    PythonProcess rival = process(mount, "taken");
    return new Scenario(
        () -> rival.run("db = connect(B); insert(db)"),
        () -> {
          sleeper.expect(SQL_FAILS, "insert(db)").run("db.close()");
          rival.run("insert(db); db.close()");
          sleeper.run("assert count(connect(A)) == 3");
        });
  }

  private Scenario child(Path mount) throws IOException {
    PythonProcess shell =
        process(mount, "script")
            .run("lock = rw(A); subprocess.check_call(['flock', str(lock)], pass_fds=[lock])");
    PythonProcess rival = process(mount, "script");
    return new Scenario(
        () -> rival.run("flock(rw(B), LOCK_EX)"),
        () ->
            shell.run(
                "assert subprocess.call(['mkdir', A + '.d'], pass_fds=[lock]) == 1",
                "subprocess.check_call(['mkdir', A + '.d'])"));
  }

  private Scenario lockFile(Path mount, String call) throws IOException {
    PythonProcess rival = process(mount, call);
    PythonProcess sleeper =
        process(mount, call)
            .run(
                "lock, second, data = rw(A + '.lock'), rw(A + '.lock'), rw(A)",
                call + "(lock, LOCK_EX)",
                "m = rw(A + '.map'); os.ftruncate(m, 5); os.fsync(m); pages = mmap.mmap(m, 5)",
                "os.write(data, b'stale')");
    return new Scenario(
        () ->
            rival.run(
                "lock = rw(B + '.lock'); " + call + "(lock, LOCK_EX)",
                "os.write(rw(B), b'rival'); " + call + "(lock, LOCK_UN)"),
        () -> {
          sleeper.expect(
              FAILS,
              "os.unlink(A)",
              "os.rename(A, A + '2')",
              "open(A, 'w')",
              "os.truncate(A, 0)",
              "os.write(data, b'x')",
              "os.ftruncate(data, 0)",
              "os.posix_fallocate(data, 0, 9)",
              "open(A + '.lock', 'w')",
              "os.read(second, 1)",
              "pages[:] = b'stale'; pages.flush()");
          rival.run(
              "assert open(A).read() == open(B).read() == 'rival'",
              "assert open(B + '.map', 'rb').read() == bytes(5)");
          sleeper.run(call + "(rw(A + '.lock'), LOCK_EX); os.unlink(A)");
        });
  }
}
