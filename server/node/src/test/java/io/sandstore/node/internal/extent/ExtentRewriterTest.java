package io.sandstore.node.internal.extent;

import static io.sandstore.node.Proxies.proxy;
import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIOException;

import com.google.protobuf.TextFormat;
import io.sandstore.block.HolderMask;
import io.sandstore.host.Clock;
import io.sandstore.namespace.FeatureLevel;
import io.sandstore.namespace.Namespace;
import io.sandstore.node.internal.extent.Rewrite.Kind;
import io.sandstore.replication.BackgroundBudget;
import io.sandstore.replication.BlockPlane;
import io.sandstore.replication.BlockSink;
import io.sandstore.replication.Cluster;
import io.sandstore.rpc.Reply;
import io.sandstore.wire.Batch;
import io.sandstore.wire.Command;
import io.sandstore.wire.Configuration;
import io.sandstore.wire.Extent;
import io.sandstore.wire.Header;
import io.sandstore.wire.Member;
import io.sandstore.wire.Merge;
import io.sandstore.wire.Outcome;
import io.sandstore.wire.ReadBlock;
import io.sandstore.wire.WriteBlockReply;
import java.io.IOException;
import java.lang.reflect.InvocationHandler;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class ExtentRewriterTest {
  private final Namespace namespace =
      new Namespace(
          proxy(BlockSink.class, (_, _, _) -> null),
          new HolderMask(),
          FeatureLevel.newest(),
          FeatureLevel.newest(),
          Optional.empty());
  private final List<String> written = new ArrayList<>();
  private final List<Command> committed = new ArrayList<>();
  private final List<Duration> sleeps = new ArrayList<>();
  private final BackgroundBudget budget = new BackgroundBudget(clock());
  private long nanos;
  private int availablePercent = 100;
  private long index;
  private int reads;
  private int failingRead;
  private int readsAsPrimary = Integer.MAX_VALUE;

  @Test
  void mergeFillsHolesWithZerosAndLeavesTheReserve() throws Exception {
    assertThat(rewrite(Kind.MERGE, 3, 2)).isEqualTo(new Rewrite.Result(3, 0));
    assertThat(written).containsExactly("write 11..22..33");
    assertThat(committed).hasSize(1);
    Merge merge = committed.getFirst().getMerge();
    assertThat(merge.getOffset()).isEqualTo(4);
    assertThat(merge.getLength()).isEqualTo(10);
    assertThat(merge.getPiecesList()).extracting(Extent::getOffset).containsExactly(4L, 8L, 12L);
  }

  @Test
  void mergeWithAnUnreadableExtentWritesNothing() {
    failingRead = 2;
    assertThatIOException().isThrownBy(() -> rewrite(Kind.MERGE, 3, 2));
    assertThat(written).isEmpty();
  }

  @Test
  void compactionLeavesOutAnUnreadableBlock() throws Exception {
    failingRead = 2;
    assertThat(rewrite(Kind.COMPACT, 3, 2)).isEqualTo(new Rewrite.Result(2, 1));
    assertThat(written).containsExactly("writeCompacted 1133");
    assertThat(committed.getFirst().getCompact().getMovesList())
        .extracting(move -> move.getOffset() + " to " + move.getNewOffset())
        .containsExactly("4 to 0", "12 to 2");
  }

  @Test
  void compactionSplitsTooManyMovesOverCommands() throws Exception {
    rewrite(Kind.COMPACT, Namespace.COMPACT_MOVES_MAX + 1, 1);
    assertThat(written).hasSize(1);
    assertThat(committed)
        .extracting(command -> command.getCompact().getMovesCount())
        .containsExactly(Namespace.COMPACT_MOVES_MAX, 1);
  }

  @Test
  void compactionLeavesOutABlockThatWasCopiedSinceTheScan() throws Exception {
    String copy = "copy_range { source: FILE source_offset: 8 target: FILE length: 2 }";
    assertThat(rewrite(Kind.COMPACT, 3, 2, copy)).isEqualTo(new Rewrite.Result(2, 0));
    assertThat(committed.getFirst().getCompact().getMovesList())
        .extracting(move -> move.getOffset() + " to " + move.getNewOffset())
        .containsExactly("4 to 0", "12 to 2");
  }

  @Test
  void compactionMovesABlockWhoseExtentWasOnlySplitSinceTheScan() throws Exception {
    String split = "allocate { inode: FILE offset: 7 length: 1 how: ZERO }";
    assertThat(rewrite(Kind.COMPACT, 1, 3, split)).isEqualTo(new Rewrite.Result(1, 0));
    assertThat(namespace.piecesFrom(0, 0, 10)).hasSize(2);
  }

  @Test
  void formerPrimaryStopsCopying() throws Exception {
    readsAsPrimary = 1;
    assertThat(rewrite(Kind.MERGE, 3, 2).rewritten()).isZero();
    assertThat(reads).isOne();
    assertThat(written).isEmpty();
  }

  /** Each rewrite takes 20 ms. */
  @ParameterizedTest
  @CsvSource({"MERGE,0,20", "COMPACT,10,140", "COMPACT,9,20"})
  void rewritesAreUrgentOnlyOnANearlyFullDisk(Kind kind, int percent, int pauseMillis)
      throws Exception {
    availablePercent = percent;
    rewrite(kind, 2, 2);
    assertThat(sleeps).isEmpty();
    budget.recordClientActivity();
    budget.begin(BackgroundBudget.Work.COMPACT).close();
    budget.begin(BackgroundBudget.Work.RECLAIM).close();
    assertThat(sleeps).containsExactly(Duration.ofMillis(pauseMillis));
  }

  /** Rewrites a file whose extents alternate with holes of the same length. */
  private Rewrite.Result rewrite(Kind kind, int count, int length, String... afterScan)
      throws Exception {
    namespace.configure(
        Configuration.newBuilder().addMembers(Member.newBuilder().setId(7).setName("n")).build());
    long inode = apply("create { location { path: '/f' } }").getAttributes().getInode();
    for (int i = 1; i <= count; i++) {
      long block = apply("allocate_blocks { count: 1 }").getValue();
      apply(
          "write { inode: %d extents { offset: %d block: %d length: %d where: 1 } }"
              .formatted(inode, 2 * i * length, block, length));
    }
    List<SparseBlock> sources =
        namespace.piecesFrom(0, 0, count).stream()
            .map(piece -> new SparseBlock(length, List.of(piece)))
            .toList();
    for (String command : afterScan) {
      apply(command.replace("FILE", Long.toString(inode)));
    }
    Cluster cluster =
        proxy(
            Cluster.class,
            (_, _, arguments) -> {
              committed.add((Command) arguments[0]);
              return Outcome.getDefaultInstance();
            });
    return new ExtentRewriter(
            clock(),
            cluster,
            new ExtentView(namespace),
            blocks(),
            budget,
            () -> reads < readsAsPrimary)
        .rewrite(new Rewrite(kind, sources));
  }

  private Outcome apply(String text) throws IOException {
    Batch batch = Batch.newBuilder().addCommands(TextFormat.parse(text, Command.class)).build();
    Outcome outcome = namespace.apply(++index, batch).getFirst();
    assertThat(outcome.getFault().getMessage()).isEmpty();
    return outcome;
  }

  /** Each read returns the last digit of its number. Written zeros are recorded as dots. */
  private BlockPlane blocks() {
    return proxy(
        BlockPlane.class,
        (_, method, arguments) -> {
          if (method.getName().equals("capacity")) {
            return new BlockPlane.Capacity(100, availablePercent, availablePercent);
          }
          if (arguments[0] instanceof ReadBlock read) {
            nanos += Duration.ofMillis(10).toNanos();
            if (++reads == failingRead) {
              throw new IOException("unreadable");
            }
            String data = Integer.toString(reads % 10).repeat(read.getLength());
            return new Reply(Header.newBuilder(), US_ASCII.encode(data), null, () -> {});
          }
          String data = US_ASCII.decode((ByteBuffer) arguments[0]).toString();
          written.add(method.getName() + " " + data.replace('\0', '.'));
          return WriteBlockReply.getDefaultInstance();
        });
  }

  private Clock clock() {
    return proxy(
        Clock.class,
        (self, method, arguments) -> {
          if (method.getName().equals("sleep")) {
            sleeps.add((Duration) arguments[0]);
            nanos += sleeps.getLast().toNanos();
          }
          return method.isDefault()
              ? InvocationHandler.invokeDefault(self, method, arguments)
              : nanos;
        });
  }
}
