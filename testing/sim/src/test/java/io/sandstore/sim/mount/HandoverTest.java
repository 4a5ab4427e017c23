package io.sandstore.sim.mount;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.sandstore.client.ClientConfig;
import io.sandstore.client.Handover;
import io.sandstore.client.OpenFlag;
import io.sandstore.client.SandFile;
import io.sandstore.client.SandstoreClient;
import io.sandstore.host.Host;
import io.sandstore.sim.CalmCluster;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.EnumSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.atomic.AtomicBoolean;
import org.junit.jupiter.api.Test;

/**
 * One client takes another one's place, from what that one had noted at a moment at which it could
 * have been ended. The first does nothing any more from then on, unless that is said.
 */
class HandoverTest {

  private static final EnumSet<OpenFlag> CREATE = EnumSet.of(OpenFlag.O_RDWR, OpenFlag.O_CREAT);
  private static final EnumSet<OpenFlag> APPEND =
      EnumSet.of(OpenFlag.O_RDWR, OpenFlag.O_CREAT, OpenFlag.O_APPEND);

  private final ByteBuffer memory = ByteBuffer.allocateDirect(Handover.BYTES);

  private static SandstoreClient client(Host host, ByteBuffer memory) {
    ClientConfig config = ClientConfig.of(CalmCluster.seeds()).withBlockBytes(64 << 10);
    return SandstoreClient.continued(host, config, new Handover(memory));
  }

  private static ByteBuffer copy(ByteBuffer memory) {
    return ByteBuffer.allocateDirect(memory.capacity()).put(0, memory, 0, memory.capacity());
  }

  private static ByteBuffer bytes(String text) {
    return ByteBuffer.wrap(text.getBytes(StandardCharsets.UTF_8));
  }

  private static String content(SandstoreClient client, String path) throws IOException {
    return new String(client.readAll(path), StandardCharsets.UTF_8);
  }

  @Test
  void whatIsAskedForAgainIsDoneOnce() throws Exception {
    new CalmCluster(Map.of())
        .run(
            host -> {
              SandstoreClient first = client(host, memory);
              first.asked(2, () -> made(first, "/answered"));
              first.answered(2);
              first.asked(4, () -> made(first, "/d"));
              first.asked(6, () -> renamed(first, "/d", "/e"));
              SandstoreClient second = client(host, copy(memory));
              second.askedAgain(Set.of(4L, 6L));
              // The order in which they come again is any.
              second.asked(6, () -> renamed(second, "/d", "/e"));
              second.answered(6);
              second.asked(4, () -> made(second, "/d"));
              second.answered(4);
              assertThat(second.readdir("/"))
                  .extracting(e -> e.name())
                  .containsExactly("answered", "e");
              assertThatThrownBy(() -> second.asked(2, () -> made(second, "/answered")))
                  .hasMessageContaining("answered");
              second.answered(2);
              second.close();
            });
  }

  private static boolean made(SandstoreClient client, String path) throws IOException {
    client.mkdir(path, 0755);
    return true;
  }

  private static boolean renamed(SandstoreClient client, String from, String to)
      throws IOException {
    client.rename(from, to);
    return true;
  }

  @Test
  void anUnlinkedOpenFileSurvivesASeriesOfShortLivedSuccessors() throws Exception {
    new CalmCluster(Map.of())
        .run(
            host -> {
              ByteBuffer left;
              try (SandstoreClient first = client(host, memory)) {
                SandFile file = first.open("/unlinked", CREATE, 0644);
                file.write(bytes("content"));
                file.fsync();
                first.unlink("/unlinked");
                left = copy(memory);
              }
              // Each successor exits before a periodic report is due.
              for (int i = 0; i < 15; i++) {
                try (SandstoreClient next = client(host, copy(left))) {
                  SandFile file = next.inherited().getFirst();
                  host.clock().sleep(Duration.ofSeconds(8));
                  assertThat(file.read(ByteBuffer.allocate(16), 0)).isEqualTo(7);
                }
              }
            });
  }

  @Test
  void aRecordThatIsAppendedAgainIsThereOnce() throws Exception {
    new CalmCluster(Map.of())
        .run(
            host -> {
              SandstoreClient first = client(host, memory);
              SandFile file = first.open("/log", APPEND, 0644);
              file.mark(1, 1);
              for (int i = 1; i <= 3; i++) {
                int record = i;
                first.asked(i, () -> file.write(bytes("record " + record + "\n"), 0));
                if (i == 2) {
                  file.fsync(); // of the third nobody knows
                }
              }
              SandstoreClient second = client(host, copy(memory));
              second.askedAgain(Set.of(1L, 2L, 3L));
              SandFile again = second.inherited().getFirst();
              assertThat(again.markedKind()).isEqualTo(1);
              for (int i = 3; i >= 1; i--) {
                int record = i;
                int count = second.asked(i, () -> again.write(bytes("record " + record + "\n"), 0));
                assertThat(count).isEqualTo(9);
                second.answered(i);
              }
              again.fsync();
              assertThat(again.takeLoss()).isFalse();
              assertThat(content(second, "/log")).isEqualTo("record 1\nrecord 2\nrecord 3\n");
              second.close();
            });
  }

  @Test
  void bytesThatWereTakenAndNotStoredAreToldOfOnce() throws Exception {
    new CalmCluster(Map.of())
        .run(
            host -> {
              SandstoreClient first = client(host, memory);
              SandFile stored = first.open("/stored", CREATE, 0644);
              stored.write(bytes("stored"));
              stored.fsync();
              SandFile lost = first.open("/lost", CREATE, 0644);
              lost.write(bytes("part"));
              lost.fsync();
              first.asked(7, () -> lost.write(bytes(" and more"), 4));
              first.answered(7);
              first.open("/closed", CREATE, 0644).close();
              ByteBuffer left = copy(memory);
              for (int i = 0; i < 2; i++) { // the second one is ended at once, too
                left = copy(left);
                SandstoreClient next = client(host, left);
                List<SandFile> files = next.inherited();
                assertThat(files).hasSize(2);
                assertThat(files.get(0).takeLoss()).isFalse();
                if (i == 1) {
                  assertThat(files.get(1).takeLoss()).isTrue();
                  assertThat(files.get(1).takeLoss()).isFalse();
                  files.get(1).write(bytes(" again"), 4);
                  files.get(1).close();
                  assertThat(content(next, "/lost")).isEqualTo("part again");
                }
              }
            });
  }

  @Test
  void bytesAreToldToBeLostOfAWriteWhoseAnswerWasTheLastThingDone() throws Exception {
    new CalmCluster(Map.of())
        .run(
            host -> {
              SandstoreClient first = client(host, memory);
              SandFile file = first.open("/f", CREATE, 0644);
              first.asked(7, () -> file.write(bytes("answered")));
              SandstoreClient second = client(host, copy(memory));
              second.askedAgain(Set.of()); // the kernel has the answer, the first did not notice
              assertThat(second.inherited().getFirst().takeLoss()).isTrue();
            });
  }

  @Test
  void aLossIsToldAgainIfTheAnswerDidNotArrive() throws Exception {
    new CalmCluster(Map.of())
        .run(
            host -> {
              SandstoreClient first = client(host, memory);
              SandFile file = first.open("/f", CREATE, 0644);
              file.write(bytes("lost"));
              ByteBuffer left = copy(memory);
              SandstoreClient second = client(host, left);
              SandFile again = second.inherited().getFirst();
              assertThat(again.hasLoss()).isTrue();
              assertThat(second.asked(9, again::takeLoss)).isTrue();
              assertThat(again.hasLoss()).isFalse();
              assertThat(second.asked(11, again::takeLoss)).isFalse();
              for (boolean answered : List.of(false, true)) {
                SandstoreClient third = client(host, copy(left));
                third.askedAgain(answered ? Set.of() : Set.of(9L));
                SandFile onceMore = third.inherited().getFirst();
                assertThat(third.asked(9, onceMore::takeLoss)).isEqualTo(!answered);
              }
            });
  }

  @Test
  void whatASuccessorShowsOfAFileDoesNotChangeByItself() throws Exception {
    CalmCluster cluster = new CalmCluster(Map.of());
    cluster.run(
        host -> {
          SandstoreClient first = client(host, memory);
          SandFile file = first.open("/f", CREATE, 0644);
          file.write(bytes("late"));
          cluster.names().forEach(cluster::cutOff);
          host.threads().start("late", () -> flushed(file));
          host.clock().sleep(Duration.ofMillis(200));
          final ByteBuffer left = copy(memory);
          SandstoreClient second = client(host, left);
          second.inherited();
          cluster.heal();
          long size = second.stat("/f").size();
          host.clock().sleep(Duration.ofSeconds(20));
          assertThat(second.stat("/f").size()).isEqualTo(size);
        });
  }

  private static void flushed(SandFile file) {
    try {
      file.fsync();
    } catch (IOException e) {
      // Nobody is there to hear of it.
    }
  }

  @Test
  void aWriteThatWasOnItsWayIsDoneInTimeOrNotAtAll() throws Exception {
    CalmCluster cluster = new CalmCluster(Map.of());
    cluster.run(
        host -> {
          SandstoreClient first = client(host, memory);
          SandFile file = first.open("/f", CREATE, 0644);
          file.write(bytes("late"));
          cluster.names().forEach(cluster::cutOff);
          AtomicBoolean over = new AtomicBoolean();
          host.threads()
              .start(
                  "late",
                  () -> {
                    flushed(file);
                    over.set(true);
                  });
          host.clock().sleep(Duration.ofMillis(200));
          final ByteBuffer left = copy(memory);
          cluster.heal();
          SandstoreClient second = client(host, left);
          SandFile again = second.inherited().getFirst();
          boolean lost = again.takeLoss();
          again.write(bytes("next"), 0);
          again.fsync();
          while (!over.get()) {
            host.clock().sleep(Duration.ofMillis(50));
          }
          assertThat(lost).as("the second was first").isTrue();
          assertThat(content(second, "/f")).isEqualTo("next");
          second.close();
        });
  }

  @Test
  void locksStayAndWaitsEnd() throws Exception {
    new CalmCluster(Map.of())
        .run(
            host -> {
              SandstoreClient other = CalmCluster.client(host);
              SandFile theirs = other.open("/f", CREATE, 0644);
              assertThat(theirs.tryLock(100, 1, false)).isTrue();
              SandstoreClient first = client(host, memory);
              SandFile file = first.open("/f", CREATE, 0644);
              assertThat(file.tryLock(0, 10, false)).isTrue();
              host.threads().start("wait", () -> waitFor(file));
              host.clock().sleep(Duration.ofSeconds(1));
              SandstoreClient second = client(host, copy(memory));
              SandFile again = second.inherited().getFirst();
              assertThat(theirs.tryLock(0, 1, false)).isFalse();
              assertThat(again.lock(100, 1, false, Duration.ofMillis(100))).isFalse();
              again.unlock(0, 10);
              assertThat(theirs.tryLock(0, 1, false)).isTrue();
              theirs.close();
              assertThat(again.lock(100, 1, false, Duration.ofSeconds(1))).isTrue();
              again.close();
              assertThat(other.open("/f", CREATE, 0644).tryLock(0, 0, false)).isTrue();
            });
  }

  private static void waitFor(SandFile file) {
    try {
      file.lock(100, 1, false, Duration.ofMinutes(1));
    } catch (IOException e) {
      // Its client has a successor.
    }
  }

  @Test
  void aFileWithoutANameStaysForTheNext() throws Exception {
    new CalmCluster(Map.of())
        .run(
            host -> {
              SandstoreClient first = client(host, memory);
              SandFile file = first.createUnnamed("/", 0600);
              file.write(bytes("unnamed"));
              file.fsync();
              SandstoreClient second = client(host, copy(memory));
              SandFile again = second.inherited().getFirst();
              file.close(); // so that only the second says that it has it
              host.clock().sleep(Duration.ofMinutes(2));
              ByteBuffer all = ByteBuffer.allocate(20);
              assertThat(again.read(all, 0)).isEqualTo(7);
              second.close();
            });
  }
}
