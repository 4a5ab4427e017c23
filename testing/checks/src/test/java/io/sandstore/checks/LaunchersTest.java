package io.sandstore.checks;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Runs the scripts in bin/ against programs that only print what they are given. */
class LaunchersTest {

  @TempDir Path checkout;

  private void script(String name, String body) throws IOException {
    Path file = checkout.resolve(name);
    Files.createDirectories(file.getParent());
    Files.writeString(file, "#!/bin/sh\n" + body + "\n");
    Files.setPosixFilePermissions(file, PosixFilePermissions.fromString("rwx------"));
  }

  /** Returns the output and the exit code of a command that starts with a launcher's name. */
  private String run(String launcher, String variables, String arguments) throws Exception {
    script("bin/" + launcher, Files.readString(Path.of("../../bin", launcher)));
    String line = "%s ../bin/%s %s; echo exit $?".formatted(variables, launcher, arguments);
    ProcessBuilder builder = new ProcessBuilder("sh", "-c", line).redirectErrorStream(true);
    builder.environment().keySet().retainAll(List.of("PATH"));
    builder.environment().merge("PATH", checkout + "/bin", (path, own) -> own + ":" + path);
    Process process =
        builder.directory(Files.createDirectories(checkout.resolve("elsewhere")).toFile()).start();
    return new String(process.getInputStream().readAllBytes(), UTF_8).strip();
  }

  private void java(String body) throws IOException {
    script("bin/find-jdk", "echo " + checkout);
    script("bin/java", body);
    script("bin/tool-java", Files.readString(Path.of("../../bin/tool-java")));
    String options = "tools/devcluster/src/main/resources/jvm-options.env";
    script(options, Files.readString(Path.of("../..", options)));
  }

  @Test
  void experimentRunsInTheCurrentDirectory() throws Exception {
    java("pwd");
    Files.createDirectories(checkout.resolve("tools/experiment/target/classes"));
    assertThat(run("experiment", "", "history")).endsWith("/elsewhere\nexit 0");
  }

  @Test
  void nodeGetsTheMemoryOptionsOfItsSettingsLast() throws Exception {
    java(
        "case $* in *NodeJvmOptions*) echo -Xmx$SANDSTORE_HEAP ;; *) echo \"[$SANDSTORE_HEAP] $*\" ;; esac");
    script("tools/cli/target/lib/sandstore-cli-0.jar", "");
    assertThat(run("sandstore", "SANDSTORE_HEAP=2g SANDSTORE_MEMORY_MB=1GiB", "node"))
        .startsWith("[] ")
        .containsSubsequence("-Xmx364m", "-Xmx2g", "Main node", "exit 0");
  }

  @Test
  void collectorOfTheHeapOverridesTheDefaultAndThatOfTheCallerReplacesBoth() throws Exception {
    java(
        "case $* in *=-Xmx2g*NodeJvmOptions*) echo -XX:-UseSerialGC -XX:+UseG1GC ;; *) echo \"$*\" ;; esac");
    script("tools/cli/target/lib/sandstore-cli-0.jar", "");
    assertThat(run("sandstore", "_JAVA_OPTIONS=-Xmx2g", "node"))
        .containsSubsequence("+UseSerialGC", "-UseSerialGC", "+UseG1GC");
    assertThat(run("sandstore", "_JAVA_OPTIONS='-Xmx2g -XX:+UseZGC'", "node"))
        .doesNotContain("SerialGC", "G1GC")
        .contains("+UseCompactObjectHeaders")
        .endsWith("exit 0");
  }

  @Test
  void aotCacheIsUsedOnlyIfItIsCurrentAndNoOptionConflicts() throws Exception {
    java("echo \"$*\"");
    script("tools/cli/target/lib/sandstore-cli-0.jar", "");
    script("tools/cli/target/lib/library.jar", "");
    assertThat(run("sandstore", "", "ls")).doesNotContain("AOTCache").endsWith("exit 0");

    script("tools/cli/target/commands.aot", "");
    script("tools/cli/target/servers.aot", "");
    assertThat(run("sandstore", "", "ls")).contains("commands.aot");
    assertThat(run("sandstore", "", "node remove a")).contains("commands.aot");
    assertThat(run("sandstore", "", "node")).contains("servers.aot");
    assertThat(run("sandstore", "", "mount --foreground m")).contains("servers.aot");
    assertThat(run("sandstore", "JAVA_TOOL_OPTIONS=-Xshare:off", "ls")).doesNotContain("AOTCache");

    FileTime later = FileTime.from(Instant.now().plusSeconds(60));
    Files.setLastModifiedTime(checkout.resolve("tools/cli/target/lib/library.jar"), later);
    assertThat(run("sandstore", "", "ls")).doesNotContain("AOTCache").endsWith("exit 0");
  }

  @Test
  void globalOptionsDoNotChangeTheJvmOptionsOfACommand() throws Exception {
    java("echo \"$*\"");
    script("tools/cli/target/lib/sandstore-cli-0.jar", "");
    script("tools/cli/target/commands.aot", "");
    script("tools/cli/target/servers.aot", "");
    String global = "--debug -t s3 --certs=node --timeout 5 ";
    for (String command : List.of("ls", "put a b", "node", "node remove a", "s3")) {
      assertThat(run("sandstore", "", global + command))
          .isEqualTo(run("sandstore", "", command).replace(".Main ", ".Main " + global));
    }
    assertThat(run("sandstore", "", "-t")).endsWith("Main -t\nexit 0");
  }

  @Test
  void mountHelperAcceptsOrdinaryFstabOptions() throws Exception {
    script("bin/sandstore", "echo \"$*|$SANDSTORE_CERTS\"");
    script("bin/mount", "echo \"$*\"");
    String helper = "mount.sandstore";
    assertThat(run(helper, "", "h:1 /m -n -o ro,noatime,relatime,_netdev,x-systemd.automount,rw"))
        .isEqualTo("mount /m --target h:1|\nexit 0");
    assertThat(run(helper, "", "h:1 /m -o 'certs=/my certs' -o ro,noexec"))
        .isEqualTo(
            "mount /m --target h:1 --read-only|/my certs\n-i -o remount,bind,ro,nosuid,nodev,noexec /m\nexit 0");
    assertThat(run(helper, "", "h:1 /m -f -o rw")).isEqualTo("exit 0");
    assertThat(run(helper, "", "h:1 /m -o sync"))
        .contains("option sync is not supported")
        .endsWith("exit 1");
  }

  @Test
  void mountHelperTakesTheRootFromAnOptionOrTheSource() throws Exception {
    script("bin/sandstore", "printf '%s|' \"$@\"; echo");
    String helper = "mount.sandstore";
    assertThat(run(helper, "", "h:1 /m -o 'root=/a $b,ro'"))
        .isEqualTo("mount|/m|--target|h:1|--root=/a $b|--source=h:1|--read-only|\nexit 0");
    assertThat(run(helper, "", "h:1 /m -o 'root=\"/a,dirsync,b\",writeback'"))
        .isEqualTo("mount|/m|--target|h:1|--writeback|--root=/a,dirsync,b|--source=h:1|\nexit 0");
    assertThat(run(helper, "", "'[::1]:1,h:/a,b:/c' /m"))
        .isEqualTo(
            "mount|/m|--target|[::1]:1,h|--root=/a,b:/c|--source=[::1]:1,h:/a,b:/c|\nexit 0");
    assertThat(run(helper, "", "h:/a /m -o root=/b")).contains("has a path already");
    assertThat(run(helper, "", "h /m -o root=")).contains("needs a path");
    assertThat(run(helper, "", "h /m -o 'root=\"/a'")).contains("closing quote");
  }

  @Test
  void agentsAndLoggingApplyOnlyToTheNode() throws Exception {
    java(
        "options=$JAVA_TOOL_OPTIONS$JDK_JAVA_OPTIONS$_JAVA_OPTIONS;"
            + " case $* in *NodeJvmOptions*) echo ${options:+noise} -Xmx1g ;; *) echo \"$options $*\" ;; esac");
    script("tools/cli/target/lib/sandstore-cli-0.jar", "");
    String variables = "JAVA_TOOL_OPTIONS=a JDK_JAVA_OPTIONS=b _JAVA_OPTIONS=c";
    assertThat(run("sandstore", variables + " SANDSTORE_PROFILE=flash", "node"))
        .startsWith("abc ")
        .doesNotContain("noise");
    assertThat(run("sandstore", "_JAVA_OPTIONS=-Xmx1g SANDSTORE_HEAP=2g", "node"))
        .contains("would override SANDSTORE_HEAP")
        .endsWith("exit 64");
  }

  private void realJava() throws IOException {
    java("exec '%s/bin/java' \"$@\"".formatted(System.getProperty("java.home")));
    script("tools/cli/target/lib/sandstore-cli-0.jar", "");
  }

  @ParameterizedTest
  @ValueSource(strings = {"JAVA_TOOL_OPTIONS", "JDK_JAVA_OPTIONS", "_JAVA_OPTIONS"})
  void misspeltOptionOfTheUserIsRejected(String variable) throws Exception {
    realJava();
    for (String launcher : List.of("sandstore", "tool-java")) {
      assertThat(run(launcher, variable + "=-XX:+Misspelt", "--version"))
          .contains("Unrecognized VM option 'Misspelt'")
          .endsWith("exit 1");
    }
    assertThat(run("tool-java", variable + "=-XX:+UseSerialGC", "--version")).endsWith("exit 0");
  }

  @Test
  void reasonWhyTheJvmDoesNotStartGoesToStandardError() throws Exception {
    realJava();
    assertThat(run("sandstore", "_JAVA_OPTIONS=-Xmx1k", "cat /file >/dev/null"))
        .contains("Too small maximum heap")
        .endsWith("exit 1");
  }

  private String jdk(String home, String version) throws IOException {
    script(home + "/bin/javac", "");
    Files.writeString(checkout.resolve(home + "/release"), "JAVA_VERSION=\"" + version + "\"\n");
    return checkout.resolve(home).toString();
  }

  /** Runs bin/find-jdk with the checkout as the root directory, and no programs on the PATH. */
  private String findJdk(String javaHome) throws Exception {
    String script =
        Files.readString(Path.of("../../bin/find-jdk"))
            .replaceAll("(?<=[ (])/(usr|opt|home|Library)/", checkout + "$0");
    ProcessBuilder builder = new ProcessBuilder("sh", "-c", script).redirectErrorStream(true);
    builder.environment().clear();
    builder.environment().putAll(Map.of("PATH", "/none", "HOME", "/none", "JAVA_HOME", javaHome));
    return new String(builder.start().getInputStream().readAllBytes(), UTF_8).strip();
  }

  @Test
  void jdk25IsPreferredUnlessJavaHomeNamesANewerOne() throws Exception {
    String brew = "opt/homebrew/opt/%s/libexec/openjdk.jdk/Contents/Home";
    String old = jdk("usr/lib/jvm/java-21", "21.0.9");
    assertThat(findJdk(old)).contains("no JDK 25", "brew install openjdk@25");

    String newest = jdk("usr/lib/jvm/java-28", "28-ea");
    String newer = jdk(brew.formatted("openjdk"), "27");
    assertThat(findJdk("")).isEqualTo(newer);

    String tested = jdk(brew.formatted("openjdk@25"), "25.0.3");
    script("usr/libexec/java_home", "echo " + newer);
    assertThat(findJdk("")).isEqualTo(tested);
    assertThat(findJdk(old)).isEqualTo(tested);
    assertThat(findJdk(newest)).isEqualTo(newest);
  }
}
