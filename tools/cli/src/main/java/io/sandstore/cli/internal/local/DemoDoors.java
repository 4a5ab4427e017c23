package io.sandstore.cli.internal.local;

import io.sandstore.client.SandstoreClient;
import io.sandstore.devcluster.LocalCluster;
import io.sandstore.devcluster.LocalServer;
import io.sandstore.host.internal.Platform;
import io.sandstore.rpc.internal.ErrorText;
import io.sandstore.text.internal.Text;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.Random;

/** The demo's copies through a mount and through S3, where this machine has what they take. */
final class DemoDoors {

  private static final Duration LIMIT = Duration.ofMinutes(2);

  private final Path directory;
  private final LocalGateway gateway;
  private final LocalServer mount;
  private final byte[] bytes = new byte[5 << 20];

  DemoDoors(LocalCluster cluster) {
    directory = cluster.directory();
    gateway = new LocalGateway(cluster);
    mount = cluster.mount(directory.resolve("mount"));
    new Random().nextBytes(bytes);
  }

  void copyByMount(SandstoreClient client) throws IOException, InterruptedException {
    if (!Platform.usesLinuxInterfaces()) {
      System.out.println("mount skipped: FUSE needs Linux");
      return;
    }
    mount.start(List.of());
    try {
      mount.awaitReady(LIMIT);
    } catch (IOException e) {
      System.out.println("mount skipped: " + ErrorText.of(e));
      return;
    }
    client.mkdir("/by-mount", 0777);
    copy("cp through a mount", "cp in mount/by-mount/file && cp mount/by-mount/file out");
    requireSame(client.readAll("/by-mount/file"));
    close();
  }

  void copyByS3(SandstoreClient client, String address) throws IOException, InterruptedException {
    if (!succeeds("curl --help all | grep aws-sigv4")) {
      System.out.println("S3 skipped: signing requests needs curl 7.75 or later");
      return;
    }
    gateway.start(address, false, List.of());
    client.mkdir("/by-s3", 0777);
    // The secret is no argument: everybody can see those.
    String curl =
        """
        s3() {
          sed 's/ /:/; s/^/user = /' %s | curl -fsS -K - --noproxy '*' --aws-sigv4 aws:amz:us-east-1:s3 \\
            -H 'x-amz-content-sha256: UNSIGNED-PAYLOAD' "$@" http://%s/by-s3/file
        }
        s3 -T in && s3 -o out
        """
            .formatted(gateway.keys().getFileName(), address);
    copy("curl through S3", curl);
    requireSame(client.readAll("/by-s3/file"));
    close();
  }

  /** Runs a script that is to make the file "out" of the file "in". */
  private void copy(String how, String script) throws IOException, InterruptedException {
    Files.write(directory.resolve("in"), bytes);
    if (!succeeds(script)) {
      throw new IOException(how + ": " + Files.readString(directory.resolve("said")).strip());
    }
    requireSame(Files.readAllBytes(directory.resolve("out")));
    Files.delete(directory.resolve("out"));
    System.out.printf("%s: %s, every byte is the same%n", how, Text.bytes(bytes.length));
  }

  private void requireSame(byte[] copy) throws IOException {
    if (!Arrays.equals(bytes, copy)) {
      throw new IOException("the copy differs at byte " + Arrays.mismatch(bytes, copy));
    }
  }

  private boolean succeeds(String script) throws IOException, InterruptedException {
    Process shell =
        new ProcessBuilder("sh", "-c", script)
            .directory(directory.toFile())
            .redirectErrorStream(true)
            .redirectOutput(directory.resolve("said").toFile())
            .start();
    try {
      return shell.waitFor(LIMIT) && shell.exitValue() == 0;
    } finally {
      shell.descendants().forEach(ProcessHandle::destroyForcibly);
      shell.destroyForcibly();
    }
  }

  /** Closes whichever is open. */
  void close() throws IOException {
    gateway.stop();
    mount.stop();
  }
}
