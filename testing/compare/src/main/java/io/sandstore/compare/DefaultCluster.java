package io.sandstore.compare;

import io.sandstore.devcluster.LocalCluster;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;

/**
 * A cluster, its mounts and its gateway, started through {@code bin/sandstore} with its defaults
 * and TLS.
 */
final class DefaultCluster {

  /** The subdirectory of the rig that holds all of the nodes' data. */
  static final String STORAGE = "sandstore";

  private static final int GATEWAY_PORT = 9000;

  private final Rig rig;
  private final Path directory;
  private final String profile;

  /** Starts three nodes, which run until the rig is closed. */
  DefaultCluster(Rig rig, String profile) throws IOException, InterruptedException {
    this.rig = rig;
    this.profile = profile;
    directory = rig.path(STORAGE);
    rig.setUp(
        () -> rig.run("%s cluster up --dir %s --profile %s", Rig.SANDSTORE, directory, profile),
        () -> rig.run("%s cluster down --dir %s", Rig.SANDSTORE, directory));
  }

  /** Returns the directory that holds the data of all nodes. */
  Path storage() {
    return directory;
  }

  /** Runs a subcommand as the admin. The arguments have the format of {@link Rig#run}. */
  String run(String arguments, Object... values) throws IOException {
    Path certificates = LocalCluster.clientCertificates(directory).orElseThrow();
    List<Object> all = new ArrayList<>(List.of(Rig.SANDSTORE, LocalCluster.SEEDS, certificates));
    all.addAll(List.of(values));
    return rig.run("%s --target %s --certs %s " + arguments, all.toArray());
  }

  /** Starts the S3 gateway, which stops with the nodes. */
  S3Endpoint startGateway() throws IOException {
    rig.run("%s cluster up --dir %s --profile %s --s3", Rig.SANDSTORE, directory, profile);
    String[] key = Files.readString(directory.resolve("s3.keys")).strip().split(" ", 2);
    return new S3Endpoint(GATEWAY_PORT, key[0], key[1]);
  }

  /** Mounts the cluster until the rig is closed, and returns the mount point. */
  Path mount(String name, boolean writeback) throws IOException, InterruptedException {
    List<String> options = new ArrayList<>(List.of("--target=" + LocalCluster.SEEDS));
    options.add("--certs=" + LocalCluster.clientCertificates(directory).orElseThrow());
    if (writeback) {
      options.add("--writeback");
    }
    return rig.mountSandstore(name, options);
  }
}
