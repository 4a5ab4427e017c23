package io.sandstore.client.internal.writeback;

import static org.assertj.core.api.Assertions.assertThat;

import io.sandstore.client.internal.cache.CacheView;
import io.sandstore.wire.Command;
import io.sandstore.wire.Compound;
import io.sandstore.wire.Location;
import io.sandstore.wire.Publish;
import org.junit.jupiter.api.Test;

class FootprintTest {

  @Test
  void groupedPublishesCoverTheDirectoryOfEachFile() {
    Compound.Builder group = Compound.newBuilder();
    for (long directory : new long[] {7, 9}) {
      group
          .addStepsBuilder()
          .setPublish(
              Publish.newBuilder().setTo(Location.newBuilder().setBase(directory).setPath("f")));
    }
    Footprint footprint =
        new Footprint(Command.newBuilder().setCompound(group).build(), CacheView.EMPTY);
    assertThat(footprint.inodes).containsExactly(7L, 9L);
    assertThat(footprint.complete).isFalse();
  }
}
