package io.sandstore.block;

import io.sandstore.host.Deadline;
import io.sandstore.replication.Catalog;
import io.sandstore.rpc.RpcClient;
import io.sandstore.wire.Command;
import io.sandstore.wire.Header;
import io.sandstore.wire.Member;
import io.sandstore.wire.MoveHolder;
import io.sandstore.wire.ReadBlock;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.stream.Stream;

/**
 * Carries out moves to this member: copies, verifies and fsyncs the blocks, and then replaces each
 * source with one command. The sources delete their copies themselves. Used by one thread.
 */
final class BlockMover {
  private static final int PARALLEL = 4;
  private static final Duration CALL_LIMIT = Duration.ofSeconds(5);
  private static final Duration POLL = Duration.ofMillis(20);

  /** A block, and the mask of the holders that this member replaces. */
  record Task(Catalog.Row row, long sources) {}

  private final LocalMember local;
  private final BlockFetcher fetcher;
  private final SurplusCopies surplus;

  BlockMover(LocalMember local, BlockFetcher fetcher, SurplusCopies surplus) {
    this.local = local;
    this.fetcher = fetcher;
    this.surplus = surplus;
  }

  /** Returns how many of the tasks were carried out. */
  int move(Topology topology, List<Task> tasks) throws IOException, InterruptedException {
    surplus.pin(blocks(tasks.stream()));
    try {
      List<Task> ready = fetcher.inParallel(tasks, PARALLEL, task -> prepare(topology, task));
      long sources = ready.stream().mapToLong(Task::sources).reduce(0, (a, b) -> a | b);
      for (Member source : topology.members(sources)) {
        List<Long> blocks =
            blocks(ready.stream().filter(task -> HolderMask.has(task.sources, source)));
        local.propose(
            Command.newBuilder()
                .setMoveHolder(
                    MoveHolder.newBuilder()
                        .setSource(source.getId())
                        .setTarget(local.id)
                        .addAllBlocks(blocks)));
      }
      Deadline limit = local.clock.deadline(CALL_LIMIT);
      while (!limit.passed() && !ready.stream().allMatch(this::isApplied)) {
        local.clock.sleep(POLL);
      }
      return ready.size();
    } finally {
      surplus.pin(List.of());
    }
  }

  private static List<Long> blocks(Stream<Task> tasks) {
    return tasks.map(task -> task.row.block()).toList();
  }

  private boolean isApplied(Task task) {
    return (local.catalog.where(task.row.block()).orElse(0) & task.sources) == 0;
  }

  private boolean prepare(Topology topology, Task task) throws IOException, InterruptedException {
    long own = topology.bit(local.id);
    if ((task.row.where() & own) == 0) {
      return fetcher.obtainForMove(task.row);
    }
    // A trim adds no copy, so each remaining holder must show that it still has one.
    for (Member holder :
        topology.members(task.row.where() & topology.counted & ~task.sources & ~own)) {
      RpcClient peer = local.cluster.peer(holder.getName());
      if (peer.isSuspect()) {
        return false;
      }
      ReadBlock.Builder first =
          ReadBlock.newBuilder().setBlock(task.row.block()).setLength(1).setLocal(true);
      peer.call(Header.newBuilder().setReadBlock(first), local.clock.deadline(CALL_LIMIT)).close();
    }
    boolean intact = fetcher.isIntact(task.row.block());
    if (intact && topology.replicas < Placement.REPLICAS_MAX) {
      local.store.makeDurable(task.row.block()); // An inline block may be durable only in the log.
    }
    return intact;
  }
}
