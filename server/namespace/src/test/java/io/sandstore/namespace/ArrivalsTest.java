package io.sandstore.namespace;

import static io.sandstore.namespace.TestNamespace.at;
import static org.assertj.core.api.Assertions.assertThat;

import io.sandstore.namespace.internal.checkpoint.RowFormat;
import io.sandstore.namespace.internal.effect.Arrivals;
import io.sandstore.namespace.internal.table.Inode;
import io.sandstore.namespace.internal.table.Packed;
import io.sandstore.replication.StateMachine;
import io.sandstore.wire.Attributes;
import io.sandstore.wire.Batch;
import io.sandstore.wire.Command;
import io.sandstore.wire.Errno;
import io.sandstore.wire.Mkdir;
import io.sandstore.wire.Outcome;
import io.sandstore.wire.Publish;
import io.sandstore.wire.Rename;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.util.Optional;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Arrival times and the condition on a second path, which both start at feature level 11. */
class ArrivalsTest {

  private Namespace namespace;

  private void start(FeatureLevel level) {
    namespace = TestNamespace.empty(FeatureLevel.newest(), level);
    apply(1000, Command.newBuilder().setMkdir(Mkdir.newBuilder().setLocation(at("/d"))));
    apply(1000, Command.newBuilder().setPublish(Publish.newBuilder().setTo(at("/d/f"))));
    apply(1000, Command.newBuilder().setPublish(Publish.newBuilder().setTo(at("/g"))));
  }

  private Outcome apply(long timeMs, Command.Builder command) {
    return namespace
        .apply(1, Batch.newBuilder().setTimeMs(timeMs).addCommands(command).build())
        .getFirst();
  }

  @ParameterizedTest
  @CsvSource({
    "RELEASE_0_4, /d, /to/f, 2000",
    "RELEASE_0_4, /g, /to, 2000",
    "RELEASE_0_3, /d, /to/f, 1000",
    "RELEASE_0_3, /g, /to, 1000"
  })
  void renameIsStoredAsAnArrivalFromLevel11(
      FeatureLevel level, String from, String file, long arrivedMs) throws IOException {
    start(level);
    Attributes moved =
        apply(
                2000,
                Command.newBuilder()
                    .setRename(Rename.newBuilder().setFrom(at(from)).setTo(at("/to"))))
            .getAttributes();
    assertThat(moved.getMtimeMs()).isEqualTo(1000);
    assertThat(moved.getDevice()).isZero();
    assertThat(moved.getOverwrites()).isZero();

    ByteArrayOutputStream out = new ByteArrayOutputStream();
    try (StateMachine.Frozen frozen = namespace.freeze()) {
      frozen.writeTo(out);
    }
    Namespace loaded = TestNamespace.empty();
    loaded.restore(new ByteArrayInputStream(out.toByteArray()));
    assertThat(Arrivals.along(loaded.state.tree, at(file), true)).isEqualTo(arrivedMs);

    Inode inode = loaded.state.tree.inode(moved.getInode());
    byte[] row = RowFormat.INODES.encodeValue(Optional.of(inode), new Packed.Out());
    assertThat(RowFormat.INODES.decodeValue(inode.id(), row)).isEqualTo(inode);
  }

  @ParameterizedTest
  @CsvSource({
    "RELEASE_0_4, /g, EEXIST",
    "RELEASE_0_4, /d, OK",
    "RELEASE_0_4, /no/f, OK",
    "RELEASE_0_3, /g, OK"
  })
  void publishFailsFromLevel11IfItsSecondPathIsAFile(
      FeatureLevel level, String other, Errno errno) {
    start(level);
    Publish.Builder publish = Publish.newBuilder().setTo(at("/new")).setUnlessFile(at(other));
    assertThat(apply(2000, Command.newBuilder().setPublish(publish)).getFault().getErrno())
        .isEqualTo(errno);
  }
}
