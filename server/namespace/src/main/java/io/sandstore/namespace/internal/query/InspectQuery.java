package io.sandstore.namespace.internal.query;

import io.sandstore.namespace.internal.state.Moments;
import io.sandstore.namespace.internal.state.NamespaceState;
import io.sandstore.namespace.internal.state.SavedExtents;
import io.sandstore.namespace.internal.table.Cover;
import io.sandstore.namespace.internal.table.Inode;
import io.sandstore.namespace.internal.table.Keys;
import io.sandstore.namespace.internal.table.Limits;
import io.sandstore.namespace.internal.table.Moment;
import io.sandstore.namespace.internal.table.Table;
import io.sandstore.wire.Answer;
import io.sandstore.wire.Extent;
import io.sandstore.wire.Inspect;
import io.sandstore.wire.Inspected;
import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;

/** Reads pages of the tables for {@code fsck}. Unlike other queries, it expects dangling rows. */
final class InspectQuery {
  private static final int EXTENTS_PAGE = 1024;
  private static final int BLOCKS_MAX = 1024;
  private static final int PARENTS_MAX = 256;
  private static final int NAMES_PAGE = 2048;
  private static final int WANTED_MAX = 4096;

  /** Above every inode number, and far from an overflow. */
  private static final long ID_MAX = 1L << 62;

  private final NamespaceState state;
  private final Inspected.Builder page = Inspected.newBuilder();

  private InspectQuery(NamespaceState state) {
    this.state = state;
  }

  static Answer answer(NamespaceState state, Inspect op) {
    InspectQuery query = new InspectQuery(state);
    switch (op.getOpCase()) {
      case EXTENTS -> query.extents(op.getExtents());
      case BLOCKS -> query.blocks(op.getBlocks().getIdsList());
      case PARENTS -> query.parents(op.getParents().getIdsList());
      case NAMES -> query.names(op.getNames());
      case VERSIONS -> query.versions(op.getVersions().getIdsList());
      case OP_NOT_SET -> query.summary();
    }
    return Answer.newBuilder().setInspected(query.page).build();
  }

  private void summary() {
    state.blocks.configuration().getMembersList().forEach(one -> page.addMembers(one.getName()));
    page.setTotalExtents(state.extents.runs.size());
  }

  private void extents(Inspect.Extents op) {
    Keys.Offset from =
        new Keys.Offset(
            Math.clamp(op.getInode(), 0, ID_MAX),
            Math.clamp(op.getOffset(), 0, Limits.FILE_BYTES_MAX));
    SavedExtents.Page found =
        from.inode() < Moments.FIRST_INODE
            ? liveExtents(from)
            : state.history.savedExtents().scan(from, EXTENTS_PAGE);
    for (Map.Entry<Keys.Offset, Keys.Run> extent : found.extents()) {
      Keys.Run run = extent.getValue();
      Keys.Block block = state.blocks.blocks.get(run.block());
      if (block != null) { // The metadata scan reports the others.
        page.addInodes(extent.getKey().inode());
        add(run.block(), block)
            .setOffset(extent.getKey().offset())
            .setLength(run.length())
            .setBlockOffset(run.blockOffset());
      }
    }
    Keys.Offset next = found.next();
    if (next != null) {
      page.getNextBuilder().getExtentsBuilder().setInode(next.inode()).setOffset(next.offset());
    }
  }

  private SavedExtents.Page liveExtents(Keys.Offset from) {
    Keys.Offset end = new Keys.Offset(Moments.FIRST_INODE, 0);
    var rows = Table.head(state.extents.runs.range(from, end), EXTENTS_PAGE + 1);
    Keys.Offset next = rows.size() > EXTENTS_PAGE ? rows.removeLast().getKey() : end;
    return new SavedExtents.Page(rows, next);
  }

  private void blocks(List<Long> ids) {
    Limits.checkCount("blocks", ids.size(), 0, BLOCKS_MAX);
    for (long id : ids) {
      Keys.Block block = state.blocks.blocks.get(id);
      if (block != null) {
        add(id, block);
      }
    }
  }

  private Extent.Builder add(long id, Keys.Block block) {
    Extent.Builder extent = page.addExtentsBuilder().setBlock(id).setBlockLength(block.length());
    state.blocks.holders(block).forEach(member -> extent.addHolders(member.getName()));
    return extent;
  }

  private void parents(List<Long> ids) {
    Limits.checkCount("inodes", ids.size(), 0, PARENTS_MAX);
    for (long id : ids) {
      Inode inode = state.tree.inodes.get(id);
      if (inode != null && id != Inode.ROOT && hasName(inode)) {
        for (long directory : state.linked.directories(inode)) {
          page.addLinksBuilder().setInode(id).setDirectory(directory);
        }
      }
    }
  }

  private boolean hasName(Inode inode) {
    Moment moment = state.history.moments.of(inode.id());
    boolean hiddenSnapshot = moment != null && moment.parent() == 0;
    return inode.links() > 0 && !hiddenSnapshot && state.orphans.get(inode.id()) == null;
  }

  private void versions(List<Long> ids) {
    Limits.checkCount("inodes", ids.size(), 0, PARENTS_MAX);
    Moments moments = state.history.moments;
    for (long id : ids) {
      Moment own = moments.of(id);
      long original = state.history.original(id);
      Cover cover = state.history.cover(original);
      cover.spans().stream()
          .filter(span -> span.series() > 0)
          .flatMap(span -> moments.takenOf(span.series()))
          .filter(
              moment -> moment.parent() != 0 && cover.contains(moment.series(), moment.number()))
          .filter(moment -> own == null || moment.number() < own.number())
          .max(Comparator.comparingLong(Moment::number))
          .ifPresent(moment -> page.addInodes(moment.base() + original));
    }
  }

  private void names(Inspect.Names op) {
    Limits.checkCount("inodes", op.getInodesCount(), 0, WANTED_MAX);
    Set<Long> wanted = new HashSet<>(op.getInodesList());
    long directory = Math.clamp(op.getDirectory(), 0, ID_MAX);
    var entries =
        Table.head(state.tree.entriesAfter(new Keys.Dentry(directory, op.getAfter())), NAMES_PAGE);
    for (Map.Entry<Keys.Dentry, Long> entry : entries) {
      if (wanted.remove(entry.getValue())) {
        page.addLinksBuilder()
            .setInode(entry.getValue())
            .setDirectory(directory)
            .setName(entry.getKey().name());
      }
    }
    if (entries.size() == NAMES_PAGE && !wanted.isEmpty()) {
      page.getNextBuilder()
          .getNamesBuilder()
          .setDirectory(directory)
          .setAfter(entries.getLast().getKey().name())
          .addAllInodes(op.getInodesList().stream().filter(wanted::contains).toList());
    }
  }
}
