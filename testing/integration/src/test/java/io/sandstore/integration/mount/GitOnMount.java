package io.sandstore.integration.mount;

import io.sandstore.client.SandstoreClient;
import java.io.IOException;
import java.nio.file.Path;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.io.TempDir;

/** A mounted cluster for each test class, and a new {@link GitProject} for each test. */
abstract class GitOnMount {

  @TempDir static Path directory;
  static MountedCluster cluster;
  static SandstoreClient client;
  private static Path mount;

  GitProject project;

  @BeforeAll
  static void start() throws Exception {
    MountedCluster.assumeMountsAreAllowed(directory);
    cluster = new MountedCluster(directory);
    client = cluster.nodes.client();
    mount = cluster.mount("mnt");
  }

  @AfterAll
  static void stop() throws Exception {
    if (cluster != null) {
      client.close();
      cluster.close();
    }
  }

  @BeforeEach
  void newProject() throws IOException {
    project = new GitProject(client, mount, directory);
  }
}
