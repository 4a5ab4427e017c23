package io.sandstore.cli;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.sandstore.client.AttributeChange;
import io.sandstore.client.DirectoryPage;
import io.sandstore.client.FileStat;
import io.sandstore.client.SandstoreClient;
import io.sandstore.client.Snapshots;
import io.sandstore.client.TreeRemoval;
import io.sandstore.client.Undo;
import io.sandstore.client.WholeFiles;
import io.sandstore.integration.TestCluster;
import io.sandstore.integration.TestCluster.Run;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.PrintStream;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Schedules, {@code history} and {@code undelete} on the command line. */
@Tag("slow")
class UndeleteTest {
  private static TestCluster cluster;
  private static SandstoreClient client;

  @BeforeAll
  static void start(@TempDir Path directory) throws Exception {
    cluster = new TestCluster(directory, Map.of());
    client = cluster.client();
    TestCluster.await(
        () ->
            client.status().getNodesList().stream()
                .allMatch(node -> node.getStatus().getFeatureLevel() >= 11));
  }

  @AfterAll
  static void stop() throws Exception {
    client.close();
    cluster.close();
  }

  /** Also captures the notes that commands print on standard error. */
  private static Run run(String line) {
    PrintStream before = System.err;
    ByteArrayOutputStream notes = new ByteArrayOutputStream();
    System.setErr(new PrintStream(notes, true, UTF_8));
    try {
      Run run = cluster.run(line.split(" "));
      return new Run(run.code(), run.out(), notes.toString(UTF_8) + run.err());
    } finally {
      System.setErr(before);
    }
  }

  private static Run ok(String line) {
    Run run = run(line);
    assertThat(run.code()).as("%s: %s", line, run.err()).isZero();
    return run;
  }

  /** Runs the command that another one has suggested. */
  private static Run follow(Run run) {
    return ok(run.err().substring(run.err().lastIndexOf("undelete /")).strip());
  }

  private static void write(String path, String text) throws IOException {
    client.mkdirs(path.substring(0, path.lastIndexOf('/')));
    new WholeFiles(client).publish(path, text.getBytes(UTF_8), 0640, Map.of(), WholeFiles.ANYTHING);
  }

  private static String text(String path) throws IOException {
    return new String(client.readAll(path), UTF_8);
  }

  private static List<String> names(String directory) throws IOException {
    return client.readdir(directory).stream().map(DirectoryPage.Entry::name).toList();
  }

  @Test
  void patternThatMatchesScheduledDirectoriesTakesTheirSnapshots() throws IOException {
    for (String agent : List.of("/agents/a", "/agents/b")) {
      client.mkdirs(agent);
      ok("snapshot schedule " + agent + " --every 1d --keep 2d");
      write(agent + "/f", "late");
    }
    ok("rm -r /agents/*");
    assertThat(names("/agents")).isEmpty();
    ok("undelete /agents/a");
    assertThat(text("/agents/a/f")).isEqualTo("late");
  }

  @Test
  void stateBeforeARestoreComesBackAsPrinted() throws IOException {
    write("/back/f", "old");
    ok("snapshot create /back s");
    write("/back/f", "late");
    String note = ok("snapshot restore /back s").err();
    assertThat(text("/back/f")).isEqualTo("old");
    ok(note.substring(note.indexOf("snapshot restore")).strip());
    assertThat(text("/back/f")).isEqualTo("late");
  }

  @Test
  void pathThroughASymbolicLinkComesBack() throws IOException {
    write("/linked/v2/x", "data");
    client.symlink("/linked/v2", "/linked/current");
    ok("snapshot schedule /linked --every 1d --keep 2d");
    follow(ok("rm -r /linked/current/x"));
    assertThat(text("/linked/v2/x")).isEqualTo("data");
  }

  @Test
  void removedTreeIsNewerThanItsParentsSnapshotAndStaysPrivateElsewhere() throws IOException {
    write("/nest/a/t/f", "old");
    ok("snapshot create /nest s");
    write("/nest/a/t/f", "late");
    ok("rm -r /nest/a/t");
    assertThat(ok("undelete /nest").lines()).containsExactly("/nest/a/t");
    assertThat(text("/nest/a/t/f")).isEqualTo("late");

    client.mkdirs("/open", 0755);
    client.setattr("/nest", AttributeChange.NONE.withMode(0700));
    ok("undelete /nest/a/t/f --to /open/f");
    assertThat(client.stat("/open/f").mode()).isEqualTo(0600);
  }

  @Test
  void emptiedDirectoryComesBackAlthoughALaterSnapshotIsEmpty() throws IOException {
    write("/all/d/e/f", "deep");
    write("/all/g", "top");
    write("/all/kept", "old");
    client.symlink("g", "/all/link");
    client.setattr("/all/g", AttributeChange.NONE.withOwner(7, 8).withMtime(1234));
    client.xattrs("/all/g").set("user.note", new byte[] {1});
    client.xattrs("/all/d").set("user.note", new byte[] {2});
    ok("snapshot schedule /all --every 1d --keep 2d");
    ok("rm -r /all/* --no-snapshot");
    assertThat(names("/all")).isEmpty();
    ok("snapshot create /all empty");
    write("/all/kept", "newer");

    Run undelete = ok("undelete /all");
    assertThat(undelete.lines()).containsExactly("/all/d", "/all/g", "/all/link");
    assertThat(undelete.err()).contains("kept 1 existing");
    assertThat(text("/all/d/e/f") + text("/all/link") + text("/all/kept"))
        .isEqualTo("deeptopnewer");
    assertThat(client.stat("/all/g"))
        .extracting(FileStat::uid, FileStat::gid, FileStat::mode, FileStat::mtimeMs)
        .containsExactly(7, 8, 0640, 1234L);
    assertThat(client.xattrs("/all/g").get("user.note")).containsExactly(1);
    assertThat(client.xattrs("/all/d").get("user.note")).containsExactly(2);
    assertThat(run("undelete /all").err()).contains("nothing to restore");
  }

  @Test
  void truncatedFileComesBackBesideItselfAndNothingIsReplaced() throws IOException {
    write("/cut/f", "precious");
    ok("snapshot create /cut a");
    ok("snapshot create /cut b");
    client.truncate("/cut/f", 0);
    ok("snapshot create /cut c");
    assertThat(ok("history /cut/f").lines())
        .satisfiesExactly(
            header -> assertThat(header).startsWith("TIME"),
            old -> assertThat(old).endsWith("8 B  /cut/.snapshots/b/f"),
            empty -> assertThat(empty).endsWith("0 B  /cut/.snapshots/c/f"));

    String beside = ok("undelete /cut/f").out().strip();
    assertThat(beside).startsWith("/cut/f.undeleted-");
    assertThat(text(beside)).isEqualTo("precious");
    assertThat(run("undelete /cut/f --to /cut/f").code()).isNotZero();
    assertThat(text("/cut/f")).isEmpty();
    assertThat(run("undelete /cut/f --at 2001-01-01").err()).contains("the oldest is of");
    assertThat(run("undelete /cut/never").err()).contains("no snapshot that you can read");
  }

  @Test
  void snapshotFromTheMiddleOfADeletionPointsToTheOneBefore() throws IOException {
    write("/mid/d/a", "a");
    write("/mid/d/b", "b");
    ok("snapshot create /mid whole");
    client.unlink("/mid/d/a");
    ok("snapshot create /mid half");
    TreeRemoval.remove(client, "/mid/d", Undo.Mode.NO_SNAPSHOT);
    assertThat(ok("history /mid/d").out()).contains("+0 -1 ~0  /mid/.snapshots/half/d");

    assertThat(follow(ok("undelete /mid/d")).lines()).containsExactly("/mid/d/a");
    assertThat(names("/mid/d")).containsExactly("a", "b");
  }

  @Test
  void unreadableEntriesAreNamedAndTheRestComesBack() throws IOException {
    for (String file : List.of("d/a/f", "d/closed/f", "d/private", "d/z", "shut/f", "z")) {
      write("/part/" + file, file);
      client.setattr("/part/" + file, AttributeChange.NONE.withMode(0644));
    }
    for (String path : List.of("d/closed", "d/private", "shut")) {
      client.setattr("/part/" + path, AttributeChange.NONE.withMode(0700));
    }
    client.setattr("/part", AttributeChange.NONE.withMode(0777));
    client.setattr("/part/d", AttributeChange.NONE.withMode(0555).withMtime(1234));
    ok("snapshot create /part s");
    TreeRemoval.remove(client, "/part/d");
    client.unlink("/part/shut/f");
    client.unlink("/part/z");

    Run run = run("undelete /part --as 7:7");
    assertThat(text("/part/d/a/f") + text("/part/d/z") + text("/part/z")).isEqualTo("d/a/fd/zz");
    assertThat(run.code()).isNotZero();
    assertThat(run.err())
        .contains("skipped /part/d/closed", "skipped /part/d/private", "skipped /part/shut")
        .contains("3 path(s)");
    assertThat(names("/part/d")).containsExactly("a", "z");
    assertThat(client.stat("/part/d"))
        .extracting(FileStat::mode, FileStat::mtimeMs)
        .containsExactly(0555, 1234L);
  }

  @Test
  void patchNamesWhatItOmitsAndContinues() throws IOException {
    client.mkdirs("/omit/old", 0755);
    write("/omit/new/empty", "");
    write("/omit/new/private", "secret\n");
    write("/omit/new/text", "text\n");
    for (String file : List.of("empty", "text")) {
      client.setattr("/omit/new/" + file, AttributeChange.NONE.withMode(0644));
    }
    Run run = run("diff --patch /omit/old /omit/new --as 7:7");
    assertThat(run.out())
        .contains("File empty is not shown: empty", "File private is not shown: permission denied")
        .endsWith("+text\n");
    assertThat(run.err()).contains("the patch omits 2 ");
  }

  @Test
  void missingParentsReturnWithTheirModes() throws IOException {
    write("/up/a/b/f", "f");
    client.setattr("/up/a", AttributeChange.NONE.withMode(0710));
    ok("snapshot create /up s");
    TreeRemoval.remove(client, "/up/a");
    ok("undelete /up/a/b/f");
    assertThat(text("/up/a/b/f")).isEqualTo("f");
    assertThat(client.stat("/up/a").mode()).isEqualTo(0710);
  }

  @Test
  void deletionsUnderAScheduleCanBeUndoneAsPrinted(@TempDir Path empty) throws IOException {
    write("/free/d/f", "f");
    assertThat(follow(ok("rm -r /free/d")).lines()).containsExactly("/free/d");
    client.mkdirs("/safe");
    ok("snapshot schedule /safe --every 1d --keep 36h");
    write("/safe/d/f", "after the last snapshot");
    write("/safe/g", "g");
    for (String deletion :
        List.of("rm -r /safe/d", "rm -r /safe/*", "sync -q --delete " + empty + " sand:/safe")) {
      Run run = ok(deletion);
      assertThat(names("/safe")).doesNotContain("d");
      ok(run.err().lines().findFirst().orElseThrow().replaceFirst(".*sandstore ", ""));
      assertThat(text("/safe/d/f") + text("/safe/g")).isEqualTo("after the last snapshotg");
    }
    assertThat(new Snapshots(client).list("/safe")).hasSize(4);
    assertThat(ok("snapshot schedule /safe/d").lines().getLast()).matches(" +1d +36h .* 0  /safe");

    ok("snapshot schedule /safe --purge");
    assertThat(ok("snapshot schedule /safe --json").out().strip()).isEqualTo("[]");
    ok("rm -r /safe");
  }

  @Test
  void dfAndTheListShowWhatASnapshotHolds() throws IOException {
    write("/held/f", "x".repeat(2048));
    ok("snapshot create /held s");
    client.truncate("/held/f", 0);
    assertThat(ok("df").out())
        .contains("of deleted or overwritten data. The largest:", "2.0 KiB  /held/.snapshots/s")
        .contains("FREES DATA", "shares blocks");
    assertThat(ok("snapshot list /held").lines().getLast()).endsWith("2.0 KiB  s");
  }

  @Test
  void patchShowsTextAndNamesOtherFiles() throws IOException {
    write("/patch/text", "one\n");
    write("/patch/gone", "bye\n");
    ok("snapshot create /patch s");
    write("/patch/text", "two\n");
    write("/patch/binary", "\0");
    client.unlink("/patch/gone");
    client.symlink("text", "/patch/link");
    for (int extra : List.of(0, 1)) {
      write("/patch/size" + extra, "");
      client.truncate("/patch/size" + extra, (1 << 20) + extra);
    }
    assertThat(ok("diff --patch /patch/.snapshots/s /patch").out())
        .endsWith(
            """
            A binary
            Binary file binary differs
            D gone
            --- a/gone
            +++ /dev/null
            @@ -1,1 +0,0 @@
            -bye
            A link
            New link link -> text
            A size0
            Binary file size0 differs
            A size1
            File size1 is not shown: larger than 1 MiB
            M text
            --- a/text
            +++ b/text
            @@ -1,1 +1,1 @@
            -one
            +two
            """);
  }

  @Test
  void scheduleAboveACacheWarns() throws IOException {
    client.mkdirs("/warm/cache");
    client.xattrs("/warm/cache").set("user.sandstore.cache", new byte[0]);
    assertThat(ok("snapshot schedule /warm --every 1h --keep 1h").err()).contains("cache files");
    assertThat(run("snapshot schedule /warm --every 1h").code()).isEqualTo(InProcess.USAGE);
    ok("snapshot schedule /warm --remove --every 1h");
    assertThat(new Snapshots(client).list("/warm")).hasSize(1);
  }
}
