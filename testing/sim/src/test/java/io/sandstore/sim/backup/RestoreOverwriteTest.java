package io.sandstore.sim.backup;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.sandstore.backup.Backup;
import io.sandstore.backup.Progress;
import io.sandstore.backup.Restore;
import io.sandstore.client.AttributeChange;
import io.sandstore.client.SandstoreClient;
import io.sandstore.client.WholeFiles;
import io.sandstore.sim.Simulated;
import java.io.IOException;
import java.time.Instant;
import java.time.InstantSource;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Restores with {@code --overwrite} into a directory that another client writes to. */
class RestoreOverwriteTest {
  private static final Set<Restore.Option> OVERWRITE = Set.of(Restore.Option.OVERWRITE);

  private final SteppedPlace place = new SteppedPlace();

  private static void write(SandstoreClient client, String path, String text) throws IOException {
    new WholeFiles(client).publish(path, text.getBytes(UTF_8), 0644, Map.of(), WholeFiles.ANYTHING);
  }

  /** Backs up /t with the files d/a and d/b, and then changes both. */
  private Restore prepare(SandstoreClient client) throws Exception {
    client.mkdirs("/t/d");
    write(client, "/t/d/a", "backup");
    write(client, "/t/d/b", "backup");
    InstantSource clock = InstantSource.fixed(Instant.EPOCH);
    var settings =
        new Backup.Settings(BackupTest.PARALLEL, 1000, false, false, clock, new Random(1));
    new Backup(client, place, settings).run("/t", Progress.NONE);
    write(client, "/t/d/a", "before");
    write(client, "/t/d/b", "before");
    return new Restore(client, place, 1);
  }

  /** Writes d/a with an old time, as {@code put} does, after the survey or after its lookup. */
  private static final class Writer implements Progress {
    private final SandstoreClient client;
    private final boolean afterLookup;
    private boolean done;

    Writer(SandstoreClient client, boolean afterLookup) {
      this.client = client;
      this.afterLookup = afterLookup;
    }

    @Override
    public void begins(long bytes, long files) {
      if (!afterLookup) {
        writeOnce();
      }
    }

    @Override
    public void bytes(long more) {
      writeOnce();
    }

    @Override
    public void file() {}

    private void writeOnce() {
      if (done) {
        return;
      }
      done = true;
      try {
        write(client, "/t/d/a", "during");
        client.setattr("/t/d/a", AttributeChange.NONE.withMtime(Instant.EPOCH));
      } catch (IOException e) {
        throw new AssertionError(e);
      }
    }
  }

  @ParameterizedTest
  @CsvSource({"false, false", "false, true", "true, false", "true, true"})
  void fileWrittenAfterTheUndoSnapshotIsKeptAndListed(boolean onePath, boolean afterLookup)
      throws Exception {
    Simulated.cluster(
        (_, client) -> {
          Restore restore = prepare(client);
          Progress writer = new Writer(client, afterLookup);
          Restore.Report report =
              onePath
                  ? restore.runPath("", "d/a", "/t/d", OVERWRITE, writer)
                  : restore.run("", "/t", OVERWRITE, writer);
          assertThat(client.readAll("/t/d/a")).asString(UTF_8).isEqualTo("during");
          assertThat(report.failures()).singleElement().asString().contains("/t/d/a");

          restore.run("", "/t", OVERWRITE, Progress.NONE).requireComplete();
          assertThat(client.readAll("/t/d/a")).asString(UTF_8).isEqualTo("backup");
        });
  }

  /** Replacing one name changes the ctime of the others. */
  @Test
  void allNamesOfAnUnchangedFileAreReplaced() throws Exception {
    Simulated.cluster(
        (_, client) -> {
          Restore restore = prepare(client);
          client.unlink("/t/d/b");
          client.link("/t/d/a", "/t/d/b");
          restore.run("", "/t", OVERWRITE, Progress.NONE).requireComplete();
          for (String path : List.of("/t/d/a", "/t/d/b")) {
            assertThat(client.readAll(path)).asString(UTF_8).isEqualTo("backup");
          }
        });
  }
}
