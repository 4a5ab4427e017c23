package io.sandstore.namespace;

import static io.sandstore.namespace.TestNamespace.at;
import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import io.sandstore.replication.StateMachine;
import io.sandstore.wire.Allocate;
import io.sandstore.wire.Attributes;
import io.sandstore.wire.Batch;
import io.sandstore.wire.Command;
import io.sandstore.wire.CopyRange;
import io.sandstore.wire.Create;
import io.sandstore.wire.Errno;
import io.sandstore.wire.Expected;
import io.sandstore.wire.Outcome;
import io.sandstore.wire.Publish;
import io.sandstore.wire.Rename;
import io.sandstore.wire.SetAttributes;
import io.sandstore.wire.Unlink;
import io.sandstore.wire.Write;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** The overwrite count and the conditions of Publish. All commands run in one millisecond. */
class OverwritesTest {

  private static final long FILE = 2;

  private Namespace namespace;

  private void start(FeatureLevel level) {
    namespace = TestNamespace.empty(FeatureLevel.newest(), level);
    apply(Command.newBuilder().setCreate(Create.newBuilder().setLocation(at("/f"))));
    apply(write(0, 100));
  }

  private Outcome apply(Command.Builder command) {
    return namespace
        .apply(1, Batch.newBuilder().setTimeMs(1000).addCommands(command).build())
        .getFirst();
  }

  private long overwritesAfter(Command.Builder command) {
    assertThat(apply(command).getFault().getErrno()).as("%s", command).isEqualTo(Errno.OK);
    return namespace.attributesOf(FILE).getOverwrites();
  }

  private static Command.Builder write(long offset, int length) {
    ByteString data = ByteString.copyFrom(new byte[length]);
    return Command.newBuilder()
        .setWrite(Write.newBuilder().setInode(FILE).setInlineOffset(offset).setInlineData(data));
  }

  private static Command.Builder set(SetAttributes.Builder change) {
    return Command.newBuilder().setSetAttributes(change.setInode(FILE));
  }

  private static Command.Builder allocate(Allocate.How how) {
    return Command.newBuilder()
        .setAllocate(Allocate.newBuilder().setInode(FILE).setLength(10).setHow(how));
  }

  private static Command.Builder copy(long to) {
    return Command.newBuilder()
        .setCopyRange(
            CopyRange.newBuilder()
                .setSource(FILE)
                .setTarget(FILE)
                .setTargetOffset(to)
                .setLength(5));
  }

  @ParameterizedTest
  @CsvSource({"RELEASE_0_3, 1", "ACCOUNTS, 0"})
  void everyChangeOfExistingBytesCountsFromLevel10(FeatureLevel level, long step) {
    start(level);
    long count = 0;
    for (Command.Builder change :
        List.of(
            write(99, 2),
            set(SetAttributes.newBuilder().setSize(100)),
            allocate(Allocate.How.PUNCH),
            allocate(Allocate.How.ZERO),
            copy(50),
            Command.newBuilder()
                .setCreate(Create.newBuilder().setLocation(at("/f")).setTruncate(true)))) {
      count += step;
      assertThat(overwritesAfter(change)).as("%s", change).isEqualTo(count);
    }
    assertThat(namespace.attributesOf(FILE).getDevice()).isZero();
  }

  @Test
  void appendsAndMetadataChangesDoNotCount() {
    start(FeatureLevel.newest());
    for (Command.Builder change :
        List.of(
            write(100, 1),
            copy(101),
            set(SetAttributes.newBuilder().setSize(200)),
            allocate(Allocate.How.EXTEND),
            set(SetAttributes.newBuilder().setMode(0600).setMtimeMs(7)),
            Command.newBuilder()
                .setRename(Rename.newBuilder().setFrom(at("/f")).setTo(at("/g"))))) {
      assertThat(overwritesAfter(change)).as("%s", change).isZero();
    }
  }

  @Test
  void countSurvivesASnapshot() throws IOException {
    start(FeatureLevel.newest());
    apply(write(0, 1));
    ByteArrayOutputStream out = new ByteArrayOutputStream();
    try (StateMachine.Frozen frozen = namespace.freeze()) {
      frozen.writeTo(out);
    }
    Namespace loaded = TestNamespace.empty();
    loaded.restore(new ByteArrayInputStream(out.toByteArray()));
    assertThat(loaded.attributesOf(FILE).getOverwrites()).isEqualTo(1);
  }

  @Test
  void conditionDetectsAnOverwriteWithTheSameSizeAndTime() {
    start(FeatureLevel.newest());
    Attributes before = namespace.attributesOf(FILE);
    apply(write(0, 1));
    Expected.Builder expected =
        Expected.newBuilder().setInode(FILE).setSize(100).setMtimeMs(before.getMtimeMs());
    Publish.Builder publish = Publish.newBuilder().setTo(at("/f"));
    assertThat(errno(publish.setExpected(expected.setOverwrites(0)))).isEqualTo(Errno.EEXIST);
    // A client of release 0.2.0 sends no count.
    assertThat(errno(publish.setExpected(expected.clearOverwrites()))).isEqualTo(Errno.OK);
  }

  @ParameterizedTest
  @CsvSource({"RELEASE_0_3, ESTALE", "ACCOUNTS, OK"})
  void publishFailsFromLevel10OnceItsSecondFileIsUnlinked(FeatureLevel level, Errno errno) {
    start(level);
    Publish.Builder publish = Publish.newBuilder().setTo(at("/g")).setWhileLinked(FILE);
    assertThat(errno(publish)).isEqualTo(Errno.OK);
    apply(Command.newBuilder().setUnlink(Unlink.newBuilder().setLocation(at("/f"))));
    assertThat(errno(publish)).isEqualTo(errno);
    assertThat(errno(publish.setWhileLinked(999))).isEqualTo(errno);
  }

  @Test
  void publishRecallsTheLeasesOnItsSecondFile() {
    start(FeatureLevel.newest());
    Publish publish = Publish.newBuilder().setTo(at("/g")).setWhileLinked(FILE).build();
    Command.Builder grouped = Command.newBuilder();
    grouped.getCompoundBuilder().addStepsBuilder().setPublish(publish);
    for (Command.Builder command : List.of(Command.newBuilder().setPublish(publish), grouped)) {
      assertThat(namespace.leases().touched(command.build()).inodes()).contains(FILE);
    }
  }

  private Errno errno(Publish.Builder publish) {
    return apply(Command.newBuilder().setPublish(publish)).getFault().getErrno();
  }
}
