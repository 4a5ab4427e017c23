package io.sandstore.node.internal.lease;

import static org.assertj.core.api.Assertions.assertThat;

import io.sandstore.wire.CacheRequest;
import io.sandstore.wire.Invalidation;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;

class DirectoryOwnersTest {

  private static final long SECOND = 1_000_000_000;
  private static final long OTHER = -1;

  private final DirectoryOwners owners = new DirectoryOwners();
  private final CacheHolder mount = holder(1, 100 * SECOND);

  private CacheHolder holder(long client, long until) {
    CacheHolder holder = new CacheHolder(new CacheHolder.Id(client, 1), false, false, 1, until);
    startTenure(holder, 1);
    return holder;
  }

  private void startTenure(CacheHolder holder, long tenure) {
    owners.receive(holder, CacheRequest.newBuilder().setTenure(tenure).build());
  }

  private Optional<CacheHolder.Wait> recall(long directory, long at) {
    return owners.recall(List.of(directory), OTHER, at);
  }

  @Test
  void recallIsSentOnceAndEndsWhenTheTenureIsReturned() {
    owners.grant(mount, 1, 10, 0);
    owners.grant(mount, 1, 11, 0);
    assertThat(owners.recall(List.of(10L), mount.id.client(), 0)).isEmpty();
    assertThat(recall(12, 0)).isEmpty();

    CacheHolder.Wait wait = recall(10, 0).orElseThrow();
    assertThat(recall(11, 0)).isPresent();
    assertThat(mount.update(0, 0).orElseThrow().getInvalidationsList())
        .extracting(Invalidation::getRecalledTenure)
        .containsExactly(1L);
    assertThat(owners.grant(mount, 1, 12, 0)).isFalse();
    assertThat(wait.acknowledged()).isNotDone();

    startTenure(mount, 2);
    assertThat(wait.acknowledged()).isDone();
    assertThat(owners.anyForeign(OTHER)).isFalse();
  }

  @Test
  void lateRequestOfAReturnedTenureChangesNothing() {
    startTenure(mount, 2);
    owners.grant(mount, 2, 10, 0);
    startTenure(mount, 1);
    assertThat(owners.grant(mount, 1, 11, 0)).isFalse();
    assertThat(owners.isForeign(10, OTHER)).isTrue();
  }

  @Test
  void holderThatDoesNotReturnItsTenureLosesAllLeasesAfterFiveSeconds() {
    owners.grant(mount, 1, 10, 0);
    assertThat(recall(10, SECOND).orElseThrow().until()).isEqualTo(6 * SECOND);
    assertThat(recall(10, 6 * SECOND - 1)).isPresent();
    assertThat(recall(10, 6 * SECOND)).isEmpty();
    assertThat(mount.update(0, 6 * SECOND)).isEmpty();
    assertThat(owners.anyForeign(OTHER)).isFalse();
  }

  @Test
  void deadHolderIsAwaitedOnlyUntilItsLeaseEnds() {
    owners.grant(holder(2, SECOND), 1, 10, 0);
    assertThat(recall(10, 0).orElseThrow().until()).isEqualTo(SECOND);
    assertThat(recall(10, SECOND)).isEmpty();
  }

  @Test
  void recalledDirectoryIsNotGrantedForTwoSeconds() {
    owners.grant(mount, 1, 10, 0);
    owners.grant(mount, 1, 11, 0);
    recall(10, 0);
    startTenure(mount, 2);
    assertThat(owners.grant(mount, 2, 11, 0)).isTrue();
    assertThat(owners.grant(mount, 2, 10, 2 * SECOND - 1)).isFalse();
    assertThat(owners.grant(mount, 2, 10, 2 * SECOND)).isTrue();
  }

  /** Otherwise busy holders could take turns, and a backup would never start. */
  @Test
  void noDirectoryIsGrantedWhileAllAreBeingRecalled() {
    CacheHolder slow = holder(2, 100 * SECOND);
    owners.grant(mount, 1, 10, 0);
    owners.grant(slow, 1, 20, 0);
    assertThat(owners.recallAll(OTHER, 0)).isPresent();
    startTenure(mount, 2);
    assertThat(owners.grant(mount, 2, 11, 1)).isFalse();
    startTenure(slow, 2);
    assertThat(owners.recallAll(OTHER, 2)).isEmpty();
    assertThat(owners.grant(mount, 2, 11, 2 * SECOND)).isTrue();
  }

  @Test
  void directoryHasOneOwner() {
    assertThat(owners.grant(mount, 1, 10, 0)).isTrue();
    assertThat(owners.grant(mount, 1, 10, 0)).isTrue();
    assertThat(owners.grant(holder(2, SECOND), 1, 10, 0)).isFalse();
  }

  @Test
  void directoriesAreBoundedPerHolderAndInTotal() {
    long next = 1;
    int holders = DirectoryOwners.DIRECTORIES_MAX / DirectoryOwners.PER_HOLDER_MAX;
    for (int i = 0; i < holders; i++) {
      CacheHolder holder = i == 0 ? mount : holder(1 + i, SECOND);
      while (owners.grant(holder, 1, next, 0)) {
        next++;
      }
      assertThat(next - 1).isEqualTo((i + 1L) * DirectoryOwners.PER_HOLDER_MAX);
    }
    CacheHolder late = holder(1000, SECOND);
    assertThat(owners.grant(late, 1, next, 0)).isFalse();
    owners.end(mount);
    assertThat(owners.grant(late, 1, next, 0)).isTrue();
  }
}
