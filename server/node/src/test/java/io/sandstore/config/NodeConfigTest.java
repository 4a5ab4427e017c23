package io.sandstore.config;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatCode;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.sandstore.replication.Profile;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class NodeConfigTest {

  private static final Map<String, String> BASE =
      Map.of(
          "SANDSTORE_NAME",
          "a",
          "SANDSTORE_MEMBERS",
          "a=h:1,b=h:2,c=h:3",
          "SANDSTORE_DATA_DIR",
          "/d");

  private static NodeConfig with(String key, String value) {
    Map<String, String> environment = new HashMap<>(BASE);
    environment.put(key, value);
    return NodeConfig.of(environment);
  }

  @Test
  void keywordsMayBeInAnyCase() {
    Map.of(
            "SANDSTORE_SQUASH", List.of("root", "Root"),
            "SANDSTORE_CACHE_FULL", List.of("evict", "EVICT"),
            "SANDSTORE_METRICS", List.of("off", "Off"),
            "SANDSTORE_LOG_FORMAT", List.of("json", "JSON"),
            "SANDSTORE_LOG_LEVEL", List.of("DEBUG", "debug"))
        .forEach(
            (key, values) ->
                assertThat(with(key, values.getLast())).isEqualTo(with(key, values.getFirst())));
  }

  @Test
  void anAddressForClientsIsAHostAndAPort() {
    assertThat(with("SANDSTORE_CLIENT_ADDRESS", "a:1, b.c:65535").addressing().clientAddresses())
        .containsExactly("a:1", "b.c:65535");
    for (String wrong : List.of("a", ":1", "a:", "a:0", "a:65536", "a:-1", "a:1,b:2,c:3,d:4,e:5")) {
      assertThatThrownBy(() -> with("SANDSTORE_CLIENT_ADDRESS", wrong))
          .as(wrong)
          .isInstanceOf(IllegalArgumentException.class)
          .hasMessageContaining("SANDSTORE_CLIENT_ADDRESS");
    }
  }

  @Test
  void aNodeWithCertificatesTakesAnOpenEtcdOnLoopbackOrWhenToldSo() {
    Map<String, String> secure = new HashMap<>(BASE);
    secure.put("SANDSTORE_CERTS", "/c");
    secure.put("SANDSTORE_ETCD", "http://127.0.0.1:1,http://localhost:2");
    assertThat(NodeConfig.of(secure).operations().etcd()).hasSize(2);
    secure.put("SANDSTORE_ETCD", "https://e:1");
    assertThatThrownBy(() -> NodeConfig.of(secure))
        .hasMessageContaining("needs SANDSTORE_ETCD_CERTS");
    secure.put("SANDSTORE_ETCD_CERTS", "/e");
    secure.put("SANDSTORE_ETCD", "https://e:1,http://127.0.0.1.example:2");
    assertThatThrownBy(() -> NodeConfig.of(secure)).hasMessageContaining("requires TLS for etcd");
    secure.put("SANDSTORE_ETCD_CERTS", "insecure");
    secure.put("SANDSTORE_ETCD", "http://e:1");
    assertThat(NodeConfig.of(secure).operations().etcd()).hasSize(1);
  }

  @Test
  void everyKeyIsRead() {
    Map<String, String> byDns = new HashMap<>(BASE);
    byDns.putAll(
        Map.of(
            "SANDSTORE_NAME", "n-0",
            "SANDSTORE_DISCOVERY", "dns",
            "SANDSTORE_SERVICE", "headless",
            "SANDSTORE_ETCD", "http://localhost:1"));
    Map<String, String> other =
        Map.of(
            "SANDSTORE_NAME",
            "n-1",
            "SANDSTORE_LISTEN",
            "127.0.0.1:1",
            "SANDSTORE_ADDRESS",
            "h:77",
            "SANDSTORE_DISCOVERY",
            "etcd",
            "SANDSTORE_ETCD",
            "http://f:2,http://g:3",
            "SANDSTORE_LOG_LEVEL",
            "DEBUG",
            "SANDSTORE_LOG_FORMAT",
            "json",
            "SANDSTORE_METRICS",
            "off",
            "SANDSTORE_DATA_DIR",
            "/e");
    Map<String, String> bounded =
        Map.of(
            "SANDSTORE_NODES", "5",
            "SANDSTORE_ELECTION_MS", "777",
            "SANDSTORE_RESERVE_MB", "300",
            "SANDSTORE_BLOCK_GRACE_S", "120",
            "SANDSTORE_CAPACITY_MB", "1024",
            "SANDSTORE_EVICTION", "5%",
            "SANDSTORE_SQUASH", "root",
            "SANDSTORE_CACHE_FULL", "evict",
            "SANDSTORE_CLIENT_ADDRESS", "outside:1,[::1]:2");
    for (NodeConfig.Key key : NodeConfig.keys(Profile.named("raft"))) {
      if (key.name().startsWith("SANDSTORE_PROFILE")) {
        continue; // below
      }
      if (key.name().equals("SANDSTORE_SOCKET_DIR")) {
        continue; // The host reads it: see LocalSocketClusterTest.
      }
      Map<String, String> environment = new HashMap<>(byDns);
      if (key.name().equals("SANDSTORE_MEMBERS")) {
        environment = new HashMap<>(BASE);
        environment.put(key.name(), "a=h:9,b=h:2");
      } else if (key.name().equals("SANDSTORE_HTTP_KEY")) {
        assertThatThrownBy(() -> with(key.name(), "/key"))
            .hasMessageContaining("needs SANDSTORE_HTTP_CERT");
        environment.put("SANDSTORE_HTTP_CERT", "/chain");
        environment.put(key.name(), "/key");
        assertThat(TlsFiles.of(environment).httpKey()).isEqualTo("/key");
      } else {
        environment.put(
            key.name(), other.getOrDefault(key.name(), bounded.getOrDefault(key.name(), "77")));
      }
      assertThat(parsed(environment))
          .as("%s changes something", key.name())
          .isNotIn(parsed(byDns), parsed(BASE));
    }
  }

  private static Object parsed(Map<String, String> environment) {
    return List.of(
        NodeConfig.of(environment),
        TlsFiles.of(environment),
        MemberSettings.of(environment),
        SpaceLimits.of(environment),
        DiskSetting.of(environment));
  }

  @Test
  void aProfileIsNamedOrWrittenInAFileOrInTheEnvironment(@TempDir Path directory)
      throws IOException {
    Path file = directory.resolve("mine.conf");
    Files.writeString(
        file, "log = raft\nblocks = files\nSANDSTORE_ELECTION_MS = 900\nSANDSTORE_SQUASH = all\n");
    NodeConfig mine = with("SANDSTORE_PROFILE", file.toString());
    assertThat(mine.profile().name()).isEqualTo("mine");
    assertThat(mine.settings().values()).containsEntry("SANDSTORE_ELECTION_MS", 900_000_000L);
    assertThat(mine.squash()).isEqualTo(Squash.ALL);
    Map<String, String> environment = new HashMap<>(BASE);
    environment.put("SANDSTORE_PROFILE", file.toString());
    environment.put("SANDSTORE_ELECTION_MS", "800");
    environment.put("SANDSTORE_SQUASH", "none");
    assertThat(NodeConfig.of(environment).settings().values())
        .as("the environment is above the profile")
        .containsEntry("SANDSTORE_ELECTION_MS", 800_000_000L);
    assertThat(NodeConfig.of(environment).squash()).isEqualTo(Squash.NONE);
    environment.putAll(
        Map.of("SANDSTORE_PROFILE", "mine", "SANDSTORE_PROFILE_PARTS", "log:raft,blocks:files"));
    assertThat(NodeConfig.of(environment).profile().id()).isEqualTo(mine.profile().id());
    environment.put("SANDSTORE_PROFILE_PARTS", "log:raft,blocks:fails");
    assertThatThrownBy(() -> NodeConfig.of(environment))
        .isInstanceOf(IllegalArgumentException.class)
        .hasMessageContaining("not 'fails'");
  }

  /** A profile may only set what every node understands. */
  @Test
  void whatProfilesMaySetOfNodesIsAmongTheKeys() {
    assertThat(NodeConfig.keys(Profile.named("raft")).stream().map(NodeConfig.Key::name))
        .containsAll(Profile.NODE_KEYS);
  }

  @Test
  void aProfileThatNobodyProvidesIsRefusedByName() {
    assertThatThrownBy(() -> with("SANDSTORE_PROFILE", "rafd"))
        .isInstanceOf(IllegalArgumentException.class)
        .hasMessageContaining("unknown profile 'rafd'; available profiles:")
        .hasMessageContaining("raft");
  }

  @Test
  void aVariableSetToNothingHasItsDefault() {
    assertThat(with("SANDSTORE_HEARTBEAT_MS", " ")).isEqualTo(NodeConfig.of(BASE));
    assertThat(with("SANDSTORE_SERVICE", "")).isEqualTo(NodeConfig.of(BASE));
  }

  @Test
  void addressesAreDerivedFromTheService() {
    Map<String, String> environment = new HashMap<>(BASE);
    environment.putAll(
        Map.of(
            "SANDSTORE_NAME", "n-2",
            "SANDSTORE_DISCOVERY", "etcd",
            "SANDSTORE_SERVICE", "headless",
            "SANDSTORE_ETCD", "http://e:1"));
    assertThat(NodeConfig.of(environment).addressing().address()).isEqualTo("n-2.headless:9070");
  }

  @Test
  void aKeyThatNothingReadsIsRefused() {
    assertThatThrownBy(() -> with("SANDSTORE_HARTBEAT_MS", "5"))
        .isInstanceOf(IllegalArgumentException.class)
        .hasMessageContaining("unknown variable SANDSTORE_HARTBEAT_MS");
    assertThat(with("SANDSTORE_SEEDS", "x")).isEqualTo(NodeConfig.of(BASE));
    assertThat(with("SANDSTORE_AS", "5:6")).isEqualTo(NodeConfig.of(BASE));
    assertThat(with("PATH", "x")).isEqualTo(NodeConfig.of(BASE));
  }

  /** Each value is in order by itself. */
  @Test
  void valuesThatAreUnsafeTogetherAreRefusedWithAWordOnWhatToSet() {
    List<Map<String, String>> unsafe =
        List.of(
            Map.of("SANDSTORE_BLOCK_GRACE_S", "119"),
            Map.of("SANDSTORE_ORPHAN_GRACE_S", "29"),
            Map.of("SANDSTORE_SESSION_TTL_S", "59"),
            Map.of("SANDSTORE_ELECTION_MS", "299"),
            Map.of("SANDSTORE_HEARTBEAT_MS", "234"),
            Map.of("SANDSTORE_ELECTION_MS", "10001"),
            Map.of("SANDSTORE_RESERVE_MB", "95"),
            Map.of("SANDSTORE_SNAPSHOT_MB", "225"),
            Map.of("SANDSTORE_SEGMENT_MB", "97"),
            Map.of("SANDSTORE_DRAIN_MS", "20001"),
            Map.of("SANDSTORE_HTTP", "0.0.0.0:9070"),
            Map.of(
                "SANDSTORE_DISCOVERY", "dns", "SANDSTORE_SERVICE", "s", "SANDSTORE_NODES", "33"));
    for (Map<String, String> values : unsafe) {
      Map<String, String> environment = new HashMap<>(BASE);
      environment.put("SANDSTORE_NAME", values.containsKey("SANDSTORE_DISCOVERY") ? "a-0" : "a");
      environment.putAll(values);
      assertThatThrownBy(() -> NodeConfig.of(environment))
          .as("%s", values)
          .isInstanceOf(IllegalArgumentException.class)
          .message()
          .satisfies(
              message ->
                  assertThat(values.keySet())
                      .anyMatch(key -> message.contains(key + " ") || message.contains(key + ",")))
          .matches(".*must be .*|.*use different .*");
    }
  }

  @Test
  void theBoundsThemselvesAreTaken() {
    for (Map.Entry<String, String> bound :
        Map.of(
                "SANDSTORE_BLOCK_GRACE_S", "120",
                "SANDSTORE_ORPHAN_GRACE_S", "30",
                "SANDSTORE_SESSION_TTL_S", "60",
                "SANDSTORE_ELECTION_MS", "300",
                "SANDSTORE_HEARTBEAT_MS", "233",
                "SANDSTORE_RESERVE_MB", "96",
                "SANDSTORE_DRAIN_MS", "20000",
                "SANDSTORE_HTTP", "0.0.0.0:9071")
            .entrySet()) {
      assertThatCode(() -> with(bound.getKey(), bound.getValue())).doesNotThrowAnyException();
    }
  }

  @Test
  void nonsenseIsRefusedWithAWordOnWhatToDo() {
    for (String members : List.of("", "a", "a=", "a=h", "=h:1", "a=h:1,a=h:2", "a=h:1,,b=h:2")) {
      assertThatThrownBy(() -> with("SANDSTORE_MEMBERS", members))
          .isInstanceOf(IllegalArgumentException.class)
          .hasMessageContaining("SANDSTORE_MEMBERS");
    }
    assertThatThrownBy(() -> with("SANDSTORE_NAME", "z"))
        .hasMessageContaining("not one of SANDSTORE_MEMBERS");
    assertThatThrownBy(() -> with("SANDSTORE_DISCOVERY", "mdns"))
        .hasMessageContaining("static, dns");
    assertThatThrownBy(() -> with("SANDSTORE_DISCOVERY", "dns"))
        .hasMessageContaining("SANDSTORE_SERVICE");
    assertThatThrownBy(() -> with("SANDSTORE_DISCOVERY", "etcd"))
        .hasMessageContaining("SANDSTORE_ETCD");
    assertThatThrownBy(() -> with("SANDSTORE_ETCD", "e:2379")).hasMessageContaining("http://host");
    assertThatThrownBy(() -> with("SANDSTORE_LOG_LEVEL", "loud")).hasMessageContaining("DEBUG");
    assertThatThrownBy(() -> with("SANDSTORE_ELECTION_MS", "-1")).hasMessageContaining("number");
    assertThatThrownBy(() -> with("SANDSTORE_SEGMENT_MB", "1")).hasMessageContaining("from 4");
    assertThatThrownBy(() -> with("SANDSTORE_SEGMENT_MB", "2048")).hasMessageContaining("to 1024");
    assertThatThrownBy(() -> NodeConfig.of(Map.of())).hasMessageContaining("set SANDSTORE_NAME");
  }

  @Test
  void membersMayBeSeparatedByCommasSpacesSemicolonsOrLines() {
    for (String members :
        List.of(
            "a=h:1 b=h:2 c=h:3",
            "a=h:1;b=h:2; c=h:3",
            "a=h:1\r\nb=h:2\n\tc=h:3\n",
            "a=h:1\u00a0b=h:2,c=h:3",
            "a = h:1 , b = h:2 c= h:3")) {
      assertThat(with("SANDSTORE_MEMBERS", members)).as(members).isEqualTo(NodeConfig.of(BASE));
    }
    assertThat(NodeConfig.members("node a=[::1]:1,b=fe80::1%eth0:2,c=my_host.example.:3"))
        .containsOnlyKeys("node a", "b", "c");
  }

  @Test
  void malformedMemberListIsNeverReadAsFewerMembers() {
    for (String members :
        List.of(
            "a=h:1 h:2 h:3",
            "a=h:1|b=h:2",
            "a=h:1:b=h:2",
            "a=h:1/h:2",
            "a=h:1.h:2",
            "a=h:1,b=h:1",
            "a=h:1 a=h:2",
            "a=http://h:1",
            "a=h:port",
            "a=h:65536",
            "a=h:1 # b=h:2",
            "a=h:1,#b=h:2",
            "\"a=h:1,b=h:2\"")) {
      assertThatThrownBy(() -> with("SANDSTORE_MEMBERS", members))
          .as(members)
          .hasMessageStartingWith("SANDSTORE_MEMBERS must be");
    }
  }

  @Test
  void otherAddressListsMayBeSeparatedBySpaces() {
    assertThat(with("SANDSTORE_CLIENT_ADDRESS", "a:1 b:2").addressing().clientAddresses())
        .containsExactly("a:1", "b:2");
    assertThat(with("SANDSTORE_ETCD", "http://a:1 http://b:2").operations().etcd())
        .containsExactly("http://a:1", "http://b:2");
    assertThatThrownBy(() -> with("SANDSTORE_ADDRESS", "a:1 b:2"))
        .hasMessageContaining("SANDSTORE_ADDRESS must be host:port");
  }

  @Test
  void sizesAndDurationsAcceptUnits() {
    assertThat(with("SANDSTORE_RESERVE_MB", "1GiB"))
        .isEqualTo(with("SANDSTORE_RESERVE_MB", "1024"));
    assertThat(with("SANDSTORE_ELECTION_MS", "1.5s"))
        .isEqualTo(with("SANDSTORE_ELECTION_MS", "1500"));
    assertThat(with("SANDSTORE_SESSION_TTL_S", "2h").sessionTtl()).hasHours(2);
    assertThatThrownBy(() -> with("SANDSTORE_HEAP", "2g")).hasMessageContaining("_JAVA_OPTIONS");
  }
}
