package io.sandstore.client.internal.cache;

import static org.assertj.core.api.Assertions.assertThat;

import io.sandstore.client.RetainedHeap;
import io.sandstore.wire.Answer;
import io.sandstore.wire.Attributes;
import io.sandstore.wire.CacheUpdate;
import io.sandstore.wire.FileType;
import io.sandstore.wire.InodeState;
import io.sandstore.wire.Invalidation;
import io.sandstore.wire.NameState;
import io.sandstore.wire.Query;
import io.sandstore.wire.ReadTree;
import java.time.Duration;
import java.util.Optional;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** The store's memory is bounded by its capacity, however many files a client visits. */
class CacheStoreTest {

  private static final int CAPACITY = CacheStore.WEIGHT_MAX / 20;
  private static final int FILES = 50_000;
  private static final long DIRECTORY = 1 << 20;

  private final CacheStore store = new CacheStore(CAPACITY, false);

  private static InodeState state(long inode, long scope) {
    return InodeState.newBuilder()
        .setAnswer(Answer.newBuilder().setAttributes(Attributes.newBuilder().setInode(inode)))
        .setScope(scope)
        .build();
  }

  /** Applies the response to a lookup, and confirms releases. Inode 0 is a missing name. */
  private void lookUp(long directory, String name, long inode) {
    CacheUpdate.Builder update =
        CacheUpdate.newBuilder()
            .addInodes(state(directory, directory))
            .addNames(
                NameState.newBuilder()
                    .setDirectory(directory)
                    .setName(name)
                    .setInode(inode)
                    .setType(FileType.REGULAR));
    if (inode != 0) {
      update.addInodes(state(inode, directory));
    }
    store.install(
        update.build(),
        Optional.empty(),
        Query.getDefaultInstance(),
        Answer.getDefaultInstance(),
        0);
    store.released(store.toRelease(Integer.MAX_VALUE), 0);
  }

  @Test
  void oldestDirectoryIsReleasedBeforeThePrimaryRefusesLeases() {
    CacheUpdate.Builder update = CacheUpdate.newBuilder().setDirectoriesMax(8);
    for (long directory = 1; directory <= 8; directory++) {
      update.addInodes(state(directory, directory));
    }
    store.install(
        update.build(),
        Optional.empty(),
        Query.getDefaultInstance(),
        Answer.getDefaultInstance(),
        0);
    assertThat(store.toRelease(8)).containsExactly(1L);
  }

  @Test
  void unusedPrefetchedDirectoryIsEvictedBeforeAnOlderUsedOne() {
    lookUp(1, "missing", 0);
    CacheUpdate page = CacheUpdate.newBuilder().setDirectoriesMax(8).addInodes(state(2, 2)).build();
    Query prefetch = Query.newBuilder().setReadTree(ReadTree.getDefaultInstance()).build();
    store.install(page, Optional.empty(), prefetch, Answer.getDefaultInstance(), 0);
    store.nowNanos += Duration.ofSeconds(10).toNanos();
    for (long directory = 3; directory <= 8; directory++) {
      lookUp(directory, "missing", 0);
    }
    assertThat(store.peek(1)).isNotNull();
    assertThat(store.peek(2)).isNull();
  }

  private int names(long directory) {
    CachedNames names = store.listing(directory, "", 1);
    return names == null ? 0 : names.size();
  }

  @ParameterizedTest
  @ValueSource(ints = {1, 100, FILES})
  void visitedFilesAreEvicted(int filesPerDirectory) {
    long before = RetainedHeap.bytes();
    for (int file = 1; file <= FILES; file++) {
      lookUp(DIRECTORY + file / filesPerDirectory, "file-" + file, file);
    }
    assertThat(RetainedHeap.bytes() - before).isLessThan(CAPACITY * 400L);
    assertThat(store.inode(1)).isNull();
    assertThat(store.inode(FILES)).isNotNull();
    assertThat(LongStream.rangeClosed(1, FILES).filter(file -> store.inode(file) != null).count())
        .isLessThanOrEqualTo(CAPACITY / 2);
  }

  @Test
  void missingNamesCountTowardsTheCapacity() {
    int fitting = CAPACITY - 2; // The directory counts as an inode and as a lease.
    for (int i = 0; i < fitting; i++) {
      lookUp(DIRECTORY, "missing-" + i, 0);
    }
    assertThat(names(DIRECTORY)).isEqualTo(fitting);
    lookUp(DIRECTORY, "one more", 0);
    assertThat(names(DIRECTORY)).isZero();
  }

  @Test
  void invalidatedNamesCountTowardsTheCapacity() {
    store.install(
        CacheUpdate.newBuilder()
            .addInodes(state(DIRECTORY, DIRECTORY).toBuilder().setAllNames(true))
            .build(),
        Optional.empty(),
        Query.getDefaultInstance(),
        Answer.getDefaultInstance(),
        0);
    int most = 0;
    for (int i = 0; i < 2 * CAPACITY; i++) {
      store.invalidate(
          Invalidation.newBuilder()
              .addNames(NameState.newBuilder().setDirectory(DIRECTORY).setName("new-" + i))
              .build());
      most = Math.max(most, names(DIRECTORY));
    }
    assertThat(most).isEqualTo(CAPACITY - 2);
  }

  /** A primary of release 0.3.0 leases the directory, and sends only the first extents. */
  @ParameterizedTest
  @ValueSource(longs = {7, DIRECTORY})
  void lookupIsAWholeLayoutOnlyUnderANarrowLease(long scope) {
    CacheStore narrow = new CacheStore(CAPACITY, true);
    Answer file =
        Answer.newBuilder()
            .setAttributes(Attributes.newBuilder().setInode(7).setType(FileType.REGULAR))
            .build();
    CacheUpdate update =
        CacheUpdate.newBuilder()
            .addInodes(InodeState.newBuilder().setAnswer(file).setScope(scope))
            .build();
    narrow.changing.add(7L);
    narrow.install(update, Optional.empty(), Query.getDefaultInstance(), file, 0);
    assertThat(narrow.inode(7)).as("during an own command").isNull();
    narrow.changing.clear();
    narrow.install(update, Optional.empty(), Query.getDefaultInstance(), file, 0);
    assertThat(narrow.inode(7).hasLayout(0)).isEqualTo(scope == 7);
  }
}
