package io.sandstore.client;

import static org.assertj.core.api.Assertions.assertThat;

import java.net.URI;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.channels.FileChannel.MapMode;
import java.nio.file.FileSystem;
import java.nio.file.FileSystems;
import java.nio.file.StandardOpenOption;
import java.util.Map;
import java.util.concurrent.atomic.AtomicBoolean;
import org.junit.jupiter.api.Test;

/** A map of more than there is makes the file longer. */
class MapTest {

  @Test
  void whatOthersAppendMeanwhileStays() throws Exception {
    try (StandIn cluster = new StandIn(1);
        FileSystem files =
            FileSystems.newFileSystem(URI.create("sand://" + cluster.seeds() + "/"), Map.of());
        FileChannel channel =
            FileChannel.open(
                files.getPath("/f"),
                StandardOpenOption.READ,
                StandardOpenOption.WRITE,
                StandardOpenOption.CREATE)) {
      channel.write(ByteBuffer.wrap(new byte[10]));
      channel.force(true);
      AtomicBoolean appended = new AtomicBoolean();
      cluster.before(
          (node, request) -> {
            if (request.hasMutate() && appended.compareAndSet(false, true)) {
              cluster.append("/f", new byte[200]);
            }
          });
      assertThat(channel.map(MapMode.PRIVATE, 0, 100).capacity()).isEqualTo(100);
      assertThat(appended).isTrue();
      assertThat(channel.size()).isEqualTo(210);
    }
  }
}
