package io.sandstore.backup;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.sandstore.rpc.PosixException;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.util.Arrays;
import java.util.Random;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class EncryptedPlaceTest {

  private static final byte[] KEY = bytes(1, 32);
  private static final byte[] DATA = bytes(2, 20_000);

  private final MemoryPlace stored = new MemoryPlace();

  private static byte[] bytes(int seed, int count) {
    byte[] bytes = new byte[count];
    new Random(seed).nextBytes(bytes);
    return bytes;
  }

  private EncryptedPlace open() throws IOException {
    return EncryptedPlace.open(stored, KEY);
  }

  private byte[] putPack() throws IOException {
    open().put("trees/proof", DATA, 1);
    open().put("packs/a", DATA, DATA.length);
    return stored.files.get("encrypted-packs/a");
  }

  /** The first segment holds 4,032 bytes, and the others 4,080. */
  @ParameterizedTest
  @ValueSource(ints = {1, 4031, 4032, 4033, 8111, 8112, 8113, 20_000})
  void sizesAndRangesAreThoseOfThePlaintext(int size) throws IOException {
    open().put("packs/a", DATA, size);
    BackupPlace place = open();
    assertThat(place.list("packs")).containsOnlyKeys("packs/a").containsValue((long) size);
    int[] edges = {0, 1, 4031, 4032, 4033, 8112, 8113, size - 1, size};
    for (int from : edges) {
      for (int to : edges) {
        if (from <= to && to <= size) {
          assertThat(place.read("packs/a", from, to - from))
              .isEqualTo(Arrays.copyOfRange(DATA, from, to));
        }
      }
    }
    assertThatThrownBy(() -> place.read("packs/a", size, 1)).hasMessageContaining("truncated");
    assertThatThrownBy(() -> place.read("packs/b", 0, 1)).hasMessageContaining("missing");
  }

  @Test
  void storedFileHasNoPlaintextAndDiffersEachTime() throws IOException {
    byte[] first = putPack();
    assertThat(new String(first, ISO_8859_1)).doesNotContain(new String(DATA, 100, 8, ISO_8859_1));
    assertThat(putPack()).isNotEqualTo(first);
  }

  @Test
  void changedByteFailsOnlyTheRangesInItsSegment() throws IOException {
    putPack()[5000] ^= 1;
    BackupPlace place = open();
    assertThatThrownBy(() -> place.read("packs/a", 4000, 100))
        .isInstanceOf(DamagedBackupException.class)
        .hasMessage("packs/a: fails authentication at offset 4000");
    assertThat(place.read("packs/a", 0, 4032)).isEqualTo(Arrays.copyOf(DATA, 4032));
    assertThat(place.read("packs/a", 8112, 10)).isEqualTo(Arrays.copyOfRange(DATA, 8112, 8122));
  }

  @Test
  void changedHeaderTruncationAndRenamingAreDetected() throws IOException {
    byte[] intact = putPack();
    for (int at = 0; at < 48; at++) {
      byte[] changed = intact.clone();
      changed[at] ^= 1;
      assertEndIsRejected("packs/a", changed);
    }
    for (int size : new int[] {0, 47, 48, 64, 65, 4096, 8192, intact.length - 1}) {
      byte[] truncated = Arrays.copyOf(intact, size);
      assertEndIsRejected("packs/a", truncated);
      assertThatThrownBy(() -> open().read("packs/a", DATA.length - 1, 1))
          .isInstanceOf(DamagedBackupException.class);
    }
    assertEndIsRejected("packs/b", intact);
  }

  /** Otherwise the contents of a backed-up file could pass for the index at the end of a pack. */
  @ParameterizedTest
  @ValueSource(ints = {8193, 8208})
  void truncationJustAfterASegmentDoesNotPassForAShorterFile(int size) throws IOException {
    assertEndIsRejected("packs/a", Arrays.copyOf(putPack(), size));
  }

  @Test
  void headerThatWasReadWronglyOnceIsNotCached() throws IOException {
    byte[] file = putPack();
    BackupPlace place = open();
    file[20] ^= 1;
    assertThatThrownBy(() -> place.read("packs/a", 0, 1))
        .isInstanceOf(DamagedBackupException.class);
    file[20] ^= 1;
    assertThat(place.read("packs/a", 0, DATA.length)).isEqualTo(DATA);
  }

  private void assertEndIsRejected(String name, byte[] file) throws IOException {
    stored.files.put("encrypted-" + name, file);
    BackupPlace place = open();
    long last = Math.max(0, place.list("packs").get(name) - 1);
    assertThatThrownBy(() -> place.read(name, last, 1)).isInstanceOf(DamagedBackupException.class);
  }

  @Test
  void wrongOrMissingKeyIsItsOwnErrorAndWritesNothing() throws IOException {
    putPack();
    assertThatThrownBy(() -> EncryptedPlace.open(stored, bytes(3, 32)))
        .isInstanceOfSatisfying(
            PosixException.class, e -> assertThat(e.errno()).isEqualTo(Errno.EACCES))
        .hasMessageContaining("wrong key");
    assertThatThrownBy(() -> Backups.check(stored, Progress.NONE))
        .hasMessageContaining("--key-file");
    assertThatThrownBy(() -> Backups.list(stored)).hasMessageContaining("is encrypted");
    assertThatThrownBy(() -> EncryptedPlace.open(stored, new byte[31]))
        .isInstanceOf(IllegalArgumentException.class);
    assertThat(stored.files).hasSize(2);
  }

  @Test
  void rightKeyIsAcceptedWhileAnyFileIsIntact() throws IOException {
    putPack();
    stored.files.get("encrypted-trees/proof")[20] ^= 1;
    assertThat(open().read("packs/a", 0, DATA.length)).isEqualTo(DATA);
  }

  @Test
  void plaintextIsNeverAcceptedWithAKey() throws IOException {
    stored.put("trees/plain", DATA, 10);
    assertThatThrownBy(this::open).hasMessageContaining("not encrypted");
    stored.files.clear();
    putPack();
    stored.put("trees/plain", DATA, 10);
    stored.put("encrypted-trees/planted", DATA, 100);
    assertThat(open().list("trees")).doesNotContainKey("trees/plain");
    assertThatThrownBy(() -> open().read("trees/planted", 0, 1))
        .isInstanceOf(DamagedBackupException.class);
  }
}
