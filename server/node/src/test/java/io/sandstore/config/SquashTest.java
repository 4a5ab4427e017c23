package io.sandstore.config;

import static org.assertj.core.api.Assertions.assertThat;

import io.sandstore.wire.Credentials;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;

class SquashTest {

  private static Credentials credentials(int uid, int gid, Integer... groups) {
    return Credentials.newBuilder().setUid(uid).setGid(gid).addAllGroups(List.of(groups)).build();
  }

  @Test
  void aNodeThatSquashesTakesRootAndWhoIsNotNamedForNobody() {
    Optional<Credentials> nobody = Optional.of(credentials(65534, 65534));
    Optional<Credentials> root = Optional.of(credentials(0, 0, 4));
    Optional<Credentials> anne = Optional.of(credentials(1001, 0, 0, 4));
    assertThat(Squash.NONE.applyTo(root)).isEqualTo(root);
    assertThat(Squash.NONE.applyTo(Optional.empty())).isEmpty();
    assertThat(Squash.ROOT.applyTo(root)).isEqualTo(nobody);
    assertThat(Squash.ROOT.applyTo(Optional.empty())).isEqualTo(nobody);
    assertThat(Squash.ROOT.applyTo(anne)).contains(credentials(1001, 65534, 65534, 4));
    assertThat(Squash.ALL.applyTo(anne)).isEqualTo(nobody);
  }
}
