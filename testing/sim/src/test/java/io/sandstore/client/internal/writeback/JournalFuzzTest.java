package io.sandstore.client.internal.writeback;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assertions.assertDoesNotThrow;

import com.code_intelligence.jazzer.junit.FuzzTest;
import com.google.protobuf.ByteString;
import com.google.protobuf.TextFormat;
import io.sandstore.crash.CrashDisk;
import io.sandstore.fuzz.Bounds;
import io.sandstore.fuzz.Seeds;
import io.sandstore.host.Disk;
import io.sandstore.host.DiskFile;
import io.sandstore.wire.Compound;
import io.sandstore.wire.JournalEntry;
import io.sandstore.wire.JournalRecord;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.stream.Stream;
import java.util.zip.CRC32C;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.MethodSource;

/**
 * Reads, continues and rescues write-back journals. An input is a series of records, each after a
 * byte with its length. They are stored with valid checksums.
 */
@Tag("slow")
class JournalFuzzTest {

  private static final int SALT = 0x5a17;
  private static final int PREFIX_BYTES = 16;
  private static final int FRAME_BYTES = 12;

  private static final String EVERY_RECORD =
      """
      header { cluster: "c" row: 7 memory: 256 }
      entry { step { number: 1 mkdir { location { base: 1 path: "d" } } } affected: [2, 1] path: "/d" }
      entry { step { number: 2 create { location { base: 2 path: "a" } } } affected: [3, 2] path: "/d/a" }
      entry { step { number: 3 write { inline_data: "abcdef" } } affected: 3 path: "/d/a" }
      settled: 1
      entry { step { number: 4 write { inline_offset: 2 inline_data: "XY" } precondition { size: 6 } } affected: 3 path: "/d/a" }
      entry { step { number: 5 write { append: true inline_data: "z" } precondition { size: 6 } } affected: 3 path: "/d/a" }
      renamed: 2
      entry { step { number: 6 symlink { location { base: 2 path: "s" } target: "a" } } affected: [4, 2] path: "/d/s" }
      entry { step { number: 7 set_attributes { size: 0 } } affected: 5 path: "/../b" }
      entry { step { number: 8 write { inline_offset: 9 inline_data: "q" } fence { files: 5 } } affected: 5 path: "/../b" }
      rescued { numbers: 6 }
      entry { step { number: 9 rename { from { base: 2 path: "a" } to { base: 1 path: "é" } } } affected: [3, 1] path: "/é" }
      entry { step { number: 10 unlink { location { base: 1 path: "x" } } } affected: [6, 1] removes_source: true }
      """;

  static Stream<Arguments> journals() throws Exception {
    ByteArrayOutputStream seed = new ByteArrayOutputStream();
    for (String line : EVERY_RECORD.lines().toList()) {
      TextFormat.parse(line, JournalRecord.class).writeDelimitedTo(seed);
    }
    assertThat(read(store(split(seed.toByteArray()))).pending()).hasSize(8);
    return Seeds.mutated(seed.toByteArray()).limit(40);
  }

  @MethodSource("journals")
  @FuzzTest
  void records(byte[] data) throws Exception {
    // Only another format version or a disk error may cause an IOException, and neither occurs.
    Bounds.check(input -> assertDoesNotThrow(() -> check(input)), data, IOException.class);
  }

  private static void check(byte[] data) throws IOException {
    List<byte[]> records = split(data);
    JournalContents contents = read(store(records));
    assertThat(contents.pending().stream().map(entry -> entry.getStep().getNumber()).toList())
        .isSorted()
        .doesNotHaveDuplicates()
        .allMatch(number -> number > 0 && number <= contents.lastNumber());
    if (!records.isEmpty()) {
      corruptionLeavesAPrefix(records, new Random(Arrays.hashCode(data)));
    }
    if (!contents.pending().isEmpty()) {
      canBeContinued(store(records), contents);
      canBeRescued(contents.pending());
      assertThat(Conflicts.firstWithDependents(contents.pending(), Set.of()))
          .startsWith(contents.pending().getFirst());
    }
  }

  private static void corruptionLeavesAPrefix(List<byte[]> records, Random random)
      throws IOException {
    int victim = random.nextInt(records.size());
    byte[] intact = store(records.subList(0, victim));
    JournalContents expected = read(intact);
    int at = intact.length + random.nextInt(FRAME_BYTES + records.get(victim).length);
    byte[] file = store(records);
    assertThat(read(Arrays.copyOf(file, at))).as("cut at byte %d", at).isEqualTo(expected);
    file[at] ^= (byte) random.nextInt(1, 256);
    assertThat(read(file))
        .as("changed at byte %d", at)
        .isEqualTo(
            new JournalContents(
                expected.header(), expected.pending(), expected.lastNumber(), true));
  }

  private static void canBeContinued(byte[] file, JournalContents before) throws IOException {
    Disk disk = diskWith(file);
    JournalFile journal = new JournalFile(disk);
    var _ = journal.read();
    long oldest = before.pending().getFirst().getStep().getNumber();
    journal.append(JournalRecord.newBuilder().setSettled(oldest).build());
    List<JournalEntry> left = before.pending().stream().skip(1).toList();
    assertThat(new JournalFile(disk).read())
        .isEqualTo(new JournalContents(before.header(), left, before.lastNumber(), false));
    journal.clear();
    assertThat(new JournalFile(disk).read())
        .isEqualTo(new JournalContents(before.header(), List.of(), 0, false));
  }

  private static void canBeRescued(List<JournalEntry> pending) throws IOException {
    List<RescuedFile> files = RescuedFile.of(pending);
    for (RescuedFile file : files) {
      Map<Long, Byte> rescued = new HashMap<>();
      file.ranges().forEach((offset, bytes) -> write(rescued, offset, bytes));
      assertThat(rescued).isEqualTo(written(pending, file.last().getAffected(0)));
    }
    CrashDisk disk = new CrashDisk();
    new RescueDirectory(disk).store("id", files, pending, "a test");
    assertThat(disk.files().keySet())
        .allMatch(path -> path.startsWith("rescued/") && !(path + "/").contains("/../"));
  }

  /** Applies the writes to a file one byte at a time. */
  private static Map<Long, Byte> written(List<JournalEntry> changes, long inode) {
    Map<Long, Byte> file = new HashMap<>();
    for (JournalEntry change : changes) {
      Compound.Step step = change.getStep();
      if (change.getAffected(0) == inode && step.getSetAttributes().hasSize()) {
        file.clear();
      } else if (change.getAffected(0) == inode) {
        long end = step.getPrecondition().getSize();
        long offset = step.getWrite().getAppend() ? end : step.getWrite().getInlineOffset();
        write(file, offset, step.getWrite().getInlineData());
      }
    }
    return file;
  }

  private static void write(Map<Long, Byte> file, long offset, ByteString bytes) {
    for (int i = 0; i < bytes.size(); i++) {
      assertThat(offset + i).isNotNegative();
      file.put(offset + i, bytes.byteAt(i));
    }
  }

  private static List<byte[]> split(byte[] data) {
    List<byte[]> records = new ArrayList<>();
    for (ByteBuffer in = ByteBuffer.wrap(data); in.hasRemaining(); in.get(records.getLast())) {
      records.add(new byte[Math.min(in.get() & 0xff, in.remaining())]);
    }
    return records;
  }

  private static byte[] store(List<byte[]> records) {
    int bytes = records.stream().mapToInt(record -> FRAME_BYTES + record.length).sum();
    ByteBuffer file = ByteBuffer.allocate(PREFIX_BYTES + bytes);
    file.put("SANDJRNL".getBytes(StandardCharsets.US_ASCII)).putInt(1).putInt(SALT);
    for (byte[] record : records) {
      CRC32C crc = new CRC32C();
      crc.update(record);
      file.putInt(record.length).putInt(~record.length).putInt((int) crc.getValue() ^ SALT);
      file.put(record);
    }
    return file.array();
  }

  private static JournalContents read(byte[] file) throws IOException {
    return new JournalFile(diskWith(file)).read();
  }

  private static Disk diskWith(byte[] file) throws IOException {
    Disk disk = new CrashDisk();
    try (DiskFile out = disk.open(JournalFile.NAME, true)) {
      out.write(ByteBuffer.wrap(file), 0);
    }
    return disk;
  }
}
