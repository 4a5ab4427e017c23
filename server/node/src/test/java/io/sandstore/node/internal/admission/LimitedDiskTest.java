package io.sandstore.node.internal.admission;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.sandstore.config.SpaceLimits;
import io.sandstore.host.Clock;
import io.sandstore.host.Disk;
import io.sandstore.host.DiskFile;
import io.sandstore.host.jvm.FileDisk;
import io.sandstore.host.jvm.JvmHost;
import java.io.IOException;
import java.lang.reflect.Proxy;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class LimitedDiskTest {

  private static final long GIB = 1 << 30;
  private static final Clock CLOCK = JvmHost.create(2).clock();

  @TempDir Path directory;

  /** Results that replace those of the real disk, by method name. */
  private final Map<String, Object> figures =
      new HashMap<>(
          Map.of(
              "totalBytes",
              100 * GIB,
              "freeBytes",
              50 * GIB,
              "totalFiles",
              100_000L,
              "freeFiles",
              50_000L));

  private String lastRelease = "0.5.0";
  private Set<String> sharedPaths = Set.of("/", "/etc/hosts");

  private LimitedDisk open(String setting, String value, boolean blank) throws IOException {
    Disk real = new FileDisk(directory);
    Disk disk =
        (Disk)
            Proxy.newProxyInstance(
                Disk.class.getClassLoader(),
                new Class<?>[] {Disk.class},
                (_, method, arguments) ->
                    switch (method.getName()) {
                      case "sharesSpaceWith" -> sharedPaths.contains((String) arguments[0]);
                      case String name when figures.containsKey(name) -> figures.get(name);
                      default -> method.invoke(real, arguments);
                    });
    LimitedDisk limited =
        new LimitedDisk(
            CLOCK,
            disk,
            SpaceLimits.of(Map.of("SANDSTORE_" + setting, value)),
            0,
            blank ? Optional.empty() : Optional.of(lastRelease));
    limited.tighten();
    return limited;
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      value = {
        "default | 33 | 44000",
        "none | 50 | 50000",
        "5% | 43 | 50000",
        "20Gi,5% | 28 | 50000",
        "nodefs.available<1073741824,imagefs.inodesFree=2k | 47 | 47000",
        "1.073741824G | 47 | 50000",
        "nodefs.available=0%,imagefs.available=100% | 50 | 50000",
        "9e99P | 0 | 50000"
      })
  void largestThresholdAndItsMarginAreWithheld(String thresholds, long gibibytes, long files)
      throws IOException {
    LimitedDisk disk = open("EVICTION", thresholds, true);
    assertThat(disk.freeBytes()).isEqualTo(gibibytes * GIB);
    assertThat(disk.freeFiles()).isEqualTo(files);
  }

  @ParameterizedTest
  @CsvSource({
    "EVICTION,15",
    "EVICTION,101%",
    "EVICTION,'5%,'",
    "EVICTION,memory.available=1Gi",
    "CAPACITY_MB,1023"
  })
  void invalidSettingIsNamed(String setting, String value) {
    assertThatThrownBy(() -> open(setting, value, true))
        .hasMessageStartingWith("SANDSTORE_" + setting + " must");
  }

  @Test
  void podAssumesTheDefaultsOfTheFileSystemsThatItsVolumeShares() throws IOException {
    assertThat(open("POD_LABEL", "", true).withheldBytes()).isZero();
    assertThat(open("POD_LABEL", "entry", true).withheldBytes()).isEqualTo(17 * GIB);
    sharedPaths = Set.of("/etc/hosts");
    assertThat(open("POD_LABEL", "entry", true).withheldBytes()).isEqualTo(12 * GIB);
    sharedPaths = Set.of();
    assertThat(open("POD_LABEL", "entry", true).withheldBytes()).isZero();
  }

  @Test
  void deferredThresholdLeavesThePreviousOneInEffect() throws IOException {
    assertThat(open("EVICTION", "5%", true).freeBytes()).isEqualTo(43 * GIB);
    assertThat(open("EVICTION", "47%", false).freeBytes()).isEqualTo(43 * GIB);
    assertThat(open("EVICTION", "46%", false).freeBytes()).isEqualTo(2 * GIB);
    assertThat(open("EVICTION", "nodefs.inodesFree=49%", false).freeFiles()).isEqualTo(50_000);
  }

  @Test
  void headroomThatAnOlderReleaseFilledAfterARollbackIsDeferred() throws IOException {
    assertThat(open("EVICTION", "60%", true).freeBytes()).isZero();
    lastRelease = "0.4.0";
    assertThat(open("EVICTION", "60%", false).freeBytes()).isEqualTo(50 * GIB);
  }

  @Test
  void capacityBelowTheUsageIsDeferred() throws IOException {
    figures.put("usedBytes", GIB);
    assertThat(open("CAPACITY_MB", "1024", false).freeBytes()).isEqualTo(50 * GIB);
  }

  @Test
  void version1OfTheRecordIsReadAndAMalformedOneStopsNoWrites() throws IOException {
    Files.writeString(directory.resolve("limits"), "1 66571993088 0 9223372036854775807\n");
    assertThat(open("EVICTION", "60%", false).freeBytes()).isZero();
    Files.writeString(directory.resolve("limits"), "1 66571993088 0 9999999999999999999\n");
    assertThat(open("EVICTION", "60%", false).freeBytes()).isEqualTo(50 * GIB);
  }

  @Test
  void capacityCountsAllFilesAndHardLinksOnce() throws IOException {
    Path table =
        Files.write(
            Files.createDirectory(directory.resolve("metadata")).resolve("a"), new byte[8192]);
    Files.createLink(table.resolveSibling("b"), table);
    open("CAPACITY_MB", "1024", true).allocate("blocks/old", 4096);
    LimitedDisk disk = open("CAPACITY_MB", "1024", false);
    assertThat(disk.freeBytes()).isEqualTo(GIB - 4 * 4096);
    try (DiskFile file = disk.open("blocks/00/new", true)) {
      file.write(ByteBuffer.allocate(4097), 0);
    }
    disk.delete("blocks/old");
    assertThat(disk.freeBytes()).isEqualTo(GIB - 5 * 4096);
  }

  /** An inherited default would bypass the real disk's implementation. */
  @Test
  void everyMethodOfDiskIsForwarded() {
    assertThat(LimitedDisk.class.getMethods()).noneMatch(method -> method.isDefault());
  }
}
