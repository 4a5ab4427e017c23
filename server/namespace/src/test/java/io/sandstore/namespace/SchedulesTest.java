package io.sandstore.namespace;

import static io.sandstore.namespace.TestTrees.as;
import static io.sandstore.namespace.TestTrees.cloneOf;
import static io.sandstore.namespace.TestTrees.command;
import static io.sandstore.namespace.TestTrees.deleteSnapshot;
import static io.sandstore.namespace.TestTrees.discard;
import static io.sandstore.namespace.TestTrees.mkdir;
import static io.sandstore.namespace.TestTrees.put;
import static io.sandstore.namespace.TestTrees.query;
import static io.sandstore.namespace.TestTrees.rename;
import static io.sandstore.namespace.TestTrees.rmdir;
import static io.sandstore.namespace.TestTrees.set;
import static io.sandstore.namespace.TestTrees.snapshot;
import static io.sandstore.namespace.TestTrees.unlink;
import static io.sandstore.namespace.TestTrees.xattr;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.tuple;

import io.sandstore.namespace.internal.effect.SnapshotDirectories;
import io.sandstore.namespace.internal.snapshot.ScheduleCommands;
import io.sandstore.namespace.internal.snapshot.SnapshotCommands;
import io.sandstore.wire.Answer;
import io.sandstore.wire.Ask;
import io.sandstore.wire.Batch;
import io.sandstore.wire.Command;
import io.sandstore.wire.Credentials;
import io.sandstore.wire.Errno;
import io.sandstore.wire.HeldSpace;
import io.sandstore.wire.ScheduleRecord;
import io.sandstore.wire.SpaceHolder;
import io.sandstore.wire.TreeRecord;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.util.List;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

class SchedulesTest {
  private static final long MINUTE = 60_000;

  private final TestTrees trees = new TestTrees();

  @BeforeEach
  void createHome() {
    trees.ok(mkdir("/home"), set("/home", "uid: 7"), put("/home/f", "one"));
    trees.addUser("ann", 7, "/home");
  }

  private static Command schedule(String path, long everyMs, long keepMs) {
    return command(
        "set_schedule { directory { path: '%s' } every_ms: %d keep_ms: %d }",
        path, everyMs, keepMs);
  }

  private static Command remove(String path) {
    return command("remove_schedule { directory { path: '%s' } }", path);
  }

  private Command trigger(String scheduled, String changed) {
    return command(
        "trigger_schedule { directory: %d changed { path: '%s' } }",
        trees.inode(scheduled).id(), changed);
  }

  private Command run(String path, int creator) {
    return command(
        "run_schedule { directory: %d creator: %d every_ms: %d }",
        trees.inode(path).id(), creator, MINUTE);
  }

  private void pass(long ms) {
    trees.state.advanceTime(
        Batch.newBuilder().setTimeMs(trees.namespace.dateMs()).setElapsedMs(ms).build());
  }

  private List<TreeRecord> snapshots(String path) {
    return new SnapshotDirectories(trees.state).of(trees.inode(path), "").toList();
  }

  private Answer askAs(int uid, String text) {
    Credentials caller = Credentials.newBuilder().setUid(uid).setGid(uid).build();
    return trees.namespace.ask(
        Ask.newBuilder().setQuery(query("%s", text)).setCredentials(caller).build());
  }

  @Test
  void listingsShowTheCurrentPathToThoseWhoMayReadIt() {
    trees.ok(mkdir("/home/d"), put("/home/d/f", "one"));
    trees.ok(TestTrees.as(7, schedule("/home/d", MINUTE, MINUTE)));
    trees.ok(set("/home/d/f", "size: 0"));
    trees.ok(TestTrees.rename("/home/d", "/home/e"), mkdir("/home/d"));
    trees.ok(TestTrees.rename("/home", "/house"));
    assertThat(askAs(7, "list_schedules {}").getSchedules(0).getPath()).isEqualTo("/house/e");
    assertThat(askAs(7, "get_held_space {}").getHeldSpace().getLargest(0).getSourcePath())
        .isEqualTo("/house/e");

    trees.ok(mkdir("/x"), set("/x", "mode: 0711"), TestTrees.rename("/house/e", "/x/secret"));
    assertThat(askAs(7, "list_schedules {}").getSchedules(0).getPath()).isEqualTo("/home/d");
    assertThat(askAs(0, "list_schedules {}").getSchedules(0).getPath()).isEqualTo("/x/secret");
  }

  @Test
  void scheduleRunsOncePerIntervalAndSkipsMissedOnes() {
    trees.ok(schedule("/home", MINUTE, 60 * MINUTE), put("/home/f", "two"), run("/home", 0));
    assertThat(snapshots("/home")).hasSize(1);
    assertThat(trees.namespace.dueSchedules(trees.namespace.ageMs())).isEmpty();

    pass(10 * MINUTE);
    assertThat(trees.namespace.dueSchedules(trees.namespace.ageMs())).hasSize(1);
    trees.ok(rename("/home", "/moved"));
    trees.ok(run("/moved", 0), put("/moved/f", "three"), run("/moved", 0));
    assertThat(snapshots("/moved")).hasSize(2).allMatch(TreeRecord::getScheduled);
  }

  @Test
  void unchangedDirectoryExtendsItsNewestSnapshot() {
    trees.ok(schedule("/home", MINUTE, 2 * MINUTE));
    for (int i = 0; i < 5; i++) {
      pass(MINUTE);
      trees.ok(run("/home", 0));
    }
    long age = trees.namespace.ageMs();
    assertThat(snapshots("/home")).hasSize(1);
    trees.ok(remove("/home"));
    assertThat(trees.namespace.expiredSnapshots(age + 2 * MINUTE - 1)).isEmpty();
    assertThat(trees.namespace.expiredSnapshots(age + 2 * MINUTE)).hasSize(1);
  }

  @Test
  void ownerCannotRemoveAnAdminsScheduleOrItsSnapshots() {
    trees.ok(schedule("/home", MINUTE, MINUTE), as("ann", trigger("/home", "/home")));
    trees.ok(as("ann", unlink("/home/f")));
    trees.fails(Errno.EPERM, as("ann", remove("/home")));
    assertThat(snapshots("/home")).hasSize(2);
    for (TreeRecord snapshot : snapshots("/home")) {
      trees.fails(Errno.EPERM, as("ann", deleteSnapshot("/home", snapshot.getName())));
    }
    trees.fails(Errno.ENOTEMPTY, rmdir("/home"));
    trees.fails(Errno.EACCES, as("ann", run("/home", 0)));

    trees.ok(as("ann", schedule("/home", MINUTE, 2 * MINUTE)), as("ann", remove("/home")));
    assertThat(trees.state.schedules.records.live.values())
        .extracting(ScheduleRecord::getCreator, ScheduleRecord::getKeepMs)
        .containsExactly(tuple(0, MINUTE));
    trees.ok(remove("/home"));
    trees.fails(Errno.ENOENT, remove("/home"));
  }

  @Test
  void ownersSnapshotsCannotStopAnAdminsSchedule() {
    trees.ok(schedule("/home", MINUTE, MINUTE));
    for (int i = 1; i < SnapshotCommands.PER_DIRECTORY_MAX; i++) {
      trees.ok(as("ann", snapshot("/home", "s" + i)));
    }
    trees.fails(
        Errno.EMLINK,
        as("ann", snapshot("/home", "s")),
        as("ann", schedule("/home", MINUTE, MINUTE)));
    pass(MINUTE);
    trees.ok(put("/home/f", "two"), run("/home", 0));
    assertThat(snapshots("/home")).filteredOn(TreeRecord::getScheduled).hasSize(2);
  }

  @Test
  void triggerNeedsTheRightToChangeADirectoryBelowTheScheduleAndIsBounded() {
    trees.ok(mkdir("/other"), schedule("/", MINUTE, MINUTE), schedule("/other", MINUTE, MINUTE));
    trees.fails(Errno.EACCES, as("ann", trigger("/", "/other")));
    trees.fails(Errno.ENOENT, as("ann", trigger("/other", "/home")));
    for (int i = 0; i < ScheduleCommands.TRIGGERED_MAX; i++) {
      trees.ok(as("ann", trigger("/", "/home")));
    }
    trees.fails(Errno.EMLINK, as("ann", trigger("/", "/home")));
  }

  @Test
  void lastSnapshotOfAFailingScheduleDoesNotExpire() {
    trees.ok(schedule("/home", MINUTE, MINUTE));
    long later = trees.namespace.ageMs() + 10 * MINUTE;
    assertThat(trees.namespace.expiredSnapshots(later)).isEmpty();
    trees.ok(remove("/home"));
    assertThat(trees.namespace.expiredSnapshots(later)).hasSize(1);
  }

  @Test
  void userCannotCrowdOutAnAdminsSchedule() {
    trees.ok(as("ann", schedule("/home", MINUTE, 999 * MINUTE)));
    for (int i = 1; i < SnapshotCommands.PER_DIRECTORY_MAX; i++) {
      trees.ok(as("ann", TestTrees.snapshot("/home", "s" + i)));
    }
    trees.ok(schedule("/home", MINUTE, MINUTE));
  }

  @Test
  void scheduleEndsWithItsCreatorOrItsDirectory() {
    trees.ok(as("ann", schedule("/home", MINUTE, MINUTE)));
    trees.ok(command("set_account { account { name: 'ann' user {} } revoke: true }"));
    trees.addUser("ann", 8, "/home");
    pass(MINUTE);
    trees.fails(Errno.EACCES, run("/home", 7));

    trees.ok(cloneOf("/home", "/clone"), schedule("/clone", MINUTE, MINUTE), discard("/clone"));
    trees.ok(mkdir("/empty"), schedule("/empty", MINUTE, MINUTE));
    trees.ok(deleteSnapshot("/empty", snapshots("/empty").getFirst().getName()), rmdir("/empty"));
    trees.reap();
    assertThat(trees.state.schedules.records.live).isEmpty();
  }

  @Test
  void intervalsLifetimesAndCountsAreBounded() {
    trees.fails(
        Errno.EINVAL,
        schedule("/home", 9_999, MINUTE),
        schedule("/home", MINUTE, MINUTE - 1),
        schedule("/home", MINUTE, Long.MAX_VALUE));
    trees.fails(Errno.EMLINK, schedule("/home", MINUTE, 999 * MINUTE + 1));
    trees.ok(schedule("/home", MINUTE, 999 * MINUTE));
    trees.fails(Errno.EMLINK, schedule("/home", 10_000, 10_000));
    trees.ok(schedule("/home", MINUTE, 997 * MINUTE), schedule("/home", 10_000, 10_000));

    for (int i = 0; i <= ScheduleCommands.PER_USER_MAX; i++) {
      trees.ok(mkdir("/home/" + i));
      trees.fails(
          i < ScheduleCommands.PER_USER_MAX ? Errno.OK : Errno.EDQUOT,
          as("ann", schedule("/home/" + i, MINUTE, MINUTE)));
    }
    Answer first = askAs(0, "list_schedules {}");
    assertThat(first.getMore()).isTrue();
    String next = "list_schedules { after { %s } }".formatted(first.getSchedulesList().getLast());
    assertThat(askAs(0, next).getSchedulesList()).hasSize(2);

    TestTrees older = new TestTrees(FeatureLevel.RELEASE_0_3);
    older.fails(Errno.EPROTO, schedule("/", MINUTE, MINUTE));
  }

  @Test
  void listingShowsCoveringSchedulesAndCachesButNoCredentials() {
    trees.ok(mkdir("/home/cache"), xattr("/home/cache", CacheFiles.MARK, ""), mkdir("/other"));
    trees.ok(as("ann", schedule("/home", MINUTE, MINUTE)), schedule("/other", MINUTE, MINUTE));
    assertThat(askAs(9, "list_schedules { directory { path: '/home/cache' } }").getSchedulesList())
        .singleElement()
        .matches(each -> each.getOverCache() && !each.hasCredentials());
    assertThat(askAs(9, "list_schedules {}").getSchedulesList()).isEmpty();
    assertThat(askAs(0, "list_schedules {}").getSchedulesList())
        .extracting(ScheduleRecord::getOverCache)
        .containsExactly(true, false);
  }

  @Test
  void heldSpaceNamesOnlySnapshotsThatTheCallerCanReach() {
    trees.ok(mkdir("/secret"), mkdir("/secret/d"), put("/secret/d/f", "12345"));
    trees.ok(snapshot("/home", "a"), snapshot("/secret/d", "b"), set("/secret", "mode: 0700"));
    assertThat(askAs(0, "get_held_space {}").getHeldSpace().getBytes()).isZero();
    trees.ok(unlink("/home/f"), unlink("/secret/d/f"));
    trees.reap();

    HeldSpace all = askAs(0, "get_held_space {}").getHeldSpace();
    assertThat(all.getBytes()).isEqualTo(8);
    assertThat(all.getLargestList()).extracting(TreeRecord::getName).containsExactly("b", "a");
    assertThat(askAs(7, "get_held_space {}").getHeldSpace().getLargestList())
        .extracting(TreeRecord::getName)
        .containsExactly("a");
  }

  @Test
  void schedulesSurviveACheckpoint() throws IOException {
    trees.ok(as("ann", schedule("/home", MINUTE, MINUTE)));
    ByteArrayOutputStream out = new ByteArrayOutputStream();
    try (var frozen = trees.namespace.freeze()) {
      frozen.writeTo(out);
    }
    TestTrees other = new TestTrees();
    other.ok(schedule("/", MINUTE, MINUTE));
    other.namespace.restore(new ByteArrayInputStream(out.toByteArray()));
    assertThat(other.state.schedules.records.live)
        .hasSize(1)
        .isEqualTo(trees.state.schedules.records.live);
  }

  @Test
  void runMayUseTheLastReserveOnlyIfItExtendsOrReplacesASnapshot() {
    trees.ok(schedule("/home", MINUTE, 2 * MINUTE));
    pass(MINUTE);
    assertThat(trees.namespace.admission().cost(run("/home", 0)).kind()).isEqualTo(Cost.Kind.FREES);
    trees.ok(put("/home/f", "two"));
    assertThat(trees.namespace.admission().cost(run("/home", 0)).kind())
        .isEqualTo(Cost.Kind.ADJUSTS);
    pass(MINUTE);
    assertThat(trees.namespace.admission().cost(run("/home", 0)).kind()).isEqualTo(Cost.Kind.FREES);
    trees.ok(run("/home", 0));
    assertThat(trees.namespace.expiredSnapshots(trees.namespace.ageMs())).hasSize(1);
  }

  private List<SpaceHolder> holders(int uid) {
    return askAs(uid, "get_held_space { ranked: 99 measure: true }")
        .getHeldSpace()
        .getHoldersList();
  }

  @Test
  void holdersAreBoundedQuotedAndHiddenFromOtherUsers() {
    trees.ok(mkdir("/secret"), cloneOf("/home", "/secret/c"), set("/secret", "mode: 0700"));
    for (int i = 0; i < 21; i++) {
      trees.ok(snapshot("/home", "-s " + i));
    }
    trees.ok(rename("/home", "/house"));
    assertThat(holders(0)).extracting(SpaceHolder::getKind).contains("clone", "settings");
    List<SpaceHolder> visible = holders(7);
    assertThat(visible).hasSize(21);
    assertThat(visible.getLast().getKind()).isEqualTo("other_snapshots");
    assertThat(visible.getFirst().getForeign()).isTrue();
    assertThat(visible.getFirst().getCommand())
        .isEqualTo("sandstore snapshot delete -- /house '-s 0'");

    trees.state.tree.walkLimit = 22; // One row for each measurement.
    assertThat(holders(0))
        .filteredOn(holder -> holder.getKind().equals("clone"))
        .extracting(SpaceHolder::getComplete)
        .containsExactly(false);
  }
}
