package io.sandstore.sim.writeback;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import io.sandstore.client.WriteBack;
import io.sandstore.client.internal.writeback.JournalFile;
import io.sandstore.sim.WriteBackFixture;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.util.Optional;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Adjacent written-back writes are committed as one step. */
class WriteBackJoinTest extends WriteBackFixture {
  private void writeRecords(String letter, int from, int to) throws IOException {
    for (int i = from; i < to; i++) {
      mount.write("log", 10L * i, letter.repeat(10));
    }
  }

  @ParameterizedTest
  @ValueSource(strings = {"raft", "large"})
  void eachRunIsOneStepAndLaterPreconditionsHold(String profile) throws Exception {
    run(
        profile,
        () -> {
          mount.create("log", 0644, "");
          writeRecords("a", 0, 20);
          writeRecords("b", 10, 30);
          writeRecords("c", 0, 5);
          sync();

          assertThat(steps).isEqualTo(4);
          assertThat(text("/d/log")).isEqualTo("c".repeat(50) + "a".repeat(50) + "b".repeat(200));
          assertThat(warnings).isEmpty();
        });
  }

  @Test
  void replayOfAPartlyAppliedRunAppliesTheRest() throws Exception {
    run(
        () -> {
          mount.create("log", 0644, "");
          writeRecords("a", 0, 10);
          ByteString applied = ByteString.copyFrom(disk.contentOf(JournalFile.NAME));
          sleep(1);
          int header = disk.contentOf(JournalFile.NAME).remaining();
          writeRecords("b", 10, 30);
          ByteString rest = ByteString.copyFrom(disk.contentOf(JournalFile.NAME)).substring(header);
          cluster.end("mount");
          disk.open(JournalFile.NAME, false).write(applied.concat(rest).asReadOnlyByteBuffer(), 0);
          assertThat(new JournalFile(disk).read().pending()).hasSize(31);

          storage = WriteBack.Storage.of(Optional.of(disk));
          start("successor");
          sync();

          assertThat(text("/d/log")).isEqualTo("a".repeat(100) + "b".repeat(200));
          assertThat(warnings).isEmpty();
        });
  }

  @Test
  void rejectedRunIsReportedAndKeepsTheOtherVersion() throws Exception {
    run(
        () -> {
          mount.create("log", 0644, "");
          sync();
          writeRecords("a", 0, 10);
          overtake(() -> overwrite("/d/log", "theirs"));

          assertFails(this::sync, Errno.EIO);
          assertThat(text("/d/log")).isEqualTo("theirs");
          assertThat(text(conflictOf("log"))).isEqualTo("a".repeat(100));
        });
  }
}
