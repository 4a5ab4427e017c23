package io.sandstore.node.internal.lease;

import static org.assertj.core.api.Assertions.assertThat;

import io.sandstore.namespace.CacheStates;
import io.sandstore.namespace.Touched;
import io.sandstore.wire.Answer;
import io.sandstore.wire.Attributes;
import io.sandstore.wire.CacheRenewal;
import io.sandstore.wire.CacheRequest;
import io.sandstore.wire.CacheUpdate;
import io.sandstore.wire.InodeState;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import org.junit.jupiter.api.Test;

/**
 * Every inode here is a directory. Its parent is its number divided by 100, unless it was moved.
 */
class CacheLeaseTableTest {

  private static final long UNTIL = 600;
  private static final CacheRequest MOUNT =
      CacheRequest.newBuilder().setClient(7).setEpoch(2).build();
  private static final CacheRequest OTHER = CacheRequest.getDefaultInstance();

  private final Map<Long, Long> moved = new HashMap<>();
  private final CacheLeaseTable table = new CacheLeaseTable(this::scopes, () -> 5);

  private List<Long> scopes(long inode, int limit) {
    List<Long> chain = new ArrayList<>();
    for (long at = inode; at != 0 && chain.size() < limit; at = moved.getOrDefault(at, at / 100)) {
      chain.add(at);
    }
    return chain;
  }

  private Optional<CacheUpdate.Builder> grant(
      CacheRequest to, long inode, CacheLeaseTable.Ticket ticket, boolean confined) {
    InodeState state =
        InodeState.newBuilder()
            .setAnswer(Answer.newBuilder().setAttributes(Attributes.newBuilder().setInode(inode)))
            .setScope(inode)
            .build();
    return table.grant(to, confined, new CacheStates(List.of(state), List.of()), ticket, 0);
  }

  private boolean grant(long inode) {
    return grant(MOUNT, inode, table.ticket(UNTIL), false)
        .filter(update -> update.getInodesCount() == 1)
        .isPresent();
  }

  private CacheLeaseTable.Change begin(CacheRequest from, long inode, String name) {
    Touched touched =
        new Touched(false, Set.of(inode), Set.of(), Set.of(new Touched.Name(inode, name)));
    return table.begin(touched, _ -> false, from, 0);
  }

  private static CacheRenewal.Builder renewal() {
    return CacheRenewal.newBuilder().setRequest(MOUNT);
  }

  @Test
  void commandWaitsForTheAcknowledgementOrTheLeaseThatItFound() {
    grant(1);
    CacheHolder.Wait wait = begin(OTHER, 1, "a").waits().getFirst();
    table.extend(MOUNT, 2 * UNTIL, 1);
    assertThat(wait.until()).isEqualTo(UNTIL);
    assertThat(wait.acknowledged()).isNotDone();
    assertThat(table.receive(renewal().setAcknowledged(1).build(), 2)).isNotDone();
    assertThat(wait.acknowledged()).isDone();
  }

  @Test
  void clientThatRenewsWithoutAcknowledgingLosesItsLeases() {
    grant(1);
    begin(OTHER, 1, "a");
    table.extend(MOUNT, 2 * UNTIL, 1);
    table.extend(MOUNT, 3 * UNTIL, UNTIL);
    assertThat(table.update(MOUNT, UNTIL)).isEmpty();
    assertThat(begin(OTHER, 1, "b").waits().getFirst().until()).isEqualTo(2 * UNTIL);
  }

  @Test
  void stateIsNotLeasedIfACommandTouchedItSinceItWasRead() {
    CacheLeaseTable.Ticket before = table.ticket(UNTIL);
    CacheLeaseTable.Change change = begin(OTHER, 1, "a");
    assertThat(grant(1)).isFalse();
    table.end(change);
    assertThat(grant(MOUNT, 1, before, false).orElseThrow().getInodesList()).isEmpty();
    assertThat(grant(MOUNT, 2, before, false).orElseThrow().getInodesList()).hasSize(1);
    assertThat(grant(1)).isTrue();
  }

  @Test
  void ownCommandWaitsOnlyForALaterEpoch() {
    grant(1);
    assertThat(begin(MOUNT, 1, "a").waits()).isEmpty();
    assertThat(begin(MOUNT.toBuilder().setEpoch(3).build(), 1, "b").waits()).isEmpty();
    assertThat(begin(MOUNT.toBuilder().setEpoch(1).build(), 1, "c").waits()).hasSize(1);
  }

  @Test
  void confinedClientIsNotToldOtherClientsNames() {
    grant(MOUNT, 1, table.ticket(UNTIL), true);
    begin(OTHER, 1, "secret");
    assertThat(table.update(MOUNT, 0).orElseThrow().getInvalidations(0).getNames(0).getName())
        .isEmpty();
  }

  @Test
  void lateDuplicateOfARenewalReleasesNothing() {
    grant(1);
    CacheRenewal release = renewal().setSequence(1).addReleased(1).build();
    var _ = table.receive(release, 0);
    assertThat(table.size()).isZero();
    grant(1);
    var _ = table.receive(release, 0);
    assertThat(begin(OTHER, 1, "a").waits()).hasSize(1);
  }

  @Test
  void manyDirectoriesAreCoveredByFewSubtrees() {
    for (long inode = 1_000_000; inode < 1_100_000; inode++) {
      assertThat(grant(inode)).isTrue();
    }
    assertThat(table.size())
        .isLessThan(CacheLeaseTable.DIRECTORIES_MAX + 2 * CacheLeaseTable.SUBTREES_PER_LEVEL);
    assertThat(begin(OTHER, 1_099_999, "a").waits()).hasSize(1);
    assertThat(begin(OTHER, 2_000_000, "a").waits()).isEmpty();
  }

  @Test
  void directoryThatLeavesALeasedSubtreeStaysCovered() {
    for (long inode = 0; inode < CacheLeaseTable.DIRECTORIES_MAX; inode++) {
      grant(2_000_000 + inode);
    }
    grant(100);
    assertThat(grant(10_101)).isTrue();
    CacheLeaseTable.Change move = begin(OTHER, 101, "..");
    assertThat(grant(10_102)).isFalse();
    moved.put(101L, 3L);
    table.end(move);
    assertThat(begin(OTHER, 10_101, "a").waits()).hasSize(1);
  }

  @Test
  void queueOfInvalidationsIsBounded() {
    grant(1);
    String name = "n".repeat(255);
    int queued = 0;
    while (table.update(MOUNT.toBuilder().setReceived(queued).build(), 0).isPresent()) {
      begin(OTHER, 1, name);
      queued++;
    }
    assertThat(queued)
        .isBetween(CacheHolder.QUEUE_BYTES_MAX / 300, CacheHolder.QUEUE_BYTES_MAX / 255);
  }

  @Test
  void numberOfLeasesIsBounded() {
    CacheLeaseTable.Ticket ticket = table.ticket(UNTIL);
    for (int lease = 0; lease <= CacheLeaseTable.LEASES_MAX; lease++) {
      int client = 1 + lease / CacheLeaseTable.DIRECTORIES_MAX;
      CacheRequest request = CacheRequest.newBuilder().setClient(client).build();
      long directory = 1L + lease % CacheLeaseTable.DIRECTORIES_MAX;
      int granted = grant(request, directory, ticket, false).orElseThrow().getInodesCount();
      assertThat(granted).isEqualTo(lease < CacheLeaseTable.LEASES_MAX ? 1 : 0);
    }
    assertThat(table.size()).isEqualTo(CacheLeaseTable.LEASES_MAX);
  }

  @Test
  void numberOfHoldersIsBounded() {
    for (int client = 1; client <= CacheLeaseTable.HOLDERS_MAX + 1; client++) {
      CacheRequest request = CacheRequest.newBuilder().setClient(client).build();
      assertThat(grant(request, 1, table.ticket(UNTIL), false).isPresent())
          .isEqualTo(client <= CacheLeaseTable.HOLDERS_MAX);
    }
  }
}
