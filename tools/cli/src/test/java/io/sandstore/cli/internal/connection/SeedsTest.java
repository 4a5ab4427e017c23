package io.sandstore.cli.internal.connection;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIOException;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;

import io.sandstore.cli.CommandLines;
import io.sandstore.host.Subject;
import io.sandstore.host.jvm.Authority;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.PrintStream;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** How a command chooses its cluster. Nothing listens on the lowest ports of loopback. */
class SeedsTest {

  private static final String PROD = "127.0.0.1:2";
  private static final String LAB = "127.0.0.1:3";

  @TempDir Path directory;

  private final Map<String, String> environment = new HashMap<>();
  private final ByteArrayOutputStream errors = new ByteArrayOutputStream();
  private final PrintStream originalErrors = System.err;
  private String local = "127.0.0.1:1";

  @BeforeEach
  void createContexts() throws IOException {
    environment.put(ContextFile.VARIABLE, directory.resolve("contexts").toString());
    save(
        "current = prod\n[prod]\ntarget = %s\ncerts = ca/admin\n[lab]\ntarget = %s\n"
            .formatted(PROD, LAB));
    System.setErr(new PrintStream(errors, true, UTF_8));
  }

  @AfterEach
  void restoreErrors() {
    System.setErr(originalErrors);
  }

  private void save(String text) throws IOException {
    Files.writeString(directory.resolve("contexts"), text);
  }

  private FileCommand command(String words) {
    String[] args = words.split(" ", -1);
    FileCommand command =
        CommandLines.of(args).parseArgs(args).asCommandLineList().getLast().getCommand();
    command.target.where.defaults =
        new DefaultCluster(environment, List.of(directory.resolve(".cluster")), List.of(local));
    return command;
  }

  private Seeds seeds(String words) {
    return command(words).target.where;
  }

  @Test
  void currentContextSuppliesAddressesAndCertificate() {
    assertThat(seeds("ls").text()).isEqualTo(PROD);
    assertThat(seeds("ls").certificates()).contains(directory.resolve("ca/admin"));
    assertThat(seeds("ls").contextName()).contains("prod");
  }

  @Test
  void eachSourceOverridesThoseAfterIt() throws IOException {
    Files.createDirectory(directory.resolve(".cluster"));
    assertThat(seeds("ls").text()).isEqualTo(local);
    environment.put("SANDSTORE_CONTEXT", "lab");
    assertThat(seeds("ls").text()).isEqualTo(LAB);
    environment.put("SANDSTORE_SEEDS", "h:4");
    assertThat(seeds("ls").text()).isEqualTo("h:4");
    assertThat(errors.toString(UTF_8)).contains("ignoring SANDSTORE_CONTEXT");
    assertThat(seeds("ls --context prod").text()).isEqualTo(PROD);
    assertThat(seeds("ls -t h:5").text()).isEqualTo("h:5");
    assertThat(seeds("ls sand://h:6/").text()).isEqualTo("h:6");
  }

  @Test
  void chosenContextWinsOverALocalClusterAndItsCertificate() throws IOException {
    Files.createDirectory(directory.resolve(".cluster"));
    ContextFile.require(environment).update(before -> before.withChosen("prod"));
    assertThat(seeds("rm /a").text()).isEqualTo(PROD);
    assertThat(seeds("rm /a --certs other").text()).isEqualTo(PROD);
    ContextFile.require(environment).update(before -> before.withChosen(""));
    assertThat(seeds("rm /a").text()).isEqualTo(local);
  }

  @Test
  void explicitAddressGetsNoCertificateFromAContext() {
    assertThat(seeds("ls -t " + PROD).certificates()).isEmpty();
  }

  @Test
  void contextOptionOverridesTheCertificateVariable() {
    environment.put("SANDSTORE_CERTS", "other");
    assertThat(seeds("ls --context prod").certificates()).contains(directory.resolve("ca/admin"));
    assertThat(seeds("ls --context prod --certs own").certificates()).contains(Path.of("own"));
  }

  @Test
  void runningLocalClusterWinsWithoutItsDirectoryButNotOverABrokenFile() throws IOException {
    try (ServerSocket node = new ServerSocket(0, 8, InetAddress.ofLiteral("127.0.0.1"))) {
      local = "127.0.0.1:" + node.getLocalPort();
      assertThat(seeds("ls").text()).isEqualTo(local);
      save("broken");
      assertThatIllegalArgumentException().isThrownBy(() -> seeds("ls").text());
    }
    assertThat(seeds("ls -t h:1").text()).isEqualTo("h:1");
  }

  @Test
  void onlyACertificateFromItsCaUsesTheCurrentContext() throws IOException {
    Authority own = Authority.create(directory.resolve("ca"), "");
    own.issue(Subject.Role.ADMIN, "admin");
    own.issue(Subject.Role.ADMIN, "agent");
    Authority.create(directory.resolve("other"), "").issue(Subject.Role.ADMIN, "client");
    environment.put("SANDSTORE_CERTS", directory.resolve("ca/agent").toString());
    assertThat(seeds("ls").text()).isEqualTo(PROD);
    assertThat(seeds("ls").certificates()).contains(directory.resolve("ca/agent"));
    environment.put("SANDSTORE_CERTS", directory.resolve("other/client").toString());
    assertThat(seeds("ls").text()).isEqualTo(local);
  }

  @Test
  void runningCommandKeepsItsClusterWhenTheCurrentContextChanges() throws IOException {
    Seeds running = seeds("ls");
    assertThat(running.text()).isEqualTo(PROD);
    ContextFile.require(environment).update(before -> before.withCurrent("lab"));
    assertThat(running.text()).isEqualTo(PROD);
    assertThat(seeds("ls").text()).isEqualTo(LAB);
  }

  @Test
  void unknownOrContradictedContextIsAnError() {
    assertThatIllegalArgumentException()
        .isThrownBy(() -> seeds("ls --context pord").text())
        .withMessageContaining("choose one of prod, lab");
    assertThatIllegalArgumentException()
        .isThrownBy(() -> seeds("rm --context prod -t " + LAB + " /a").text())
        .withMessageContaining("one cluster");
  }

  @Test
  void hostsGetTheDefaultPortOnlyIfNoneHasAPort() {
    assertThat(seeds("ls -t a,10.0.0.1,[::1]").text()).isEqualTo("a:9070,10.0.0.1:9070,[::1]:9070");
    assertThat(seeds("ls -t a,b:1").text()).isEqualTo("b:1");
    assertThatIllegalArgumentException().isThrownBy(() -> seeds("ls -t 9071").text());
  }

  @Test
  void destructiveCommandsAreMarked() {
    for (String words :
        List.of(
            "rm /a",
            "truncate -s 0 /a",
            "find /a -delete",
            "sync --delete d sand:/a",
            "restore --overwrite d /a",
            "snapshot restore /a s",
            "snapshot delete /a s",
            "promote /a",
            "discard /a",
            "user revoke a",
            "node remove a",
            "finalize")) {
      assertThat(command(words).isDestructive()).as(words).isTrue();
    }
    for (String words : List.of("ls", "find /a", "sync -n --delete d sand:/a")) {
      assertThat(command(words).isDestructive()).as(words).isFalse();
    }
  }

  @Test
  void destructiveCommandNamesItsContext() {
    FileCommand command = command("discard /a --context lab --timeout 1");
    assertThatIOException().isThrownBy(command::call);
    assertThat(errors.toString(UTF_8)).contains("sandstore: using cluster lab at " + LAB + "\n");
  }

  @Test
  @Timeout(60)
  void missingClusterIsReportedWhileTheCommandWaits() throws Exception {
    save("");
    seeds("ls").watch();
    while (!errors.toString(UTF_8).contains("no cluster is configured or running")) {
      Thread.sleep(20);
    }
    assertThat(errors.toString(UTF_8)).contains("make up", "waiting for it");
  }

  @Test
  void statusOfAStoppedLocalClusterNamesTheRemediesOnce() throws Exception {
    Files.createDirectory(directory.resolve(".cluster"));
    FileCommand status = command("status");
    assertThat(status.call()).isEqualTo(69);
    assertThat(errors.toString(UTF_8))
        .containsOnlyOnce("is not running")
        .contains("sandstore cluster up", "--context prod");
  }
}
