package io.sandstore.namespace;

import io.sandstore.replication.Configurations;
import io.sandstore.replication.Whereabouts;
import io.sandstore.wire.Configuration;
import io.sandstore.wire.Errno;
import io.sandstore.wire.Member;
import io.sandstore.wire.NewExtent;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeSet;

/** Which blocks files refer to and which members hold them. */
final class Blocks {

  final Table<Long, Keys.Block> blocks;

  /**
   * Those that users put into files, until the floor has passed them. One could else be named again
   * when it has been collected: a block that nobody has, for which repair would wait for ever.
   */
  final FrozenMap<Long, Boolean> spent = new FrozenMap<>(Weights::spent);

  private final TreeSet<Long> underReplicated = new TreeSet<>();
  private List<Long> released = new ArrayList<>();
  private Configuration configuration = Configuration.getDefaultInstance();
  private final Whereabouts whereabouts;
  long next = 1;
  long floor = 1;

  /**
   * Counts changes in which parts of a referenced block are in use. Local to this process: it only
   * tells the compactor when to scan again.
   */
  long useChanges;

  Blocks(Tables tables, Whereabouts whereabouts) {
    this.blocks = tables.blocks();
    this.whereabouts = whereabouts;
  }

  Configuration configuration() {
    return configuration;
  }

  void configure(Configuration members) {
    configuration = members;
    underReplicated.clear();
    List<Map.Entry<Long, Keys.Block>> all = List.copyOf(blocks.all().entrySet());
    for (Map.Entry<Long, Keys.Block> entry : all) {
      Keys.Block block = entry.getValue();
      long left = whereabouts.among(block.where(), members);
      if (left != block.where()) {
        block = new Keys.Block(block.length(), block.references(), left);
        blocks.put(entry.getKey(), block);
      }
      judge(entry.getKey(), block);
    }
  }

  /** Notes whether as many members have a block as should. */
  void judge(long id, Keys.Block block) {
    if (whereabouts.isComplete(block.where(), configuration)) {
      underReplicated.remove(id);
    } else {
      underReplicated.add(id);
    }
  }

  long allocate(int count) {
    long first = next;
    next += count;
    return first;
  }

  void raiseFloor(long to) {
    floor = Math.max(floor, Math.min(to, next));
    List.copyOf(spent.live.headMap(floor).keySet()).forEach(spent::remove);
  }

  /** Refuses a block that may have been collected, that is somebody else's, or that is lost. */
  void checkNew(long id, long where) {
    if (id <= 0 || id >= next) {
      throw new Refused(Errno.EINVAL, "no such block: " + id);
    }
    if (id < floor) {
      throw new Refused(
          Errno.ESTALE, "block " + id + " expired before it was committed: write it again");
    }
    if (blocks.get(id) != null || spent.get(id) != null) {
      throw new Refused(Errno.EINVAL, "block " + id + " is in use");
    }
    if (whereabouts.among(where, configuration) == 0) {
      throw new Refused(Errno.ESTALE, "all replicas of block " + id + " were lost: write it again");
    }
  }

  void add(long id, int length, long where) {
    put(id, new Keys.Block(length, 1, whereabouts.among(where, configuration)));
  }

  /** Releases an uploaded block that passed {@link #checkNew}, and rules out its later use. */
  void discard(NewExtent uploaded) {
    spent.put(uploaded.getBlock(), true);
    released.add(uploaded.getBlock());
  }

  /** Where a block is whose bytes came with a command. */
  long everywhere() {
    return whereabouts.everywhere(configuration);
  }

  List<Member> holders(Keys.Block block) {
    return whereabouts.holders(block.where(), configuration);
  }

  void put(long id, Keys.Block block) {
    blocks.put(id, block);
    judge(id, block);
  }

  void reference(long id) {
    Keys.Block block = require(id);
    blocks.put(id, new Keys.Block(block.length(), block.references() + 1, block.where()));
    useChanges++;
  }

  void release(long id) {
    Keys.Block block = require(id);
    if (block.references() > 1) {
      blocks.put(id, new Keys.Block(block.length(), block.references() - 1, block.where()));
      useChanges++;
      return;
    }
    blocks.remove(id);
    underReplicated.remove(id);
    released.add(id);
  }

  Keys.Block require(long id) {
    Keys.Block block = blocks.get(id);
    if (block == null) {
      throw new IllegalStateException("an extent refers to unknown block " + id);
    }
    return block;
  }

  void addHolder(long memberId, List<Long> ids) {
    Member member =
        Configurations.byId(configuration, memberId)
            .orElseThrow(
                () -> new Refused(Errno.MISMATCH, "the member is no longer in the cluster"));
    for (long id : ids) {
      Keys.Block block = blocks.get(id);
      if (block != null) {
        long where = whereabouts.with(block.where(), member);
        put(id, new Keys.Block(block.length(), block.references(), where));
      }
    }
  }

  TreeSet<Long> underReplicated() {
    return underReplicated;
  }

  /** Blocks that nothing refers to any more, since the last call. */
  List<Long> takeReleased() {
    List<Long> taken = released;
    released = new ArrayList<>();
    return taken;
  }

  void clear() {
    blocks.clear();
    spent.clear();
    useChanges++;
    underReplicated.clear();
    released = new ArrayList<>();
  }
}
