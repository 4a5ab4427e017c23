package io.sandstore.compare;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;

/** MinIO as one process with one copy, on loopback, without its console or calls to its vendor. */
final class Minio {

  private static final int PORT = 9380;

  private Minio() {}

  static void requireMachine() throws IOException {
    Rig.requireOnPath("minio", "add MinIO to PATH; see docs/internals/benchmarking.md");
  }

  /** Starts the server, which runs until the rig is closed. Does not wait for it. */
  static S3Endpoint start(Rig rig) throws IOException {
    S3Endpoint endpoint = S3Endpoint.withRandomKey(PORT);
    Path home = Files.createDirectory(rig.path("minio"));
    rig.daemon(
        "minio",
        "env HOME=%s MINIO_UPDATE=off MINIO_CALLHOME_ENABLE=off MINIO_BROWSER=off"
            + " MINIO_ROOT_USER=%s MINIO_ROOT_PASSWORD=%s minio server --quiet --address %s:%s %s",
        home,
        endpoint.accessKey(),
        endpoint.secret(),
        S3Endpoint.HOST,
        PORT,
        Files.createDirectory(home.resolve("data")));
    return endpoint;
  }
}
