package io.sandstore.mount;

import static org.assertj.core.api.Assertions.assertThat;

import io.sandstore.client.WholeFiles;
import java.util.List;
import org.junit.jupiter.api.Test;

class XattrOperationsTest {

  @Test
  void listingOmitsTheChecksums() {
    assertThat(XattrOperations.listing(List.of("user.a", WholeFiles.SUMS, "user.z")))
        .asString()
        .isEqualTo("user.a\0user.z\0");
  }
}
