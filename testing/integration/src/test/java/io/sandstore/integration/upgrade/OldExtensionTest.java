package io.sandstore.integration.upgrade;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.CleanupMode;
import org.junit.jupiter.api.io.TempDir;

/** Runs a profile that was compiled against the previous release on a node of the current one. */
@Tag("long")
@Tag("upgrade")
class OldExtensionTest {

  @TempDir(cleanup = CleanupMode.ON_SUCCESS)
  Path directory;

  @Test
  void extensionJarOfThePreviousReleaseServesTheClientOfThatRelease() throws Exception {
    Release old = Release.previous();
    try (MixedCluster cluster =
        new MixedCluster(directory, 1, Map.of("SANDSTORE_PROFILE", "toy"))) {
      Path jar = buildExtension(cluster, old);
      cluster.enableTls(old);
      cluster.startAll(Release.CURRENT.with(jar));
      assertThat(cluster.statuses().get("node-0").getProfile()).isEqualTo("toy");

      Path original = Files.write(directory.resolve("in"), ClientProgram.content("in", 5 << 20));
      Path copy = directory.resolve("out");
      cluster.run(old, "put", original.toString(), "/file");
      cluster.run(old, "get", "/file", copy.toString());
      assertThat(Files.mismatch(original, copy)).isEqualTo(-1);
    }
  }

  private Path buildExtension(MixedCluster cluster, Release release) throws Exception {
    Path classes = directory.resolve("classes");
    Path jar = directory.resolve("toy.jar");
    registerProfile(classes);
    String source = release.extensionSource().toString();
    runTool(
        cluster,
        "javac",
        "-proc:none",
        "-cp",
        release.classPath(),
        "-d",
        classes.toString(),
        source);
    runTool(cluster, "jar", "--create", "--file", jar.toString(), "-C", classes.toString(), ".");
    return jar;
  }

  private static void registerProfile(Path classes) throws IOException {
    Path services = Files.createDirectories(classes.resolve("META-INF/services"));
    Files.writeString(
        services.resolve("io.sandstore.replication.Profile"), "org.example.toy.ToyProfile");
  }

  private static void runTool(MixedCluster cluster, String... command) throws Exception {
    ProcessBuilder builder = new ProcessBuilder(command);
    builder
        .command()
        .set(0, Path.of(System.getProperty("java.home"), "bin", command[0]).toString());
    cluster.spawn(command[0], builder).awaitSuccess();
  }
}
