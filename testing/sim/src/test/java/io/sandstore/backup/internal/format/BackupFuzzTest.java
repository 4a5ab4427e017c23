package io.sandstore.backup.internal.format;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assertions.assertDoesNotThrow;

import com.code_intelligence.jazzer.junit.FuzzTest;
import io.sandstore.backup.BackupPlace;
import io.sandstore.backup.DamagedBackupException;
import io.sandstore.fuzz.Bounds;
import io.sandstore.fuzz.Seeds;
import io.sandstore.wire.BackupTree;
import io.sandstore.wire.DirectoryEntry;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.MethodSource;

/**
 * A backup with valid checksums yields only safe names and ranges. The first byte of an input is
 * the version of the manifest that follows, or 0 for the top page of a directory.
 */
@Tag("slow")
class BackupFuzzTest {

  private static final int PAGE = 0;
  private static final String MANIFEST = "trees/fuzzed";
  private static final String PAGE_FILE = "pages/fuzzed";
  private static final Path FORMATS = Path.of("src/test/resources/formats");

  /** They have the subdirectories that the seeds of formats 2 and 3 refer to. */
  private static final List<String> FIXTURE_PAGES =
      List.of(
          "backup-v2/pages/20200913T122640.000Z-68fb0e6f",
          "backup-v3/pages/20200913T122640.000Z-68fb0e6f-bb1ad573");

  private record Repository(Map<String, byte[]> files) implements BackupPlace {
    static Repository withFixturePages() throws IOException {
      Map<String, byte[]> files = new HashMap<>();
      for (String path : FIXTURE_PAGES) {
        files.put(path.substring(path.indexOf('/') + 1), Files.readAllBytes(FORMATS.resolve(path)));
      }
      return new Repository(files);
    }

    @Override
    public NavigableMap<String, Long> list(String folder) {
      throw new AssertionError("a walk lists no folder");
    }

    @Override
    public void put(String name, byte[] bytes, int length) {
      files.put(name, Arrays.copyOf(bytes, length));
    }

    @Override
    public byte[] read(String name, long offset, int length) throws DamagedBackupException {
      byte[] file = files.get(name);
      if (file == null || offset + length > file.length) {
        throw new DamagedBackupException(name, "is missing or truncated");
      }
      return Arrays.copyOfRange(file, (int) offset, (int) offset + length);
    }
  }

  private record Checker(boolean hasPages) implements Manifest.Visitor<Boolean> {
    @Override
    public Boolean enter(Boolean parent, Entry directory) {
      file(parent, directory);
      return true;
    }

    @Override
    public void file(Boolean parent, Entry file) {
      requireSafe(file.name());
      for (Entry.Piece piece : file.pieces()) {
        assertThat(piece.offset()).isNotNegative();
        assertThat(piece.length()).isNotNegative();
        if (piece.range() != null) {
          assertThat(piece.range().pack()).matches("packs/[^/]+").isNotEqualTo("packs/..");
          assertThat(piece.rangeOffset()).isBetween(0, piece.range().length() - piece.length());
        }
      }
      if (hasPages) {
        List<Entry> read =
            assertDoesNotThrow(() -> Pages.entries(PAGE_FILE, Pages.ofEntries(List.of(file))));
        assertThat(read).containsExactly(file);
      }
    }

    @Override
    public void leave(Boolean directory, Entry entry) {}

    @Override
    public void damaged(Boolean directory, DamagedBackupException error) throws IOException {
      throw error;
    }
  }

  static Stream<Arguments> backups() throws Exception {
    byte[] format1 = message("backup-v1/trees/20200913T122640.000Z-19b89cd8");
    byte[] format2 = message("backup-v2/trees/20200913T122640.000Z-bb1ad573");
    byte[] format3 = message("backup-v3/trees/20200913T122640.000Z-bb1ad573");
    StoredRange top = new Manifest(MANIFEST, BackupTree.parseFrom(format2)).root().contents();
    byte[] page = new SuspectPacks(Repository.withFixturePages()).readPage(top);
    return Seeds.accepted(
        BackupFuzzTest::walk,
        input(1, format1),
        input(2, format2),
        input(3, format3),
        input(PAGE, page));
  }

  private static byte[] message(String fixture) throws IOException {
    byte[] file = Files.readAllBytes(FORMATS.resolve(fixture));
    return Arrays.copyOf(file, file.length - BackupFiles.END_BYTES);
  }

  private static byte[] input(int kind, byte[] message) {
    return ByteBuffer.allocate(1 + message.length).put((byte) kind).put(message).array();
  }

  @MethodSource("backups")
  @FuzzTest
  void backup(byte[] data) throws Exception {
    if (data.length > 0) {
      Bounds.check(BackupFuzzTest::walk, data, DamagedBackupException.class);
    }
  }

  private static void walk(byte[] data) throws IOException, InterruptedException {
    byte[] message = Arrays.copyOfRange(data, 1, data.length);
    int crc = BackupFiles.crc(message, 0, message.length);
    Repository repository = Repository.withFixturePages();
    byte[] file;
    if (data[0] == PAGE) {
      repository.put(PAGE_FILE, message, message.length);
      StoredRange page = new StoredRange(0, 0, message.length, PAGE_FILE, 0, crc);
      Entry top =
          new Entry(DirectoryEntry.getDefaultInstance(), List.of(), page, Entry.Totals.NONE);
      file = BackupFiles.end(BackupTree.newBuilder().setTop(Pages.ofEntries(List.of(top))).build());
    } else {
      ByteBuffer sealed = ByteBuffer.allocate(message.length + BackupFiles.END_BYTES).put(message);
      sealed.putInt(message.length).putInt(crc).put("SANDBAK".getBytes(US_ASCII)).put(data[0]);
      file = sealed.array();
    }
    repository.put(MANIFEST, file, file.length);
    BackupTree tree = BackupFiles.tree(repository, MANIFEST, file.length);
    Manifest manifest = new Manifest(MANIFEST, tree);
    manifest.snapshots().forEach(snapshot -> requireSafe(snapshot.name()));
    Checker checker = new Checker(tree.hasTop());
    for (Manifest each : manifest.trees()) {
      each.walk(new SuspectPacks(repository), true, checker);
    }
    for (Manifest.Snapshot snapshot : manifest.snapshots()) {
      manifest
          .difference(manifest.root(), snapshot.root())
          .walk(new SuspectPacks(repository), true, checker);
    }
  }

  private static void requireSafe(String name) {
    assertThat(name).isNotIn("", ".", "..").doesNotContain("/", "\0");
  }
}
