package io.sandstore.chaos.mixed;

import io.sandstore.client.TreeDiff;
import io.sandstore.client.Workspaces;
import io.sandstore.wire.Errno;
import java.nio.file.Path;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;

/**
 * A restore or promotion, which makes a directory equal to a copy of it.
 *
 * @param wanted the model of the copy, at the directory's path
 * @param copy the path of the copy in the cluster
 * @param exact true if owners, and in a restore all cache marks, are taken from the copy
 */
record Replacement(World world, String directory, Tree wanted, String copy, boolean exact) {

  /** Makes the call, and checks that an earlier diff has shown everything that it changed. */
  boolean run(Change change, Actor actor, Action call) throws Exception {
    if (isPromotion()) {
      world.audit(directory);
    }
    Tree before = world.model;
    Set<String> shown = new TreeSet<>();
    for (TreeDiff.Entry entry : new Workspaces(world.admin()).diff(directory, copy)) {
      shown.add(Path.of(directory, entry.path()).normalize().toString());
    }
    // The cluster refuses to drop a quota or a grant with its directory.
    change.mayFailIf(before.hasControlsBelow(directory), Errno.EPERM);
    if (!change
        .requires(before.may(actor, directory, Tree.READ))
        .deniableIf(true)
        .run(call, tree -> apply(before, tree, actor))) {
      return false;
    }
    if (world.model.get(directory).inode() < 0) {
      world.audit(Tree.ROOT);
    }
    Tree after = world.model;
    Set<String> paths = new TreeSet<>(before.paths(directory));
    paths.addAll(after.paths(directory));
    for (String path : paths) {
      if (isPromotion() && after.has(path)) {
        checkMark(before, path, after.get(path));
      }
      boolean same =
          before.has(path)
              && after.has(path)
              && looksSame(before.get(path), after.get(path), actor);
      world.journal.check(
          !after.has(path)
              || !wanted.has(path)
              || keepsTop(before, path, actor)
              || (after.get(path).mode() & ~wanted.get(path).mode()) == 0,
          path + " has a wider mode than in " + copy);
      world.journal.check(
          same || shown.contains(path), path + " changed, but the diff showed only " + shown);
      world.journal.check(
          same || !before.has(path) || !after.has(path) || before.grantsWrite(actor, path),
          actor + " changed " + path + " despite a read-only grant");
    }
    return true;
  }

  /** Ignores what the admin's diff need not show. */
  private boolean looksSame(Entry before, Entry after, Actor actor) {
    Entry compared = withoutOwner(before).withAny(Entry.MTIME).with(Entry.CONTROLS, _ -> Entry.ANY);
    boolean narrowed = actor != Actor.ADMIN && (after.mode() & ~before.mode()) == 0;
    return (narrowed ? compared.withAny(Entry.MODE) : compared).differences(after).isEmpty();
  }

  /** Only an admin or its owner changes the attributes of the top directory. */
  private boolean keepsTop(Tree before, String path, Actor actor) {
    return path.equals(directory)
        && actor != Actor.ADMIN
        && before.has(path)
        && !before.get(path).get(Entry.UID).equals(String.valueOf(actor.uid));
  }

  private Entry withoutOwner(Entry entry) {
    return exact ? entry : entry.withAny(Entry.UID, Entry.GID);
  }

  private void apply(Tree before, Tree tree, Actor actor) {
    tree.remove(copy);
    tree.remove(directory);
    for (String path : wanted.paths(directory)) {
      Tree from = keepsTop(before, path, actor) ? before : wanted;
      Entry entry = withoutOwner(from.get(path)).withInode(tree.newInode());
      if (actor != Actor.ADMIN) {
        // A user's copy loses permissions if it cannot keep its group.
        entry = entry.withAny(Entry.MODE);
      }
      if (keepsTop(before, path, actor) && before.get(path).get(Entry.UID).equals(Entry.ANY)) {
        entry = entry.withAny(Entry.NOTE); // The actor may be the owner after all.
      }
      tree.put(
          path,
          entry.directory() ? withControls(before, path, withMark(before, path, entry)) : entry);
    }
  }

  private boolean isPromotion() {
    return !copy.contains("/.snapshots/");
  }

  /** A promotion lands only pins. {@link #checkMark} covers the marks that it leaves open here. */
  private Entry withMark(Tree before, String path, Entry entry) {
    if (!exact) {
      return entry.withAny(Entry.CACHE);
    }
    if (!isPromotion() || path.equals(directory) || entry.get(Entry.CACHE).equals("pin")) {
      return entry;
    }
    boolean hasCaches =
        !before
            .paths(directory, each -> CachesFeature.isEvictable(each.get(Entry.CACHE)))
            .isEmpty();
    return entry.with(Entry.CACHE, hasCaches ? Entry.ANY : Entry.NONE);
  }

  /**
   * After a promotion, a directory is a cache exactly if its inode was one, unless it got a pin.
   */
  private void checkMark(Tree before, String path, Entry now) {
    String earlier =
        before.paths(directory, each -> each.inode() == now.inode()).stream()
            .map(name -> before.get(name).get(Entry.CACHE))
            .filter(CachesFeature::isEvictable)
            .findFirst()
            .orElse(Entry.NONE);
    String mark = now.get(Entry.CACHE);
    world.journal.check(
        mark.equals(earlier) || mark.equals("pin"),
        "a promotion changed the cache mark of %s from %s to %s".formatted(path, earlier, mark));
  }

  /** A directory keeps its current quota and grants, also when a restore moves it back. */
  private Entry withControls(Tree before, String path, Entry entry) {
    long inode = wanted.get(path).inode();
    List<String> current = before.paths(directory, other -> other.inode() == inode);
    boolean known =
        !current.isEmpty()
            && (current.contains(path) || (!before.has(path) && !wanted.has(current.getFirst())));
    return entry.with(
        Entry.CONTROLS, name -> known ? before.get(current.getFirst()).get(name) : Entry.ANY);
  }
}
