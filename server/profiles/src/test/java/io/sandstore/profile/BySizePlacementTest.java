package io.sandstore.profile;

import static java.nio.charset.StandardCharsets.UTF_16LE;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.sandstore.component.PlacementPolicy;
import io.sandstore.component.PlacementPolicy.Block;
import io.sandstore.component.PlacementPolicy.Disk;
import io.sandstore.component.PlacementPolicy.Node;
import io.sandstore.replication.Profile;
import java.nio.charset.Charset;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class BySizePlacementTest {

  private static final Block SMALL = new Block(1, (1 << 20) - 1);
  private static final Block LARGE = new Block(1, 1 << 20);

  private static ConfiguredProfile parse(String lines) {
    String parts = lines.contains("memory") ? "log = chain\n" : "log = raft\nblocks = files\n";
    return ProfileFile.parse(
        "mine.conf", "mine", (parts + lines.replace(';', '\n')).getBytes(UTF_8));
  }

  private static PlacementPolicy policy(String options) {
    var chosen = parse("placement = By-Size;" + options).components().placement().orElseThrow();
    return chosen.provider().open(chosen.options());
  }

  private static Disk disk(String diskClass, int load) {
    return new Disk(diskClass + load, diskClass, 100, 100, load);
  }

  private static Node node(String name, String... classes) {
    return new Node(name, "", "", 1, Stream.of(classes).map(each -> disk(each, 0)).toList());
  }

  @Test
  void classDecidesBeforeLoad() {
    List<Disk> disks =
        List.of(disk("hdd", 7), disk("", 0), disk("ssd", 9), disk("hdd", 2), disk("nvme", 3));

    assertThat(policy("").rankDisks(SMALL, disks))
        .extracting(Disk::name)
        .containsExactly("nvme3", "ssd9", "0", "hdd2", "hdd7");
    assertThat(policy("").rankDisks(LARGE, disks))
        .extracting(Disk::name)
        .containsExactly("hdd2", "hdd7", "0", "nvme3", "ssd9");
    PlacementPolicy other =
        policy("placement.small-kb = 2048;placement.fast = a, hdd;placement.slow = ssd");
    assertThat(other.rankDisks(LARGE, disks))
        .extracting(Disk::name)
        .startsWith("hdd2")
        .endsWith("ssd9");
  }

  @Test
  void nodesWithASuitableDiskComeFirstAndKeepTheirOrder() {
    List<Node> nodes =
        List.of(node("slow", "hdd"), node("new"), node("both", "hdd", "ssd"), node("fast", "ssd"));

    assertThat(policy("").rankNodes(SMALL, nodes))
        .extracting(Node::name)
        .containsExactly("both", "fast", "new", "slow");
    assertThat(policy("").rankNodes(LARGE, nodes))
        .extracting(Node::name)
        .containsExactly("slow", "both", "new", "fast");
  }

  @Test
  void optionsAreTheSameHoweverAnEditorSavedThem() {
    String saved =
        (char) 0xfeff
            + "log = raft\r\nblocks = files \r\nplacement\t=\t‘by-size’\t\r\n"
            + "placement.small-kb = 2048 \r\nplacement.fast = “a\t,\tb”";
    for (Charset charset : List.of(UTF_8, UTF_16LE)) {
      var profile = ProfileFile.parse("mine.conf", "mine", saved.getBytes(charset));
      var chosen = profile.components().placement().orElseThrow();
      List<Disk> disks = List.of(disk("ssd", 0), disk("b", 2), disk("a", 1));
      assertThat(chosen.provider().open(chosen.options()).rankDisks(LARGE, disks))
          .extracting(Disk::name)
          .containsExactly("a1", "b2", "ssd0");
    }
  }

  @Test
  void policyReachesANodeAndCanChangeAtARestart() {
    ConfiguredProfile mine = parse("placement = by-size;placement.fast = a,b");
    String options = mine.ofNodes().get(Profile.OPTIONS);

    assertThat(Profile.of("mine", mine.line()).withOptions(options)).isEqualTo(mine);
    assertThat(mine.id()).isEqualTo(parse("").id());
    assertThat(parse("placement = weighted").components().placement()).isEmpty();
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          placement = size | placement must be weighted or by-size, not 'size'
          placement.slow = hdd | unknown option 'placement.slow'
          placement = by-size;placement.small-kb = 1M | from 1 to 4096, not '1M'
          placement = by-size;placement.fast = SSD | in lower case
          placement = by-size;placement.slow = ssd | both fast (ssd,nvme) and slow (ssd)
          blocks = memory;placement = by-size | incompatible with blocks = memory
          """)
  void invalidProfileIsRejectedWithItsLine(String lines, String message) {
    assertThatThrownBy(() -> parse(lines)).hasMessageContainingAll("line", message);
  }
}
