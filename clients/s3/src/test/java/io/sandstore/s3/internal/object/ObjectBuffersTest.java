package io.sandstore.s3.internal.object;

import static org.assertj.core.api.Assertions.assertThat;

import io.sandstore.client.FileDraft;
import io.sandstore.client.WholeFiles;
import io.sandstore.host.BufferPool;
import io.sandstore.s3.internal.protocol.Documents;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

class ObjectBuffersTest {

  private final ObjectBuffers buffers = new ObjectBuffers();

  @Test
  void responsesGetSmallerBuffersInsteadOfWaiting() {
    int pooled = ObjectBuffers.LARGE_BUFFERS + ObjectBuffers.SMALL_BUFFERS;
    List<BufferPool.Lease> leases =
        Stream.generate(() -> buffers.forResponse(1 << 30)).limit(pooled + 1L).toList();

    assertThat(leases.stream().filter(lease -> lease.buffer().isDirect())).hasSize(pooled);
    assertThat(leases.stream().filter(lease -> lease.buffer().capacity() > 128 << 10))
        .hasSize(ObjectBuffers.LARGE_BUFFERS);
    leases.getFirst().buffer().putInt(0, 42);
    leases.getFirst().close();
    assertThat(buffers.forResponse(1 << 30).buffer().getInt(0)).as("the same memory").isEqualTo(42);
  }

  @Test
  void draftsShareBoundedMemoryAndNeverWait() {
    assertThat(buffers.forDraft(FileDraft.BYTES_MAX + 1)).isEmpty();
    int half = FileDraft.BYTES_MAX / 2;
    List<BufferPool.Lease> held =
        Stream.generate(() -> buffers.forDraft(half).orElseThrow())
            .limit(2L * ObjectBuffers.DRAFT_BUFFERS)
            .toList();

    assertThat(buffers.forDraft(half)).isEmpty();
    held.getFirst().close();
    assertThat(buffers.forDraft(half)).isPresent();
  }

  @Test
  void bodiesBeyondTheBoundsAreStreamed() {
    int most = WholeFiles.SHARED_BYTES_MAX;
    assertThat(buffers.forBody(most + 1)).isEmpty();
    List<Documents.Room> held =
        Stream.generate(() -> buffers.forBody(most).orElseThrow())
            .limit(ObjectBuffers.BODY_BYTES_MAX / most)
            .toList();

    assertThat(buffers.forBody(WholeFiles.PUBLISHED_BYTES_MAX + 1)).isEmpty();
    assertThat(buffers.forBody(WholeFiles.PUBLISHED_BYTES_MAX)).isPresent();
    held.getFirst().close();
    assertThat(buffers.forBody(most)).isPresent();
  }
}
