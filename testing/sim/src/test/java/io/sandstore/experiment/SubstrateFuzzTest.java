package io.sandstore.experiment;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assertions.assertDoesNotThrow;

import com.code_intelligence.jazzer.junit.FuzzTest;
import io.sandstore.fuzz.Bounds;
import io.sandstore.fuzz.Seeds;
import io.sandstore.text.TextFile;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.MethodSource;

/** The disks of an accepted substrate have distinct names, and survive being written again. */
@Tag("slow")
class SubstrateFuzzTest {

  static Stream<Arguments> files() throws Exception {
    String file =
        """
        type = ext4
        mkfs = mkfs.ext4 -L 'my disk'
        disks = ssd=data, hdd = /mnt/é, hdd # Three
        emulate = ssd=900MB/s 0.05 ms, hdd=10 MB/s 8 ms
        """;
    return Seeds.accepted(SubstrateFuzzTest::read, Seeds.asSaved(file));
  }

  @MethodSource("files")
  @FuzzTest
  void file(byte[] data) throws Exception {
    Bounds.check(SubstrateFuzzTest::read, data, IllegalArgumentException.class);
  }

  private static void read(byte[] file) {
    Substrate substrate = Substrate.parse("mine", TextFile.decode("mine", file, file.length));
    Layout layout = assertDoesNotThrow(substrate::layout);
    assertThat(layout.entries()).extracting(Layout.Entry::name).doesNotHaveDuplicates();
    String disks =
        layout.entries().stream().map(SubstrateFuzzTest::text).collect(Collectors.joining(","));
    assertThat(assertDoesNotThrow(() -> Layout.parse(disks, substrate.emulate())))
        .isEqualTo(layout);
  }

  private static String text(Layout.Entry disk) {
    String place = disk.isData() ? disk.name() : disk.directory().strip();
    return disk.diskClass() + (place.isEmpty() ? "" : "=" + place);
  }
}
