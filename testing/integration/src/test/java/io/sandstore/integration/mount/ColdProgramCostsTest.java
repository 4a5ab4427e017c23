package io.sandstore.integration.mount;

import static org.assertj.core.api.Assertions.assertThat;

import io.sandstore.integration.TestCluster;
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
 * Counts the requests of real programs on a write-back mount, in a tree of 200 files and 31
 * directories that only another mount has cached. Background requests count too, so the round trips
 * in series are fewer.
 */
@Tag("long")
@Tag("programs")
@Timeout(value = 300, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
class ColdProgramCostsTest {
  private static final String INPUTS =
      """
      mkdir source; cd source
      for i in $(seq 200); do d=p$((i % 5))/s$((i % 25)); mkdir -p $d; seq $i 900 >$d/f$i.py; done
      find * -type f | sort >../list
      shuf --random-source=../list ../list >../shuffled
      xargs sha256sum <../list >../sums
      zip -qr ../source.zip .
      cp -r . ../repository; cd ../repository
      git init -q --template= -b main
      git config user.name test; git config user.email test@example.org
      git add .; git commit -qm one
      git checkout -qb other; xargs sed -i 1d <../list; git commit -qam two
      git checkout -q main; git gc -q
      """;

  /** The script runs in a copy of one of the inputs. $OUT is an empty local directory. */
  record Program(String input, int requestsMax, String script) {}

  static final List<Program> PROGRAMS =
      List.of(
          new Program("source", 10, "ls -lR ."),
          new Program("source", 10, "find . -name \"*.py\""),
          new Program("source", 10, "du -s ."),
          new Program("source", 25, "diff -r $IN/source ."),
          new Program("source", 25, "grep -r 1 ."),
          new Program("source", 25, "tar c --xattrs . | wc"),
          new Program("source", 25, "cp -a . $OUT"),
          new Program("source", 25, "rsync -aX . $OUT"),
          new Program("source", 25, "zip -qr $OUT/a.zip ."),
          new Program("source", 25, "sha256sum -c $IN/sums"),
          new Program("source", 45, "xargs cat <$IN/shuffled"),
          new Program("source", 25, "sed 's/.*/#include <&>/' $IN/list | gcc -E -I. -"),
          new Program("source", 25, "sed 's/.py$//; s,/,.,g; s/^/import /' $IN/list | python3 -B"),
          new Program("source", 10, "echo all: $(cat $IN/list) | make -f -"),
          new Program("repository", 40, "git status; git diff"),
          new Program("repository", 70, "git checkout -qf other"),
          new Program("source", 70, "git init -q; git add ."),
          new Program("source", 25, "rm -r *"),
          new Program("source", 70, "xargs sed -i s/1/2/ <$IN/list"),
          new Program("source", 20, "chmod -R g+w ."),
          new Program("source", 20, "xargs touch <$IN/shuffled"),
          new Program("source", 50, "for f in $(cat $IN/list); do mv $f $f.old; done"),
          new Program("source", 40, "rsync -aI $IN/source/ ."),
          new Program("source", 40, "unzip -qo $IN/source.zip"),
          new Program("source", 80, "python3 -m compileall -q ."),
          new Program("source", 30, "for f in $(cat $IN/list); do echo >>$f; done"),
          new Program("source", 30, "cp -r $IN/source/. ."),
          new Program("source", 45, "mkdir copy; cp -r p* copy"),
          new Program("source", 50, "gzip -r ."));

  @TempDir static Path directory;
  private static MountedCluster cluster;
  private static Path writer;
  private static Path mount;

  @BeforeAll
  static void start() throws Exception {
    MountedCluster.assumeMountsAreAllowed(directory);
    cluster =
        new MountedCluster(
            directory, new TestCluster(directory.resolve("cluster"), Map.of(), true));
    writer = cluster.mount("writer", "--writeback");
    mount = cluster.mount("mount", "--writeback");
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
  void programStaysWithinItsCount(Program program) throws Exception {
    long requests = Long.MAX_VALUE;
    // On a busy machine a mount can miss a renewal, and lose its cache.
    for (int attempt = 0; attempt < 3 && requests > program.requestsMax(); attempt++) {
      Path tree = Files.createTempDirectory(writer, "tree");
      run(tree, "cp -r $IN/" + program.input() + "/. .; sync .; sleep 2");
      long before = cluster.requests("");
      run(mount.resolve(tree.getFileName()), program.script() + "; sync .");
      requests = cluster.requests("") - before;
      System.out.printf("%s: %d requests%n", program.script(), requests);
    }
    assertThat(requests).isBetween(1L, (long) program.requestsMax());
  }

  private static void run(Path in, String script) throws Exception {
    ProgramCostsTest.run(
        in,
        script,
        Map.of(
            "IN", directory.resolve("inputs"), "OUT", Files.createTempDirectory(directory, "out")));
  }
}
