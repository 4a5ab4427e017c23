package io.sandstore.client.internal.writeback;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import io.sandstore.wire.JournalEntry;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Random;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

class RescuedFileTest {

  @Test
  void rangesHaveExactlyTheLastBytesWrittenAtEachOffset() {
    Random random = new Random(1);
    for (int round = 0; round < 500; round++) {
      byte[] expected = new byte[20];
      List<JournalEntry> writes = new ArrayList<>();
      for (byte value = 1; value <= 1 + round % 9; value++) {
        int from = random.nextInt(expected.length);
        int to = random.nextInt(from, expected.length) + 1;
        Arrays.fill(expected, from, to, value);
        JournalEntry.Builder write = JournalEntry.newBuilder().addAffected(2);
        write.getStepBuilder().getPreconditionBuilder().setSize(expected.length);
        write
            .getStepBuilder()
            .getWriteBuilder()
            .setInlineOffset(from)
            .setInlineData(ByteString.copyFrom(expected, from, to - from));
        writes.add(write.build());
      }
      RescuedFile file = RescuedFile.of(writes).getFirst();
      byte[] actual = new byte[expected.length];
      file.ranges().forEach((offset, data) -> data.copyTo(actual, offset.intValue()));
      assertThat(actual).isEqualTo(expected);
      assertThat(file.contents().isPresent())
          .isEqualTo(IntStream.range(0, expected.length).allMatch(at -> expected[at] != 0));
    }
  }
}
