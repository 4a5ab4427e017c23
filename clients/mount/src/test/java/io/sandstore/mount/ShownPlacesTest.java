package io.sandstore.mount;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.ByteBuffer;
import org.junit.jupiter.api.Test;

/** What the next process that serves a mount is told of readers of directories. */
class ShownPlacesTest {

  private final ByteBuffer memory = ByteBuffer.allocate(ShownPlaces.BYTES);
  private final ShownPlaces places = new ShownPlaces(memory);

  private ShownPlaces next() {
    return new ShownPlaces(memory);
  }

  @Test
  void theLastTwoPlacesOfAReaderOutliveTheProcess() {
    places.shown(7, 10, "j");
    places.shown(7, 20, "t");
    places.shown(7, 30, "z");
    assertThat(next().before(7, 30)).contains("z");
    assertThat(next().before(7, 20)).contains("t");
    assertThat(next().before(7, 10)).isEmpty();
    assertThat(next().before(8, 30)).isEmpty();
  }

  @Test
  void whoBeginsAnewIsNotShownWhatWasBefore() {
    places.shown(7, 10, "old");
    assertThat(next().before(7, 0)).as("nothing comes before the first name").isEmpty();
    places.shown(7, 20, "older");
    places.shown(7, 10, "new");
    places.shown(7, 20, "newer");
    assertThat(next().before(7, 10)).contains("new");
    assertThat(next().before(7, 20)).contains("newer");
  }
}
