package io.sandstore.cli.internal.transfer;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.sandstore.backup.Backup;
import io.sandstore.backup.Restore;
import io.sandstore.cli.CommandLines;
import io.sandstore.cli.internal.output.ExitCode;
import io.sandstore.wire.BackupTree;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.PrintStream;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.zip.CRC32C;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** The summaries and exit codes of the backup and restore commands. */
class BackupSummaryTest {

  private final PrintStream original = System.out;
  private final ByteArrayOutputStream out = new ByteArrayOutputStream();

  @TempDir Path repository;

  @BeforeEach
  void capture() {
    System.setOut(new PrintStream(out, true, UTF_8));
  }

  @AfterEach
  void release() {
    System.setOut(original);
  }

  private List<String> printed() {
    List<String> lines = out.toString(UTF_8).lines().toList();
    out.reset();
    return lines;
  }

  private int backup(String option) {
    return CommandLines.of().execute("backup", "-q", option, repository.toString());
  }

  @Test
  void backupPrintsWhatItCreatedAndWhetherItIsComplete() throws IOException {
    Backup.Done done = new Backup.Done("NAME", 2, 10, 30);
    BackupCommand command = new BackupCommand();
    command.summarize("/data", new Backup.Report(done, 0, List.of(), List.of()));
    command.accounts = true;
    Backup.Report incomplete = new Backup.Report(done, 1, List.of("/data/a"), List.of());
    command.summarize("/data", incomplete);
    command.json = true;
    command.summarize("/data", incomplete);
    assertThat(printed())
        .containsExactly(
            "created backup NAME of /data: 2 files, 30 B (10 B new)",
            "created incomplete backup NAME of /data: 2 files, 30 B (10 B new), 1 account",
            "{\"name\":\"NAME\",\"files\":2,\"bytes\":30,\"new_bytes\":10,\"accounts\":1,"
                + "\"incomplete\":[\"/data/a\"]}");
  }

  @Test
  void restorePrintsWhatItRestoredAndHowManyEntriesFailed() throws IOException {
    List<Restore.Failure> failures = List.of(new Restore.Failure("/back/a", new IOException()));
    new RestoreCommand()
        .summarize("/back", new Restore.Report("NAME", 1, 30, 0, failures, List.of()));
    assertThat(printed())
        .containsExactly("restored backup NAME into /back: 1 file, 30 B; 1 failed");
  }

  @Test
  void checkAndListPrintWhatTheyFoundAndFailOnACorruptManifest() throws IOException {
    byte[] message = BackupTree.newBuilder().setSource("/data").build().toByteArray();
    CRC32C crc = new CRC32C();
    crc.update(message);
    ByteBuffer manifest = ByteBuffer.allocate(message.length + 16).put(message);
    manifest.putInt(message.length).putInt((int) crc.getValue()).put("SANDBAK\1".getBytes(UTF_8));
    Path trees = Files.createDirectory(repository.resolve("trees"));
    Files.write(trees.resolve("first"), manifest.array());
    assertThat(backup("--check")).isZero();
    assertThat(printed()).containsExactly("checked 1 backup and 0 packs (0 B): no problems found");
    assertThat(backup("--list")).isZero();
    List<String> listed = printed();
    assertThat(listed).singleElement().asString().startsWith("first").endsWith("/data");

    Files.write(trees.resolve("second"), new byte[1]);
    assertThat(backup("--check")).isEqualTo(ExitCode.DATA.number());
    assertThat(printed())
        .containsExactly(
            "trees/second: is truncated",
            "checked 2 backups and 0 packs (0 B): 1 problem found, 1 backup fully restorable");
    assertThat(backup("--list")).isEqualTo(ExitCode.DATA.number());
    assertThat(printed()).isEqualTo(listed);
  }
}
