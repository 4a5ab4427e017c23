package io.sandstore.node.internal.disk;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assertions.assertDoesNotThrow;

import com.code_intelligence.jazzer.junit.FuzzTest;
import io.sandstore.config.DiskClaim;
import io.sandstore.config.DiskSetting;
import io.sandstore.fuzz.Bounds;
import io.sandstore.fuzz.Seeds;
import io.sandstore.host.jvm.FileDisk;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.InvalidPathException;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.MethodSource;

/** A list of disks, a claim and a disk's label mean the same when they are written again. */
@Tag("slow")
class DisksFuzzTest {

  private static final String LABEL = "disk-0123456789abcdef";

  @TempDir static Path disk;

  static Stream<Arguments> settings() throws Exception {
    return Stream.concat(
        Seeds.accepted(
            DisksFuzzTest::list, "SSD = data,hdd=/mnt//a/:2 GiB, b/../x=y\r", "/mnt/pci:2000/"),
        Seeds.accepted(DisksFuzzTest::claim, "disk-1:local.ssd:500"));
  }

  @MethodSource("settings")
  @FuzzTest
  void setting(byte[] data) throws Exception {
    Bounds.check(DisksFuzzTest::list, data, IllegalArgumentException.class);
    Bounds.check(DisksFuzzTest::claim, data, IllegalArgumentException.class);
  }

  private static List<DiskSetting> disks(String list) {
    try {
      return DiskSetting.of(Map.of("SANDSTORE_DATA_DIR", "/srv/log", DiskSetting.VARIABLE, list));
    } catch (InvalidPathException e) {
      throw new IllegalArgumentException("the locale lacks a character", e);
    }
  }

  private static void list(byte[] data) {
    List<DiskSetting> disks = disks(new String(data, UTF_8));
    String written = disks.stream().map(DiskSetting::toString).collect(Collectors.joining(","));
    assertThat(assertDoesNotThrow(() -> disks(written))).isEqualTo(disks);
  }

  private static void claim(byte[] data) {
    DiskClaim claim = DiskClaim.parse(new String(data, UTF_8));
    assertThat(claim.name() + ":" + claim.storageClass() + ":" + claim.gibibytes())
        .isEqualTo(new String(data, UTF_8));
  }

  static Stream<Arguments> labels() throws Exception {
    return Seeds.accepted(DisksFuzzTest::readLabel, Seeds.fixture("node", LABEL));
  }

  @MethodSource("labels")
  @FuzzTest
  void label(byte[] data) throws Exception {
    Bounds.check(DisksFuzzTest::readLabel, data, ForeignDiskException.class);
  }

  /** A disk with a corrupt label must never pass for an empty one. */
  private static void readLabel(byte[] data) throws IOException {
    Files.write(disk.resolve(LABEL), data);
    DiskLabel label = DiskLabel.find(FileDisk.readOnly(disk), "").orElseThrow();
    assertThat(new String(data, UTF_8).replaceFirst("^sandstore disk 0*", ""))
        .startsWith("1\nnode %s\ncluster %s\n".formatted(label.node(), label.cluster()));
  }
}
