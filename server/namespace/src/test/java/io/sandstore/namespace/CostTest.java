package io.sandstore.namespace;

import static org.assertj.core.api.Assertions.assertThat;

import io.sandstore.namespace.internal.table.Limits;
import io.sandstore.wire.Command;
import io.sandstore.wire.CopyTree;
import io.sandstore.wire.Errno;
import io.sandstore.wire.Outcome;
import io.sandstore.wire.Publish;
import io.sandstore.wire.SetXattr;
import io.sandstore.wire.Xattr;
import org.junit.jupiter.api.Test;

/** Commands with many small attributes, which take far more heap than bytes in the log. */
class CostTest {

  private final TestNamespace store = new TestNamespace();

  private Outcome applyWithinCost(Command.Builder command) {
    long before = store.namespace.bytes();
    Outcome outcome = store.apply(command);
    assertThat(store.namespace.bytes() - before)
        .isLessThanOrEqualTo(Cost.of(command.build()).heapBytes());
    return outcome;
  }

  @Test
  void publishWithTheMostAttributesStaysWithinItsCost() {
    Publish.Builder op = Publish.newBuilder().setTo(TestNamespace.at("/f"));
    for (int i = 0; i < Limits.PUBLISHED_XATTRS_MAX; i++) {
      op.addXattrs(Xattr.newBuilder().setName("user." + (char) ('a' + i)));
    }
    assertThat(applyWithinCost(Command.newBuilder().setPublish(op)).hasFault()).isFalse();
  }

  @Test
  void copyOfAnEmptyDirectoryIsRejectedIfItsAttributesExceedTheLimit() {
    for (int i = 0; i < 100; i++) {
      SetXattr.Builder op =
          SetXattr.newBuilder().setLocation(TestNamespace.at("/")).setName("user." + i);
      applyWithinCost(Command.newBuilder().setSetXattr(op));
    }
    CopyTree.Builder op = CopyTree.newBuilder().setLocation(TestNamespace.at("/"));
    Outcome tight = applyWithinCost(Command.newBuilder().setCopyTree(op.setBytesMax(1000)));
    assertThat(tight.getFault().getErrno()).isEqualTo(Errno.E2BIG);
    Outcome roomy = applyWithinCost(Command.newBuilder().setCopyTree(op.setBytesMax(1 << 20)));
    assertThat(roomy.hasFault()).isFalse();
  }
}
