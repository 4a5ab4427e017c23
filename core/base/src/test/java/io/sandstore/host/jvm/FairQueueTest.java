package io.sandstore.host.jvm;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

class FairQueueTest {
  @Test
  void busySourceNeitherDelaysNorEvictsAnother() {
    FairQueue<String, Integer> queue = new FairQueue<>();
    for (int i = 0; i < 100; i++) {
      queue.add("clients", i);
    }
    queue.add("node", -1);
    assertThat(queue.next()).contains(99);
    assertThat(queue.evict()).contains(0);
    assertThat(queue.next()).contains(-1);
    assertThat(queue.next()).contains(98);
    assertThat(queue.size()).isEqualTo(97);
  }
}
