package io.sandstore.sim.space;

import static org.assertj.core.api.Assertions.assertThat;

import io.sandstore.client.OpenFlag;
import io.sandstore.client.SandFile;
import io.sandstore.client.SandstoreClient;
import io.sandstore.node.Inspection;
import io.sandstore.rpc.PosixException;
import io.sandstore.sim.SimCluster;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.EnumSet;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** A chain whose members have next to no memory left for blocks. */
class MemoryRoomTest {

  private static final EnumSet<OpenFlag> CREATE = EnumSet.of(OpenFlag.O_WRONLY, OpenFlag.O_CREAT);
  private static final int WRITERS = 400;

  /** It comes with the command. */
  private static final int BYTES = 4 << 10;

  private final SimCluster cluster = new SimCluster(1, SimCluster.NAMES, name -> "chain");

  private static byte[] content(String path) {
    byte[] content = new byte[BYTES];
    Arrays.fill(content, (byte) path.hashCode());
    return content;
  }

  /** Until one more command would be refused for what the member has. */
  private static void fill(Inspection member) throws IOException {
    long refusedBelow = member.blocks().capacity().totalBytes() / 16 / 2;
    byte[] some = new byte[30_000];
    for (long id = 1L << 40;
        member.blocks().capacity().freeBytes() > refusedBelow + 2 * some.length;
        id++) {
      member.blocks().sink().stage(id, some);
    }
  }

  /** Each finds room when it comes, and there is none for all of them. */
  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void whatManyWriteAtOnceIsAtEveryMemberOrRefused(boolean headHasPlenty) {
    cluster.awaitWhole();
    Queue<String> written = new ConcurrentLinkedQueue<>();
    cluster.inClient(
        () -> {
          // A node takes 256 requests of one client at a time.
          List<SandstoreClient> clients = List.of(cluster.client, cluster.anotherClient());
          List<SandFile> files = new ArrayList<>();
          for (int i = 0; i < WRITERS; i++) {
            files.add(clients.get(i % 2).open("/" + i, CREATE, 0644));
          }
          for (Inspection member : cluster.inspections()) {
            if (!(headHasPlenty && member.coordinates())) {
              fill(member);
            }
          }
          cluster.sleep(Duration.ofSeconds(1)); // only a test eats the reserve from outside
          cluster.network.maxDelayNanos = 50_000_000; // so that all are under way
          AtomicInteger next = new AtomicInteger();
          cluster.atOnce(
              WRITERS,
              () -> {
                int number = next.getAndIncrement();
                String path = "/" + number;
                try (SandFile file = files.get(number)) {
                  file.write(ByteBuffer.wrap(content(path)));
                  file.fsync();
                  written.add(path);
                } catch (PosixException e) {
                  assertThat(e.errno()).as(e.getMessage()).isEqualTo(Errno.ENOSPC);
                }
              });
          assertThat(written).isNotEmpty();
          for (Inspection member : cluster.inspections()) {
            assertThat(member.namespace().blocksAfter(0, WRITERS)).allMatch(member.blocks()::has);
          }
          for (String path : written) {
            assertThat(cluster.client.readAll(path)).as(path).isEqualTo(content(path));
          }
        });
  }
}
