package io.sandstore.integration.mount;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Programs that nobody here wrote, at work on a mount for minutes: 'make programs-on-mount'. */
@Timeout(value = 600, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
@Tag("long")
@Tag("programs")
class ProgramsOnMountTest {

  private static final Path PROJECT = Path.of("../..").toAbsolutePath().normalize();
  private static final Path POSTGRES = Path.of("/usr/lib/postgresql");

  @TempDir static Path directory;
  private static MountedCluster cluster;
  private static Path mount;

  @BeforeAll
  static void start() throws Exception {
    MountedCluster.assumeMountsAreAllowed(directory);
    cluster = new MountedCluster(directory);
    mount = cluster.mount("mount", "--allow-other");
    SystemCalls.call("chmod", directory.toString(), 0755);
  }

  @AfterAll
  static void stop() throws Exception {
    try (AutoCloseable all = cluster) {
      // Whatever a test did.
    }
  }

  private static void run(String script) throws Exception {
    long begin = System.nanoTime();
    Process process =
        new ProcessBuilder("bash", "-euo", "pipefail", "-c", script)
            .directory(mount.toFile())
            .redirectErrorStream(true)
            .start();
    process.getOutputStream().close();
    String said = new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
    assertThat(process.waitFor()).as(said).isZero();
    String last = said.lines().reduce("", (a, b) -> b.isBlank() ? a : b);
    System.out.printf("%.0f s: %s%n", (System.nanoTime() - begin) / 1e9, last);
  }

  private static void needs(String... programs) throws Exception {
    for (String program : programs) {
      Process process = new ProcessBuilder("sh", "-c", "command -v " + program).start();
      assumeTrue(process.waitFor() == 0, "there is no " + program);
    }
  }

  @Test
  void aClonedRepositoryIsWhole() throws Exception {
    needs("git");
    assumeTrue(Files.exists(PROJECT.resolve(".git")), "this is no clone");
    run(
        """
        export HOME=$PWD
        git config --global --add safe.directory '*'
        git clone -q --no-hardlinks %s clone
        cd clone; git fsck --strict --no-dangling; git status --short | wc -l | grep -x 0
        git log --oneline | wc -l | sed 's/$/ commits, cloned and checked/'
        """
            .formatted(PROJECT));
  }

  @Test
  void aTreeGoesThereAndBack() throws Exception {
    needs("rsync");
    run(
        """
        rsync -a --exclude target %1$s/ there/
        rsync -a there/ %2$s/back/
        rsync -anic --delete --exclude target %1$s/ %2$s/back/ | tee /dev/stderr | wc -l | grep -x 0
        find there | wc -l | sed 's/$/ names, copied there and back/'
        """
            .formatted(PROJECT, directory));
  }

  @Test
  void aDatabaseOfSqliteTakesTransactions() throws Exception {
    needs("sqlite3");
    run(
        """
        for mode in delete wal; do
          echo "pragma journal_mode=$mode; create table t(a integer primary key, b);" | sqlite3 $mode.db
          for i in $(seq 200); do echo "insert into t(b) values (hex(randomblob(500)));"; done | sqlite3 $mode.db
          echo "pragma integrity_check; select count(*) from t;" | sqlite3 $mode.db | xargs | grep -x 'ok 200'
        done
        echo "400 transactions of SQLite, databases checked"
        """);
  }

  @Test
  void postgresRunsForAMinute() throws Exception {
    assumeTrue(Files.isDirectory(POSTGRES), "there is no PostgreSQL");
    int seconds = Integer.getInteger("pgbench.seconds", 60);
    List<Path> versions;
    try (var all = Files.list(POSTGRES)) {
      versions = all.toList();
    }
    run(
        """
        export PATH=%s/bin:$PATH HOME=/tmp; data=$PWD/pg; sockets=%s/sockets
        mkdir $data $sockets; chown postgres $data $sockets
        as() { setpriv --reuid=postgres --regid=postgres --init-groups "$@"; }
        as initdb -k -D $data >/dev/null
        as pg_ctl -w -D $data -o "-k $sockets -c listen_addresses=" -l $sockets/log start >/dev/null
        as pgbench -h $sockets -i -q postgres 2>/dev/null
        as pgbench -h $sockets -c 4 -T %d postgres 2>/dev/null | grep -E 'failed|tps'
        as pg_ctl -w -D $data -m fast stop >/dev/null
        as pg_checksums --check -D $data | grep -E 'Bad checksums: +0'
        ! grep -E 'PANIC|ERROR|FATAL' $sockets/log | grep -v 'terminating .* due to administrator command'
        """
            .formatted(versions.getLast(), directory, seconds));
  }

  @Test
  void aModuleOfThisProjectIsBuilt() throws Exception {
    needs("mvn", "git");
    run(
        """
        rsync -a --exclude target --exclude .git %s/ project/ 2>/dev/null || cp -a %s project
        cd project; export JAVA_HOME=$(bin/find-jdk)
        mvn -o -q -B -ntp -pl core/wire -am -DskipTests package
        ls core/wire/target/*.jar | wc -l | sed 's/$/ jar, built by Maven/'
        """
            .formatted(PROJECT, PROJECT));
  }
}
