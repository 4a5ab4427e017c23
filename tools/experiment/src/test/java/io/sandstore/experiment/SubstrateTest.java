package io.sandstore.experiment;

import static java.nio.charset.StandardCharsets.UTF_16LE;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.sandstore.text.TextFile;
import java.nio.charset.Charset;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

class SubstrateTest {

  private static final Path SHIPPED = Path.of("../../substrates");

  @Test
  void allThatAreShippedAreUnderstood() throws Exception {
    List<String> names = Substrate.names(SHIPPED);
    assertThat(names).contains("plain", "ext4", "xfs", "btrfs", "btrfs-nodatacow", "f2fs");
    for (String name : names) {
      Substrate substrate = Substrate.read(SHIPPED, name);
      assertThat(substrate.name()).isEqualTo(name);
      assertThat(substrate.description()).isNotEqualTo(name);
    }
    assertThat(Substrate.read(SHIPPED, "plain").isPlain()).isTrue();
    assertThat(Substrate.read(SHIPPED, "xfs").mkfsOn("/dev/loop7"))
        .containsExactly("mkfs.xfs", "-q", "-f", "/dev/loop7");
  }

  @Test
  void aLineThatSaysNothingIsRefusedWithItsPlace() {
    assertThatThrownBy(() -> Substrate.parse("mine", List.of("type = ext4", "mkfs ext4")))
        .hasMessageContaining("mine, line 2: invalid line 'mkfs ext4'");
    assertThatThrownBy(() -> Substrate.parse("mine", List.of("type = ext4", "type = xfs")))
        .hasMessageContaining("line 2");
    assertThatThrownBy(() -> Substrate.parse("mine", List.of("type = ext4")))
        .hasMessageContaining("both type and mkfs, or neither");
    assertThatThrownBy(() -> Substrate.parse("../etc", List.of()))
        .hasMessageContaining("name must be");
  }

  @Test
  void aNameThatIsNoneIsAnsweredWithThoseThatAre() {
    assertThatThrownBy(() -> Substrate.read(SHIPPED, "zfs"))
        .hasMessageContaining(
            "unknown substrate 'zfs'; use one of btrfs, btrfs-nodatacow, emulated");
  }

  private static Layout layout(String... lines) {
    Stream<String> ext4 = Stream.of("type = ext4", "mkfs = mkfs.ext4");
    return Substrate.parse("mine", Stream.concat(ext4, Stream.of(lines)).toList()).layout();
  }

  @Test
  void layoutNamesItsDisksAsTheDeployDoes() {
    Layout layout =
        layout("disks = hdd = /mnt/slow, ssd=data,nvme # three", "emulate = nvme=900MB/s 0.05 ms");

    assertThat(layout.list(entry -> entry.name() + entry.directory()))
        .isEqualTo("hdd=disk-0/mnt/slow,ssd=data,nvme=disk-1");
    assertThat(layout.entries().getLast().speed()).contains(new Layout.Speed(900, 50));
  }

  @Test
  void layoutIsTheSameHoweverAnEditorSavedIt() {
    String saved =
        (char) 0xfeff
            + "type = ext4 \r\nmkfs = mkfs.ext4\t\r\ndisks\t=\thdd\t=\t/a\t,\tssd \r\n"
            + "emulate = “ssd\t=\t9\tMB/s\t1\tms”";
    for (Charset charset : List.of(UTF_8, UTF_16LE)) {
      List<String> lines = TextFile.decode("mine", saved.getBytes(charset), 1000);
      assertThat(Substrate.parse("mine", lines).layout())
          .isEqualTo(layout("disks = hdd=/a,ssd", "emulate = ssd=9 MB/s 1 ms"));
    }
  }

  @Test
  void invalidLayoutIsRejectedWithItsCause() {
    assertThatThrownBy(() -> layout("disks = ssd,,hdd"))
        .hasMessageContaining("mine: each of disks");
    assertThatThrownBy(() -> layout("disks = a=data,b=data"))
        .hasMessageContaining("data only once");
    assertThatThrownBy(() -> layout("disks = ssd", "emulate = hdd=1 MB/s 1 ms"))
        .hasMessageContaining("'hdd', which disks does not list");
    assertThatThrownBy(() -> layout("disks = hdd", "emulate = hdd=fast"))
        .hasMessageContaining("as in hdd=150 MB/s 8 ms");
    assertThatThrownBy(() -> Substrate.parse("mine", List.of("disks = hdd")))
        .hasMessageContaining("needs type and mkfs");
  }

  @Test
  void commentsAndQuotesAreNotPartOfAValue() {
    Substrate mine =
        Substrate.parse(
            "mine",
            List.of(
                (char) 0xfeff + "type = \"ext4\" # usual",
                "mkfs = mkfs.ext4 -L 'my disk' # quiet",
                "options = noatime, discard # fast"));
    assertThat(mine.type()).isEqualTo("ext4");
    assertThat(mine.mkfsOn("/dev/x")).containsExactly("mkfs.ext4", "-L", "my disk", "/dev/x");
    assertThat(mine.options()).isEqualTo("noatime,discard");
    assertThatThrownBy(() -> Substrate.parse("mine", List.of("type = ext4 ; usual")))
        .hasMessageContaining("mine, line 1: type must not contain spaces");
  }
}
