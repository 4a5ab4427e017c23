package io.sandstore.cli.internal.admin;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIOException;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;
import static org.assertj.core.api.Assertions.tuple;

import io.sandstore.cli.internal.connection.Context;
import io.sandstore.cli.internal.connection.ContextFile;
import io.sandstore.cli.internal.connection.Contexts;
import io.sandstore.cli.internal.connection.DefaultCluster;
import io.sandstore.config.DiskSetting;
import io.sandstore.config.NodeConfig;
import io.sandstore.host.jvm.Certificates;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class PrepareCommandTest {

  @TempDir Path directory;

  private Map<String, String> environment() {
    return Map.of(ContextFile.VARIABLE, directory.resolve("contexts").toString());
  }

  private void prepare(String profile, String machines, String... disks) throws IOException {
    PrepareCommand command = new PrepareCommand();
    command.disks = List.of(disks);
    command.directory = directory.resolve("prod");
    command.profile = profile;
    command.defaults = new DefaultCluster(environment(), List.of(), List.of());
    command.machines = List.of(machines.split(" ", -1));
    command.call();
  }

  @Test
  void machineDirectoryWorksWhereverItIsCopied() throws IOException {
    prepare("flash", "a=192.0.2.1:7000");
    Path moved = Files.move(directory.resolve("prod/a"), directory.resolve("elsewhere"));
    NodeConfig config =
        NodeConfig.of(
            NodeConfigFile.settings(
                Map.of("SANDSTORE_NAME", "overridden"), moved.resolve("node.env").toString()));
    assertThat(config.profile().name()).isEqualTo("flash");
    assertThat(config.addressing().members()).isEqualTo(Map.of("a", "192.0.2.1:7000"));
    assertThat(config.listen()).isEqualTo("0.0.0.0:7000");
    assertThat(config.dataDir()).isEqualTo(moved.resolve("data").toString());
    assertThat(new Certificates(Path.of(config.operations().certificates())).subject().isNode("a"))
        .isTrue();
    assertThatIOException()
        .isThrownBy(() -> prepare("raft", "b"))
        .withMessageContaining("is not empty");
  }

  @Test
  void everyMachineGetsTheDisksUnlessOneIsInvalid() throws IOException {
    assertThatIllegalArgumentException()
        .isThrownBy(() -> prepare("raft", "a b", "hdd=/mnt/a", "/mnt/a"))
        .withMessageContaining("/mnt/a");
    assertThat(directory.resolve("prod")).doesNotExist();

    prepare("raft", "a b", "ssd=data", "hdd=/mnt/my disk:2GiB");
    for (String machine : List.of("a", "b")) {
      String file = directory.resolve("prod/" + machine + "/node.env").toString();
      assertThat(DiskSetting.of(NodeConfigFile.settings(Map.of(), file)))
          .extracting(DiskSetting::diskClass, DiskSetting::capacityBytes)
          .containsExactly(tuple("ssd", 0L), tuple("hdd", 2L << 30));
    }
  }

  @Test
  void preparedClusterBecomesTheCurrentContext() throws IOException {
    prepare("raft", "a b:7000");
    Contexts contexts = ContextFile.require(environment()).read();
    Context context = contexts.require(contexts.current());
    assertThat(context.name()).isEqualTo("prod");
    assertThat(context.addresses()).containsExactly("a:9070", "b:7000");
    assertThat(Path.of(context.get(Context.Setting.CERTS), Certificates.KEY)).exists();
  }

  @Test
  void contextWithTheSameNameIsKeptAndDoesNotFailTheCommand() throws IOException {
    Path file = Files.writeString(directory.resolve("contexts"), "[prod]\ntarget = other\n");
    prepare("raft", "a");
    assertThat(directory.resolve("prod/a/node.env")).exists();
    assertThat(file).hasContent("[prod]\ntarget = other\n");
  }

  @ParameterizedTest
  @CsvSource({
    "raft, a b a, repeats a name",
    "raft, a=x b=x, repeats a name or an address",
    "raft, root@a, must be [NAME=]HOST[:PORT]",
    "raft, a:70000, must be from 1 to 65525",
    "raft, admin, cannot be a node's name",
    "raft, ../a=b, cannot be a node's name",
    "chain, a b c, needs etcd"
  })
  void invalidInputCreatesNothing(String profile, String machines, String message) {
    assertThatIllegalArgumentException()
        .isThrownBy(() -> prepare(profile, machines))
        .withMessageContaining(message);
    assertThat(directory).isEmptyDirectory();
  }

  @Test
  void configFileWithAnotherProgramsVariableIsRejected() throws IOException {
    Path file =
        Files.writeString(
            directory.resolve("node.env"), "SANDSTORE_NAME=a\nexport SANDSTORE_HEAP=1G\n");
    assertThatIllegalArgumentException()
        .isThrownBy(() -> NodeConfigFile.settings(Map.of(), file.toString()))
        .withMessageContaining("line 2");
  }
}
