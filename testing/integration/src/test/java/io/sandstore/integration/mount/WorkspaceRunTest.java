package io.sandstore.integration.mount;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import io.sandstore.client.Workspaces;
import io.sandstore.integration.TestCluster;
import io.sandstore.integration.mount.AgentMachine.Started;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** {@code sandstore workspace} with signals, kills, conflicts and each source of credentials. */
@Tag("long")
@Tag("workspaces")
class WorkspaceRunTest {

  @TempDir static Path directory;
  private static TestCluster cluster;
  private AgentMachine machine;

  @BeforeAll
  static void start() throws Exception {
    MountedCluster.assumeMountsAreAllowed(directory);
    cluster = TestCluster.locked(directory.resolve("cluster"));
    new AgentMachine(directory.resolve("first"), cluster)
        .run(
            "git init -q repo; cd repo; echo old | tee a b >c; echo deps >.gitignore; git add .;"
                + " git commit -qm start; sandstore put . /repo");
  }

  @AfterAll
  static void stop() throws Exception {
    if (cluster != null) {
      cluster.close();
    }
  }

  @BeforeEach
  void newMachine() throws Exception {
    machine = new AgentMachine(Files.createTempDirectory(directory, "home"), cluster);
  }

  @AfterEach
  void nothingIsMounted() throws Exception {
    assertThat(machine.mounts()).isEmpty();
  }

  /** Starts a command that runs a script and then waits for a signal or the end of its input. */
  private Started startWaiting(String name, String script) throws Exception {
    Started run =
        machine.start(
            "exec setsid sandstore workspace run /repo --name %s -- sh -c '%s; echo ready; read _'"
                .formatted(name, script));
    TestCluster.await(
        () -> Files.readString(run.out()).contains("ready") || !run.process().isAlive());
    return run;
  }

  @Test
  void signalEndsTheCommandAndItsChangesAreCommitted() throws Exception {
    Started run = startWaiting("term", "echo one >new");
    assertThat(machine.run(75, "sandstore workspace discard term").err()).contains("is in use");
    assertThat(machine.run("sandstore workspace list")).containsPattern("term .* mounted at ");
    machine.run("kill -TERM " + run.process().pid());
    assertThat(run.await().code()).isEqualTo(143);

    run = startWaiting("term", "echo two >>new");
    machine.run("kill -TERM -" + run.process().pid()); // The group, as a terminal does.
    assertThat(run.await().code()).isEqualTo(143);
    assertThat(machine.mounts()).isEmpty();
    assertThat(cluster.run("cat", "/workspaces/term/new").lines()).containsExactly("one", "two");
  }

  @Test
  void reviewAfterAKillUnmountsAndCommitsTheJournal() throws Exception {
    // The command kills its parent before the mount has committed the last files.
    machine.run(
        137,
        "sandstore workspace run /repo --name killed -- sh -c"
            + " 'for i in $(seq 300); do echo $i >file$i; done; kill -KILL $PPID'");
    assertThat(machine.mounts()).hasSize(1);
    assertThat(machine.run("sandstore workspace review killed")).contains("300 changes", "+300\n");
    machine.run("sandstore workspace discard killed");
    assertThat(machine.stateFiles()).isEmpty();
  }

  @Test
  void concurrentRunsGetTheirOwnNamesAndUids() throws Exception {
    List<Started> runs = new ArrayList<>();
    for (int i = 0; i < 8; i++) {
      runs.add(machine.start("sandstore workspace run /repo -- printenv SANDSTORE_WORKSPACE"));
    }
    List<Integer> uids = new ArrayList<>();
    try (var client = cluster.client()) {
      for (Started started : runs) {
        TestCluster.Run run = started.await();
        assertThat(run.code()).as(run.err()).isZero();
        uids.add(client.stat(run.out().strip()).uid());
      }
    }
    assertThat(uids).hasSize(8).doesNotHaveDuplicates();
  }

  @Test
  void oldCredentialsDoNotReachALaterWorkspaceOfTheSameName() throws Exception {
    String create = "sandstore workspace create /repo --name again";
    String old = certificates(machine.run(create));
    machine.run("sandstore touch /workspaces/again/new --certs " + old);
    machine.run(77, "sandstore ls /repo --certs " + old);

    try (var client = cluster.client()) {
      new Workspaces(client).discard("/workspaces/again"); // Leaves the user and its token.
    }
    assertThat(machine.run(0, "sandstore workspace list").err()).contains("discard again");
    String fresh = certificates(machine.run(create));
    machine.run(77, "sandstore ls /workspaces/again --certs " + old);
    machine.run("sandstore ls /workspaces/again --certs " + fresh);
    assertThat(certificates(machine.run(create))).isEqualTo(fresh);
  }

  private static String certificates(String configuration) throws Exception {
    JsonNode arguments =
        new ObjectMapper().readTree(configuration).at("/mcpServers/sandstore/args");
    assertThat(arguments.get(3).asText()).isEqualTo("--certs");
    return arguments.get(4).asText();
  }

  @Test
  void repeatedMergeCompletesTheCleanUp() throws Exception {
    machine.run("sandstore workspace create /repo --name half");
    try (var client = cluster.client()) {
      new Workspaces(client).promote("/workspaces/half"); // Leaves the user and its token.
    }
    assertThat(machine.run("sandstore workspace merge half")).contains("already merged");
    assertThat(cluster.run("user", "list").out()).doesNotContain("workspace.half");
    assertThat(machine.stateFiles()).isEmpty();
    machine.run(66, "sandstore workspace merge half");
  }

  @Test
  void quotaStopsTheAgentAndCanBeRaised() throws Exception {
    String write = " -- dd if=/dev/zero of=big bs=1M count=4 conv=fsync";
    String run = "sandstore workspace run ";
    assertThat(machine.run(1, run + "/repo --name full --max-bytes 2MiB" + write).err())
        .contains("Disk quota exceeded");
    machine.run(run + "full --max-bytes 8MiB" + write);
  }

  @Test
  void conflictsAreResolvedPerPathAndTheMergeCanBeUndone() throws Exception {
    machine.run(
        """
        sandstore clone /repo /shared
        sandstore workspace run /shared --name both -- sh -c 'echo agent | tee a b c deps'
        sandstore workspace run /shared --name other -- sh -c 'echo owner | tee a b c; git commit -qam owner'
        sandstore workspace review other
        sandstore workspace merge other
        sandstore workspace review both
        """);
    assertThat(machine.run(1, "sandstore workspace merge both --with-ignored").err())
        .contains("review was without --with-ignored");
    machine.run("sandstore workspace review both --with-ignored --json");
    String merge = "sandstore workspace merge both --with-ignored --ours a --theirs b";
    assertThat(machine.run(1, merge).err()).contains("  c: ", "--edited PATH FILE");
    assertThat(machine.run("sandstore workspace review both --show c")).contains("<<<<<<<");
    machine.run(64, merge + " --ours b");
    assertThat(machine.run(64, "truncate -s 16777217 big; " + merge + " --edited c big").err())
        .contains("larger than 16.0 MiB");

    String output = machine.run("echo edited >mine; " + merge + " --edited c mine");
    assertThat(machine.run("sandstore cat /shared/a /shared/b /shared/c /shared/deps"))
        .isEqualTo("owner\nagent\nedited\nagent");
    assertThat(output).contains("sandstore undelete /workspaces/both --at ");
    machine.run(output.replaceFirst("(?s).*(sandstore snapshot restore[^\n]*).*", "$1"));
    assertThat(cluster.run("cat", "/shared/b").out()).isEqualTo("owner\n");
  }

  @Test
  void invalidArgumentsCreateNothing() throws Exception {
    String users = cluster.run("user", "list").out();
    machine.run(66, "sandstore workspace run /missing -- true");
    machine.run(66, "sandstore workspace run missing -- true");
    machine.run(73, "sandstore workspace create /repo/a");
    machine.run(64, "sandstore workspace run /repo true");
    machine.run(64, "sandstore workspace create /repo --name " + "n".repeat(49));
    machine.run(64, "sandstore workspace create /repo --guest-certs " + cluster.certificates);
    assertThat(cluster.run("user", "list").out()).isEqualTo(users);

    String name = "n".repeat(48);
    machine.run(127, "sandstore workspace run /repo --name %s -- no-such-program".formatted(name));
    machine.run(73, "sandstore workspace create /repo/.git --name " + name);
  }

  @Test
  void gitAcceptsTheMountOfAUserWhoIsNotRoot() throws Exception {
    String authority = Path.of(cluster.certificates).getParent().toString();
    machine.run("cp -r %s certs; chown -R 65534:65534 .; chmod 755 ..".formatted(authority));
    machine.environment.put("SANDSTORE_CERTS", machine.home + "/certs/client");
    machine.prefix.addAll(List.of("setpriv", "--reuid=65534", "--regid=65534", "--clear-groups"));
    // The JDK and the classes may be in root's home.
    machine.prefix.addAll(
        List.of("--inh-caps=+dac_read_search", "--ambient-caps=+dac_read_search"));
    assertThat(
            machine.run(
                "sandstore workspace run /repo -- sh -ec 'echo new >a; git commit -qam new;"
                    + " cp -p a copy; chown 65534:65534 copy; stat -c %u:%g . copy'"))
        .isEqualTo("65534:65534\n65534:65534");
  }

  /** Leaves this machine with an admin's certificate, far from the CA. */
  private void moveAwayFromTheCa() throws Exception {
    machine.run("mkdir prod; cp -r %s prod/admin".formatted(cluster.certificates));
    machine.environment.put("SANDSTORE_CERTS", machine.home + "/prod/admin");
  }

  private static String copyOfTheCa(String target) {
    return "mkdir -p %s; cp %s/../authority.p12 %s".formatted(target, cluster.certificates, target);
  }

  @Test
  void withoutTheCaKeyNothingIsCreatedUntilAGuestCertificateIsGiven() throws Exception {
    moveAwayFromTheCa();
    String create = "sandstore workspace create /repo --name far";
    assertThat(machine.run(66, create).err()).contains("--client workspace-guest --role guest");
    assertThat(cluster.run("user", "list").out()).doesNotContain("workspace.far");

    machine.run(copyOfTheCa("ca") + "; sandstore certs create ca --client any --role guest");
    machine.run(create + " --guest-certs ca/any; rm -r ca; sandstore workspace run far -- ls a");
  }

  @Test
  void caOfPrepareIsFoundBesideTheAdminsCertificate() throws Exception {
    moveAwayFromTheCa();
    machine.run(copyOfTheCa("prod/authority") + "; sandstore workspace run /repo -- ls a");
  }

  @Test
  void contextFromKubernetesFetchesTheCaOnceAndIsHiddenFromTheCommand() throws Exception {
    moveAwayFromTheCa();
    machine.run(copyOfTheCa("store") + "; mkdir etcd; tar -czf archive store etcd; rm -r store");
    machine.program(
        "kubectl",
        "echo \"$*\" >>~/calls; printf '{\"data\":{\"archive\":\"%s\"}}' $(base64 -w0 ~/archive)");
    Files.writeString(
        Files.createDirectories(machine.home.resolve(".config/sandstore")).resolve("contexts"),
        "version = 1\n[prod]\ntarget = %s\ncerts = %s/prod/admin\nsource = kubernetes:a/b/store\n"
            .formatted(cluster.nodes.seeds(), machine.home));
    machine.environment.keySet().removeIf(name -> name.startsWith("SANDSTORE"));
    machine.environment.put("SANDSTORE_CONTEXT", "prod");

    String run = "sandstore workspace run /repo --name pod -- ";
    machine.run(77, run + "sandstore ls /repo");
    machine.run(64, run + "sandstore ls /repo --context prod");
    assertThat(Files.readAllLines(machine.home.resolve("calls")))
        .singleElement()
        .asString()
        .contains("--context=a/b --namespace=store", "secret/sandstore-authorities");
    assertThat(machine.stateFiles()).contains("token").doesNotContain("authority.p12", "archive");
  }
}
