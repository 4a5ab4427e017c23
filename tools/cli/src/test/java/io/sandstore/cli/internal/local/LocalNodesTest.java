package io.sandstore.cli.internal.local;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.sandstore.cli.internal.admin.NodeJvmOptions;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class LocalNodesTest {

  @TempDir Path directory;

  private String profile(String text) throws IOException {
    return Files.writeString(directory.resolve("mine.conf"), text).toString();
  }

  @Test
  void profileSettingIsNotReplacedByTheLocalDefault() throws IOException {
    for (String reserve : List.of("10240", "256")) {
      String mine = profile("log = raft\nblocks = files\nSANDSTORE_RESERVE_MB = " + reserve);
      assertThat(LocalNodes.environment(mine, 0, Map.of()))
          .containsEntry("SANDSTORE_RESERVE_MB", reserve);
    }
  }

  @Test
  void callerSettingsReachTheNodesAndSizeTheirMemory() {
    Map<String, String> caller =
        Map.of(
            "SANDSTORE_MEMORY_MB",
            "1GiB",
            "SANDSTORE_ETCD",
            "https://127.0.0.1:1",
            "SANDSTORE_ETCD_CERTS",
            "/certs",
            "SANDSTORE_SESSION_TTL_S",
            "2h",
            "SANDSTORE_HEAP",
            "2g");
    Map<String, String> environment = LocalNodes.environment("chain", 0, caller);
    assertThat(environment).containsAllEntriesOf(caller);
    assertThat(NodeJvmOptions.of(environment))
        .contains("-Xmx2048m", "-XX:+UseG1GC", "-XX:MaxDirectMemorySize=1188m");
  }

  @Test
  void nodeLauncherSizesMemoryFromTheProfile() throws IOException {
    String mine =
        profile("log = chain\nblocks = memory\nSANDSTORE_MEMORY_MB = 1GiB\nSANDSTORE_BUFFERS = 7");
    assertThat(NodeJvmOptions.of(Map.of("SANDSTORE_PROFILE", mine)))
        .containsExactly("-XX:MaxDirectMemorySize=1184m");
  }

  @Test
  void largeSnapshotsGetTheUsualReserve() {
    assertThat(LocalNodes.environment("raft", 0, Map.of("SANDSTORE_SNAPSHOT_MB", "200")))
        .containsEntry("SANDSTORE_SNAPSHOT_MB", "200")
        .doesNotContainKey("SANDSTORE_RESERVE_MB");
  }

  @Test
  void invalidValueIsRejectedByName() {
    Map.of("SANDSTORE_RESERVE_MB", "lots", "SANDSTORE_HEAP", "63")
        .forEach(
            (name, value) ->
                assertThatThrownBy(() -> LocalNodes.environment("raft", 0, Map.of(name, value)))
                    .hasMessageContaining(name));
  }

  @Test
  void variableThatTheNodesCannotUseIsReportedByNameAndLeftOut() {
    for (String key : List.of("MEMORY_MB", "RESERV_MB", "HOME", "DATA_DIR", "PROFILE")) {
      Map<String, String> caller = Map.of("SANDSTORE_" + key, "300");
      assertThat(LocalNodes.warnings("raft", caller))
          .singleElement()
          .asString()
          .startsWith("SANDSTORE_" + key + " is not applied");
      assertThat(LocalNodes.environment("raft", 0, caller))
          .isEqualTo(LocalNodes.environment("raft", 0, Map.of()));
    }
    Map<String, String> usable =
        Map.of("SANDSTORE_PROFILE", "raft", "SANDSTORE_SEEDS", "a:1", "SANDSTORE_SLOW_MS", "5");
    assertThat(LocalNodes.warnings("raft", usable)).isEmpty();
  }

  @Test
  void clientVariablesAreNotPassedOn() {
    assertThat(
            LocalNodes.environment(
                "raft", 0, Map.of("SANDSTORE_CERTS", "/c", "SANDSTORE_S3_KEYS", "a b")))
        .containsOnlyKeys("SANDSTORE_PROFILE", "SANDSTORE_RESERVE_MB");
  }
}
