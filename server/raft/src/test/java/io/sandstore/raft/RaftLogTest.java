package io.sandstore.raft;

import static org.assertj.core.api.Assertions.assertThat;

import io.sandstore.wire.SnapshotMeta;
import java.lang.ref.WeakReference;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class RaftLogTest {

  private static final int ENTRY_BYTES = 1_000_000;

  @ParameterizedTest
  @CsvSource({"4096, 8", "64, 2", "43, 1"})
  void onlyEntriesWithinTheCacheLimitStayOnTheHeap(long stateMib, int cached) {
    RaftLog log = new RaftLog((from, to, max) -> List.of(), SnapshotMeta.getDefaultInstance());
    log.limitCache(stateMib << 20);
    List<WeakReference<byte[]>> payloads = new ArrayList<>();
    for (int index = 1; index <= 16; index++) {
      byte[] payload = new byte[ENTRY_BYTES];
      payloads.add(new WeakReference<>(payload));
      log.append(new Entry(1, index, Entry.Kind.COMMANDS, payload));
      log.evict(index);
    }
    System.gc();
    assertThat(payloads.stream().filter(payload -> !payload.refersTo(null)).count())
        .isEqualTo(cached);
    assertThat(log.entries(17 - cached, 16, Integer.MAX_VALUE)).hasSize(cached);
  }

  @ParameterizedTest
  @CsvSource({"4096, 8", "60, 2", "1, 1"})
  void replayReadsSmallerBatchesOnASmallHeap(long stateMib, int batchMib) {
    List<Integer> requested = new ArrayList<>();
    RaftLog log =
        new RaftLog(
            (from, to, max) -> {
              requested.add(max);
              return List.of();
            },
            SnapshotMeta.getDefaultInstance());
    log.limitCache(stateMib << 20);
    for (int index = 1; index <= 16; index++) {
      log.append(new Entry(1, index, Entry.Kind.COMMANDS, new byte[ENTRY_BYTES]));
      log.evict(index);
    }
    log.entries(1, 16, 8 << 20);
    assertThat(requested).containsExactly(batchMib << 20);
  }
}
