package io.sandstore.config;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class DiskSettingTest {

  private static List<DiskSetting> disks(String list) {
    return DiskSetting.of(Map.of("SANDSTORE_DATA_DIR", "/srv/log/", DiskSetting.VARIABLE, list));
  }

  @Test
  void listAsPeopleTypeItEqualsTheCleanOne() {
    assertThat(disks(" SSD = data , hdd=/mnt//a/ : 2 GiB,/mnt/my disk,/mnt/x=y,\r"))
        .containsExactly(
            new DiskSetting("ssd", "/srv/log", 0),
            new DiskSetting("hdd", "/mnt/a", 2L << 30),
            new DiskSetting("", "/mnt/my disk", 0),
            new DiskSetting("", "/mnt/x=y", 0))
        .allMatch(disk -> DiskSetting.of(disk.toString()).equals(disk));
  }

  @Test
  void pathThatEndsLikeASizeKeepsItsMeaningWhenItIsWrittenAgain() {
    DiskSetting disk = DiskSetting.of("/mnt/pci:2000/");
    assertThat(DiskSetting.of(disk.toString())).isEqualTo(new DiskSetting("", "/mnt/pci:2000", 0));
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      value = {
        "hdd=|[CLASS=]DIR",
        "/a /b|several disks",
        "/a;hdd=/b|several disks",
        "/a:/b|several disks",
        "hdd:/a|class without =",
        "fast disk=/a|must be a word",
        "/a:10|size of disk /a",
        "~/a|shell syntax",
        "“/a”|shell syntax",
        "hdd=‘/a’|shell syntax",
        "/a,/a/|overlap",
        "/a,/a/b|overlap",
        "data,/srv/log|overlap",
        "/srv/log/blocks|overlap",
        "/srv|overlap",
        "data:2GiB|SANDSTORE_CAPACITY_MB"
      })
  void mistakeIsNamed(String list, String message) {
    assertThatThrownBy(() -> disks(list))
        .isInstanceOf(IllegalArgumentException.class)
        .hasMessageContaining(message);
  }
}
