package io.sandstore.checks;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.sandstore.node.Node;
import java.io.File;
import java.nio.file.Path;
import javax.xml.parsers.DocumentBuilderFactory;
import javax.xml.xpath.XPathFactory;
import org.junit.jupiter.api.Test;
import org.w3c.dom.Document;

/** Checks that the product reports the version and the commit that it was built from. */
class VersionTest {

  @Test
  void theNodeVersionIsThePomVersion() throws Exception {
    Document pom = DocumentBuilderFactory.newInstance().newDocumentBuilder().parse("../../pom.xml");
    assertThat(Node.VERSION)
        .isEqualTo(XPathFactory.newInstance().newXPath().evaluate("/project/version", pom));
  }

  @Test
  void versionPrintsTheReleaseAndTheCommit() throws Exception {
    String commit = output("git", "rev-parse", "--short=8", "HEAD");
    String java = Path.of(System.getProperty("java.home"), "bin", "java").toString();
    String classPath = System.getProperty("java.class.path");
    assertThat(output(java, "-cp", classPath, "io.sandstore.cli.Main", "--version"))
        .isEqualTo("sandstore %s (commit %s)", Node.VERSION, commit);
  }

  @Test
  void noShippedLibraryIsAPrerelease() {
    assertThat(new File("../../tools/cli/target/lib").list())
        .anyMatch(jar -> jar.startsWith("reactor-core-"))
        .noneMatch(jar -> jar.matches("(?i).*[-.](rc|m|alpha|beta|snapshot)[-.]?\\d*\\.jar"));
  }

  private static String output(String... command) throws Exception {
    Process process = new ProcessBuilder(command).start();
    String output = new String(process.getInputStream().readAllBytes(), UTF_8);
    assertThat(process.waitFor()).as("exit status of %s", command[0]).isZero();
    return output.strip();
  }
}
