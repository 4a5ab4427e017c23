package io.sandstore.cli;

import static org.assertj.core.api.Assertions.assertThat;

import io.sandstore.cli.internal.output.ExitCode;
import io.sandstore.rpc.PosixException;
import io.sandstore.rpc.UntrustedException;
import io.sandstore.trees.copy.NotCopiedException;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.nio.file.AccessDeniedException;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.FileSystemException;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;
import picocli.CommandLine;
import picocli.CommandLine.Model.OptionSpec;

/** What holds for every command of the table. */
class CommandsTest {

  private static CommandRun run(String... args) {
    return CommandRun.of(args);
  }

  private static CommandLine command(String name) {
    return Main.commandLine(new String[] {name}).getSubcommands().get(name);
  }

  static Stream<String> names() {
    return Commands.ALL.stream().map(Commands.Entry::name);
  }

  private static Commands.Entry entry(String name) {
    return Commands.ALL.stream().filter(e -> e.name().equals(name)).findFirst().orElseThrow();
  }

  @ParameterizedTest
  @MethodSource("names")
  void helpIsWrappedBetweenWordsAndOnlyThere(String name) {
    assertWellWrapped(command(name));
  }

  private static void assertWellWrapped(CommandLine line) {
    String help = line.getUsageMessage(CommandLine.Help.Ansi.OFF);
    assertThat(line.getCommandSpec().usageMessage().description()).hasSizeLessThan(2);
    line.getCommandSpec().args().stream()
        .filter(argument -> !argument.hidden())
        .flatMap(argument -> Arrays.stream(argument.description()))
        .flatMap(text -> Pattern.compile("[A-Za-z_]+").matcher(text).results())
        .forEach(word -> assertThat(help).contains(word.group()));
    line.getSubcommands().values().forEach(CommandsTest::assertWellWrapped);
  }

  @ParameterizedTest
  @MethodSource("names")
  void everyCommandHasHelpWithAnExampleThatIsUnderstood(String name) {
    CommandRun help = run(name, "--help");
    assertThat(help.code()).isEqualTo(ExitCode.DONE.number());
    assertThat(help.out()).contains(entry(name).summary()).contains("Usage: sandstore " + name);
    for (String example : entry(name).examples()) {
      assertThat(help.out()).contains(example);
      String line =
          example.replaceAll(".*(sandstore " + name + ")", "$1").replaceAll(" [|)].*|\\)$", "");
      String[] words =
          Arrays.stream(line.split(" ", -1))
              .skip(1)
              .map(w -> w.replace("'", ""))
              .toArray(String[]::new);
      assertThat(Main.commandLine(words).parseArgs(words).subcommand()).as(example).isNotNull();
    }
  }

  @ParameterizedTest
  @MethodSource("names")
  void everyCommandRefusesWhatItDoesNotKnowWithTheCodeOfUsage(String name) {
    CommandRun run = run(name, "--no-such-option");
    assertThat(run.code()).isEqualTo(ExitCode.USAGE.number());
    assertThat(run.err()).contains("see: sandstore " + name + " --help");
  }

  /** Words with which each command that asks a cluster is understood. */
  private static final Map<String, List<String>> WORDS =
      Map.ofEntries(
          Map.entry("ls", List.of("/a")),
          Map.entry("stat", List.of("/a")),
          Map.entry("info", List.of("/a")),
          Map.entry("fsck", List.of()),
          Map.entry("cat", List.of("/a")),
          Map.entry("head", List.of("/a")),
          Map.entry("tail", List.of("/a")),
          Map.entry("put", List.of(".", "/a")),
          Map.entry("get", List.of("/a", "nowhere")),
          Map.entry("sync", List.of("sand:/a", "nowhere")),
          Map.entry("backup", List.of("/a", "nowhere")),
          Map.entry("restore", List.of("nowhere", "/a")),
          Map.entry("import", List.of("s3://origin", "/a")),
          Map.entry("prefetch", List.of("/a")),
          Map.entry("clone", List.of("/a", "/b")),
          Map.entry("diff", List.of("/a", "/b")),
          Map.entry("promote", List.of("/a")),
          Map.entry("discard", List.of("/a")),
          Map.entry("share", List.of("/a", "ann")),
          Map.entry("history", List.of("/a")),
          Map.entry("undelete", List.of("/a")),
          Map.entry("cp", List.of("/a", "/b")),
          Map.entry("mv", List.of("/a", "/b")),
          Map.entry("rm", List.of("/a")),
          Map.entry("mkdir", List.of("/a")),
          Map.entry("mktemp", List.of()),
          Map.entry("ln", List.of("-s", "a", "/b")),
          Map.entry("touch", List.of("/a")),
          Map.entry("chmod", List.of("755", "/a")),
          Map.entry("chown", List.of("1:1", "/a")),
          Map.entry("truncate", List.of("-s", "0", "/a")),
          Map.entry("find", List.of("/a")),
          Map.entry("du", List.of("/a")),
          Map.entry("watch", List.of("/a")),
          Map.entry("recover", List.of("--anew")),
          Map.entry("finalize", List.of()),
          Map.entry("df", List.of()),
          Map.entry("ui", List.of("--no-open")),
          Map.entry("status", List.of()),
          Map.entry("top", List.of("--count", "1")),
          Map.entry("smoke", List.of()));

  static Stream<String> thoseThatAskACluster() {
    // 'bench' measures the machine first, for half a minute; 'mount' asks it for root (MountTest).
    return names()
        .filter(n -> !n.equals("bench") && !n.equals("mount") && !n.equals("s3"))
        .filter(n -> !n.equals("csi") && !n.equals("mcp")) // These start during an outage.
        .filter(n -> command(n).getCommandSpec().findOption("-t") != null);
  }

  @Test
  void everyCommandSaysThatThereIsNoClusterWithItsCode() throws Exception {
    Map<String, Future<CommandRun>> runs = new TreeMap<>();
    // Each command waits for its timeout.
    try (ExecutorService pool = Executors.newFixedThreadPool(8)) {
      for (String name : thoseThatAskACluster().toList()) {
        assertThat(WORDS).containsKey(name);
        String[] words =
            Stream.of(
                    List.of(name), WORDS.get(name), List.of("--timeout", "1", "-t", "127.0.0.1:1"))
                .flatMap(List::stream)
                .toArray(String[]::new);
        runs.put(name, pool.submit(() -> run(words)));
      }
    }
    assertThat(runs).isNotEmpty();
    for (String name : runs.keySet()) {
      CommandRun run = runs.get(name).get();
      assertThat(run.code()).as("%s: %s", name, run.err()).isEqualTo(ExitCode.UNAVAILABLE.number());
    }
  }

  @Test
  void eachWayToEndHasANumberOfItsOwn() {
    assertThat(Arrays.stream(ExitCode.values()).map(ExitCode::number)).doesNotHaveDuplicates();
    String help = run("--help").out();
    for (ExitCode code : ExitCode.values()) {
      assertThat(help).containsPattern("(?m)^ +" + code.number() + " +" + code.meaning() + "$");
    }
    for (Commands.Entry entry : Commands.ALL) {
      String summary = Pattern.quote(entry.summary());
      assertThat(help).containsPattern("(?m)^ +" + entry.name() + " +" + summary + "$");
    }
    assertThat(help.lines()).allMatch(line -> line.length() <= 90);
  }

  @Test
  void helpListsEachCommandOnceUnderItsPurpose() {
    String help = run("--help").out();
    assertThat(names()).doesNotHaveDuplicates();
    assertThat(help).contains("\nTransfer files:\n  put ", "\nManage access:\n  certs ");
    for (Commands.Group group : Commands.GROUPS) {
      assertThat(help)
          .containsOnlyOnce("\n" + group.title() + ":\n  " + group.entries().getFirst().name());
    }
  }

  @Test
  void missingMountPointIsReportedWithOperationAndRemedy(@TempDir Path directory) {
    Path missing = directory.resolve("mnt/sand");
    CommandRun run = run("mount", missing.toString(), "-t", "127.0.0.1:1");
    assertThat(run.code()).isEqualTo(ExitCode.NOT_FOUND.number());
    assertThat(run.err())
        .isEqualTo(
            "sandstore: mount: %s: no such directory; create the mount point with mkdir -p\n"
                .formatted(missing));
  }

  @Test
  void missingLocalFileIsReportedWithoutAClassName(@TempDir Path directory) {
    Path missing = directory.resolve("bench.csv");
    CommandRun run = run("ratios", missing.toString(), "--of", "a", "--over", "b");
    assertThat(run.err())
        .isEqualTo("sandstore: ratios: " + missing + ": no such file or directory\n");
  }

  @Test
  void outOfRangeOptionIsReportedWithItsValueAndLimits() {
    CommandRun run = run("cp", "--parallel", "300", "/a", "/b", "-t", "127.0.0.1:1");
    assertThat(run.err()).contains("--parallel must be from 1 to 256, not 300");
  }

  @Test
  void failuresEndAsTheTableSays() {
    Map<Exception, ExitCode> all =
        Map.of(
            new PosixException(Errno.ENOENT, ""), ExitCode.NOT_FOUND,
            new PosixException(Errno.ENOTEMPTY, ""), ExitCode.NOT_CREATED,
            new PosixException(Errno.ENOSPC, ""), ExitCode.IO,
            new PosixException(Errno.ETIMEDOUT, ""), ExitCode.UNAVAILABLE,
            new PosixException(Errno.EINVAL, ""), ExitCode.REFUSED,
            new NoSuchFileException("a"), ExitCode.NOT_FOUND,
            new AccessDeniedException("a"), ExitCode.NOT_PERMITTED,
            new FileAlreadyExistsException("a"), ExitCode.NOT_CREATED,
            new FileSystemException("a"), ExitCode.IO,
            new NotCopiedException("a", "b"), ExitCode.DATA);
    all.forEach((e, code) -> assertThat(ExitCode.of(e)).as(e.toString()).isEqualTo(code));
    assertThat(ExitCode.of(new IOException("a"))).isEqualTo(ExitCode.UNAVAILABLE);
    assertThat(ExitCode.of(new UntrustedException("a"))).isEqualTo(ExitCode.NOT_PERMITTED);
    assertThat(ExitCode.of(new IllegalArgumentException("a"))).isEqualTo(ExitCode.USAGE);
    assertThat(ExitCode.of(new IllegalStateException("a"))).isEqualTo(ExitCode.INTERNAL);
  }

  /** The list is made without the commands; what is called, with all of it. */
  @Test
  void onlyWhatIsCalledIsLoaded() {
    CommandLine list = Main.root();
    Commands.addCalled(list, new String[] {"--help"});
    assertThat(new TreeSet<>(list.getSubcommands().keySet()))
        .isEqualTo(new TreeSet<>(names().toList()));
    assertThat(list.getUsageMessage()).isEqualTo(listed());
    CommandLine called = Main.root();
    Commands.addCalled(called, new String[] {"ls", "/"});
    assertThat(called.getSubcommands().keySet()).containsExactly("ls");
    assertThat(called.getSubcommands().get("ls").getCommandSpec().findOption("-l"))
        .isInstanceOf(OptionSpec.class);
  }

  private static String listed() {
    CommandLine bare = Main.root();
    Commands.addAll(bare);
    return bare.getUsageMessage();
  }

  @Test
  void aWordThatIsAlmostACommandIsAnsweredWithIt() {
    assertThat(run("stats").err()).contains("sandstore stat");
    assertThat(run("stats").code()).isEqualTo(ExitCode.USAGE.number());
  }
}
