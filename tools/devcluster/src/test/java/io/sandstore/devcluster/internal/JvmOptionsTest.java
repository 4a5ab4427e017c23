package io.sandstore.devcluster.internal;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.sandstore.devcluster.LocalCluster;
import io.sandstore.devcluster.NodeMemory;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class JvmOptionsTest {

  private static final Path FILE = Path.of("src/main/resources/jvm-options.env");

  private static List<String> find(String regex, String text) {
    return Pattern.compile(regex).matcher(text).results().map(match -> match.group(1)).toList();
  }

  private static List<String> names() throws IOException {
    return find("(?m)^(\\w+)=", Files.readString(FILE));
  }

  @Test
  void shellAndJavaReadTheSameOptions() throws IOException {
    assertThat(names()).contains("jvm_node").doesNotHaveDuplicates();
    for (String name : names()) {
      String script = ". %s; printf '%%s\\n' $%s".formatted(FILE, name);
      Process shell = new ProcessBuilder("sh", "-euc", script).redirectErrorStream(true).start();
      assertThat(new String(shell.getInputStream().readAllBytes(), UTF_8).lines())
          .containsExactlyElementsOf(JvmOptions.of(name));
    }
  }

  @Test
  void scriptsUseDefinedSetsAndNoTuningOfTheirOwn() throws IOException {
    for (String script :
        List.of(
            "bin/sandstore",
            "bin/tool-java",
            "Dockerfile",
            "deploy/dist/build.sh",
            "tools/create-aot-caches.sh")) {
      String text = Files.readString(Path.of("../..", script));
      assertThat(find("\\$(jvm_\\w+)", text)).as(script).isNotEmpty().isSubsetOf(names());
      assertThat(text).doesNotContainPattern("-Xm[xn]\\d|-XX:(?!AOT|Shared|DumpLoaded)");
    }
  }

  @Test
  void noLauncherRepeatsACommonOption() throws IOException {
    try (Stream<Path> launchers = Files.list(Path.of("../../bin"))) {
      for (Path launcher : launchers.filter(Files::isRegularFile).toList()) {
        assertThat(Files.readString(launcher))
            .as("%s", launcher)
            .doesNotContain(JvmOptions.of("jvm_common", "jvm_short_lived"));
      }
    }
  }

  @Test
  void directMemoryOfANodeMatchesItsDefaultSettings() {
    assertThat(JvmOptions.of("jvm_node")).contains(LocalCluster.memory(""));
  }

  @Test
  void childGetsTheAotCacheOnlyIfItIsCurrentAndNoOptionConflicts(@TempDir Path home)
      throws IOException {
    Path jar =
        Files.createFile(Files.createDirectory(home.resolve("lib")).resolve("sandstore-cli-1.jar"));
    Path library = Files.createFile(jar.resolveSibling("library.jar"));
    assertThat(JvmOptions.serverCache(jar, Map.of())).isEmpty();

    Path cache = Files.createFile(home.resolve("servers.aot"));
    assertThat(JvmOptions.command(List.of(), "tests:" + jar))
        .contains("-XX:AOTCache=" + home + "/lib/../servers.aot", jar + ":tests");
    assertThat(JvmOptions.serverCache(jar, Map.of("_JAVA_OPTIONS", "-Xshare:off"))).isEmpty();

    Instant later = Files.getLastModifiedTime(cache).toInstant().plusSeconds(1);
    Files.setLastModifiedTime(library, FileTime.from(later));
    assertThat(JvmOptions.serverCache(jar, Map.of())).isEmpty();
  }

  @Test
  void cacheBesideTheJarsIsFoundAsInTheImage(@TempDir Path home) throws Exception {
    Path jar = Files.createFile(home.resolve("sandstore-cli-current.jar"));
    Path cache = Files.createFile(home.resolve("servers.aot"));
    assertThat(JvmOptions.serverCache(jar, Map.of())).contains(cache);
  }

  @Test
  void largeHeapGetsG1AsOnKubernetes() throws IOException {
    List<String> large = JvmOptions.of("jvm_large_heap");
    assertThat(NodeMemory.options(Map.of(NodeMemory.HEAP, "767MiB")))
        .doesNotContainAnyElementsOf(large);
    assertThat(NodeMemory.options(Map.of(NodeMemory.HEAP, "768MiB"))).containsSequence(large);
    assertThat(NodeMemory.options(Map.of("_JAVA_OPTIONS", "-Xmx100m -Xmx1G")))
        .containsSequence(large)
        .contains("-Dsandstore.extraBuffers=1", "-XX:MaxDirectMemorySize=404m");
    assertThat(Files.readAllLines(Path.of("../../deploy/flows/memory.env")))
        .contains(
            "LARGE_HEAP_MB=768",
            "HEAP_MB_PER_BUFFER=256",
            "LARGE_OPTIONS='" + String.join(" ", large) + "'");
  }

  @Test
  void collectorInTheEnvironmentReplacesOurs() {
    List<String> command = JvmOptions.of("jvm_common", "jvm_large_heap");
    JvmOptions.deferToNamedCollector(command, Map.of("JAVA_TOOL_OPTIONS", "-XX:+PrintGC"));
    assertThat(command).contains("-XX:+UseG1GC");
    JvmOptions.deferToNamedCollector(command, Map.of("JAVA_TOOL_OPTIONS", "-XX:+UseZGC"));
    assertThat(command).noneMatch(option -> option.endsWith("GC"));
  }

  @Test
  void optionsOfTheCallerFollowTheDefaults() {
    assertThat(LocalCluster.command("-Xmx2g"))
        .containsSubsequence("-XX:+UseSerialGC", "-Xmx364m", "-Xmx2g", "-cp")
        .endsWith(JvmOptions.MAIN_CLASS, "node");
  }

  /** Returns the messages of a JVM that parses these options, and then its version if it can. */
  private static String parse(List<String> options) throws IOException {
    List<String> command = new ArrayList<>(options);
    command.addFirst(JvmOptions.java());
    command.add("-Xinternalversion");
    ProcessBuilder builder = new ProcessBuilder(command).redirectErrorStream(true);
    builder.environment().keySet().removeIf(name -> name.matches(".*JAVA.*_OPTIONS"));
    return new String(builder.start().getInputStream().readAllBytes(), UTF_8);
  }

  @Test
  void jdk25KnowsEveryOptionAndWarnsOfNone() throws IOException {
    assumeTrue(Runtime.version().feature() == 25, "the options are chosen for JDK 25");
    List<String> options = JvmOptions.of(names().toArray(String[]::new));
    options.add("-XX:-IgnoreUnrecognizedVMOptions");
    assertThat(parse(options)).isEqualTo(parse(List.of()));
    options.add("-XX:Misspelt=1");
    assertThat(parse(options)).contains("Unrecognized VM option 'Misspelt=1'");
  }

  @Test
  void optionThatTheJdkLacksStopsOnlyTheImage() throws IOException {
    for (String name : List.of("jvm_common", "jvm_archive_writer", "jvm_image")) {
      List<String> options = JvmOptions.of(name);
      options.add("-XX:RemovedInANewerJdk=1");
      assertThat(parse(options).contains("Unrecognized"))
          .as(name)
          .isEqualTo(name.equals("jvm_image"));
    }
  }
}
