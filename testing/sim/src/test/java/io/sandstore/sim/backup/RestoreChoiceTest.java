package io.sandstore.sim.backup;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.sandstore.backup.Backup;
import io.sandstore.backup.BackupDirectory;
import io.sandstore.backup.BackupPlace;
import io.sandstore.backup.Progress;
import io.sandstore.backup.Restore;
import io.sandstore.sim.Simulated;
import java.nio.file.Path;
import java.time.Instant;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** The backup that a restore takes from a repository of several directories. */
class RestoreChoiceTest {

  @Test
  void restoreTakesTheBackupOfItsTargetOrRequiresAName(@TempDir Path directory) throws Exception {
    BackupPlace place = new BackupDirectory(directory);
    Simulated.cluster(
        (host, client) -> {
          List<String> names = new ArrayList<>();
          for (String source : List.of("/a", "/b")) {
            client.mkdirs(source + source);
            InstantSource clock = InstantSource.fixed(Instant.ofEpochSecond(names.size()));
            var settings =
                new Backup.Settings(BackupTest.PARALLEL, 1000, false, false, clock, new Random(1));
            names.add(new Backup(client, place, settings).run(source, Progress.NONE).name());
          }
          Restore restore = new Restore(client, place, BackupTest.PARALLEL);
          assertThat(restore.run("", "/a", true, Progress.NONE)).isEqualTo(names.getFirst());
          assertThat(restore.run("1970", "/a", true, Progress.NONE)).isEqualTo(names.getFirst());
          assertThat(client.readdir("/a")).hasSize(1);
          client.rmdir("/a/a");
          client.rmdir("/a");
          assertThat(restore.run("", "/a", false, Progress.NONE)).isEqualTo(names.getFirst());
          for (boolean overwrite : List.of(false, true)) {
            assertThatThrownBy(() -> restore.run("", "/c", overwrite, Progress.NONE))
                .hasMessageContainingAll(
                    "--backup", names.getFirst() + " (/a", names.getLast() + " (/b");
          }
          restore.run(names.getLast(), "/a", true, Progress.NONE);
          assertThat(client.readdir("/a")).hasSize(2);
        });
  }
}
