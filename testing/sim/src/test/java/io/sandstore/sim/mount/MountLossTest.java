package io.sandstore.sim.mount;

import static org.assertj.core.api.Assertions.assertThat;

import io.sandstore.client.OpenFlag;
import io.sandstore.client.SandFile;
import io.sandstore.rpc.internal.Waits;
import io.sandstore.sim.CalmCluster;
import io.sandstore.sim.SimulatedKernel;
import java.time.Duration;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;

/** Who is told of bytes that were lost with the process that served a mount. */
class MountLossTest {

  /** What a database's checkpoints rest upon: others write, one process forces the files. */
  @Test
  void fsyncTellsOfWhatOthersWroteToTheFile() throws Exception {
    CalmCluster cluster = new CalmCluster(Map.of(), 1);
    cluster.run(
        host -> {
          SimulatedKernel kernel = new SimulatedKernel(cluster, host, 1);
          kernel.serve();
          SimulatedKernel.File writer = kernel.create("file");
          SimulatedKernel.File checkpointer = writer.again();
          writer.write(new byte[100], 0);
          assertThat(checkpointer.force()).isTrue();

          writer.write(new byte[100], 100);
          kernel.kill();
          kernel.serve();
          assertThat(checkpointer.force()).as("another's loss").isFalse();
          assertThat(checkpointer.force()).as("again").isFalse();
          assertThat(writer.force()).as("its own loss").isFalse();
          assertThat(writer.force()).as("again").isFalse();
          writer.leave();
          checkpointer.leave();
          writer = writer.again();
          checkpointer = writer.again();

          writer.write(new byte[100], 100);
          kernel.kill();
          kernel.serve();
          writer.leave();
          assertThat(checkpointer.force()).as("the loss of one that ended").isFalse();
          assertThat(checkpointer.again().force()).as("a new descriptor").isTrue();
        });
  }

  /** Whoever of them asks first, and whether the one that wrote is still there. */
  @Test
  void everyDescriptorThatWasOpenKeepsFailing() throws Exception {
    CalmCluster cluster = new CalmCluster(Map.of(), 1);
    cluster.run(
        host -> {
          SimulatedKernel kernel = new SimulatedKernel(cluster, host, 1);
          kernel.serve();
          SimulatedKernel.File writer = kernel.create("file");
          SimulatedKernel.File first = writer.again();
          SimulatedKernel.File second = writer.again();

          writer.write(new byte[100], 0);
          kernel.kill();
          kernel.serve();
          assertThat(writer.force()).as("its own loss").isFalse();
          assertThat(first.force()).as("another's, which that one was told of").isFalse();
          writer.leave();
          assertThat(second.force()).as("of one that ended").isFalse();
          assertThat(first.force()).as("again").isFalse();
          assertThat(second.force()).as("again").isFalse();
          assertThat(first.again().force()).as("opened after all that").isTrue();
        });
  }

  @Test
  void killDuringAReleaseLeavesNoLockBehind() throws Exception {
    CalmCluster cluster = new CalmCluster(Map.of(), 1);
    cluster.run(
        host -> {
          SimulatedKernel kernel = new SimulatedKernel(cluster, host, 1);
          kernel.serve();
          SimulatedKernel.File file = kernel.create("file");
          file.lock();
          cluster.cutOff("mount", cluster.names());
          CompletableFuture<Integer> released = Waits.start(host, "release", file::release);
          host.clock().sleep(Duration.ofMillis(100));
          kernel.kill();
          cluster.heal();
          kernel.serve();
          released.get();
          SandFile other = CalmCluster.client(host).open("/file", Set.of(OpenFlag.O_RDWR), 0);
          assertThat(other.lock(0, 1, false, Duration.ofSeconds(5))).isTrue();
        });
  }

  @Test
  void whoOpensAFileIsToldOfALossThatNobodyHeardOf() throws Exception {
    CalmCluster cluster = new CalmCluster(Map.of(), 1);
    cluster.run(
        host -> {
          SimulatedKernel kernel = new SimulatedKernel(cluster, host, 1);
          kernel.serve();
          SimulatedKernel.File writer = kernel.create("file");
          SimulatedKernel.File reader = writer.again();
          writer.write(new byte[100], 0);
          kernel.kill();
          kernel.serve();
          writer.leave();
          SimulatedKernel.File next = reader.again();
          assertThat(next.force()).isFalse();
          assertThat(next.force()).as("said once").isTrue();
          assertThat(reader.force()).isFalse();
          assertThat(reader.again().force()).isTrue();
        });
  }
}
