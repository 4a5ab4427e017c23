package io.sandstore.integration.mount;

import static org.assertj.core.api.Assertions.assertThat;

import io.sandstore.integration.TestCluster;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.FieldSource;

/**
 * Counts the commands and requests of real programs with different access patterns. The bounds
 * allow for a slow machine, on which the mount's periodic flush runs more often per program.
 */
@Tag("long")
@Tag("programs")
@Timeout(value = 300, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
class ProgramCostsTest {

  private static final String COMMANDS =
      "(create|mkdir|rmdir|symlink|write|set_attributes|compound|allocate|link|unlink|rename|lock_file|[a-z]+_locks)\"";

  private static final String INPUTS =
      """
      mkdir tree objects
      echo 'int main(void) { return 0; }' >main.c; gcc -c main.c
      for i in $(seq 50); do head -c 20000 /dev/urandom >tree/$i; cp main.o objects/$i.o; done
      zip -qr tree.zip tree; tar cf tree.tar tree
      head -c 4000000 /dev/urandom >old
      perl -0777 -pe 'for $i (0..99) { substr($_, 40000 * $i, 1) ^= "x" }' old >new
      perl -e 'srand 1; print rand, "\\n" for 1..100000' >numbers
      perl -e 'print "x" x 4096, "\\0" x 28672 for 1..300' >holes
      """;

  /** The script runs in a new directory on the mount, and finds the inputs in $IN. */
  record Program(String name, int commandsMax, int requestsMax, String script) {
    boolean allows(long commands, long requests) {
      return commands <= commandsMax && requests <= requestsMax;
    }

    @Override
    public String toString() {
      return name;
    }
  }

  static final List<Program> PROGRAMS =
      List.of(
          new Program("zip seeks back to each header", 20, 30, "zip -qr a.zip $IN/tree"),
          new Program("unzip creates 50 files", 130, 150, "unzip -q $IN/tree.zip"),
          new Program("ld reads its own output", 60, 1200, "gcc -static $IN/main.o"),
          new Program("ar copies members", 20, 60, "ar rcs lib.a $IN/objects/*.o"),
          new Program(
              "mke2fs fills an image",
              40,
              150,
              "truncate -s 64M image; mkfs.ext4 -q -d $IN/tree image; e2fsck -fn image"),
          new Program(
              "SQLite commits 20 transactions",
              160,
              300,
              "(echo 'create table t(a);'; yes 'insert into t values(1);' | head -20) | sqlite3 db"),
          new Program(
              "SQLite commits 100 transactions to its WAL",
              170,
              250,
              """
              (echo 'pragma journal_mode=wal; create table t(a);'
               yes 'insert into t values(randomblob(200)); select count(*) from t;' | head -100) | sqlite3 db
              """),
          new Program(
              "SQLite builds an index larger than its cache",
              100,
              2500,
              """
              sqlite3 db 'pragma cache_size=20; create table t(a primary key);
                insert into t select randomblob(100) from generate_series(1, 5000)'
              """),
          new Program("sort merges runs", 150, 300, "sort -S 256k -T . -o sorted $IN/numbers"),
          new Program(
              "a logger checks the size after each append",
              15,
              30,
              "perl -e 'open F, q(>>log); for (1..500) { syswrite F, q(x) x 100; -s F }'"),
          new Program(
              "git commits 50 files",
              400,
              450,
              """
              git init -q; cp -r $IN/tree .; git add .
              git -c user.name=test -c user.email=test@example.org commit -qm test
              """),
          new Program(
              "SDBM reads and writes hashed pages",
              15,
              60,
              """
              perl -MSDBM_File -MFcntl -e 'tie %h, SDBM_File, "db", O_RDWR|O_CREAT, 0644 or die;
                $h{$_} = $_ x 10 for 1..1000'
              """),
          new Program("tac reads backwards", 10, 100, "cp $IN/numbers .; tac numbers >/dev/null"),
          new Program(
              "a script locks a file 200 times",
              15,
              30,
              "perl -e 'open F, q(>l); for (1..200) { flock F, 2 or die; flock F, 8 }'"),
          new Program("cp skips 300 holes", 15, 30, "cp --sparse=always $IN/holes ."),
          new Program("tar extracts 50 files", 70, 80, "tar xf $IN/tree.tar"),
          new Program("cp -a copies 50 files", 70, 80, "cp -a $IN/tree ."),
          new Program("touch creates 50 files", 65, 75, "touch $(seq 50)"),
          new Program(
              "grep reads 50 files that cp has written",
              70,
              85,
              "cp -r $IN/tree .; grep -r needle . || true"),
          new Program("sed edits 50 files", 190, 210, "cp $IN/tree/* .; sed -i s/a/b/ *"),
          new Program(
              "ln, mv, chmod and rm take one commit per name",
              310,
              330,
              "mkdir a b c; cd a; touch $(seq 40); ln * ../b; mv * ../c; chmod -R o+w ../c; rm -r ../b ../c"),
          new Program(
              "rsync changes 100 blocks in place",
              30,
              600,
              "cp $IN/old file; rsync --inplace --no-whole-file -I $IN/new file; cmp $IN/new file"),
          new Program(
              "two descriptors append to one log",
              15,
              30,
              """
              perl -e 'open F, q(>>log); open G, q(>>log);
                for (1..300) { syswrite F, q(x); syswrite G, q(y) }'
              """),
          new Program(
              "a file grows by ftruncate before each write",
              15,
              30,
              "perl -e 'open F, q(>f); for (1..50) { truncate F, 4096 * $_; syswrite F, q(x) x 4096 }'"),
          new Program(
              "a log-structured store reads an old record after each append",
              15,
              330,
              """
              cp $IN/old log
              perl -e 'open F, q(+>>log); for (1..300) {
                syswrite F, q(x) x 100; sysseek F, 10000 * $_, 0; sysread F, $b, 100 or die }'
              """));

  @TempDir static Path directory;
  private static MountedCluster cluster;
  private static Path mount;

  @BeforeAll
  static void start() throws Exception {
    MountedCluster.assumeMountsAreAllowed(directory);
    cluster =
        new MountedCluster(
            directory, new TestCluster(directory.resolve("cluster"), Map.of(), true));
    mount = cluster.mount("mount");
    run(Files.createDirectory(directory.resolve("inputs")), INPUTS);
  }

  @AfterAll
  static void stop() throws Exception {
    if (cluster != null) {
      cluster.close();
    }
  }

  @ParameterizedTest
  @FieldSource("PROGRAMS")
  void programStaysWithinItsCounts(Program program) throws Exception {
    long commands = Long.MAX_VALUE;
    long requests = Long.MAX_VALUE;
    // On a busy machine a mount can miss a renewal, and lose its cache and its delegations.
    for (int attempt = 0; attempt < 3 && !program.allows(commands, requests); attempt++) {
      Path in = Files.createTempDirectory(mount, "program");
      long commandsBefore = cluster.requests(COMMANDS);
      long requestsBefore = cluster.requests("");
      run(in, program.script());
      commands = cluster.requests(COMMANDS) - commandsBefore;
      requests = cluster.requests("") - requestsBefore;
      System.out.printf("%s: %d commands, %d requests%n", program, commands, requests);
    }
    assertThat(commands).as("commands").isBetween(1L, (long) program.commandsMax());
    assertThat(requests).as("requests").isLessThanOrEqualTo(program.requestsMax());
  }

  private static void run(Path in, String script) throws Exception {
    run(in, script, Map.of("IN", directory.resolve("inputs")));
  }

  static void run(Path in, String script, Map<String, Path> variables) throws Exception {
    ProcessBuilder builder =
        new ProcessBuilder("sh", "-ec", script).directory(in.toFile()).redirectErrorStream(true);
    variables.forEach((name, path) -> builder.environment().put(name, path.toString()));
    Process process = builder.start();
    String output = new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
    assertThat(process.waitFor()).as(output).isZero();
  }
}
