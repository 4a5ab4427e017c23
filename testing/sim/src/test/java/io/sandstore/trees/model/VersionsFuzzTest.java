package io.sandstore.trees.model;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assertions.assertDoesNotThrow;

import com.code_intelligence.jazzer.junit.FuzzTest;
import io.sandstore.client.WholeFiles;
import io.sandstore.fuzz.Bounds;
import io.sandstore.fuzz.Seeds;
import io.sandstore.rpc.PosixException;
import java.util.Map;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.MethodSource;

/** Every tag in an accepted index of versions leads to a version, also after it is stored again. */
@Tag("slow")
class VersionsFuzzTest {

  static Stream<Arguments> indexes() throws Exception {
    String index =
        "sandstore versions 1\nversion %1$s 1700000000000 2 5 é\ntag %1$s main\nunlisted %2$s\nend\n"
            .formatted("a".repeat(40), "b".repeat(40));
    return Seeds.accepted(VersionsFuzzTest::read, index);
  }

  @MethodSource("indexes")
  @FuzzTest
  void index(byte[] data) throws Exception {
    Bounds.check(VersionsFuzzTest::read, data, PosixException.class);
    // The input also stands for a file's attribute of checksums.
    assertThat(HashedFile.recordedIn(Map.of(WholeFiles.SUMS, data))).matches("|" + HashedFile.HASH);
    HashedFile file = new HashedFile("a", 1, "c".repeat(40));
    assertThat(HashedFile.recordedIn(Map.of(WholeFiles.SUMS, file.addedTo(data))))
        .isEqualTo(file.hash());
  }

  private static void read(byte[] data) throws PosixException {
    VersionIndex index = VersionIndex.parse("versions", data);
    VersionIndex again = assertDoesNotThrow(() -> VersionIndex.parse("versions", index.bytes()));
    assertThat(again.versions()).isEqualTo(index.versions());
    index.tags().forEach((tag, id) -> assertThat(again.find(tag).orElseThrow().id()).isEqualTo(id));
    index.unlisted.forEach(id -> assertThat(again.find(id)).isEmpty());
  }
}
