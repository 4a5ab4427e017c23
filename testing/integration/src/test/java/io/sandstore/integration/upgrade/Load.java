package io.sandstore.integration.upgrade;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.sandstore.client.DirectoryPage;
import io.sandstore.client.SandstoreClient;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.stream.IntStream;

/** A client of one release that keeps writing, and must see no error, while nodes are replaced. */
final class Load {

  /** The numbers of files and subdirectories that a load has created in its directory. */
  record Acknowledged(String directory, int files, int directories) {

    /**
     * Checks that each acknowledged write took effect exactly once.
     *
     * @param inFlight the number of further files that the journal may list
     */
    void verify(SandstoreClient client, int inFlight) throws IOException {
      List<String> journal =
          new String(TreeListing.read(client, directory + "/journal"), UTF_8).lines().toList();
      assertThat(journal)
          .hasSizeBetween(files, files + inFlight)
          .isEqualTo(IntStream.range(0, journal.size()).mapToObj(Integer::toString).toList());
      for (int number = 0; number < journal.size(); number++) {
        byte[] actual = TreeListing.read(client, directory + "/" + number);
        assertThat(Arrays.mismatch(actual, ClientProgram.loadContent(number)))
            .as("first wrong byte of %s/%d", directory, number)
            .isEqualTo(-1);
      }
      assertThat(client.readdir(directory))
          .extracting(DirectoryPage.Entry::name)
          .containsAll(IntStream.range(0, directories).mapToObj(n -> "directory-" + n).toList());
    }
  }

  private final MixedCluster cluster;
  private final String directory;
  private final Child writer;

  Load(MixedCluster cluster, Release release, String directory, Duration pause) throws Exception {
    this.cluster = cluster;
    this.directory = directory;
    this.writer = spawnProgram(cluster, release, "load", directory, pause.toString());
    awaitProgress();
  }

  /** Starts {@link ClientProgram} on the jars of a release. */
  static Child spawnProgram(MixedCluster cluster, Release release, String... arguments)
      throws Exception {
    Class<?> program = ClientProgram.class;
    Path classes = Path.of(program.getProtectionDomain().getCodeSource().getLocation().toURI());
    return cluster.spawn(
        arguments[0],
        release
            .with(classes)
            .program(program.getName(), cluster.environmentOf("admin"), arguments));
  }

  Acknowledged acknowledged() throws IOException {
    return new Acknowledged(
        directory, count(ClientProgram.ACKNOWLEDGED), count(ClientProgram.CREATED));
  }

  private int count(String prefix) throws IOException {
    return (int) writer.output().lines().filter(line -> line.startsWith(prefix)).count();
  }

  /** Waits for four more acknowledged files. */
  void awaitProgress() throws Exception {
    int goal = acknowledged().files() + 4;
    cluster.await(
        "the load makes progress",
        () -> {
          writer.assertRunning();
          return acknowledged().files() >= goal;
        });
  }

  void stop() throws Exception {
    writer.assertRunning();
    try (OutputStream input = writer.process().getOutputStream()) {
      input.write('\n');
    }
    writer.awaitSuccess();
    System.out.println(acknowledged());
  }

  void kill() {
    writer.close();
  }

  /** Checks, after {@link #stop}, that each acknowledged write took effect exactly once. */
  void verify() throws IOException {
    acknowledged().verify(cluster.client(), 0);
  }
}
