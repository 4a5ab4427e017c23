package io.sandstore.namespace.internal.state;

import io.sandstore.namespace.FeatureLevel;
import io.sandstore.namespace.Semantics;
import io.sandstore.namespace.internal.fault.Reason;
import io.sandstore.namespace.internal.fault.Refused;
import io.sandstore.namespace.internal.table.FrozenMap;
import io.sandstore.namespace.internal.table.Keys;
import io.sandstore.namespace.internal.table.Table;
import io.sandstore.namespace.internal.table.Tables;
import io.sandstore.replication.BlockCensus;
import io.sandstore.replication.BlockUsage;
import io.sandstore.replication.Catalog;
import io.sandstore.replication.Configurations;
import io.sandstore.replication.Whereabouts;
import io.sandstore.wire.Configuration;
import io.sandstore.wire.Errno;
import io.sandstore.wire.Member;
import io.sandstore.wire.NewExtent;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/** Which blocks files refer to and which members hold them. */
public final class Blocks {

  private static final int SWEEP_ROWS = 4096;
  private static final int MASK_BYTES = 96;

  public final Table<Long, Keys.Block> blocks;

  public final SpentBlocks spent = new SpentBlocks();
  public final CopiedBlocks copied = new CopiedBlocks();

  /** The blocks summed by their stored {@code where}. Derived from {@link #blocks}. */
  public final FrozenMap<Long, BlockUsage> masks = new FrozenMap<>((_, _) -> MASK_BYTES);

  private final UnderReplicatedCache incomplete;
  private BlockUsage underReplicated = BlockUsage.NONE;

  /** Built by the first reader after a change. */
  private volatile @Nullable BlockCensus census;

  private List<Long> released = new ArrayList<>();
  private Configuration configuration = Configuration.getDefaultInstance();
  private final Whereabouts whereabouts;
  public long next = 1;
  public long floor = 1;

  /**
   * Counts changes in which parts of a referenced block are in use. Local to this process: it only
   * tells the compactor when to scan again.
   */
  public long useChanges;

  /** Counts those of the changes that may have freed a part of a block. */
  public long partialFrees;

  public Blocks(Tables tables, Whereabouts whereabouts) {
    this.blocks = tables.blocks();
    this.whereabouts = whereabouts;
    this.incomplete = new UnderReplicatedCache(blocks, this::isComplete);
  }

  public Configuration configuration() {
    return configuration;
  }

  public boolean canMove(FeatureLevel level) {
    return whereabouts.movesBlocks() && Semantics.of(level).movesBlocks();
  }

  /**
   * Changes the members. Where blocks can move, removed members stay in the rows until commands
   * rewrite those, and the table is read only if a new member takes a slot that is still in use.
   */
  public void configure(Configuration members, FeatureLevel level) {
    if (!canMove(level)) {
      if (masks.all().keySet().stream()
          .anyMatch(where -> whereabouts.among(where, members) != where)) {
        keepOnly(members);
      }
    } else {
      Configuration staying =
          Configuration.newBuilder()
              .addAllMembers(
                  members.getMembersList().stream()
                      .filter(
                          member -> Configurations.byId(configuration, member.getId()).isPresent())
                      .toList())
              .build();
      if (masks.all().keySet().stream()
          .anyMatch(
              where -> whereabouts.among(where, members) != whereabouts.among(where, staying))) {
        keepOnly(staying);
      }
    }
    configuration = members;
    recount();
  }

  /** Removes all other holders from every row. */
  private void keepOnly(Configuration members) {
    List<Catalog.Row> page;
    for (long at = 0; !(page = rowsAfter(at, SWEEP_ROWS)).isEmpty(); at = page.getLast().block()) {
      for (Catalog.Row row : page) {
        long left = whereabouts.among(row.where(), members);
        if (left != row.where()) {
          relocate(row.block(), require(row.block()), left);
        }
      }
    }
  }

  /** Recomputes what depends on both {@link #masks} and the members. */
  public void recount() {
    underReplicated =
        masks.all().entrySet().stream()
            .filter(mask -> !isComplete(mask.getKey()))
            .map(Map.Entry::getValue)
            .reduce(BlockUsage.NONE, BlockUsage::plus);
    incomplete.removeComplete();
    census = null;
  }

  private boolean isComplete(long where) {
    return whereabouts.isComplete(whereabouts.among(where, configuration), configuration);
  }

  /** Counts a row that was added to the table. */
  public void judge(long id, Keys.Block block) {
    BlockUsage one = BlockUsage.of(block.length());
    masks.put(block.where(), usage(block.where()).plus(one));
    if (!isComplete(block.where())) {
      underReplicated = underReplicated.plus(one);
      incomplete.add(id, block.where());
    }
    census = null;
  }

  private void uncount(long id, Keys.Block block) {
    BlockUsage one = BlockUsage.of(block.length());
    BlockUsage left = usage(block.where()).minus(one);
    if (left.blocks() == 0) {
      masks.remove(block.where());
    } else {
      masks.put(block.where(), left);
    }
    if (!isComplete(block.where())) {
      underReplicated = underReplicated.minus(one);
      incomplete.remove(id);
    }
    census = null;
  }

  private BlockUsage usage(long where) {
    return Objects.requireNonNullElse(masks.get(where), BlockUsage.NONE);
  }

  private void relocate(long id, Keys.Block block, long where) {
    uncount(id, block);
    put(id, new Keys.Block(block.length(), block.references(), where));
  }

  /** Returns a block's holders among the current members. */
  public long where(Keys.Block block) {
    return whereabouts.among(block.where(), configuration);
  }

  public List<Catalog.Row> rowsAfter(long after, int atMost) {
    return Table.head(blocks.range(Math.min(after, next) + 1, Long.MAX_VALUE), atMost).stream()
        .map(row -> new Catalog.Row(row.getKey(), row.getValue().length(), row.getValue().where()))
        .toList();
  }

  public BlockCensus census() {
    BlockCensus known = census;
    if (known == null) {
      Configuration members = configuration;
      known =
          new BlockCensus(
              masks.all(), underReplicated, where -> whereabouts.holders(where, members));
      census = known;
    }
    return known;
  }

  public long allocate(int count) {
    long first = next;
    next += count;
    copied.allocated(first);
    return first;
  }

  public void raiseFloor(long to) {
    floor = Math.max(floor, Math.min(to, next));
    spent.removeBelow(floor);
  }

  /** Refuses a block that may have been collected, that is somebody else's, or that is lost. */
  public void checkNew(long id, long where) {
    if (id <= 0 || id >= next) {
      throw new Refused(Errno.EINVAL, Reason.NO_SUCH_BLOCK, id);
    }
    if (id < floor) {
      throw new Refused(Errno.ESTALE, Reason.BLOCK_EXPIRED, id);
    }
    if (blocks.get(id) != null || spent.contains(id)) {
      throw new Refused(Errno.EINVAL, Reason.BLOCK_IN_USE, id);
    }
    if (whereabouts.among(where, configuration) == 0) {
      throw new Refused(Errno.ESTALE, Reason.BLOCK_LOST, id);
    }
  }

  public void add(long id, int length, long where) {
    put(id, new Keys.Block(length, 1, whereabouts.among(where, configuration)));
  }

  /** Releases an uploaded block that passed {@link #checkNew}, and rules out its later use. */
  public void discard(NewExtent uploaded) {
    spent.add(uploaded.getBlock());
    released.add(uploaded.getBlock());
  }

  /** Where a block is whose bytes came with a command. */
  public long everywhere() {
    return whereabouts.everywhere(configuration);
  }

  public List<Member> holders(Keys.Block block) {
    return whereabouts.holders(block.where(), configuration);
  }

  /** Adds a row that the table does not have. */
  public void put(long id, Keys.Block block) {
    blocks.put(id, block);
    judge(id, block);
  }

  public void reference(long id) {
    Keys.Block block = require(id);
    blocks.put(id, new Keys.Block(block.length(), block.references() + 1, block.where()));
    useChanges++;
  }

  public void release(long id) {
    Keys.Block block = require(id);
    if (block.references() > 1) {
      blocks.put(id, new Keys.Block(block.length(), block.references() - 1, block.where()));
      notePartlyFreed();
      return;
    }
    blocks.remove(id);
    uncount(id, block);
    released.add(id);
  }

  public Keys.Block require(long id) {
    Keys.Block block = blocks.get(id);
    if (block == null) {
      throw new IllegalStateException("an extent refers to unknown block " + id);
    }
    return block;
  }

  private Member member(long id) {
    return Configurations.byId(configuration, id)
        .orElseThrow(() -> new Refused(Errno.MISMATCH, Reason.MEMBER_REMOVED));
  }

  public void addHolder(long memberId, List<Long> ids) {
    Member member = member(memberId);
    for (long id : ids) {
      Keys.Block block = blocks.get(id);
      if (block != null) {
        relocate(id, block, whereabouts.with(where(block), member));
      }
    }
  }

  /**
   * Replaces a holder, and returns the blocks that changed. Skips those that the source does not
   * hold or that would be under-replicated afterwards, so stale and competing moves lose nothing.
   */
  public List<Long> moveHolder(long sourceId, long targetId, List<Long> ids) {
    Member target = member(targetId);
    if (!Configurations.isActive(target)) {
      throw new Refused(
          Errno.MISMATCH,
          Reason.MEMBER_TAKES_NO_BLOCKS,
          target.getName(),
          Configurations.state(target));
    }
    Configuration others = Configurations.without(configuration, sourceId);
    List<Long> moved = new ArrayList<>();
    for (long id : ids) {
      Keys.Block block = blocks.get(id);
      if (block != null) {
        long rest = whereabouts.among(block.where(), others);
        long after = whereabouts.with(rest, target);
        if (rest != where(block) && isComplete(after)) {
          relocate(id, block, after);
          moved.add(id);
        }
      }
    }
    return moved;
  }

  /**
   * Removes all holders of those blocks whose holders are still {@code checked}, and returns their
   * number. A block that has gained a holder since the check is not lost.
   */
  public int recordLoss(long checked, List<Long> ids) {
    int lost = 0;
    for (long id : ids) {
      Keys.Block block = blocks.get(id);
      if (block != null && checked != 0 && where(block) == checked) {
        relocate(id, block, 0);
        lost++;
      }
    }
    return lost;
  }

  public long underReplicatedCount() {
    return underReplicated.blocks();
  }

  public Catalog.Page underReplicatedPage(long after, int atMost) {
    return incomplete.page(Math.min(after, next), atMost, underReplicated.blocks());
  }

  /** Blocks that nothing refers to any more, since the last call. */
  public List<Long> takeReleased() {
    List<Long> taken = released;
    released = new ArrayList<>();
    return taken;
  }

  public void clear() {
    blocks.clear();
    spent.clear();
    copied.invalidate();
    useChanges++;
    masks.clear();
    incomplete.clear();
    recount();
    released = new ArrayList<>();
  }

  void notePartlyFreed() {
    useChanges++;
    partialFrees++;
  }
}
