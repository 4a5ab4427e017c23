package io.sandstore.crash;

import static io.sandstore.crash.Granularity.PAGES;
import static io.sandstore.crash.Granularity.SECTORS;
import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.Random;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** Pins the outcomes of a power loss. A model that lacks one would hide a missing fsync. */
class PowerLossTest {

  private FileTable<MemoryFile> table = new FileTable<>(PAGES);
  private MemoryFile file = new MemoryFile(PAGES);

  /** Starts with the durable file "f". */
  private void start(Granularity granularity, String content) {
    table = new FileTable<>(granularity);
    file = new MemoryFile(granularity);
    table.put("f", file);
    write(0, content);
    table.forceAll();
  }

  private void write(int position, String text) {
    file.write(US_ASCII.encode(text), position);
  }

  private Set<String> outcomes(boolean atomicRenames) {
    Random random = new Random(1);
    Set<String> found = new TreeSet<>();
    for (int i = 0; i < 100; i++) {
      FileTable<MemoryFile> copy = table.copy(MemoryFile::copy);
      copy.losePower(random::nextBoolean, count -> random.nextInt(count + 1), atomicRenames);
      TreeMap<String, String> files = new TreeMap<>();
      copy.byPath().forEach((path, left) -> files.put(path, describe(left)));
      found.add(files.toString());
    }
    return found;
  }

  /** Returns the content with a dot for a zero, and one character for a run. */
  private static String describe(MemoryFile file) {
    ByteBuffer bytes = ByteBuffer.allocate(file.size());
    file.read(bytes, 0);
    return US_ASCII.decode(bytes.flip()).toString().replace('\0', '.').replaceAll("(.)\\1++", "$1");
  }

  @ParameterizedTest
  @EnumSource
  void unitsOfOneWriteSurviveIndependently(Granularity granularity) {
    int unit = granularity == PAGES ? 4096 : 512;
    start(granularity, "");
    write(0, "a".repeat(unit) + "b".repeat(unit));
    assertThat(outcomes(true)).containsOnly("{f=}", "{f=a}", "{f=.b}", "{f=ab}");
    file.force();
    assertThat(outcomes(true)).containsOnly("{f=ab}");
  }

  @ParameterizedTest
  @EnumSource
  void fsyncAfterFailedFsyncSavesNothing(Granularity granularity) {
    start(granularity, "a");
    write(0, "b");
    file.dropChanges();
    file.force();
    assertThat(describe(file)).isEqualTo("b");
    assertThat(outcomes(true)).containsOnly("{f=a}");
  }

  @ParameterizedTest
  @EnumSource
  void renameCanLoseBothNamesAndKeepsBothUnlessAtomic(Granularity granularity) throws IOException {
    start(granularity, "a");
    table.rename("f", "d/g");
    assertThat(outcomes(true)).containsOnly("{}", "{f=a}", "{d/g=a}");
    assertThat(outcomes(false)).containsOnly("{}", "{f=a}", "{d/g=a}", "{d/g=a, f=a}");
    table.forceDirectory("");
    assertThat(outcomes(false)).containsOnly("{}", "{d/g=a}");
  }

  @Test
  void sectorsCanKeepAnOverwrittenWriteOrATruncation() {
    start(SECTORS, "ax");
    write(0, "b");
    write(0, "c");
    file.truncate(1);
    assertThat(outcomes(true))
        .containsOnly("{f=ax}", "{f=bx}", "{f=cx}", "{f=a}", "{f=b}", "{f=c}");
  }

  @Test
  void sectorsCanKeepAnyVersionOfAName() {
    start(SECTORS, "a");
    table.remove("f");
    table.put("f", new MemoryFile(SECTORS));
    assertThat(outcomes(true)).containsOnly("{f=a}", "{}", "{f=}");
  }

  @Test
  void pagesCanShowTruncatedBytesInAHole() {
    start(PAGES, "a".repeat(4096));
    file.truncate(0);
    file.force();
    write(0, "b".repeat(4096) + "c");
    assertThat(outcomes(true)).containsOnly("{f=}", "{f=b}", "{f=ac}", "{f=bc}");
  }
}
