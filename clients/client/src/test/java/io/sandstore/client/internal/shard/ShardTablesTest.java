package io.sandstore.client.internal.shard;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.sandstore.client.internal.shard.TarParser.Entry;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Random;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

class ShardTablesTest {

  private static final Path FIXTURE = Path.of("src/test/resources/formats/shard-index-v2");

  private static Entry file(String name, long block) {
    return new Entry(name, (byte) '0', "", block * 512, block * 512 + 512, 1);
  }

  private static Entry link(String name, char type, String target, long block) {
    return new Entry(name, (byte) type, target, block * 512, block * 512 + 512, 0);
  }

  private static ShardTables tables(Entry... entries) {
    SampleTable samples = new SampleTable();
    EntryTable.Builder all = new EntryTable.Builder();
    for (Entry entry : entries) {
      samples.add(entry);
      all.add(entry);
    }
    return new ShardTables(samples.finish(), all.finish());
  }

  private static ShardTables example() {
    return tables(
        file("./0.jpg", 0),
        file("./0.txt", 2),
        file("README", 4),
        link("1.jpg", '1', "0.jpg", 6),
        file("\u00e4.jpg", 7),
        file("./0.jpg", 9));
  }

  private static byte[] encode(ShardTables tables) {
    ByteBuffer file = ByteBuffer.allocate((int) tables.storedBytes());
    tables.encode().forEach(file::put);
    return file.array();
  }

  private static ShardTables decode(byte[] file) throws IOException {
    return ShardTables.decode((into, at) -> into.put(file[(int) at]), file.length);
  }

  private static List<Integer> numbers(Table table) throws IOException {
    List<Integer> numbers = new ArrayList<>();
    for (ByteBuffer bytes = table.contents(); bytes.hasRemaining(); ) {
      numbers.add(bytes.getInt());
    }
    return numbers;
  }

  private static List<String> members(ShardTables tables) {
    EntryTable table = new EntryTable(tables.entries());
    return IntStream.range(0, table.members())
        .mapToObj(i -> table.name(i) + "@" + table.offset(i) / 512)
        .toList();
  }

  @Test
  void version1IsRejectedSoThatTheShardIsScannedForHiddenFiles() throws IOException {
    byte[] stored = Files.readAllBytes(FIXTURE.resolveSibling("shard-index-v1"));
    assertThatThrownBy(() -> decode(stored)).hasMessageContaining("another version");
  }

  @Test
  void version2IsWrittenAndRead() throws IOException {
    if (Boolean.getBoolean("formats.write")) {
      Files.write(FIXTURE, encode(example()));
    }
    byte[] stored = Files.readAllBytes(FIXTURE);
    assertThat(encode(example())).isEqualTo(stored);
    assertThat(numbers(decode(stored).samples())).containsExactly(1, 0, 0, 7, 9, 11);
    assertThat(members(decode(stored)))
        .containsExactly("0.jpg@10", "0.txt@3", "1.jpg@1", "README@5", "\ufffd.jpg@8");
  }

  @Test
  void everyChangedByteAndEveryOtherLengthIsRejected() {
    byte[] intact = encode(example());
    for (int i = 0; i < intact.length; i++) {
      byte[] changed = intact.clone();
      changed[i] ^= 1;
      for (byte[] file : List.of(changed, Arrays.copyOf(intact, i))) {
        assertThatThrownBy(() -> decode(file), "byte %d", i).hasMessageContaining("corrupt");
      }
    }
  }

  @Test
  void repeatedExtensionFailsTheSamplesButNotTheMembers() throws IOException {
    ShardTables stored = decode(encode(tables(file("0.jpg", 0), file("0.JPG", 2))));
    assertThatThrownBy(stored.samples()::contents).hasMessageContaining("'0.JPG'");
    assertThat(members(stored)).containsExactly("0.JPG@3", "0.jpg@1");
  }

  @Test
  void hardLinkHasTheDataThatItsTargetHadBeforeIt() {
    ShardTables tables =
        tables(
            link("early", '1', "a", 0),
            file("a", 1),
            link("b", '1', "./a", 3),
            link("c", '1', "b", 4),
            link("a", '2', "b", 5),
            link("late", '1', "a", 6),
            link("c", '1', "c", 7));
    assertThat(members(tables)).containsExactly("b@2", "c@2");
  }

  @Test
  void keysEqualThoseOfWebDatasetsExpressions() {
    Pattern split = Pattern.compile("^((?:.*/|)[^.]+)[.]([^/]*)$", Pattern.UNIX_LINES);
    Pattern meta = Pattern.compile("__[^/]*__($|/)", Pattern.UNIX_LINES);
    String[] parts = {"a", ".", "/", "__", "\n"};
    Random random = new Random(1);
    for (int i = 0; i < 50_000; i++) {
      StringBuilder name = new StringBuilder();
      random.ints(random.nextInt(9), 0, parts.length).forEach(part -> name.append(parts[part]));
      Matcher key = split.matcher(name);
      int expected = !meta.matcher(name).lookingAt() && key.lookingAt() ? key.end(1) : -1;
      assertThat(SampleTable.endOfKey(name.toString())).as("%s", name).isEqualTo(expected);
    }
  }

  @Test
  void samplesAreBounded() {
    SampleTable samples = new SampleTable();
    List<Entry> files = List.of(file("a.x", 0), file("b.x", 2));
    for (int i = 0; i < SampleTable.SAMPLES_MAX; i++) {
      samples.add(files.get(i % 2));
    }
    assertThat(samples.hasFailed()).isFalse();
    samples.add(file("c.x", 4));
    assertThatThrownBy(samples.finish()::contents).hasMessageContaining("split it");
  }

  @Test
  void offsetsAndExtensionsAreBounded() throws IOException {
    assertThat(numbers(tables(file("a.x", 0xFFFF_FFFDL)).samples())).containsExactly(0, 0, -3, -1);
    assertThatThrownBy(tables(file("a.x", 0xFFFF_FFFEL)).samples()::contents)
        .hasMessageContaining("2 TiB");
    SampleTable samples = new SampleTable();
    for (int i = 0; i < SampleTable.EXTENSION_BYTES_MAX / 8; i++) {
      samples.add(file("a." + (1_000_000 + i), 0));
    }
    assertThat(samples.hasFailed()).isFalse();
    samples.add(file("a.", 0));
    assertThatThrownBy(samples.finish()::contents).hasMessageContaining("extensions of");
  }

  @Test
  void tooManyNamesFailTheMembersButNotTheSamples() throws IOException {
    String padding = "x".repeat((32 << 10) - 21 - "0000.".length());
    Entry[] files =
        IntStream.rangeClosed(0, EntryTable.BYTES_MAX / (32 << 10))
            .mapToObj(i -> file((1000 + i) + "." + padding, 2L * i))
            .toArray(Entry[]::new);
    assertThat(tables(Arrays.copyOf(files, files.length - 1)).entries().contents().remaining())
        .isEqualTo(EntryTable.BYTES_MAX);
    ShardTables tables = tables(files);
    assertThatThrownBy(tables.entries()::contents).hasMessageContaining("use smaller shards");
    assertThat(numbers(tables.samples())).hasSize(files.length + 3);
  }

  @Test
  void malformedEntriesWithValidChecksumsAreRejected() {
    byte[] entry = tables(file("a.x", 0)).entries().bytes();
    byte[] negativeOffset = entry.clone();
    negativeOffset[8] = -1;
    for (byte[] entries :
        List.of(Arrays.copyOf(entry, 5), Arrays.copyOf(entry, entry.length - 1), negativeOffset)) {
      byte[] stored = encode(new ShardTables(example().samples(), new Table(entries, false)));
      assertThatThrownBy(() -> decode(stored)).hasMessageContaining("corrupt");
    }
  }
}
