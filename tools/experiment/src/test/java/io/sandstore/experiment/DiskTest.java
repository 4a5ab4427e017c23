package io.sandstore.experiment;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.sandstore.bench.internal.load.Shell;
import io.sandstore.experiment.internal.runner.Machine;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class DiskTest {

  @TempDir Path directory;

  @Test
  void aNodeMustHaveWrittenToTheSubstrateItself() throws Exception {
    Disk disk = new Disk(Shell.HERE, directory, Substrate.parse("plain", List.of()));
    Path own = Files.createDirectories(disk.directory().resolve("node"));
    Path volume = Files.createSymbolicLink(directory.resolve("volume"), own);
    assertThatThrownBy(() -> disk.requireHolds("node", volume))
        .hasMessageContaining("not on the substrate");
    Files.createFile(own.resolve("log"));
    disk.requireHolds("node", volume);
    assertThatThrownBy(() -> disk.requireHolds("node", directory))
        .hasMessageContaining("not on the substrate");
  }

  @Test
  void imageKeepsItsReservationAndTheDriveBelowItIsCounted() throws Exception {
    Substrate ext4 = Substrate.read(Path.of("../../substrates"), "ext4");
    assumeTrue(Files.isWritable(Path.of("/dev/loop-control")) && Shell.HERE.has("mkfs.ext4"));
    assumeTrue(new Machine(Shell.HERE).device(directory).matches("/dev/(?!loop).*"));
    Path home = directory.resolve("sandstore-experiment-test");
    try (Disk disk = new Disk(Shell.HERE, home, ext4)) {
      disk.make(Mkfs.LOCAL, Optional.empty(), 64 << 20);
      String kibibytes = Shell.HERE.script("du -k \"$1\"/image | cut -f1", home.toString());
      assertThat(Long.parseLong(kibibytes)).isGreaterThanOrEqualTo(64 << 10);
      assertThat(disk.placement(Map.of()).device()).isNotEmpty().doesNotStartWith("loop");

      Surroundings surroundings = new Surroundings(disk);
      surroundings.during(() -> Files.write(disk.directory().resolve("file"), new byte[1 << 20]));
      assertThat(surroundings.conditions().image().bytes()).isBetween(1L << 20, 2L << 20);
      assertThat(surroundings.conditions().drive().bytes()).isGreaterThanOrEqualTo(1 << 20);
    }
  }

  @Test
  @Tag("slow")
  void layoutGivesEachNodeItsOwnFileSystemsAndLeavesNothing() throws Exception {
    Path drive = Files.createDirectory(directory.resolve("drive"));
    Substrate substrate =
        Substrate.parse(
            "mine",
            List.of(
                "type = ext4",
                "mkfs = mkfs.ext4 -q",
                "disks = ssd=data, hdd=" + drive,
                "emulate = ssd=1000 MB/s 0 ms"));
    assumeTrue(Files.isWritable(Path.of("/dev/fuse")) && substrate.lacks(Shell.HERE).isEmpty());
    Path home = directory.resolve("sandstore-experiment-test");
    try (Disk disk = new Disk(Shell.HERE, home, substrate)) {
      disk.make(Mkfs.LOCAL, Optional.empty(), 48 << 20);
      disk.addLayout(Mkfs.LOCAL, "nodes", 48 << 20);

      String devices = "cd \"$1\"; stat -c %d . nodes/* disk-0/* | sort -u";
      assertThat(Shell.HERE.script(devices, disk.directory().toString()).lines()).hasSize(7);
      assertThat(drive.toFile().list()).hasSize(3);
    }
    assertThat(home).doesNotExist();
    assertThat(drive).isEmptyDirectory();
    assertThat(Files.readString(Path.of("/proc/mounts"))).doesNotContain(home.toString());
  }

  @Test
  void deviceWhoseNameNowBelongsToAnotherIsNotErased() throws Exception {
    Path listed = Files.writeString(directory.resolve("listed"), "first 1000");
    Path erased = directory.resolve("erased");
    String commands = "case $1 in lsblk) cat \"$0/listed\" ;; wipefs) touch \"$0/erased\" ;; esac";
    Shell shell = Shell.HERE.through("sh", "-c", commands, directory.toString());
    Device device = Device.find(shell, "/dev/sdb1");

    Files.writeString(listed, "second 1000");
    assertThatThrownBy(() -> device.erase(shell)).hasMessageContaining("now another device");
    assertThat(erased).doesNotExist();

    Files.writeString(listed, "first   1000");
    device.erase(shell);
    assertThat(erased).exists();
  }

  @Test
  void nothingButASubstrateIsRemoved() throws Exception {
    Shell remove = Shell.HERE.through("../../substrates/disk.sh", "remove");
    Path home = Files.createDirectory(directory.resolve("sandstore-experiment-default"));
    Path neighbour = Files.createDirectory(directory.resolve("pvc-1"));
    assertThatThrownBy(() -> remove.run(directory.toString()))
        .hasMessageContaining("not a substrate directory");
    remove.run(home.toString());
    assertThat(home).doesNotExist();
    assertThat(neighbour).exists();
  }
}
