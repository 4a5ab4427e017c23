package io.sandstore.namespace;

import static io.sandstore.namespace.TestTrees.as;
import static io.sandstore.namespace.TestTrees.command;
import static io.sandstore.namespace.TestTrees.mkdir;
import static io.sandstore.namespace.TestTrees.put;
import static io.sandstore.namespace.TestTrees.quota;
import static io.sandstore.namespace.TestTrees.rename;
import static io.sandstore.namespace.TestTrees.set;
import static org.assertj.core.api.Assertions.assertThat;

import io.sandstore.namespace.internal.effect.WriteBackQuotas;
import io.sandstore.wire.Command;
import io.sandstore.wire.Errno;
import io.sandstore.wire.QuotaReservation;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** The space that write-back mounts reserve in a quota. */
class QuotaReservationsTest {
  private static final int RESERVED = 64 << 10;

  private final TestTrees trees = new TestTrees();
  private long sequence;

  @BeforeEach
  void setQuota() {
    trees.ok(
        command("open_session { nonce: 1 }"),
        mkdir("/q"),
        put("/q/mine", ""),
        put("/q/other", ""),
        quota("/q", 4 * RESERVED, 0));
  }

  private Command inSession(String text, Object... values) {
    return command(text, values).toBuilder().setSession(1).setSequence(++sequence).build();
  }

  private Command reserve() {
    return inSession("reserve_quota { directory: %d }", trees.inode("/q").id());
  }

  private Command writeUpTo(int size, boolean reserved) {
    return inSession(
        "compound { reserved: %s steps { write { inode: %d inline_offset: %d inline_data: 'x' } } }",
        reserved, trees.inode("/q/mine").id(), size - 1);
  }

  @Test
  void reservedSpaceIsOnlyForItsHolderAlsoAfterACheckpoint() throws IOException {
    assertThat(trees.apply(reserve()).getValue()).isEqualTo(RESERVED);
    trees.namespace.restore(
        new ByteArrayInputStream(DiskNamespace.write(trees.namespace.freeze())));
    trees.ok(set("/q/other", "size: " + 3 * RESERVED));
    trees.fails(
        Errno.EDQUOT, put("/q/more", "x"), writeUpTo(1, false), writeUpTo(RESERVED + 1, true));
    trees.ok(writeUpTo(1, true), writeUpTo(RESERVED, true));
    trees.fails(Errno.EDQUOT, writeUpTo(RESERVED + 1, true));
    assertThat(trees.usage("/q").bytes()).isEqualTo(4 * RESERVED);
  }

  @Test
  void nothingIsReservedNearTheLimit() {
    trees.ok(put("/q/other", "x"));
    assertThat(trees.apply(reserve()).getValue()).isZero();
    trees.ok(set("/q/other", "size: " + 4 * RESERVED));
  }

  @Test
  void reservingNeedsWritePermission() {
    trees.ok(set("/q", "mode: 0755"));
    trees.fails(Errno.EACCES, as(7, reserve()));
  }

  @Test
  void reservationDoesNotFollowItsDirectoryIntoAnotherQuota() {
    trees.ok(reserve(), mkdir("/outer"), quota("/outer", 1, 0));
    Command write = writeUpTo(2, true);
    trees.ok(rename("/q", "/outer/q"));
    trees.fails(Errno.EDQUOT, write);
  }

  @Test
  void numberOfReservationsIsBounded() {
    for (int i = 1; i < WriteBackQuotas.RESERVATIONS_MAX; i++) {
      trees.state.quotas.reservations.put(QuotaReservation.newBuilder().setSession(-i).build());
    }
    trees.ok(quota("/q", 1 << 30, 0));
    assertThat(trees.apply(reserve()).getValue()).isPositive();
    assertThat(trees.apply(as(7, reserve())).getValue()).isZero();
  }
}
