package io.sandstore.namespace.internal.query;

import com.google.protobuf.ByteString;
import io.sandstore.namespace.internal.auth.Callers;
import io.sandstore.namespace.internal.effect.BoundedWalk;
import io.sandstore.namespace.internal.effect.CopyRules;
import io.sandstore.namespace.internal.snapshot.PromotedOwners;
import io.sandstore.namespace.internal.state.Access;
import io.sandstore.namespace.internal.state.LinkedFiles;
import io.sandstore.namespace.internal.state.NamespaceState;
import io.sandstore.namespace.internal.table.Inode;
import io.sandstore.wire.TreeRecord;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Names the attributes in which the files of two trees differ. If the newer tree is a clone of the
 * older one, it compares each file with what the {@link CopyRules} of a promotion would make of it.
 * An instance serves one query.
 */
final class AttributeDiff {
  /** Further names of one file are summarized as {@code xattr:*}. */
  private static final int XATTRS_MAX = 8;

  private final NamespaceState state;
  private final Access caller;
  private final Inode oldTop;
  private final Inode newTop;

  /** Both trees are one directory or its snapshots. */
  private final boolean history;

  /** The rules of a promotion by an admin and by the caller. Empty if there can be none. */
  private final List<CopyRules> promotions = new ArrayList<>();

  /** For each of those, from feature level 12. */
  private final Map<CopyRules, PromotedOwners> owners = new HashMap<>();

  private final Map<LinkedFiles.In, Integer> namesBelow = new HashMap<>();
  private int work;

  AttributeDiff(NamespaceState state, Access caller, Inode oldTop, Inode newTop) {
    this.state = state;
    this.caller = caller;
    this.oldTop = oldTop;
    this.newTop = newTop;
    this.history = original(oldTop) == original(newTop);
    TreeRecord clone = state.copies.get(original(newTop));
    if (clone != null && clone.getSource() == original(oldTop)) {
      promotions.add(CopyRules.ofPromotion(state.semantics(), Callers.ROOT, clone));
      if (!caller.isRoot() && (caller.owns(oldTop) || caller.may(oldTop, Access.WRITE))) {
        promotions.add(CopyRules.ofPromotion(state.semantics(), caller, clone));
      }
      promotions.forEach(rules -> owners.put(rules, new PromotedOwners(state, clone, rules)));
    }
  }

  private long original(Inode top) {
    TreeRecord snapshot = top.has(Inode.READ_ONLY) ? state.copies.get(top.id()) : null;
    if (snapshot == null) {
      return top.id();
    }
    return snapshot.getInodes() == 0 ? snapshot.getSource() : state.history.original(top.id());
  }

  /** Returns the number of directories that were searched for hard links. */
  int work() {
    return work;
  }

  /** Compares the top directories, if a restore would change them. */
  Set<String> ofTops() {
    Set<String> found = new TreeSet<>();
    if (history) {
      CopyRules rules = CopyRules.PRESERVE.forTop();
      addPermissions(found, oldTop, newTop);
      addXattrs(found, rules.xattrs(state.xattrs, oldTop), rules.xattrs(state.xattrs, newTop));
    }
    return found;
  }

  /** Returns the extended attributes that come with a new file. */
  Set<String> ofAdded(Inode now) {
    Set<String> found = new TreeSet<>();
    CopyRules rules = promotions.isEmpty() ? CopyRules.PRESERVE : promotions.getFirst();
    addXattrs(found, Map.of(), rules.xattrs(state.xattrs, now));
    return found;
  }

  /**
   * Compares two files that have the same path.
   *
   * @param directory holds the older one
   * @param sameBlocks whether they have the same shape and extents
   */
  Set<String> of(Inode directory, Inode before, BoundedWalk.Entry entry, boolean sameBlocks) {
    Inode now = entry.inode();
    Set<String> found = new TreeSet<>();
    if (promotions.isEmpty()) {
      addPermissions(found, before, history ? now : before.withMode(now.mode()));
      addXattrs(found, xattrs(before), xattrs(now));
    }
    for (CopyRules rules : promotions) {
      if (before.isDirectory() && now.isDirectory()) {
        addUpdate(found, rules, before, now);
        if (rules.owner() == CopyRules.Owner.DESTINATION) {
          addPermissions(found, before, promoted(rules, directory, before, entry));
        }
      } else {
        addReplacement(
            found, rules, promoted(rules, directory, before, entry), before, now, sameBlocks);
      }
    }
    if (!mayRead(before) || !mayRead(now)) {
      found.removeIf(name -> name.startsWith("xattr:")); // They would confirm a guessed value.
    }
    return found;
  }

  private Inode promoted(CopyRules rules, Inode directory, Inode before, BoundedWalk.Entry entry) {
    Inode copy = rules.owned(entry.inode(), directory, before, 0);
    PromotedOwners tracked = owners.get(rules);
    return tracked == null ? copy : tracked.owned(entry, directory, before, copy);
  }

  private void addUpdate(Set<String> found, CopyRules rules, Inode before, Inode now) {
    Map<String, ByteString> old = xattrs(before);
    Map<String, ByteString> result = new HashMap<>(old);
    result.entrySet().removeIf(each -> rules.copies(each.getKey(), each.getValue()));
    result.putAll(rules.xattrs(state.xattrs, now));
    addPermissions(found, before, rules.updated(now, before, 0));
    addXattrs(found, old, result);
  }

  private void addReplacement(
      Set<String> found,
      CopyRules rules,
      Inode promoted,
      Inode before,
      Inode now,
      boolean sameBlocks) {
    int later =
        now.mtimeMs() == before.mtimeMs()
            ? Integer.compare(now.mtimeNs(), before.mtimeNs())
            : Long.compare(now.mtimeMs(), before.mtimeMs());
    boolean relinked = namesBelow(oldTop, before) != namesBelow(newTop, now);
    if (sameBlocks
        && later == 0
        && !relinked
        && rules.haveSameAttributes(state.xattrs, now, before)) {
      return;
    }
    addPermissions(found, before, promoted);
    addXattrs(found, xattrs(before), rules.xattrs(state.xattrs, now));
    if (later < 0 || (later > 0 && sameBlocks)) { // Any write moves the time forward.
      found.add("mtime");
    }
    if (relinked || (!before.isDirectory() && before.links() > 1)) {
      found.add("links");
    }
  }

  private int namesBelow(Inode top, Inode file) {
    if (file.isDirectory() || file.links() == 1) {
      return 1;
    }
    return namesBelow.computeIfAbsent(
        new LinkedFiles.In(file.id(), top.id()), _ -> countNames(top, file));
  }

  private int countNames(Inode top, Inode file) {
    int names = 0;
    for (Map.Entry<LinkedFiles.In, Integer> each : state.linked.of(file.id()).entrySet()) {
      work++;
      names +=
          isWithin(top, state.tree.inodes.get(each.getKey().directory())) ? each.getValue() : 0;
    }
    return names == 0 ? file.links() : names; // The oldest releases did not record the directories.
  }

  private boolean isWithin(Inode top, @Nullable Inode directory) {
    return directory != null && state.tree.isAbove(top, directory);
  }

  private boolean mayRead(Inode inode) {
    return !inode.isRegular() || caller.owns(inode) || caller.may(inode, Access.READ);
  }

  private Map<String, ByteString> xattrs(Inode inode) {
    return CopyRules.PRESERVE.xattrs(state.xattrs, inode);
  }

  private static void addPermissions(Set<String> found, Inode before, Inode now) {
    if (before.mode() != now.mode()) {
      found.add("mode");
    }
    if (before.uid() != now.uid()) {
      found.add("owner");
    }
    if (before.gid() != now.gid()) {
      found.add("group");
    }
  }

  private void addXattrs(
      Set<String> found, Map<String, ByteString> before, Map<String, ByteString> now) {
    if (before.equals(now)) {
      return;
    }
    List<String> names =
        Stream.concat(before.keySet().stream(), now.keySet().stream())
            .filter(name -> !CopyRules.DERIVED.contains(name))
            .filter(name -> !Objects.equals(before.get(name), now.get(name)))
            .filter(name -> !isHidden(name) || !promotions.isEmpty())
            .map(name -> isHidden(name) ? "*" : name)
            .distinct()
            .sorted()
            .toList();
    names.stream().limit(XATTRS_MAX).forEach(name -> found.add("xattr:" + name));
    if (names.size() > XATTRS_MAX) {
      found.add("xattr:*");
    }
  }

  private boolean isHidden(String name) {
    return !caller.isRoot() && name.startsWith(Access.TRUSTED);
  }
}
