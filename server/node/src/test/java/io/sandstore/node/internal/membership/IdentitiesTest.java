package io.sandstore.node.internal.membership;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.sandstore.host.Disk;
import io.sandstore.host.jvm.FileDisk;
import io.sandstore.node.Identities;
import io.sandstore.node.Node;
import io.sandstore.replication.Profile;
import io.sandstore.wire.DiskRecord;
import io.sandstore.wire.DiskRecords;
import io.sandstore.wire.Identity;
import java.io.IOException;
import java.io.InputStream;
import java.lang.reflect.InvocationHandler;
import java.lang.reflect.Proxy;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Objects;
import java.util.Random;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Who a disk belongs to, as releases wrote it. */
class IdentitiesTest {

  private static final Profile RAFT = Profile.named("raft");

  @TempDir Path directory;
  private Disk disk;

  @BeforeEach
  void open() throws IOException {
    disk = new FileDisk(directory);
  }

  private Identity load() throws IOException {
    return IdentityFile.loadOrCreate(disk, "n-0", RAFT, Node.VERSION, new Random(2));
  }

  /** It says nothing of its release, its profile, or whether its log has begun. */
  @Test
  void oneOfAnEarlierReleaseIsRead() throws IOException {
    try (InputStream in = getClass().getResourceAsStream("/formats/identity-v1")) {
      Files.write(directory.resolve("identity"), Objects.requireNonNull(in).readAllBytes());
    }
    Identity read = Identities.read(disk).orElseThrow();
    assertThat(read.getProfile()).isEmpty();
    Identity now = load();
    assertThat(now.getClusterId()).isEqualTo("00c1");
    assertThat(now.getMemberId()).isEqualTo(read.getMemberId());
    assertThat(now.getFounders()).isEqualTo(read.getFounders());
    assertThat(now.getLogBegun()).isFalse();
    assertThat(now.getProfile()).isEqualTo(RAFT.id());
    assertThat(load()).as("and so it stays").isEqualTo(now);
  }

  @Test
  void aLaterFormatIsRefusedByItsNumber() throws IOException {
    load();
    Path file = directory.resolve("identity");
    byte[] bytes = Files.readAllBytes(file);
    bytes[11] = 4;
    Files.write(file, bytes);
    assertThatThrownBy(this::load)
        .isInstanceOf(IOException.class)
        .hasMessageContaining("format version 4; this release reads versions 1 to 3");
  }

  private Identity load(String profile) throws IOException {
    return IdentityFile.loadOrCreate(
        disk, "n-0", Profile.named(profile), Node.VERSION, new Random(2));
  }

  private int version() throws IOException {
    return Files.readAllBytes(directory.resolve("identity"))[11];
  }

  @Test
  void nodeConvertsOnlyToTheRecordedProfileAndNeverBack() throws IOException {
    Identity member = load().toBuilder().setClusterId("00c1").build();
    assertThatThrownBy(() -> load("large")).hasMessageContaining("belongs to profile raft@");
    IdentityFile.save(
        disk, member.toBuilder().setTargetProfile(Profile.named("large").id()).build());
    assertThatThrownBy(() -> load("flash")).hasMessageContaining("belongs to profile raft@");
    assertThat(load().getConverted()).isFalse();
    assertThat(version()).isEqualTo(1);

    assertThat(load("large").getMemberId()).isEqualTo(member.getMemberId());
    assertThat(version()).as("which earlier releases reject").isEqualTo(2);
    Path fixture = Path.of("src/test/resources/formats/identity-v2");
    if (Boolean.getBoolean("formats.write") && Files.notExists(fixture)) {
      Files.copy(directory.resolve("identity"), fixture);
    }
    Files.write(directory.resolve("identity"), Files.readAllBytes(fixture));
    assertThatThrownBy(this::load).hasMessageContaining("was converted to profile large@");

    Identities.rejoin(disk, Profile.named("large"), new Random(3));
    Identity rejoining = load("large");
    assertThat(rejoining.getMemberId()).isNotEqualTo(member.getMemberId());
    assertThat(rejoining.getProfile()).isEqualTo(RAFT.id());
    assertThat(rejoining.getConverted()).isTrue();
  }

  @Test
  void nodeWithAnotherDiskKeepsEarlierReleasesOutAndItsDisksAfterARejoin() throws IOException {
    DiskRecords disks =
        DiskRecords.newBuilder()
            .addDisks(DiskRecord.newBuilder().setId("0123456789abcdef").setPath("/a"))
            .build();
    IdentityFile.save(disk, load().toBuilder().setClusterId("00c1").setDisks(disks).build());
    assertThat(version()).isEqualTo(3);
    Path fixture = Path.of("src/test/resources/formats/identity-v3");
    if (Boolean.getBoolean("formats.write") && Files.notExists(fixture)) {
      Files.copy(directory.resolve("identity"), fixture);
    }
    Files.write(directory.resolve("identity"), Files.readAllBytes(fixture));
    Identities.rejoin(disk, RAFT, new Random(3));
    assertThat(load().getDisks()).isEqualTo(disks);
  }

  @Test
  void newFileSystemAtBlocksIsBlankButOneWithBlocksIsNot() throws IOException {
    Files.createDirectories(directory.resolve("blocks/lost+found"));
    assertThat(load().getName()).isEqualTo("n-0");
    Files.delete(directory.resolve("identity"));
    Files.createDirectories(directory.resolve("blocks/00"));
    assertThatThrownBy(this::load).hasMessageContaining("no identity file");
  }

  private void setFreeBytes(long bytes) throws IOException {
    Disk real = new FileDisk(directory);
    InvocationHandler handler =
        (_, method, arguments) ->
            method.getName().equals("freeBytes") ? bytes : method.invoke(real, arguments);
    disk =
        (Disk)
            Proxy.newProxyInstance(
                getClass().getClassLoader(), new Class<?>[] {Disk.class}, handler);
  }

  @Test
  void nodeWithoutSpaceToConvertKeepsItsProfile() throws IOException {
    IdentityFile.save(
        disk, load().toBuilder().setTargetProfile(Profile.named("large").id()).build());
    Path log = Files.createDirectories(directory.resolve("raft"));
    Files.write(log.resolve("snapshot-0000000000000009"), new byte[1 << 20]);
    setFreeBytes((66 << 20) - 1);
    assertThatThrownBy(() -> load("large"))
        .hasMessageContaining("has 65 MiB free and needs 66")
        .hasMessageContaining("with profile raft again");
    assertThat(load().getConverted()).isFalse();

    setFreeBytes(66 << 20);
    assertThat(load("large").getConverted()).isTrue();
    setFreeBytes(0);
    assertThat(load("large").getConverted()).as("checked only once").isTrue();
  }

  @Test
  void aDamagedOneIsRefused() throws IOException {
    load();
    Path file = directory.resolve("identity");
    byte[] bytes = Files.readAllBytes(file);
    bytes[bytes.length - 1] ^= 1;
    Files.write(file, bytes);
    assertThatThrownBy(this::load).isInstanceOf(IOException.class).hasMessageContaining("corrupt");
  }

  @Test
  void anotherNodesDiskIsRefused() throws IOException {
    load();
    assertThatThrownBy(
            () -> IdentityFile.loadOrCreate(disk, "n-1", RAFT, Node.VERSION, new Random(3)))
        .isInstanceOf(IOException.class)
        .hasMessageContaining("belongs to node 'n-0', not 'n-1'");
  }

  @Test
  void anotherFormatUnderTheSameNameIsRejectedAndChangesNothing() throws IOException {
    Profile plain = Profile.of("mine", "log:raft,blocks:files");
    Profile encoded = Profile.of("mine", "log:raft,blocks:files,codec:zstd");
    Identity before = IdentityFile.loadOrCreate(disk, "n-0", plain, Node.VERSION, new Random(2));
    assertThatThrownBy(
            () -> IdentityFile.loadOrCreate(disk, "n-0", encoded, Node.VERSION, new Random(2)))
        .hasMessageContainingAll("another format", "codec zstd version 1", "jars");
    assertThat(Identities.read(disk)).contains(before);
  }
}
