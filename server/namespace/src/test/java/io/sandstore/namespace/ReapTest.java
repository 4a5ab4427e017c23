package io.sandstore.namespace;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import io.sandstore.wire.Command;
import io.sandstore.wire.Create;
import io.sandstore.wire.CreateUnnamed;
import io.sandstore.wire.Errno;
import io.sandstore.wire.Link;
import io.sandstore.wire.Outcome;
import io.sandstore.wire.ReapOrphans;
import io.sandstore.wire.RetainOrphans;
import io.sandstore.wire.Write;
import org.junit.jupiter.api.Test;

/** A long file without a name goes in several steps, and is gone with the first. */
class ReapTest {

  private static final int PIECES = 10_000;

  private final TestNamespace store = new TestNamespace();
  private final Namespace namespace = store.namespace;

  private long unnamed() {
    CreateUnnamed op = CreateUnnamed.newBuilder().setDirectory(TestNamespace.at("/")).build();
    return store.apply(Command.newBuilder().setCreateUnnamed(op)).getAttributes().getInode();
  }

  private void fill(long inode) {
    Write.Builder piece =
        Write.newBuilder().setInode(inode).setInlineData(ByteString.copyFromUtf8("x"));
    for (int i = 0; i < PIECES; i++) {
      store.apply(Command.newBuilder().setWrite(piece.setInlineOffset(i)));
    }
  }

  private long reap() {
    ReapOrphans op = ReapOrphans.newBuilder().setUnusedSinceMs(Long.MAX_VALUE - 1).build();
    return store.apply(Command.newBuilder().setReapOrphans(op)).getValue();
  }

  private Outcome partial(int uid, String key, String version) {
    CreateUnnamed.Builder op =
        CreateUnnamed.newBuilder().setDirectory(TestNamespace.at("/")).setUid(uid);
    return store.apply(
        Command.newBuilder().setCreateUnnamed(op.setResumeKey(key).setResumeVersion(version)));
  }

  private long reapAfterHours(int hours) {
    ReapOrphans.Builder op =
        ReapOrphans.newBuilder().setUnusedSinceMs(namespace.ageMs() + hours * 3_600_000L);
    return store.apply(Command.newBuilder().setReapOrphans(op)).getValue();
  }

  @Test
  void partialUploadIsKeptForADayAndContinuedOnlyByItsOwnerAndVersion() {
    String key = "k".repeat(64);
    long first = partial(1, key, "a").getAttributes().getInode();
    store.apply(
        Command.newBuilder()
            .setRetainOrphans(RetainOrphans.newBuilder().addInodes(first).setClosed(true)));
    assertThat(reapAfterHours(23)).isZero();
    assertThat(partial(2, key, "a").getValue()).isZero();
    assertThat(partial(1, key, "a").getValue()).isEqualTo(first);
    assertThat(partial(1, key, "b").getValue()).isZero();
    assertThat(partial(1, key + "k", "b").hasFault()).isTrue();
    assertThat(reapAfterHours(1)).as("the superseded ones").isEqualTo(2);
    assertThat(reapAfterHours(25)).isEqualTo(2);
  }

  @Test
  void smallStepRemoves1024ExtentsAndAFullStep4096() {
    fill(unnamed());
    ReapOrphans.Builder op = ReapOrphans.newBuilder().setUnusedSinceMs(Long.MAX_VALUE - 1);
    store.apply(Command.newBuilder().setReapOrphans(op.setSmallStep(true)));
    assertThat(namespace.piecesFrom(0, 0, PIECES)).hasSize(PIECES - 1024);
    assertThat(reap()).isZero();
    assertThat(namespace.piecesFrom(0, 0, PIECES)).hasSize(PIECES - 1024 - 4096);
  }

  @Test
  void nobodyGetsAFileBackOfWhichAPartIsGone() {
    long inode = unnamed();
    fill(inode);
    assertThat(reap()).isZero();
    store.apply(Command.newBuilder().setRetainOrphans(RetainOrphans.newBuilder().addInodes(inode)));
    Outcome linked =
        store.apply(
            Command.newBuilder()
                .setLink(Link.newBuilder().setInode(inode).setTo(TestNamespace.at("/back"))));
    assertThat(linked.getFault().getErrno()).isEqualTo(Errno.ESTALE);
    Create create = Create.newBuilder().setLocation(TestNamespace.at("/back")).build();
    store.apply(Command.newBuilder().setCreate(create));
    while (namespace.anyOrphanUnusedSince(Long.MAX_VALUE)) {
      reap();
    }
    assertThat(namespace.piecesFrom(0, 0, 1)).isEmpty();
  }

  @Test
  void aFileThatSomebodyHasOpenGetsItsNameWhole() {
    long inode = unnamed();
    fill(inode);
    Outcome linked =
        store.apply(
            Command.newBuilder()
                .setLink(Link.newBuilder().setInode(inode).setTo(TestNamespace.at("/kept"))));
    assertThat(linked.hasFault()).isFalse();
    assertThat(reap()).isZero();
    assertThat(namespace.piecesFrom(0, 0, PIECES + 1)).hasSize(PIECES);
  }
}
