package io.sandstore.workspaces;

import static org.assertj.core.api.Assertions.assertThat;

import io.sandstore.workspaces.ReviewRecord.Review;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;

class ReviewRecordTest {

  @Test
  void recordOfVersion1IsReadAndWrittenAndALaterOneIsIgnored() throws IOException {
    byte[] stored = Files.readAllBytes(Path.of("src/test/resources/formats/review-v1"));
    Review review = new Review("0123456789abcdef0123456789abcdef", true, "ann");
    assertThat(Review.decode(stored)).contains(review);
    assertThat(review.encode()).isEqualTo(stored);

    stored[0] = '2';
    assertThat(Review.decode(stored)).isEmpty();
  }
}
