package io.sandstore.namespace.internal.snapshot;

import io.sandstore.namespace.internal.effect.Outcomes;
import io.sandstore.namespace.internal.fault.Reason;
import io.sandstore.namespace.internal.fault.Refused;
import io.sandstore.namespace.internal.state.NamespaceState;
import io.sandstore.namespace.internal.state.Tree;
import io.sandstore.namespace.internal.table.Inode;
import io.sandstore.namespace.internal.table.Keys;
import io.sandstore.namespace.internal.table.Weights;
import io.sandstore.wire.CopyTree;
import io.sandstore.wire.Errno;
import io.sandstore.wire.Outcome;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * Copies of directories with all that is below them, as they were at one moment. A copy has no
 * name: it is an orphan, reached by its number, and goes when nobody says any more that it is in
 * use. Its files share their blocks with those that were copied, so that these blocks stay.
 */
final class TreeCopies {

  private final NamespaceState namespace;
  private final Tree tree;

  TreeCopies(NamespaceState namespace) {
    this.namespace = namespace;
    this.tree = namespace.tree;
  }

  /**
   * What is copied; its number among what was found is that among the copies.
   *
   * @param parent number of the directory it was found in first
   */
  private record Found(Inode inode, int parent) {}

  private record Name(int directory, String name, int inode) {}

  /** All that is to be copied: the directory itself, then each behind the one it is in. */
  private static final class Plan {
    final List<Found> found = new ArrayList<>();
    final List<Name> names = new ArrayList<>();
  }

  Outcome copy(CopyTree op) {
    Inode directory = tree.find(op.getLocation(), true, namespace.caller);
    if (!directory.isDirectory()) {
      throw new Refused(Errno.ENOTDIR, Reason.TREE_COPY_OF_FILE);
    }
    if (!namespace.caller.isRoot()) {
      throw new Refused(Errno.EPERM, Reason.ROOT_ONLY_TREE_COPY);
    }
    return Outcomes.attributes(make(plan(directory, op.getBytesMax())));
  }

  /** Looks at all of it before anything changes. */
  private Plan plan(Inode directory, long bytesMax) {
    Plan plan = new Plan();
    Map<Long, Integer> linked = new HashMap<>();
    plan.found.add(new Found(directory, 0));
    long bytes = namespace.copyWeight(directory);
    if (namespace.semantics().limitsEmptyCopies()) {
      requireWithin(bytes, bytesMax);
    }
    for (int number = 0; number < plan.found.size(); number++) {
      Inode at = plan.found.get(number).inode;
      if (!at.isDirectory()) {
        continue;
      }
      for (Map.Entry<Keys.Dentry, Long> entry : tree.entries(at.id()).entrySet()) {
        if (entry.getKey().name().equals(Tree.SNAPSHOTS) && tree.snapshotsOf(at).isPresent()) {
          continue;
        }
        bytes += Weights.dentry(entry.getKey(), entry.getValue());
        @Nullable Integer known = linked.get(entry.getValue());
        if (known == null) {
          Inode inode = tree.inode(entry.getValue());
          bytes += namespace.copyWeight(inode);
          known = plan.found.size();
          plan.found.add(new Found(inode, number));
          if (!inode.isDirectory() && inode.links() > 1) {
            linked.put(inode.id(), known);
          }
        }
        plan.names.add(new Name(number, entry.getKey().name(), known));
        requireWithin(bytes, bytesMax);
      }
    }
    return plan;
  }

  private static void requireWithin(long bytes, long bytesMax) {
    if (bytes > bytesMax) {
      throw new Refused(Errno.E2BIG, Reason.TREE_COPY_TOO_LARGE, bytesMax);
    }
  }

  private Inode make(Plan plan) {
    int[] links = new int[plan.found.size()]; // names elsewhere are not copied
    plan.names.forEach(name -> links[name.inode]++);
    int flags =
        (namespace.semantics().exemptsUnnamedCopies() ? Inode.EXEMPT : 0)
            | (namespace.semantics().protectsUnnamedCopies() ? Inode.READ_ONLY : 0);
    long first = tree.nextInode;
    tree.nextInode += plan.found.size();
    for (int number = 0; number < plan.found.size(); number++) {
      Found found = plan.found.get(number);
      Inode from = found.inode;
      long id = first + number;
      long parent = number == 0 ? Inode.ROOT : first + found.parent;
      tree.inodes.put(
          id,
          from.copied(id, from.isDirectory() ? from.links() : links[number], parent)
              .tagged(flags, 0));
      tree.directories += from.isDirectory() ? 1 : 0;
      if (from.isRegular()) {
        namespace.extents.copyAll(from, id);
      }
      namespace.xattrs.copyAll(from.id(), id);
    }
    for (Name name : plan.names) {
      tree.link(new Keys.Dentry(first + name.directory, name.name), first + name.inode);
    }
    namespace.orphans.put(first, namespace.time.ageMs());
    return tree.inode(first);
  }
}
