package io.sandstore.cli.internal.local;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.sandstore.cli.CommandLines;
import io.sandstore.client.OpenFlag;
import io.sandstore.client.Quotas;
import io.sandstore.client.SandFile;
import io.sandstore.client.SandstoreClient;
import io.sandstore.client.Snapshots;
import io.sandstore.client.Workspaces;
import io.sandstore.control.MemberView;
import io.sandstore.devcluster.LocalCluster;
import io.sandstore.wire.ClusterStatus;
import io.sandstore.wire.Member;
import io.sandstore.wire.NodeStatus;
import java.io.IOException;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.EnumSet;
import java.util.Map;
import java.util.Random;
import java.util.concurrent.FutureTask;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import picocli.CommandLine;

class ProfileChangeCommandTest {

  private static final int BASE_PORT = 19_270;

  @TempDir Path directory;

  private void run(String... words) {
    String[] arguments =
        Stream.concat(Stream.of(words), Stream.of("--dir", directory.toString()))
            .toArray(String[]::new);
    StringWriter err = new StringWriter();
    CommandLine line = CommandLines.of(arguments).setErr(new PrintWriter(err, true));
    CommandLine command = line.getSubcommands().get(words[0]);
    if (command.getCommand() instanceof ClusterCommand cluster) {
      cluster.basePort = BASE_PORT;
    } else {
      command.getSubcommands().get("change").<ProfileChangeCommand>getCommand().basePort =
          BASE_PORT;
    }
    assertThat(line.execute(arguments)).as(err.toString()).isZero();
  }

  private static byte[] content(int number) {
    byte[] bytes = new byte[number % 3 == 0 ? 200_000 : 500];
    new Random(number).nextBytes(bytes);
    return bytes;
  }

  private static void write(SandstoreClient client, String path, int number) throws IOException {
    try (SandFile file = client.open(path, EnumSet.of(OpenFlag.O_WRONLY, OpenFlag.O_CREAT), 0644)) {
      file.write(ByteBuffer.wrap(content(number)));
    }
  }

  private static void addBallast(SandstoreClient client, int number) throws IOException {
    client.mkdir("/ballast-" + number, 0755);
    client.xattrs("/ballast-" + number).set("user.ballast", new byte[60_000]);
  }

  @Test
  @Tag("long")
  @Tag("metadata")
  void fullLocalClusterConvertsUnderAWriter() throws Exception {
    LocalCluster cluster = new LocalCluster(directory, BASE_PORT, Map.of());
    try {
      run("cluster", "up", "--heap", "64MiB");
      AtomicInteger written = new AtomicInteger();
      try (SandstoreClient client = cluster.client()) {
        client.mkdir("/d", 0755);
        for (int i = 0; i < 30; i++) {
          write(client, "/d/" + i, i);
        }
        new Quotas(client).setForDirectory("/d", 1 << 30, 1000);
        new Snapshots(client).create("/d", "s");
        new Workspaces(client).clone("/d", "/clone");
        client.unlink("/d/3");
        AtomicInteger ballast = new AtomicInteger();
        assertThatThrownBy(
                () -> {
                  while (ballast.get() < 2000) {
                    addBallast(client, ballast.incrementAndGet());
                  }
                })
            .hasMessageContaining("not enough memory");
        run("profile", "change", "large", "--no-wait");
        for (int i = 1; i <= 10; i++) {
          client.rmdir("/ballast-" + i); // The writer gets the last 1.5 % of the heap.
        }

        AtomicBoolean done = new AtomicBoolean();
        FutureTask<Boolean> writer =
            new FutureTask<>(
                () -> {
                  while (!done.get()) {
                    write(client, "/load-" + written.get(), written.get());
                    assertThat(client.readAll("/d/6")).isEqualTo(content(6));
                    written.incrementAndGet();
                    Thread.sleep(150);
                  }
                  return true;
                });
        Thread.ofVirtual().start(writer);
        try {
          run("profile", "change", "large");
        } finally {
          done.set(true);
        }
        writer.get();
        System.out.printf("%d ballast, %d writes%n", ballast.get(), written.get());
        for (int i = 0; i < 100; i++) {
          addBallast(client, 5000 + i);
        }
      }
      for (String name : cluster.names()) {
        cluster.kill(name);
        try (Stream<Path> files = Files.walk(cluster.data(name).resolve("blocks"))) {
          assertThat(files.filter(Files::isRegularFile))
              .allMatch(f -> f.toString().endsWith(".segment"));
        }
      }
      run("cluster", "up");
      run("profile", "change", "large");
      try (SandstoreClient client = cluster.client()) {
        assertThat(client.status().getNodesList())
            .allMatch(node -> node.getStatus().getProfile().equals("large"));
        for (int i = 0; i < written.get(); i++) {
          assertThat(client.readAll("/load-" + i)).isEqualTo(content(i));
        }
        for (int i = 0; i < 30; i++) {
          assertThat(client.readAll("/d/.snapshots/s/" + i)).isEqualTo(content(i));
          assertThat(client.readAll("/clone/" + i)).isEqualTo(content(i));
        }
        assertThat(new Quotas(client).at("/d")).hasSize(1);
      }
    } finally {
      cluster.stopAll();
    }
  }

  /** Takes a node's profile, followed by its state if it is not ready. The first is the primary. */
  private static ConversionOrder order(String... nodes) {
    ClusterStatus.Builder all = ClusterStatus.newBuilder();
    for (int i = 0; i < nodes.length; i++) {
      ClusterStatus.Entry.Builder entry = all.addNodesBuilder().setName("n" + i);
      if (nodes[i].equals("down")) {
        continue;
      }
      NodeStatus.Builder status = entry.getStatusBuilder().setName("n" + i).setPrimary("n0");
      status.setProfile(nodes[i].replaceFirst(" .*", "")).setReady(!nodes[i].contains(" "));
      status.getConversionBuilder().setStranded(nodes[i].endsWith("stranded"));
      for (int member = 0; member < nodes.length; member++) {
        status.addMemberStatusesBuilder().setMember(Member.newBuilder().setName("n" + member));
      }
    }
    return new ConversionOrder(new MemberView(all.build()), "large");
  }

  @Test
  void strandedNodeConvertsFirstAndThePrimaryLast() {
    assertThat(order("raft", "raft", "raft").next()).contains("n1");
    assertThat(order("raft", "large", "large").next()).contains("n0");
    assertThat(order("large", "raft", "raft stranded").next()).contains("n2");
    assertThat(order("large", "large", "large").next()).isEmpty();
  }

  @Test
  void noNodeStopsWhileAnotherIsMissing() {
    assertThat(order("raft", "raft", "down").obstacle()).contains("n2");
    assertThat(order("raft", "large starting", "raft").obstacle()).contains("n1");
    assertThat(order("large", "large", "large", "raft stranded", "raft stranded").obstacle())
        .isEmpty();
    assertThat(order("raft", "raft", "raft").unprepared(false)).contains("n0, n1, n2");
    assertThat(order("raft", "large", "down").unprepared(false)).isEmpty();
  }

  @Test
  void resumedChangeDoesNotWaitForANodeThatIsDown() {
    assertThat(order("raft", "raft", "down").unprepared(false)).endsWith("n0, n1, n2");
    assertThat(order("raft", "raft", "down").unprepared(true)).endsWith("n0, n1");
  }
}
