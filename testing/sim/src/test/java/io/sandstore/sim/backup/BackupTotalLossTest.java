package io.sandstore.sim.backup;

import static io.sandstore.sim.backup.BackupTest.write;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.sandstore.backup.Backup;
import io.sandstore.backup.Progress;
import io.sandstore.backup.Restore;
import io.sandstore.client.AccountBook;
import io.sandstore.client.AttributeChange;
import io.sandstore.client.Identity;
import io.sandstore.client.Quotas;
import io.sandstore.client.SandstoreClient;
import io.sandstore.client.Schedules;
import io.sandstore.client.Snapshots;
import io.sandstore.client.Workspaces;
import io.sandstore.client.internal.metadata.MetadataClient;
import io.sandstore.sim.CalmCluster;
import io.sandstore.sim.Simulated;
import io.sandstore.wire.Account;
import io.sandstore.wire.ListSnapshots;
import io.sandstore.wire.Query;
import io.sandstore.wire.SnapshotRecord;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** After the loss of a cluster, each kind of state is restored or reported. */
class BackupTotalLossTest {
  private static final Duration HOUR = Duration.ofHours(1);
  private static final Duration DAY = Duration.ofDays(1);
  private static final int ANN = 501;
  private static final int LISTED_MAX = 1000;
  private static final int CLONES = Integer.getInteger("drill.clones", LISTED_MAX + 1);
  private static final Map<String, String> SETTINGS =
      Map.of(
          "user.sandstore.cache", "ttl=86400",
          "user.s3.origin", "s3://remote/",
          "trusted.s3.lifecycle", "rules");

  private final BackupTest.Place place = new BackupTest.Place();

  private List<String> backup(SandstoreClient client, String source, Backup.Option... options)
      throws Exception {
    InstantSource clock = InstantSource.fixed(Instant.ofEpochSecond(place.puts));
    var settings =
        new Backup.Settings(BackupTest.PARALLEL, 1 << 20, false, false, clock, new Random(1));
    return new Backup(client, place, settings)
        .run(source, Set.of(options), Progress.NONE)
        .warnings();
  }

  private List<String> restore(SandstoreClient client, String target, Restore.Option... options)
      throws Exception {
    Restore.Report report =
        new Restore(client, place, BackupTest.PARALLEL)
            .run("", target, Set.of(options), Progress.NONE);
    report.requireComplete();
    return report.warnings();
  }

  private static void assertReported(List<String> warnings, String... parts) {
    assertThat(warnings).anySatisfy(warning -> assertThat(warning).contains(parts));
  }

  private static List<String> schedules(SandstoreClient client) throws IOException {
    return new Schedules(client)
        .list().stream()
            .map(s -> "%s %d %s %s".formatted(s.path(), s.creator(), s.every(), s.keep()))
            .toList();
  }

  private static Account.User.Builder user() {
    return Account.User.newBuilder().setRole("user").setUid(ANN);
  }

  private static void populate(SandstoreClient client) throws IOException {
    AccountBook book = new AccountBook(client);
    client.mkdirs("/data/home", 0755);
    client.setattr("/data/home", AttributeChange.NONE.withMode(0777).withOwner(ANN, ANN));
    write(client, "/data/home/notes", "text");
    new Workspaces(client).clone("/data/home", "/data/draft");
    client.rename("/data/draft", "/data/work");
    client.mkdirs("/data/bucket");
    for (Map.Entry<String, String> setting : SETTINGS.entrySet()) {
      client.xattrs("/data/bucket").set(setting.getKey(), setting.getValue().getBytes(UTF_8));
    }
    book.addUser("ann", user().addTrees(book.tree("/data/home", true)));
    book.addKey("annkey", "ann", "gateway");
    book.addToken("ann", Instant.parse("2100-01-01T00:00:00Z"));
    new Quotas(client).setForDirectory("/data/home", 1 << 20, 0);
    new Quotas(client).setForUser(ANN, 1 << 20, 0);
    new Snapshots(client).create("/data/home", "monday", DAY);
    new Snapshots(client).create("/data/home", "kept");
    new Schedules(client).set("/data", HOUR, DAY);
    new Schedules(book.as("ann", 0)).set("/data/home", DAY, DAY);
  }

  @ParameterizedTest
  @ValueSource(strings = {"raft", "large"})
  void everyKindOfStateIsRestoredOrReported(String profile) throws Exception {
    List<String> warnings = new ArrayList<>();
    CalmCluster lost =
        new CalmCluster(
            profile.equals("large")
                ? Map.of("SANDSTORE_PROFILE", profile, "SANDSTORE_BLOCK_SEGMENT_MB", "8")
                : Map.of());
    lost.run(
        host -> {
          lost.awaitAll(host);
          try (SandstoreClient client = CalmCluster.client(host)) {
            populate(client);
            assertOnlyRootListsCopies(client);
            assertThat(backup(client, "/", Backup.Option.ACCOUNTS)).isEmpty();
          }
        });
    Simulated.cluster(
        (host, client) -> {
          warnings.addAll(restore(client, "/", Restore.Option.ACCOUNTS, Restore.Option.OVERWRITE));
          assertThat(schedules(client))
              .containsExactlyInAnyOrder("/data 0 PT1H PT24H", "/data/home 501 PT24H PT24H");
          SandstoreClient ann = new AccountBook(client).as("ann", 0);
          assertThat(ann.readAll("/data/home/.snapshots/kept/notes")).hasSize(4);
          String first = new Snapshots(ann).list("/data/home").getLast().name();
          ann.unlink("/data/home/notes");
          assertThat(ann.readAll(Snapshots.path("/data/home", first) + "/notes")).hasSize(4);
          assertThat(client.readAll("/data/work/notes")).hasSize(4);
          assertThat(new Quotas(client).list()).hasSize(2);
          for (Map.Entry<String, String> setting : SETTINGS.entrySet()) {
            assertThat(client.xattrs("/data/bucket").get(setting.getKey()))
                .isEqualTo(setting.getValue().getBytes(UTF_8));
          }
        });
    assertReported(warnings, "/data/work: ", "clone of /data/home", "sandstore diff");
    assertReported(warnings, "/data/home: ", "2 snapshots", "monday");
    assertReported(warnings, "tokens of ann", "sandstore token add");
    assertReported(warnings, "keys file", "gateway");
    assertReported(warnings, "certificates", "node settings", "multipart uploads");
  }

  @Test
  void scheduleIsReportedInsteadOfRunningWithOtherRights() throws Exception {
    Simulated.cluster(
        (host, client) -> {
          populate(client);
          new Schedules(client.as(Identity.of(77, 77))).set("/data/home", HOUR, HOUR);
          assertThat(backup(client, "/data/home")).isEmpty();
        });
    Simulated.cluster(
        (host, client) -> {
          new AccountBook(client).addUser("eve", user());
          List<String> warnings = restore(client, "/back", Restore.Option.NUMERIC_OWNERS);
          assertThat(schedules(client)).isEmpty();
          assertReported(warnings, "/back: ", "uid 501", "--every 86400s --keep 86400s");
          assertReported(warnings, "/back: ", "uid 77", "--every 3600s --keep 3600s");
          assertReported(warnings, "/back: ", "was on /data,", "--every 3600s --keep 86400s");
          assertReported(warnings, "/back: ", "monday");
        });
  }

  @Test
  void restoreIntoTheSameClusterNeitherDuplicatesNorChangesASchedule() throws Exception {
    Simulated.cluster(
        (host, client) -> {
          client.mkdirs("/data");
          new Schedules(client).set("/data", HOUR, HOUR);
          backup(client, "/data");
          new Schedules(client).set("/data", HOUR, DAY);
          assertReported(restore(client, "/copy"), "/copy: ", "still runs on /data");
          assertReported(restore(client, "/data", Restore.Option.OVERWRITE), "another lifetime");
          assertThat(schedules(client)).containsExactly("/data 0 PT1H PT24H");
        });
  }

  @Test
  void clonesBeyondTheLimitAreCounted() throws Exception {
    Simulated.cluster(
        (host, client) -> {
          client.mkdirs("/data/source");
          for (int i = 0; i < CLONES; i++) {
            new Workspaces(client).clone("/data/source", "/data/" + i);
          }
          assertThat(backup(client, "/data")).isEmpty();
          List<String> warnings = restore(client, "/back");
          assertThat(warnings).hasSize(LISTED_MAX + 1).doesNotHaveDuplicates();
          assertReported(warnings, "omits " + (CLONES - LISTED_MAX) + " more");
        });
  }

  @Test
  void everyKindOfReplicatedRecordIsClassified() {
    String restored = "inode dentry extent block xattr linked account quota schedule";
    String reported = "tree moment saved_row session orphan locks journal";
    String internal =
        "header outcome spent_block spent_bitmap quota_reservation quota_move quota_visit"
            + " unnamed_tree copied_file";
    assertThat(SnapshotRecord.getDescriptor().getFields().stream().map(f -> f.getName()).toList())
        .as("a backup must restore or report a new kind of state, unless it is internal")
        .containsExactlyInAnyOrder(String.join(" ", restored, reported, internal).split(" ", -1));
  }

  @Test
  void restoreOfOnePathSetsItsSchedulesAndNamesThoseAboveIt() throws Exception {
    Simulated.cluster(
        (host, client) -> {
          populate(client);
          new Schedules(client).set("/data/home", HOUR.multipliedBy(2), DAY);
          backup(client, "/");
        });
    Simulated.cluster(
        (host, client) -> {
          Restore restore = new Restore(client, place, BackupTest.PARALLEL);
          var warnings = restore.runPath("", "data/home", "/to", false, Progress.NONE).warnings();
          assertThat(schedules(client)).containsExactly("/to/home 0 PT2H PT24H");
          assertReported(warnings, "/to/home: ", "uid 501");
          assertReported(warnings, "/to/home: ", "monday");
          assertReported(warnings, "/to: ", "above the restored path", "--every 3600s");
          assertThat(warnings).hasSize(3);
        });
  }

  private static void assertOnlyRootListsCopies(SandstoreClient client) throws IOException {
    var home = MetadataClient.location(client.stat("/data/home").inode());
    var op = ListSnapshots.newBuilder().setDirectory(home).setSubtreeAfter(0);
    for (SandstoreClient owner :
        List.of(client.as(Identity.of(ANN, ANN)), new AccountBook(client).as("ann", 0))) {
      assertThatThrownBy(
              () -> owner.parts().metadata().query(Query.newBuilder().setListSnapshots(op)))
          .hasMessageContaining("only root");
    }
  }
}
