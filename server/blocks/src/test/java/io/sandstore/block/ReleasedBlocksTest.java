package io.sandstore.block;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicReference;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class ReleasedBlocksTest {

  @ParameterizedTest
  @CsvSource({"100000, 256, 0", "100000, 255, 1", "1600, 100, 0", "1600, 99, 1"})
  void aBlockWaitsForReadersUnlessSpaceIsLow(long totalMib, long availableMib, int deletedEarly)
      throws IOException {
    List<Object> deleted = new ArrayList<>();
    BlockStore store =
        SyntheticMember.proxy(
            BlockStore.class,
            (_, method, arguments) ->
                switch (method.getName()) {
                  case "hasRoom" -> true;
                  case "totalBytes" -> totalMib << 20;
                  case "availableBytes" -> availableMib << 20;
                  case "delete" -> deleted.add(arguments[0]);
                  default -> throw new UnsupportedOperationException(method.getName());
                });
    SyntheticMember member = new SyntheticMember(0);
    ReleasedBlocks released = new ReleasedBlocks(member, member, store, store::delete);

    released.add(List.of(7L));
    released.deleteDue();
    assertThat(deleted).hasSize(deletedEarly);

    member.sleep(ReleasedBlocks.READERS_GRACE);
    released.deleteDue();
    assertThat(deleted).containsExactly(7L);
  }

  @Test
  void aWriterThatFindsNoGarbageWaitsForADeleteInProgress() throws Exception {
    AtomicBoolean isDeleted = new AtomicBoolean();
    AtomicReference<ReleasedBlocks> released = new AtomicReference<>();
    Overlap<Boolean> writer =
        new Overlap<>(() -> !released.get().deleteOldest() && isDeleted.get());
    BlockStore store =
        SyntheticMember.proxy(
            BlockStore.class,
            (_, _, _) -> {
              writer.here();
              return isDeleted.getAndSet(true);
            });
    SyntheticMember member = new SyntheticMember(0);
    released.set(new ReleasedBlocks(member, member, store, store::delete));

    released.get().add(List.of(7L));
    released.get().deleteOldest();

    assertThat(writer.result()).isTrue();
  }
}
