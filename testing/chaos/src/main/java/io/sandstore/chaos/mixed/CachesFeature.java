package io.sandstore.chaos.mixed;

import java.time.Duration;
import java.util.List;

/** Marks directories as caches, or pins them. Their files stay until space runs out. */
final class CachesFeature implements Feature {

  static boolean isEvictable(String mark) {
    return mark.startsWith("ttl=");
  }

  /** Returns true if the nearest mark allows the eviction of a path. */
  static boolean mayEvict(Tree model, String path) {
    return isEvictable(model.nearest(path, Entry.CACHE)) && model.links(path).size() == 1;
  }

  @Override
  public int period() {
    return 20;
  }

  @Override
  public boolean isReady(World world) {
    return !world.full
        && System.nanoTime() - world.pruningEndNanos > 0
        && !world.directories().isEmpty();
  }

  @Override
  public void run(World world) throws Exception {
    String path = world.pick(world.directories());
    String mark = world.pick(List.of("ttl=100000000", "ttl=200000000", "pin"));
    new FileOperations(world)
        .update(
            Client.Xattrs.class,
            "mark " + mark,
            path,
            actor -> world.model.owns(actor, path),
            client -> client.setXattr(path, Entry.CACHE, mark),
            entry -> entry.with(Entry.CACHE, mark));
  }

  /** Removes the marks that allow eviction, and checks that only what they covered is gone. */
  static void endEviction(World world) throws Exception {
    Tree marked = world.model;
    world.model = marked.copy();
    for (String path : marked.paths(Tree.ROOT, entry -> isEvictable(entry.get(Entry.CACHE)))) {
      world.journal.log("unmark " + path);
      world.admin().xattrs(path).remove(Entry.CACHE);
      world.model.update(path, entry -> entry.with(Entry.CACHE, Entry.NONE));
    }
    world.auditDeletions(path -> mayEvict(marked, path));
    if (!world.model.paths(Tree.ROOT).equals(marked.paths(Tree.ROOT))) {
      world.pruningEndNanos = System.nanoTime() + Duration.ofSeconds(30).toNanos();
    }
  }
}
