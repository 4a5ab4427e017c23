package io.sandstore.mount.internal.nfs;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

@Timeout(60)
class WriteGroupsTest {

  @Test
  void waitingWritesFormSortedGroupsOfBoundedSizeThatFailTogether() throws Exception {
    CompletableFuture<Boolean> released = new CompletableFuture<>();
    List<List<Long>> stored = new ArrayList<>();
    WriteGroups groups =
        new WriteGroups(
            group -> {
              released.join();
              stored.add(group.stream().map(WriteGroups.Write::offset).toList());
              if (stored.size() == 2) {
                throw new IOException("full");
              }
            });
    ByteBuffer half = ByteBuffer.allocate(WriteGroups.GROUP_BYTES_MAX / 2);
    Set<Long> failed = ConcurrentHashMap.newKeySet();
    List<Thread> callers = new ArrayList<>();
    for (long offset : new long[] {0, 2, 1, 3}) {
      callers.add(
          Thread.ofPlatform()
              .start(
                  () -> {
                    try {
                      groups.write(half, offset);
                    } catch (IOException e) {
                      failed.add(offset);
                    }
                  }));
      while (callers.getLast().getState() != Thread.State.WAITING) {
        Thread.sleep(1);
      }
    }
    released.complete(true);
    for (Thread caller : callers) {
      caller.join();
    }
    assertThat(stored).containsExactly(List.of(0L), List.of(1L, 2L), List.of(3L));
    assertThat(failed).containsExactlyInAnyOrder(1L, 2L);
  }
}
