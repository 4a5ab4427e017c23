package io.sandstore.namespace;

import static io.sandstore.namespace.TestNamespace.at;
import static org.assertj.core.api.Assertions.assertThat;

import io.sandstore.wire.Batch;
import io.sandstore.wire.Command;
import io.sandstore.wire.Errno;
import io.sandstore.wire.KeepPermissions;
import io.sandstore.wire.Mkdir;
import io.sandstore.wire.Outcome;
import io.sandstore.wire.Publish;
import io.sandstore.wire.Rmdir;
import io.sandstore.wire.SetAttributes;
import java.util.List;
import org.junit.jupiter.api.Test;

/** The fields that keep permissions work in one command, and old releases can ignore them. */
class ObjectRulesTest {

  private static List<Outcome> apply(FeatureLevel level, boolean withFields) {
    Publish.Builder replace = Publish.newBuilder().setTo(at("/f")).setMode(0644);
    if (withFields) {
      replace.setKeep(KeepPermissions.newBuilder().setModeMask(0777));
    }
    Batch.Builder batch = Batch.newBuilder();
    batch
        .addCommandsBuilder()
        .setPublish(Publish.newBuilder().setTo(at("/f")).setMode(0600).setUid(7));
    batch.addCommandsBuilder().setPublish(replace);
    for (String path : List.of("/changed", "/unchanged")) {
      batch
          .addCommandsBuilder()
          .setMkdir(Mkdir.newBuilder().setLocation(at(path)).setMode(0755).setImplicit(withFields));
    }
    batch
        .addCommandsBuilder()
        .setSetAttributes(SetAttributes.newBuilder().setLocation(at("/changed")).setMode(0700));
    for (String path : List.of("/changed", "/unchanged")) {
      batch.addCommands(
          Command.newBuilder()
              .setRmdir(Rmdir.newBuilder().setLocation(at(path)).setOnlyImplicit(withFields)));
    }
    return TestNamespace.empty(FeatureLevel.newest(), level).apply(1, batch.build());
  }

  @Test
  void fieldsHaveNoEffectAtLevel9() {
    assertThat(apply(FeatureLevel.ACCOUNTS, true))
        .isEqualTo(apply(FeatureLevel.ACCOUNTS, false))
        .noneMatch(Outcome::hasFault);
  }

  @Test
  void replacementKeepsPermissionsAndChangedDirectoryStaysAtLevel10() {
    List<Outcome> outcomes = apply(FeatureLevel.RELEASE_0_3, true);
    assertThat(outcomes.get(1).getValue()).isEqualTo(1);
    assertThat(outcomes.get(1).getAttributes().getMode()).isEqualTo(0600);
    assertThat(outcomes.get(1).getAttributes().getUid()).isEqualTo(7);
    assertThat(outcomes.get(5).getFault().getErrno()).isEqualTo(Errno.EEXIST);
    assertThat(outcomes.get(6).hasFault()).isFalse();
  }
}
