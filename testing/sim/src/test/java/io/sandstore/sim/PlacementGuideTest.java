package io.sandstore.sim;

import static org.assertj.core.api.Assertions.assertThat;

import io.sandstore.component.Component;
import io.sandstore.sim.BlockCluster.Node;
import java.net.URL;
import java.net.URLClassLoader;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import javax.tools.ToolProvider;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Compiles the placement policy that the guide prints, and runs it as an extension. */
@Tag("slow")
class PlacementGuideTest {

  private final ClassLoader original = Thread.currentThread().getContextClassLoader();

  @TempDir Path directory;
  private String profile;

  private static String block(String guide, String language) {
    Matcher block = Pattern.compile("(?s)```" + language + "\n(.*?)```").matcher(guide);
    assertThat(block.find(guide.indexOf("## A placement policy"))).isTrue();
    return block.group(1);
  }

  @BeforeEach
  void install() throws Exception {
    String guide = Files.readString(Path.of("../../docs/guides/components.md"));
    String code = block(guide, "java");
    assertThat(code.lines()).hasSizeLessThan(80);
    String source = Files.writeString(directory.resolve("Emptiest.java"), code).toString();
    assertThat(
            ToolProvider.getSystemJavaCompiler()
                .run(null, null, null, "-proc:none", "-d", directory.toString(), source))
        .isZero();
    Path services = Files.createDirectories(directory.resolve("META-INF/services"));
    Files.writeString(services.resolve(Component.class.getName()), "org.example.Emptiest\n");
    profile = Files.writeString(directory.resolve("emptiest.conf"), block(guide, "ini")).toString();
    URL[] path = {directory.toUri().toURL()};
    Thread.currentThread().setContextClassLoader(new URLClassLoader(path, original));
  }

  @AfterEach
  void uninstall() {
    Thread.currentThread().setContextClassLoader(original);
  }

  @Test
  void newBlocksGoToTheNodeWithMostSpace() {
    BlockCluster cluster = new BlockCluster(profile);
    cluster.nodes.forEach(node -> node.disk.capacityBytes = 1 << 30);
    cluster.write(40);
    Node added = cluster.add("");
    added.disk.capacityBytes = 1 << 30;
    cluster.write(10);
    cluster.settle();

    assertThat(added.held()).isEqualTo(10);
  }

  @Test
  @Tag("long")
  @Tag("seeds")
  void examplePassesTheCheck() throws InterruptedException {
    ComponentCheck.run(profile, 1, 2);
  }
}
