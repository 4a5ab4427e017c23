package io.sandstore.integration.security;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.tuple;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import io.sandstore.client.AccountBook;
import io.sandstore.client.AttributeChange;
import io.sandstore.client.ClientConfig;
import io.sandstore.client.SandstoreClient;
import io.sandstore.config.NodeConfig;
import io.sandstore.control.Metrics;
import io.sandstore.control.NodeServices;
import io.sandstore.host.Host;
import io.sandstore.host.Subject.Role;
import io.sandstore.host.Telemetry;
import io.sandstore.host.jvm.Authority;
import io.sandstore.host.jvm.Certificates;
import io.sandstore.host.jvm.FileDisk;
import io.sandstore.host.jvm.JvmHost;
import io.sandstore.node.Node;
import io.sandstore.rpc.UntrustedException;
import io.sandstore.wire.Account;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** A node with certificates, and clients of different roles: what they may do, and what is kept. */
@Timeout(600)
class RolesTest {

  @TempDir static Path certificates;
  @TempDir Path directory;
  private String address;
  private NodeServices services;
  private Node node;

  @BeforeAll
  static void certify() throws IOException {
    Authority authority = Authority.create(certificates, "sand");
    authority.issue(Role.NODE, "n-0");
    authority.issue(Role.USER, "uma");
    authority.issue(Role.READER, "rob");
  }

  @BeforeEach
  void start() throws Exception {
    try (ServerSocket socket = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
      address = "127.0.0.1:" + socket.getLocalPort();
    }
    Path data = Files.createDirectory(directory.resolve("data"));
    NodeConfig config =
        NodeConfig.of(
            Map.of(
                "SANDSTORE_NAME",
                "n-0",
                "SANDSTORE_MEMBERS",
                "n-0=" + address,
                "SANDSTORE_LISTEN",
                address,
                "SANDSTORE_CERTS",
                certificates.resolve("n-0").toString(),
                "SANDSTORE_DATA_DIR",
                data.toString()));
    services = new NodeServices(config, new Metrics(Duration.ZERO));
    Host host = host(Optional.of("n-0"));
    node = new Node(host, new FileDisk(data), config, services.discovery(), services.views());
    node.start();
    try (SandstoreClient admin = client("n-0")) {
      admin.setattr("/", AttributeChange.NONE.withMode(0777));
      for (String name : List.of("uma", "eve", "rob")) {
        String role = name.equals("rob") ? "reader" : "user";
        new AccountBook(admin).addUser(name, Account.User.newBuilder().setRole(role));
      }
    }
  }

  @AfterEach
  void stop() throws Exception {
    node.close();
    services.close();
  }

  private Host host(Optional<String> who) {
    return JvmHost.create(
        4, Telemetry.NONE, who.map(name -> new Certificates(certificates.resolve(name))));
  }

  private SandstoreClient client(String who) {
    return new SandstoreClient(host(Optional.of(who)), ClientConfig.of(address));
  }

  private List<JsonNode> told() throws IOException {
    List<JsonNode> lines = new ArrayList<>();
    for (String line : Files.readAllLines(directory.resolve("data/audit.log"))) {
      lines.add(new ObjectMapper().readTree(line));
    }
    lines.removeIf(line -> line.path("role").asText().equals("admin"));
    return lines;
  }

  @Test
  void eachMayDoWhatItsRoleSaysAndItIsKeptWhoDidWhat() throws Exception {
    try (SandstoreClient uma = client("uma");
        SandstoreClient rob = client("rob");
        SandstoreClient stranger =
            new SandstoreClient(host(Optional.empty()), ClientConfig.of(address))) {
      uma.mkdir("/plans", 0755);
      assertThat(rob.readdir("/")).hasSize(1);
      assertThatThrownBy(() -> rob.mkdir("/plans/own", 0755))
          .hasMessage("reader 'rob' may not request 'mkdir': allowed roles are node, admin, user");
      assertThatThrownBy(() -> stranger.readdir("/")).isInstanceOf(UntrustedException.class);
    }
    List<JsonNode> told = told();
    assertThat(told).hasSize(3);
    assertThat(told.get(0).get("from").asText()).startsWith("127.0.0.1:");
    assertThat(told)
        .extracting(
            line -> line.path("who").asText(),
            line -> line.path("role").asText(),
            line -> line.path("what").asText(),
            line -> line.path("files").toString(),
            line -> line.path("outcome").asText())
        .containsExactly(
            tuple("uma", "user", "mkdir", "[\"/plans\"]", "ok"),
            tuple("rob", "reader", "mkdir", "[\"/plans/own\"]", "EACCES"),
            tuple("", "", "connect", "", "EACCES"));
  }

  /**
   * On a link that was open before and by any other, with a certificate of before the last, too.
   */
  @Test
  void whoIsRevokedIsRefused() throws Exception {
    Authority authority = Authority.in(certificates);
    authority.issue(Role.USER, "eve");
    Path kept = Files.createDirectory(directory.resolve("kept"));
    for (String file : List.of("ca.pem", "cert.pem", "key.pem")) {
      Files.copy(certificates.resolve("eve").resolve(file), kept.resolve(file));
    }
    authority.issue(Role.USER, "eve");
    Host host = JvmHost.create(4, Telemetry.NONE, Optional.of(new Certificates(kept)));
    try (SandstoreClient eve = new SandstoreClient(host, ClientConfig.of(address));
        SandstoreClient rob = client("rob")) {
      eve.mkdir("/hers", 0755);
      authority.revoke(List.of("eve"));
      assertThatThrownBy(
              () -> {
                while (true) {
                  eve.readdir("/");
                }
              })
          .isInstanceOf(UntrustedException.class)
          .hasMessageContaining("the certificate of user 'eve' of cluster 'sand' was revoked");
      assertThat(rob.readdir("/")).hasSize(1);
    }
    assertThat(certificates.resolve("eve")).doesNotExist();
  }
}
