package io.sandstore.block;

import io.sandstore.host.Clock;
import io.sandstore.host.Host;
import io.sandstore.host.jvm.JvmHost;
import io.sandstore.replication.BackgroundBudget;
import io.sandstore.replication.Catalog;
import io.sandstore.replication.Cluster;
import io.sandstore.replication.Configurations;
import io.sandstore.wire.Configuration;
import io.sandstore.wire.Member;
import java.lang.reflect.InvocationHandler;
import java.lang.reflect.Proxy;
import java.time.Duration;
import java.util.BitSet;
import java.util.List;
import java.util.OptionalLong;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeoutException;
import java.util.stream.LongStream;

/** A member with any number of 4 MiB blocks but no data, whose one thread runs in virtual time. */
final class SyntheticMember implements Catalog, Clock {

  private static final Host HOST = JvmHost.create(1);
  private static final Configuration MEMBERS =
      Configurations.founders(List.of(Member.newBuilder().setId(7).setName("n").build()));

  final LocalMember local;
  final BitSet stored = new BitSet();
  final BitSet scrubbed = new BitSet();
  final BitSet corrupt = new BitSet();
  long scrubs;
  long lookups;
  long floor;

  /** By how much the wall clock is ahead of the monotonic one. */
  Duration slept = Duration.ofDays(1000);

  /** Reused, because a stack trace for each of a million pauses takes most of a test's time. */
  private final TimeoutException timeout = new TimeoutException();

  private final int blocks;
  private long nanos;
  private long stopNanos;

  SyntheticMember(int blocks) {
    this.blocks = blocks;
    floor = blocks + 1L;
    stored.set(1, blocks + 1);
    Host host =
        new Host(
            this,
            HOST.random(),
            HOST.threads(),
            HOST.network(),
            HOST.buffers(),
            HOST.memory(),
            HOST.telemetry(),
            HOST.halt());
    Cluster cluster = proxy(Cluster.class, InvocationHandler::invokeDefault);
    BlockStore store =
        proxy(BlockStore.class, (_, method, arguments) -> onStore(method.getName(), arguments));
    local =
        new LocalMember(
            host, cluster, 7, this, store, Placement.DEFAULT, new BackgroundBudget(this));
  }

  static <T> T proxy(Class<T> type, InvocationHandler handler) {
    return type.cast(Proxy.newProxyInstance(type.getClassLoader(), new Class<?>[] {type}, handler));
  }

  private Object onStore(String method, Object[] arguments) {
    int id = arguments == null ? 0 : Math.toIntExact((long) arguments[0]);
    return switch (method) {
      case "has" -> stored.get(id);
      case "verify" -> !corrupt.get(id);
      case "count" -> (long) stored.cardinality();
      case "owesBlocks", "tidy" -> false;
      case "scrub" -> {
        scrubs++;
        scrubbed.set(id);
        yield !corrupt.get(id);
      }
      case "delete" -> {
        stored.clear(id);
        yield true;
      }
      case "slice" -> {
        long end = Math.min(stored.length(), (long) arguments[1]);
        long next = Math.min(end, (long) id + BlockStore.SLICE_BLOCKS);
        yield new BlockStore.Slice(
            LongStream.range(id, next).filter(i -> stored.get((int) i)).boxed().toList(),
            next == end ? 0 : next);
      }
      default -> throw new UnsupportedOperationException(method);
    };
  }

  /** Runs a task's loop until this much time has passed. */
  void run(Runnable task, Duration time) {
    stopNanos = nanos + time.toNanos();
    local.running = true;
    task.run();
  }

  @Override
  public long nanos() {
    return nanos;
  }

  @Override
  public long millis() {
    return nanos / 1_000_000 + slept.toMillis();
  }

  @Override
  public void sleep(Duration time) {
    nanos += time.toNanos();
    local.running = nanos < stopNanos;
  }

  @Override
  public <T> T await(CompletableFuture<T> future, Duration limit) throws TimeoutException {
    sleep(limit);
    throw timeout;
  }

  @Override
  public Configuration configuration() {
    return MEMBERS;
  }

  @Override
  public OptionalLong where(long block) {
    lookups++;
    return block <= blocks ? OptionalLong.of(1) : OptionalLong.empty();
  }

  @Override
  public int blockLength(long block) {
    return block <= blocks ? 4 << 20 : 0;
  }

  @Override
  public List<Long> blocksAfter(long block, int atMost) {
    return LongStream.rangeClosed(Math.max(1, block + 1), blocks).limit(atMost).boxed().toList();
  }

  @Override
  public List<Long> underReplicatedAfter(long block, int atMost) {
    return List.of();
  }

  @Override
  public long blockFloor() {
    return floor;
  }
}
