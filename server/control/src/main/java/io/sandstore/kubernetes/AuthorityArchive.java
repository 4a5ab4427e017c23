package io.sandstore.kubernetes;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Base64;
import java.util.List;
import java.util.Map;

/** Converts between the CA directories and the Secret that holds them as a tar file. */
public final class AuthorityArchive {

  public static final String SECRET = "sandstore-authorities";

  private static final String KEY = "archive";
  private static final Duration LIMIT = Duration.ofMinutes(1);

  private AuthorityArchive() {}

  static Map<String, String> pack(Path home) throws IOException, InterruptedException {
    Path archive = home.resolve(KEY);
    tar(home, "-czf", KEY, TlsSecret.STORE, TlsSecret.ETCD);
    return Map.of(KEY, Base64.getEncoder().encodeToString(Files.readAllBytes(archive)));
  }

  static void unpack(Map<String, String> data, Path home) throws IOException, InterruptedException {
    Files.write(home.resolve(KEY), Base64.getDecoder().decode(data.getOrDefault(KEY, "")));
    tar(home, "-xzf", KEY, TlsSecret.STORE, TlsSecret.ETCD);
  }

  /** Unpacks the Secret's data, and returns the directory of the cluster's own CA. */
  public static Path unpackStore(Map<String, String> data, Path home)
      throws IOException, InterruptedException {
    unpack(data, home);
    return home.resolve(TlsSecret.STORE);
  }

  private static void tar(Path home, String... arguments) throws IOException, InterruptedException {
    List<String> command = new ArrayList<>(List.of("tar"));
    command.addAll(List.of(arguments));
    Path output = home.resolve("tar.log");
    Process tar =
        new ProcessBuilder(command)
            .directory(home.toFile())
            .redirectErrorStream(true)
            .redirectOutput(output.toFile())
            .start();
    if (!tar.waitFor(LIMIT) || tar.exitValue() != 0) {
      tar.destroyForcibly();
      throw new IOException(
          "tar failed on the Secret %s: %s".formatted(SECRET, Files.readString(output).strip()));
    }
  }
}
