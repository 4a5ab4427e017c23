package io.sandstore.experiment;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class LocalSiteTest {

  @Test
  void aBuildChangesWithItsJarsAndExtensionsButNotWithItsCommit(@TempDir Path checkout)
      throws IOException {
    Path lib = Files.createDirectories(checkout.resolve("tools/cli/target/lib"));
    Path extensions = Files.createDirectory(checkout.resolve("extensions"));
    Files.writeString(lib.resolve("raft.jar"), "one");
    String first = LocalSite.build(checkout);
    Files.writeString(lib.resolve("commit"), "another");
    assertThat(LocalSite.build(checkout)).isEqualTo(first);
    Files.writeString(lib.resolve("raft.jar"), "two");
    String second = LocalSite.build(checkout);
    Files.writeString(extensions.resolve("mine.jar"), "mine");
    assertThat(List.of(first, second, LocalSite.build(checkout))).doesNotHaveDuplicates();
  }
}
