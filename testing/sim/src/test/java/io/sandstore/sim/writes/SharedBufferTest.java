package io.sandstore.sim.writes;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIOException;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.sandstore.client.Identity;
import io.sandstore.client.OpenFlag;
import io.sandstore.client.Quotas;
import io.sandstore.client.SandFile;
import io.sandstore.client.SandstoreClient;
import io.sandstore.sim.CalmCluster;
import io.sandstore.sim.SimulatedKernel;
import io.sandstore.wire.Command;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.Arrays;
import java.util.EnumSet;
import java.util.List;
import java.util.Map;
import java.util.Random;
import org.junit.jupiter.api.Test;

/** Several descriptors of one file on a mount: what they see, commit and report as lost. */
class SharedBufferTest {

  private static final int APPEND = SimulatedKernel.O_RDWR | SimulatedKernel.O_APPEND;

  private SimulatedKernel kernel;
  private SimulatedKernel.File first;
  private SimulatedKernel.File second;
  private SandstoreClient other;
  private int commits;

  private interface Action {
    void run() throws Exception;
  }

  private void run(Action action) throws Exception {
    CalmCluster cluster = new CalmCluster(Map.of(), 1);
    cluster.run(
        host -> {
          cluster.awaitAll(host);
          other = CalmCluster.client(host);
          kernel = new SimulatedKernel(cluster, host, 1);
          kernel.serve();
          first = kernel.create("f");
          second = first.again();
          cluster.observe(
              sent -> {
                Command command = sent.header().getMutate().getCommand();
                if (sent.from().name.equals("mount") && command.hasWrite()) {
                  commits++;
                }
              });
          action.run();
        });
  }

  private static byte[] bytes(int... values) {
    byte[] bytes = new byte[values.length];
    for (int i = 0; i < values.length; i++) {
      bytes[i] = (byte) values[i];
    }
    return bytes;
  }

  private void restart() {
    kernel.kill();
    kernel.serve();
  }

  @Test
  void alternatingWritesAndReadsTakeOneCommit() throws Exception {
    run(
        () -> {
          SimulatedKernel.File reader = first.again(SimulatedKernel.O_RDONLY);
          for (int i = 1; i <= 20; i++) {
            first.write(bytes(1, 1), 10 * i);
            second.write(bytes(2, 2), 10 * i + 1);
            assertThat(reader.statSize()).isEqualTo(10 * i + 3);
            assertThat(reader.read(10 * i - 2, 1)).containsExactly(0);
            assertThat(reader.read(10 * i - 1, 9)).containsExactly(0, 1, 2, 2);
          }
          assertThat(commits).isZero();
          assertThat(second.flush()).isTrue();
          assertThat(other.readAll("/f")).hasSize(203).endsWith(1, 2, 2);
          assertThat(first.force()).isTrue();
          assertThat(commits).isOne();
        });
  }

  @Test
  void appendsOfTwoDescriptorsKeepTheirOrderInOneCommit() throws Exception {
    run(
        () -> {
          List<SimulatedKernel.File> logs = List.of(first.again(APPEND), first.again(APPEND));
          for (int i = 0; i < 6; i++) {
            logs.get(i % 2).write(bytes(i), i);
          }
          assertThat(logs.getLast().force()).isTrue();
          assertThat(commits).isOne();
          assertThat(other.readAll("/f")).containsExactly(0, 1, 2, 3, 4, 5);
        });
  }

  @Test
  void appendFollowsTheBufferOfADescriptorThatDoesNotAppend() throws Exception {
    run(
        () -> {
          SimulatedKernel.File log = first.again(APPEND);
          first.write(bytes(1, 2), 0);
          log.write(bytes(3), 2);
          first.write(bytes(4), 0);
          assertThat(first.force()).isTrue();
          assertThat(other.readAll("/f")).containsExactly(4, 2, 3);
        });
  }

  @Test
  void writeFollowsTheAppendsOfADescriptorWhoseFlagHasChanged() throws Exception {
    run(
        () -> {
          first.withFlags(APPEND).write(bytes(1, 2), 0);
          first.write(bytes(3), 0);
          assertThat(first.force()).isTrue();
          assertThat(other.readAll("/f")).containsExactly(3, 2);
        });
  }

  @Test
  void fallocateAndSeekFollowTheAppendsOfADescriptorWhoseFlagHasChanged() throws Exception {
    run(
        () -> {
          first.withFlags(APPEND).write(bytes(1), 0);
          first.extend(0, 2);
          assertThat(first.read(0, 9)).containsExactly(1, 0);
          first.withFlags(APPEND).write(bytes(2), 2);
          assertThat(first.seekHole(2)).isEqualTo(3);
        });
  }

  @Test
  void readBeforeUnflushedAppendsDoesNotCommitThem() throws Exception {
    run(
        () -> {
          SimulatedKernel.File log = first.again(APPEND);
          log.write(bytes(1, 2), 0);
          assertThat(log.force()).isTrue();
          log.write(bytes(3), 2);
          assertThat(log.read(0, 2)).containsExactly(1, 2);
          assertThat(second.read(1, 1)).containsExactly(2);
          assertThat(commits).isOne();
          assertThat(second.read(1, 9)).containsExactly(2, 3);
          assertThat(commits).isEqualTo(2);
        });
  }

  @Test
  void appendThatWasReadKeepsItsOffsetWhenAnotherClientAppends() throws Exception {
    run(
        () -> {
          SimulatedKernel.File log = first.again(APPEND);
          log.write(bytes(1), 0);
          assertThat(log.read(0, 9)).containsExactly(1);
          try (SandFile remote =
              other.open("/f", EnumSet.of(OpenFlag.O_WRONLY, OpenFlag.O_APPEND), 0)) {
            remote.write(ByteBuffer.wrap(bytes(2)));
          }
          assertThat(log.read(0, 9)).containsExactly(1, 2);
        });
  }

  @Test
  void growthLeavesWritesInsideTheFileInTheBuffer() throws Exception {
    run(
        () -> {
          for (int i = 0; i < 6; i++) {
            if (i % 2 == 0) {
              first.truncate(i + 1);
            } else {
              first.extend(i, 1);
            }
            first.write(bytes(i + 1), i);
          }
          long mtime = second.truncateAndDate(7);
          assertThat(second.read(0, 9)).containsExactly(1, 2, 3, 4, 5, 6, 0);
          assertThat(commits).isZero();
          assertThat(first.force()).isTrue();
          assertThat(commits).isOne();
          assertThat(other.readAll("/f")).containsExactly(1, 2, 3, 4, 5, 6, 0);
          assertThat(other.stat("/f").mtimeMs()).isEqualTo(mtime);
        });
  }

  /** Otherwise another client would see zeros in their place, or a mix of old and new contents. */
  @Test
  void writesAreCommittedBeforeAShrinkOrAGrowthThatCoversThem() throws Exception {
    run(
        () -> {
          first.write(bytes(1), 0);
          first.truncate(2);
          assertThat(other.readAll("/f")).containsExactly(1, 0);
          first.write(bytes(3), 2);
          first.extend(0, 4);
          assertThat(other.readAll("/f")).containsExactly(1, 0, 3, 0);
          first.write(bytes(4), 0);
          first.truncate(1);
          assertThat(other.readAll("/f")).containsExactly(4);
        });
  }

  @Test
  void growthBeyondAQuotaFailsAloneAndLosesNoWrite() throws Exception {
    run(
        () -> {
          other.mkdir("/small", 0777);
          other.rename("/f", "/small/f");
          new Quotas(other).setForDirectory("/small", 100_000, 10);
          first.truncate(1);
          first.write(bytes(1), 0);
          assertThatThrownBy(() -> first.truncate(1 << 20)).isInstanceOf(IOException.class);
          assertThatThrownBy(() -> first.extend(0, 1 << 20)).isInstanceOf(IOException.class);
          assertThat(first.force()).isTrue();
          assertThat(other.readAll("/small/f")).containsExactly(1);
        });
  }

  /** With small blocks, reads meet buffered, uploading and committed bytes. */
  @Test
  void threeDescriptorsMatchAByteArray() throws Exception {
    run(
        () -> {
          List<SimulatedKernel.File> files = List.of(first, second, first.again());
          Random random = new Random(1);
          byte[] expected = new byte[0];
          for (int step = 0; step < 400; step++) {
            SimulatedKernel.File file = files.get(random.nextInt(files.size()));
            int offset = random.nextInt(expected.length + 20_000) % 400_000;
            byte[] data = new byte[1 + random.nextInt(1 << random.nextInt(18))];
            int end = offset + data.length;
            switch (random.nextInt(20)) {
              case 0 -> {
                assertThat(file.force()).isTrue();
                assertThat(other.readAll("/f")).isEqualTo(expected);
              }
              case 1 -> {
                file.truncate(offset);
                expected = Arrays.copyOf(expected, offset);
              }
              case 2 -> file.reopen();
              case 3 -> assertThat(file.statSize()).isEqualTo(expected.length);
              case 4, 5, 6, 7, 8, 9, 10 ->
                  assertThat(file.read(offset, data.length))
                      .isEqualTo(
                          Arrays.copyOfRange(
                              expected,
                              Math.min(offset, expected.length),
                              Math.min(end, expected.length)));
              default -> {
                random.nextBytes(data);
                file.write(data, offset);
                expected = Arrays.copyOf(expected, Math.max(expected.length, end));
                System.arraycopy(data, 0, expected, offset, data.length);
              }
            }
          }
        });
  }

  @Test
  void killedMountReportsTheLossToEveryWriterOfTheBuffer() throws Exception {
    run(
        () -> {
          SimulatedKernel.File idle = first.again();
          first.write(bytes(1), 0);
          second.write(bytes(2), 1);
          restart();
          assertThat(idle.flush()).isTrue();
          assertThat(first.flush()).isFalse();
          assertThat(second.flush()).isFalse();
          assertThat(second.force()).isFalse();
          assertThat(second.flush()).isFalse();
          assertThat(second.again().flush()).isTrue();
        });
  }

  @Test
  void killedMountReportsNoLossOfWritesThatTheLenderHasFlushed() throws Exception {
    run(
        () -> {
          first.write(bytes(1), 0);
          second.write(bytes(2), 1);
          first.leave();
          restart();
          assertThat(second.force()).isTrue();
          assertThat(other.readAll("/f")).containsExactly(1, 2);
        });
  }

  @Test
  void rejectedCommitFailsEveryWriterOfTheBuffer() throws Exception {
    run(
        () -> {
          other.mkdir("/full", 0777);
          other.rename("/f", "/full/f");
          new Quotas(other).setForDirectory("/full", 1, 10);
          first.write(bytes(1), 0);
          second.write(new byte[1000], 1);
          assertThat(first.flush()).isFalse();
          assertThat(second.flush()).isFalse();
          assertThatIOException().isThrownBy(() -> second.read(0, 10));
          assertThat(second.again().read(0, 10)).isEmpty();
        });
  }

  @Test
  void handleOfAnotherUserOrWithALockKeepsItsOwnBuffer() throws Exception {
    run(
        () -> {
          other.open("/g", EnumSet.of(OpenFlag.O_RDWR, OpenFlag.O_CREAT), 0666).close();
          SandFile lender = open(other);
          SandFile locked = open(other);
          assertThat(borrows(locked, lender)).as("from a clean handle").isFalse();
          lender.write(ByteBuffer.allocate(1), 0);
          assertThat(borrows(open(other.as(Identity.of(1, 1))), lender)).isFalse();
          assertThat(locked.flock(true, Duration.ZERO)).isTrue();
          assertThat(borrows(locked, lender)).isFalse();
          assertThat(borrows(open(other), lender)).isTrue();
          assertThat(lender.flock(true, Duration.ZERO)).isTrue();
          assertThat(borrows(open(other), lender)).isFalse();
        });
  }

  private static SandFile open(SandstoreClient client) throws IOException {
    return client.open("/g", EnumSet.of(OpenFlag.O_RDWR), 0);
  }

  private static boolean borrows(SandFile file, SandFile lender) throws IOException {
    return file.tryWriteThrough(lender, ByteBuffer.allocate(1), 1);
  }
}
