package io.sandstore.deploy;

import static io.sandstore.deploy.ManifestsTest.ROOT;
import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.FileSystems;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** Checks without Docker that the image's build gets the files it needs. */
class DockerfileTest {

  private final String dockerfile = read("Dockerfile");
  private final List<String> sent = find("(?m)^!(.*)", read(".dockerignore"));
  private final List<String> copied = find("(?m)^COPY (?!--from)(\\S+)", dockerfile);
  private final List<String> modules =
      find("<module>(.*?)</module>", read("pom.xml").split("</modules>", 2)[0]);

  @Test
  void everyCopiedPathExistsAndIsInTheBuildContext() {
    assertThat(copied)
        .isNotEmpty()
        .allMatch(path -> path.startsWith("target/image/") || Files.exists(ROOT.resolve(path)))
        .allMatch(path -> isSent(path) || sent.stream().anyMatch(s -> s.startsWith(path + "/")));
  }

  @Test
  void everyPomIsCopiedBeforeMavenFirstRuns() {
    assertThat(modules)
        .contains("server/raft", "tools/cli", "testing/sim")
        .allMatch(module -> isSent(module + "/pom.xml"));
    assertThat(dockerfile.substring(0, dockerfile.indexOf("$BUILD ")))
        .contains("COPY --from=poms ");
  }

  @Test
  void sourcesOfEveryModuleThatTheCliNeedsReachTheImage() {
    List<String> needed = new ArrayList<>(List.of("tools/cli"));
    for (int i = 0; i < needed.size(); i++) {
      List<String> names =
          find("<artifactId>sandstore-(.*?)</artifactId>", read(needed.get(i) + "/pom.xml"));
      modules.stream()
          .filter(module -> names.contains(Path.of(module).getFileName().toString()))
          .filter(module -> !needed.contains(module))
          .forEach(needed::add);
    }
    assertThat(needed).contains("core/wire", "server/profiles", "clients/s3");
    assertThat(Stream.concat(needed.stream().map(m -> m + "/src/main"), Stream.of("profiles")))
        .allMatch(this::isSent, "is in the build context")
        .allMatch(path -> copied.stream().anyMatch(Path.of(path)::startsWith), "is copied");
  }

  /** Returns whether an exception in .dockerignore matches the path or one of its parents. */
  private boolean isSent(String path) {
    for (Path prefix = Path.of(path); prefix != null; prefix = prefix.getParent()) {
      for (String glob : sent) {
        if (FileSystems.getDefault().getPathMatcher("glob:" + glob).matches(prefix)) {
          return true;
        }
      }
    }
    return false;
  }

  private static List<String> find(String regex, String text) {
    return Pattern.compile(regex).matcher(text).results().map(match -> match.group(1)).toList();
  }

  private static String read(String file) {
    try {
      return Files.readString(ROOT.resolve(file));
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }
}
