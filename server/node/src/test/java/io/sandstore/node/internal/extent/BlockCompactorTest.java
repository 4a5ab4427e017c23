package io.sandstore.node.internal.extent;

import static io.sandstore.node.Proxies.proxy;
import static org.assertj.core.api.Assertions.assertThat;

import io.sandstore.block.HolderMask;
import io.sandstore.host.Clock;
import io.sandstore.namespace.FeatureLevel;
import io.sandstore.namespace.Namespace;
import io.sandstore.replication.BackgroundBudget;
import io.sandstore.replication.BlockPlane;
import io.sandstore.replication.BlockSink;
import io.sandstore.replication.Cluster;
import io.sandstore.rpc.Reply;
import io.sandstore.wire.AllocateBlocks;
import io.sandstore.wire.Batch;
import io.sandstore.wire.Command;
import io.sandstore.wire.Configuration;
import io.sandstore.wire.Create;
import io.sandstore.wire.Header;
import io.sandstore.wire.Location;
import io.sandstore.wire.Member;
import io.sandstore.wire.NewExtent;
import io.sandstore.wire.Outcome;
import io.sandstore.wire.ReadBlock;
import io.sandstore.wire.SetAttributes;
import io.sandstore.wire.Write;
import io.sandstore.wire.WriteBlockReply;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;

class BlockCompactorTest {
  private static final int FILES = 70_000; // more extents than a scan keeps in memory
  private static final int PAGES = FILES / 2048;
  private static final Duration PAGE_PAUSE = Duration.ofMillis(8);

  private final Namespace namespace =
      new Namespace(
          proxy(BlockSink.class, (_, _, _) -> null),
          new HolderMask(),
          FeatureLevel.newest(),
          FeatureLevel.newest(),
          Optional.empty());
  private long index;
  private long nanos;
  private int pagesRead;

  @Test
  void oneScanRewritesMoreBlocksThanFitInMemory() throws InterruptedException {
    namespace.configure(
        Configuration.newBuilder().addMembers(Member.newBuilder().setId(7).setName("n")).build());
    for (int i = 0; i < FILES; i++) {
      createSparse("/" + i);
    }
    Cluster cluster =
        proxy(Cluster.class, (_, _, arguments) -> apply(((Command) arguments[0]).toBuilder()));
    ExtentRewriter compactor =
        new ExtentRewriter(
            clock(),
            cluster,
            new ExtentView(namespace),
            blocks(),
            new BackgroundBudget(clock()),
            () -> true);

    for (int second = 0; second < 200 && compactor.compactedBlocks() < FILES; second++) {
      nanos += Duration.ofSeconds(1).toNanos();
      compactor.step();
    }

    assertThat(compactor.compactedBlocks()).isEqualTo(FILES);
    assertThat(pagesRead).isEqualTo(PAGES);
    assertThat(namespace.piecesFrom(0, 0, FILES))
        .allMatch(piece -> namespace.blockLength(piece.block()) > 100);
  }

  private Outcome apply(Command.Builder command) {
    Outcome outcome =
        namespace.apply(++index, Batch.newBuilder().addCommands(command).build()).getFirst();
    assertThat(outcome.getFault().getMessage()).isEmpty();
    return outcome;
  }

  private long allocate() {
    return apply(Command.newBuilder().setAllocateBlocks(AllocateBlocks.newBuilder().setCount(1)))
        .getValue();
  }

  private void createSparse(String path) {
    Create.Builder create = Create.newBuilder().setLocation(Location.newBuilder().setPath(path));
    long inode = apply(Command.newBuilder().setCreate(create)).getAttributes().getInode();
    NewExtent.Builder extent =
        NewExtent.newBuilder().setBlock(allocate()).setLength(100).setWhere(1);
    apply(Command.newBuilder().setWrite(Write.newBuilder().setInode(inode).addExtents(extent)));
    apply(
        Command.newBuilder()
            .setSetAttributes(SetAttributes.newBuilder().setInode(inode).setSize(10)));
  }

  private BlockPlane blocks() {
    return proxy(
        BlockPlane.class,
        (_, method, arguments) ->
            method.getName().equals("capacity")
                ? new BlockPlane.Capacity(1, 1, 1)
                : arguments[0] instanceof ReadBlock read
                    ? new Reply(
                        Header.newBuilder(), ByteBuffer.allocate(read.getLength()), null, () -> {})
                    : WriteBlockReply.newBuilder().setBlock(allocate()).setWhere(1).build());
  }

  private Clock clock() {
    return new Clock() {
      @Override
      public long nanos() {
        return nanos;
      }

      @Override
      public long millis() {
        return nanos / 1_000_000;
      }

      @Override
      public void sleep(Duration time) {
        pagesRead += time.equals(PAGE_PAUSE) ? 1 : 0;
        nanos += time.toNanos();
      }

      @Override
      public <T> T await(CompletableFuture<T> future, Duration limit) {
        return future.resultNow();
      }
    };
  }
}
