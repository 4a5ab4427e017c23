package io.sandstore.block;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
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
    ReleasedBlocks released = new ReleasedBlocks(member, member, store);

    released.add(List.of(7L));
    released.deleteDue();
    assertThat(deleted).hasSize(deletedEarly);

    member.sleep(ReleasedBlocks.READERS_GRACE);
    released.deleteDue();
    assertThat(deleted).containsExactly(7L);
  }
}
