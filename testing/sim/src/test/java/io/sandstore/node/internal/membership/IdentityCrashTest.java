package io.sandstore.node.internal.membership;

import static org.assertj.core.api.Assertions.assertThat;

import io.sandstore.crash.CrashDisk;
import io.sandstore.crash.CrashPoints;
import io.sandstore.host.Disk;
import io.sandstore.node.Node;
import io.sandstore.replication.Profile;
import io.sandstore.wire.Identity;
import java.io.IOException;
import java.util.List;
import java.util.Random;
import java.util.concurrent.atomic.AtomicReference;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** A node is who it told others that it is, wherever its process or the power ended. */
@Tag("seeds")
class IdentityCrashTest {

  private static final List<String> LOG = List.of("log-1.seg", "log-2.seg", "snapshot-1");

  private final Profile profile = Profile.named("raft");
  private final Random random = new Random(1);

  private Identity start(Disk disk) throws IOException {
    return IdentityFile.loadOrCreate(disk, "n-0", profile, Node.VERSION, random);
  }

  private static Identity join(Disk disk, Identity blank) throws IOException {
    Identity member = blank.toBuilder().setClusterId("one").build();
    IdentityFile.save(disk, member);
    return member;
  }

  @Test
  void aBlankDiskThatJoinsACluster() throws IOException {
    CrashPoints.explore(
        new CrashDisk(),
        AtomicReference<Identity>::new,
        (disk, told) -> {
          told.set(start(disk));
          told.set(join(disk, told.get()));
        },
        (disk, told) -> {
          Identity found = start(disk);
          if (told.get() != null) {
            assertThat(found).isIn(told.get(), told.get().toBuilder().setClusterId("one").build());
          }
          for (CrashDisk left : disk.afterPowerLoss(4, random)) {
            assertThat(start(left)).as("what this start acts by").isEqualTo(found);
          }
        });
  }

  /** Never the old member with a part of its log, nor a new one with some of it. */
  @Test
  void aMemberThatSetsItsLogAside() throws IOException {
    CrashDisk before = new CrashDisk();
    Identity old = join(before, start(before));
    for (String file : LOG) {
      before.open("raft/" + file, true).close();
    }
    before.forceAll();

    CrashPoints.explore(
        before,
        () -> old,
        (disk, member) -> {
          profile.dropAside(disk);
          IdentityFile.renew(
              disk, "n-0", profile.id(), member.getClusterId(), Node.VERSION, random);
          profile.setAside(disk);
        },
        (disk, member) -> {
          Identity found = start(disk);
          if (found.equals(member)) {
            assertThat(disk.list("raft")).containsExactlyInAnyOrderElementsOf(LOG);
            return;
          }
          assertThat(found.getFormerCluster()).isEqualTo("one");
          profile.setAside(disk);
          for (CrashDisk left : disk.afterPowerLoss(8, random)) {
            assertThat(left.list("raft")).isEmpty();
          }
        });
  }
}
