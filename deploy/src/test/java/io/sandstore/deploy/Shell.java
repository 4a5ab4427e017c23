package io.sandstore.deploy;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.attribute.FileTime;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;

/** Runs make and kubectl as a person would, in a checkout. */
record Shell(Path checkout, Map<String, String> environment) {

  /** Never empty, which to kubectl means its current context. The flows have the same default. */
  static final String CONTEXT =
      System.getenv().getOrDefault("KUBE_CONTEXT", "").replaceFirst("^$", "minikube-laptop");

  /** The test kubelet's threshold. The default would stop writes on a disk with under 16% free. */
  static final String EVICTION = "1%";

  record Result(int code, String output) {
    Result succeeds() {
      assertThat(code).as(output).isZero();
      return this;
    }

    Result fails(String... messages) {
      assertThat(code).as(output).isNotZero();
      assertThat(output).contains(messages);
      return this;
    }
  }

  Result make(String... words) throws Exception {
    List<String> command = new ArrayList<>(List.of("make", "--no-print-directory"));
    command.addAll(Arrays.asList(words));
    if (environment.containsKey("NAMESPACE")) {
      command.add("NAMESPACE=" + environment.get("NAMESPACE"));
    }
    Result result = run(Duration.ofMinutes(15), command);
    System.out.printf(
        "$ make %s%n%s[exit %d]%n", String.join(" ", words), result.output, result.code);
    return result;
  }

  /** The output of a call of kubectl that must succeed. */
  String kubectl(String... words) throws Exception {
    return tryKubectl(words).succeeds().output.strip();
  }

  Result tryKubectl(String... words) throws Exception {
    List<String> command =
        new ArrayList<>(
            List.of(
                "kubectl",
                "--context=" + CONTEXT,
                "--namespace=" + environment.getOrDefault("NAMESPACE", "default")));
    command.addAll(Arrays.asList(words));
    return run(Duration.ofMinutes(3), command);
  }

  String field(String object, String path) throws Exception {
    return tryKubectl("get", object, "-o", "jsonpath=" + path).output.strip();
  }

  /** A new directory with a Secret's files, as a pod would have them. */
  Path secret(String name) throws Exception {
    Path directory =
        Files.createTempDirectory(Files.createDirectories(Path.of("target/secrets")), name);
    String data = kubectl("get", "secret", name, "-o", "jsonpath={.data}");
    for (var file : new ObjectMapper().readTree(data).properties()) {
      Files.write(directory.resolve(file.getKey()), file.getValue().binaryValue());
    }
    return directory;
  }

  boolean ready(String pod) throws Exception {
    return field("pod/" + pod, "{.status.conditions[?(@.type==\"Ready\")].status}").equals("True");
  }

  /** The address of the cluster's first machine. */
  String machine() throws Exception {
    return field("nodes", "{.items[0].status.addresses[?(@.type==\"InternalIP\")].address}");
  }

  Process start(List<String> command, Path output) throws IOException {
    ProcessBuilder builder = new ProcessBuilder(command).directory(checkout.toFile());
    builder.environment().keySet().removeAll(List.of("MAKEFLAGS", "MAKELEVEL", "MFLAGS"));
    builder.environment().putIfAbsent("PROFILE", "raft"); // whose sizes and image the tests expect
    builder.environment().putAll(environment);
    builder.redirectErrorStream(true).redirectOutput(output.toFile());
    builder.redirectInput(Path.of("/dev/null").toFile());
    return builder.start();
  }

  Result run(Duration limit, List<String> command) throws Exception {
    Path output = Files.createTempFile("sandstore-e2e", ".out");
    long started = System.nanoTime();
    try {
      Process process = start(command, output);
      if (!process.waitFor(limit.toSeconds(), TimeUnit.SECONDS)) {
        process.descendants().forEach(ProcessHandle::destroyForcibly);
        process.destroyForcibly();
        throw new AssertionError(command + " did not end:\n" + Files.readString(output));
      }
      return new Result(
          process.exitValue(), new String(Files.readAllBytes(output), StandardCharsets.UTF_8));
    } finally {
      Files.deleteIfExists(output);
      reportIfSlow(String.join(" ", command), started);
    }
  }

  private static void reportIfSlow(String step, long startedNanos) {
    long seconds = Duration.ofNanos(System.nanoTime() - startedNanos).toSeconds();
    if (seconds >= 5) {
      System.out.printf("took %d s: %s%n", seconds, step);
    }
  }

  Shell with(String variable, String value) {
    Map<String, String> more = new java.util.TreeMap<>(environment);
    more.put(variable, value);
    return new Shell(checkout, more);
  }

  /** A checkout of its own with these very sources, in which a test may change something. */
  Shell copyTo(Path directory) throws Exception {
    for (String file :
        run(Duration.ofMinutes(1), List.of("git", "ls-files", "-co", "--exclude-standard"))
            .succeeds()
            .output
            .lines()
            .toList()) {
      copy(checkout.resolve(file), directory.resolve(file));
    }
    for (String output : List.of("tools/cli/target/lib", "target/image")) {
      try (Stream<Path> files = Files.walk(checkout.resolve(output))) {
        for (Path file : files.filter(Files::isRegularFile).toList()) {
          copy(file, directory.resolve(checkout.relativize(file)));
        }
      }
    }
    // An edit of a source makes the copy compile its jars, but never record AOT caches.
    Files.writeString(directory.resolve("tools/cli/target/.jars"), "");
    Files.setLastModifiedTime(
        directory.resolve("tools/cli/target/lib/.built"),
        FileTime.from(Instant.now().plus(Duration.ofDays(1))));
    return new Shell(directory, environment);
  }

  private static void copy(Path from, Path to) throws IOException {
    Files.createDirectories(to.getParent());
    Files.copy(from, to, StandardCopyOption.COPY_ATTRIBUTES, StandardCopyOption.REPLACE_EXISTING);
  }

  /** Changes a file of this checkout; the text must be there. */
  void edit(CheckoutEdit edit) throws IOException {
    Path path = checkout.resolve(edit.file);
    String text = Files.readString(path);
    assertThat(text).contains(edit.from);
    Files.writeString(path, text.replace(edit.from, edit.to));
    // The file system's clock is coarse, and make must see that this is newer than the jars.
    Files.setLastModifiedTime(path, FileTime.from(Instant.now()));
  }

  /** Gives the edited file the text that it has in the project. */
  void revert(CheckoutEdit edit) throws IOException {
    Files.writeString(
        checkout.resolve(edit.file), Files.readString(ManifestsTest.ROOT.resolve(edit.file)));
  }

  static void await(String what, Duration limit, Callable<Boolean> condition) throws Exception {
    long started = System.nanoTime();
    long end = started + limit.toNanos();
    while (!condition.call()) {
      assertThat(System.nanoTime()).as(what).isLessThan(end);
      Thread.sleep(200);
    }
    reportIfSlow("waiting until " + what, started);
  }
}
