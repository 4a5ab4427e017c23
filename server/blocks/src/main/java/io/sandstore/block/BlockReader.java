package io.sandstore.block;

import io.sandstore.host.BufferPool;
import io.sandstore.host.ChunkSums;
import io.sandstore.host.Clock;
import io.sandstore.host.Crc32c;
import io.sandstore.host.Deadline;
import io.sandstore.host.Frame;
import io.sandstore.host.Host;
import io.sandstore.host.RequestTimer;
import io.sandstore.host.Stage;
import io.sandstore.host.Telemetry;
import io.sandstore.replication.Catalog;
import io.sandstore.replication.Cluster;
import io.sandstore.replication.Configurations;
import io.sandstore.rpc.DamagedException;
import io.sandstore.rpc.PosixException;
import io.sandstore.rpc.Reply;
import io.sandstore.rpc.RpcClient;
import io.sandstore.rpc.Transfers;
import io.sandstore.wire.Configuration;
import io.sandstore.wire.Errno;
import io.sandstore.wire.Header;
import io.sandstore.wire.Member;
import io.sandstore.wire.ReadBlock;
import io.sandstore.wire.ReadBlockReply;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.function.LongConsumer;
import java.util.function.LongPredicate;
import java.util.random.RandomGenerator;

/**
 * The read path of file data: from this node's disk if it has the block whole, else from another
 * holder, so that any node answers for any block.
 */
public final class BlockReader {

  /** Of a whole block for this member, at whichever holder. */
  static final Duration FETCH_LIMIT = Duration.ofSeconds(30);

  private final Clock clock;
  private final RandomGenerator random;
  private final Telemetry telemetry;
  private final Cluster cluster;
  private final long self;
  private final Catalog catalog;
  private final BlockStore store;
  private final LongConsumer onDamage;
  private final LongPredicate inDoubt;
  private final Transfers transfers;

  /**
   * @param onDamage is told of a block that is damaged here, or missing though this is a holder
   * @param inDoubt true of a block whose copy here, if there is one, must not be shown
   */
  public BlockReader(
      Host host,
      Cluster cluster,
      long self,
      Catalog catalog,
      BlockStore store,
      LongConsumer onDamage,
      LongPredicate inDoubt) {
    this.clock = host.clock();
    this.random = host.random();
    this.telemetry = host.telemetry();
    this.cluster = cluster;
    this.self = self;
    this.catalog = catalog;
    this.store = store;
    this.onDamage = onDamage;
    this.inDoubt = inDoubt;
    this.transfers = new Transfers(clock, FETCH_LIMIT);
  }

  /**
   * The asked bytes as an answer, to be released by the caller.
   *
   * @throws PosixException ENOENT if no holder has the block: the file changed since its layout was
   *     read
   */
  public Reply read(ReadBlock request, Deadline deadline) throws IOException, InterruptedException {
    long begin = clock.nanos();
    try {
      return read(request, deadline, begin);
    } finally {
      RequestTimer.current().charge(Stage.READ, clock.nanos() - begin);
    }
  }

  private Reply read(ReadBlock request, Deadline deadline, long begin)
      throws IOException, InterruptedException {
    try {
      if (inDoubt.test(request.getBlock())) {
        throw new PosixException(
            Errno.ENOENT, "the local copy of block " + request.getBlock() + " may be stale");
      }
      if (request.getChecksumOnly()) {
        ReadBlockReply.Builder reply = ReadBlockReply.newBuilder().setRangeCrc(checksum(request));
        return Reply.of(Header.newBuilder().setReadBlockReply(reply));
      }
      if (request.getUnchecked() && !store.isStaged(request.getBlock())) {
        return find(request, begin);
      }
      BufferPool.Lease bytes =
          store.read(request.getBlock(), request.getOffset(), request.getLength());
      telemetry.blockRead(
          store.isInMemory(request.getBlock()) ? "memory" : "disk", clock.nanos() - begin);
      return new Reply(
          Header.newBuilder().setReadBlockReply(ReadBlockReply.getDefaultInstance()),
          bytes.buffer(),
          null,
          bytes.release());
    } catch (CorruptBlockException e) {
      onDamage.accept(request.getBlock());
      if (request.getLocal()) {
        // A power loss can leave a part of a block that no file has any more.
        Errno errno = catalog.where(request.getBlock()).isPresent() ? Errno.EIO : Errno.ENOENT;
        throw new PosixException(errno, String.valueOf(e.getMessage()));
      }
    } catch (PosixException e) {
      if (e.errno() == Errno.ENOENT && isHolder(request.getBlock())) {
        onDamage.accept(request.getBlock());
      }
      if (!request.getLocal() && e.errno() == Errno.EAGAIN) {
        return fetchOr(e, request, deadline, begin);
      }
      if (request.getLocal() || e.errno() != Errno.ENOENT) {
        throw e;
      }
    }
    return fetched(request, deadline, begin);
  }

  /** Reads from another node a block whose disk here does not respond. */
  private Reply fetchOr(PosixException stalled, ReadBlock request, Deadline deadline, long begin)
      throws IOException, InterruptedException {
    try {
      return fetched(request, deadline, begin);
    } catch (PosixException e) {
      throw e.errno() == Errno.ENOENT ? stalled : e;
    }
  }

  private Reply fetched(ReadBlock request, Deadline deadline, long begin)
      throws IOException, InterruptedException {
    Reply answer = Reply.of(fetch(request, deadline));
    telemetry.blockRead("node", clock.nanos() - begin);
    return answer;
  }

  /**
   * Combines the stored checksums if the range consists of whole chunks, and reads it otherwise.
   */
  private int checksum(ReadBlock range) throws IOException {
    int length = range.getLength();
    if (length > 0 && !store.isStaged(range.getBlock())) {
      try (BlockStore.Chunks chunks = store.locate(range.getBlock(), range.getOffset(), length)) {
        if (chunks.length() == length) {
          return new ChunkSums(BlockStore.CHUNK_BYTES, chunks.crcs()).whole(length);
        }
      }
    }
    try (BufferPool.Lease bytes = store.read(range.getBlock(), range.getOffset(), length)) {
      return Crc32c.of(bytes.buffer(), telemetry);
    }
  }

  /** True if the namespace counts on this member for a block. */
  boolean isHolder(long block) {
    return Configurations.byId(catalog.configuration(), self)
        .filter(member -> HolderMask.has(catalog.where(block).orElse(0), member))
        .isPresent();
  }

  /** All of a block from another node, as {@link #fetch} has it, when the link has room for it. */
  Frame fetchWhole(long block, int length) throws IOException, InterruptedException {
    ReadBlock all =
        ReadBlock.newBuilder().setBlock(block).setLength(length).setUnchecked(true).build();
    return transfers.run(length, clock.deadline(FETCH_LIMIT), limit -> fetch(all, limit));
  }

  /** What is kept goes to the client as it is: of a file, past this process's memory. */
  private Reply find(ReadBlock request, long begin) throws IOException {
    BlockStore.Chunks chunks =
        store.find(request.getBlock(), request.getOffset(), request.getLength());
    ReadBlockReply.Builder reply =
        ReadBlockReply.newBuilder()
            .setChunkBytes(BlockStore.CHUNK_BYTES)
            .addAllChunkCrcs(chunks.crcs());
    return new Reply(
        Header.newBuilder().setReadBlockReply(reply),
        chunks.bytes().buffer(),
        chunks.region(),
        () -> {
          close(chunks);
          boolean inMemory = chunks.region() == null && store.isInMemory(request.getBlock());
          telemetry.blockRead(inMemory ? "memory" : "disk", clock.nanos() - begin);
        });
  }

  private static void close(BlockStore.Chunks chunks) {
    try {
      chunks.close();
    } catch (IOException e) {
      throw new UncheckedIOException(e); // it was only read
    }
  }

  /**
   * The asked bytes from another node, checked here: if they may be unchecked, whole chunks around
   * them with the checksums that lie on that node's disk.
   */
  private Frame fetch(ReadBlock asked, Deadline deadline) throws IOException, InterruptedException {
    long block = asked.getBlock();
    PosixException refusal = new PosixException(Errno.ENOENT, "no node has block " + block);
    ReadBlock request = asked.toBuilder().clearChecksumOnly().setLocal(true).build();
    for (String name : others(block)) {
      if (deadline.passed()) {
        throw new PosixException(
            Errno.EAGAIN, "timed out before requesting the block from " + name);
      }
      long begin = clock.nanos();
      try {
        RpcClient peer = cluster.peer(name);
        Deadline limit = clock.deadline(deadline.leftAtMost(transfers.patience(asked.getLength())));
        Frame answer = ask(peer, request, limit);
        boolean chunks = answer.header().getReadBlockReply().getChunkBytes() != 0;
        int length = answer.payload().remaining();
        if (chunks ? length >= asked.getLength() : length == asked.getLength()) {
          return answer;
        }
        answer.close();
      } catch (PosixException e) {
        // Who did not answer may have it whole.
        refusal = e.errno() == Errno.ENOENT || refusal.errno() == Errno.EAGAIN ? refusal : e;
      } catch (IOException e) {
        markFailed(cluster, name);
        refusal = new PosixException(Errno.EAGAIN, name + " is unresponsive: " + e.getMessage());
      } finally {
        transfers.attempted(begin);
      }
    }
    throw refusal;
  }

  /** What is damaged is asked for again, for the other node to check, who finds and mends it. */
  private static Frame ask(RpcClient peer, ReadBlock request, Deadline limit)
      throws IOException, InterruptedException {
    Header.Builder header = Header.newBuilder().setReadBlock(request);
    try {
      return peer.call(peer.bulkLane(), header, Frame.NO_PAYLOAD, limit);
    } catch (DamagedException e) {
      header.getReadBlockBuilder().clearUnchecked();
      return peer.call(peer.bulkLane(), header, Frame.NO_PAYLOAD, limit);
    }
  }

  /** Makes a node suspect until it responds again. */
  static void markFailed(Cluster cluster, String name) {
    try {
      cluster.peer(name).failed();
    } catch (IOException e) {
      // It has no address any more.
    }
  }

  /** Returns true if a node is unresponsive or has no known address. */
  static boolean isSuspect(Cluster cluster, String name) {
    try {
      return cluster.peer(name).isSuspect();
    } catch (IOException e) {
      return true;
    }
  }

  /** The other members: holders first, otherwise at random; those that do not answer last. */
  private List<String> others(long block) {
    Configuration members = catalog.configuration();
    long where = catalog.where(block).orElse(0);
    List<String> first = new ArrayList<>();
    List<String> rest = new ArrayList<>();
    for (Member member : members.getMembersList()) {
      if (!member.getName().equals(cluster.self())) {
        (HolderMask.has(where, member) && !member.getOut() ? first : rest).add(member.getName());
      }
    }
    if (first.size() > 1 && random.nextBoolean()) {
      Collections.swap(first, 0, first.size() - 1);
    }
    first.addAll(rest);
    first.sort(Comparator.comparing(name -> isSuspect(cluster, name)));
    return first;
  }
}
