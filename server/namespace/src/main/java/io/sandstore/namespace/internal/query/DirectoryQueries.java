package io.sandstore.namespace.internal.query;

import io.sandstore.namespace.internal.effect.Arrivals;
import io.sandstore.namespace.internal.fault.Reason;
import io.sandstore.namespace.internal.fault.Refused;
import io.sandstore.namespace.internal.state.Access;
import io.sandstore.namespace.internal.state.NamespaceState;
import io.sandstore.namespace.internal.state.Tree;
import io.sandstore.namespace.internal.table.Inode;
import io.sandstore.namespace.internal.table.Keys;
import io.sandstore.namespace.internal.table.Limits;
import io.sandstore.tree.internal.TreeListings;
import io.sandstore.wire.Answer;
import io.sandstore.wire.Attributes;
import io.sandstore.wire.DirectoryEntry;
import io.sandstore.wire.Errno;
import io.sandstore.wire.ReadDirectory;
import io.sandstore.wire.ReadTree;
import io.sandstore.wire.Xattr;
import java.util.ArrayDeque;
import java.util.List;
import java.util.Map;
import java.util.function.BiConsumer;

/** Answers one query for a page of a directory or of a tree. Not thread-safe. */
final class DirectoryQueries {
  private static final int ENTRIES_MAX = 1000;

  /** The most extended attributes that a lookup or listing can request. */
  private static final int XATTRS_MAX = 5;

  /** A page ends once its entries exceed this size. */
  private static final long PAGE_BYTES = 1 << 20;

  /** The most extents per entry with {@code contents}, and with {@code layout_bytes}. */
  private static final int CONTENT_EXTENTS_MAX = 100;

  private static final int LAYOUT_EXTENTS_MAX = 8;

  private final NamespaceState namespace;
  private final Access caller;
  private long bytes;

  DirectoryQueries(NamespaceState namespace, Access caller) {
    this.namespace = namespace;
    this.caller = caller;
  }

  static List<String> wanted(List<String> names) {
    if (names.size() > XATTRS_MAX) {
      throw new Refused(Errno.EINVAL, Reason.TOO_MANY_XATTRS, XATTRS_MAX);
    }
    return names;
  }

  Answer answer(ReadDirectory op) {
    return list(op, (_, _) -> {});
  }

  Answer answer(ReadTree op) {
    Limits.checkCount("listings", op.getPendingCount(), 1, TreeListings.PENDING_MAX);
    Limits.checkCount("entries", op.getLimit(), 1, TreeListings.PAGE_MAX);
    Answer.Builder page = Answer.newBuilder();
    ArrayDeque<ReadTree.Listing> pending = new ArrayDeque<>(op.getPendingList());
    int count = 0;
    while (!pending.isEmpty() && count < op.getLimit() && bytes <= PAGE_BYTES) {
      ReadTree.Listing next = pending.pop();
      Answer listing;
      try {
        listing = list(TreeListings.single(op, next), (entry, inode) -> addData(entry, inode, op));
      } catch (Refused refused) {
        listing = Answer.newBuilder().setFault(refused.fault()).build();
      }
      page.addListings(listing);
      count += 1 + listing.getEntriesCount();
      TreeListings.successors(next, listing).reversed().forEach(pending::push);
    }
    return page.build();
  }

  private Answer list(ReadDirectory op, BiConsumer<DirectoryEntry.Builder, Inode> details) {
    Tree tree = namespace.tree;
    Tree.Place place = tree.look(op.getLocation(), true, caller);
    Inode directory = place.require();
    if (!directory.isDirectory()) {
      throw new Refused(Errno.ENOTDIR, Reason.NOT_DIRECTORY);
    }
    caller.require(directory, Access.READ, place.name());
    boolean searchable = caller.may(directory, Access.EXECUTE);
    if (op.getContents() && !caller.isRoot()) {
      throw new Refused(Errno.EPERM, Reason.ROOT_ONLY_CONTENTS);
    }
    int limit = op.getLimit() <= 0 ? ENTRIES_MAX : Math.min(op.getLimit(), ENTRIES_MAX);
    Answer.Builder answer = Answer.newBuilder().setAttributes(directory.attributes());
    boolean arrivals = searchable && op.getXattrsList().contains(Arrivals.XATTR);
    long pathMs = arrivals ? Arrivals.along(tree, op.getLocation(), true) : 0;
    Keys.Dentry after = new Keys.Dentry(directory.id(), op.getAfter());
    for (Map.Entry<Keys.Dentry, Long> name : tree.entriesAfter(after).entrySet()) {
      Inode inode = tree.inode(name.getValue());
      if (inode.isHiddenIn(directory)) {
        continue;
      }
      if (answer.getEntriesCount() == limit || bytes > PAGE_BYTES) {
        return answer.setMore(true).build();
      }
      DirectoryEntry.Builder entry =
          DirectoryEntry.newBuilder()
              .setName(name.getKey().name())
              .setAttributes(searchable ? inode.attributes() : numberAndType(inode.attributes()))
              .setUnchanged(searchable && isUnchanged(inode, op));
      if (op.getContents()) {
        addContents(entry, inode);
      } else if (searchable) {
        if (op.getXattrsCount() > 0) {
          entry.addAllXattrs(namespace.xattrs.among(inode, wanted(op.getXattrsList()), caller));
        }
        if (arrivals) {
          entry.addXattrs(Arrivals.xattr(inode, pathMs));
        }
        details.accept(entry, inode);
      }
      DirectoryEntry built = entry.build();
      bytes += built.getSerializedSize();
      answer.addEntries(built);
    }
    return answer.build();
  }

  private boolean isUnchanged(Inode inode, ReadDirectory op) {
    long other = op.getSince() == 0 ? 0 : namespace.history.inSnapshot(op.getSince(), inode.id());
    return other != 0 && namespace.history.areSame(other, inode.id());
  }

  private void addData(DirectoryEntry.Builder entry, Inode inode, ReadTree op) {
    entry.setTarget(inode.target());
    if (inode.isRegular() && op.getLayoutBytes() != 0) {
      if (inode.size() <= op.getLayoutBytes() && caller.may(inode, Access.READ)) {
        addExtents(entry, inode, LAYOUT_EXTENTS_MAX);
      } else {
        entry.setMoreExtents(true);
      }
    }
  }

  private void addContents(DirectoryEntry.Builder entry, Inode inode) {
    entry.setTarget(inode.target());
    namespace
        .xattrs
        .of(inode.id())
        .forEach(
            (key, value) ->
                entry.addXattrs(Xattr.newBuilder().setName(key.name()).setValue(value)));
    if (inode.isRegular()) {
      addExtents(entry, inode, CONTENT_EXTENTS_MAX);
    }
  }

  private void addExtents(DirectoryEntry.Builder entry, Inode file, int limit) {
    Answer layout = Layouts.of(namespace, file, 0, file.size(), limit);
    entry.addAllExtents(layout.getExtentsList()).setMoreExtents(layout.getMore());
  }

  /** Returns what readdir(3) reveals. The rest needs permission to search the directory. */
  private static Attributes numberAndType(Attributes attributes) {
    return Attributes.newBuilder()
        .setInode(attributes.getInode())
        .setType(attributes.getType())
        .build();
  }
}
