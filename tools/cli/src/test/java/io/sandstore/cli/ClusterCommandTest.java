package io.sandstore.cli;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.sandstore.testkit.LocalCluster;
import io.sandstore.testkit.ProcessFile;
import java.io.IOException;
import java.io.PrintWriter;
import java.io.RandomAccessFile;
import java.io.StringWriter;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.nio.channels.FileLock;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** What {@code make up} and {@code make down} say is so. */
class ClusterCommandTest {

  @TempDir Path directory;

  /** Two 'make up' at once, or a process id that got lost. */
  @Test
  void dataOfANodeThatStillRunsIsNotWiped() throws IOException {
    Path data = Files.createDirectories(directory.resolve("sandstore-1/data"));
    Path block = Files.writeString(data.resolve("block"), "of somebody");
    StringWriter err = new StringWriter();
    try (RandomAccessFile file = new RandomAccessFile(data.resolve("lock").toFile(), "rw");
        FileLock running = file.getChannel().lock()) {
      int code =
          Main.commandLine()
              .setErr(new PrintWriter(err, true))
              .execute("cluster", "down", "--wipe", "--dir", directory.toString());
      assertThat(running.isValid()).isTrue();
      assertThat(code).as(err.toString()).isNotZero();
    }
    assertThat(err.toString()).contains("in use by a node");
    assertThat(block).exists();
  }

  /** Its answers would pass for those of the node that cannot start. */
  @Test
  void aNodeWhoseAddressIsTakenDoesNotPassForStarted() throws IOException {
    try (ServerSocket other = new ServerSocket(0, 1, InetAddress.getByName("127.0.0.1"))) {
      LocalCluster cluster = new LocalCluster(directory, other.getLocalPort() - 1, Map.of());
      assertThatThrownBy(() -> cluster.start("sandstore-0"))
          .isInstanceOf(IOException.class)
          .hasMessageContaining("address 127.0.0.1:" + other.getLocalPort() + " is already in use");
    }
  }

  @Test
  void aProcessThatDoesNotHeedWhoEndsItIsKilled() throws Exception {
    Process deaf =
        new ProcessBuilder("sh", "-c", "trap '' TERM; echo ready; exec sleep 60").start();
    ProcessFile file = new ProcessFile(directory.resolve("pid"));
    file.write(deaf.toHandle());
    assertThat(deaf.getInputStream().read()).isEqualTo('r');
    file.end(Duration.ofMillis(50));
    assertThat(deaf.isAlive()).isFalse();
  }
}
