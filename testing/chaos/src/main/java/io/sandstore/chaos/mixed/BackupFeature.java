package io.sandstore.chaos.mixed;

import io.sandstore.client.Schedules;
import io.sandstore.client.Snapshots;
import java.nio.file.Path;
import java.time.Duration;

/**
 * Backs up the tree and a snapshot of it incrementally, works, and compares the restored copies
 * with the earlier models.
 */
final class BackupFeature implements Feature {

  private static final String RESTORED = "/restored";
  private static final String SNAPSHOT = "backed-up";

  @Override
  public int period() {
    return 600;
  }

  @Override
  public boolean isReady(World world) {
    return !world.full;
  }

  @Override
  public void run(World world) throws Exception {
    CliClient cli = new CliClient(Actor.ADMIN, world.deployment);
    Path repository = world.deployment.directory.resolve("backups");
    Snapshots snapshots = new Snapshots(world.admin());
    String restoredSnapshot = Snapshots.path(RESTORED, SNAPSHOT);
    world.audit(Tree.ROOT);
    Tree earlier = copyOfModel(world, restoredSnapshot);
    snapshots.create(Tree.ROOT, SNAPSHOT);
    cli.run("backup", "-q", "--keep-snapshot", Tree.ROOT, repository.toString());
    world.work(10);
    Tree expected = copyOfModel(world, RESTORED);
    for (String path : world.model.paths(Tree.ROOT, Entry::directory)) {
      String quota = world.model.get(path).get(Entry.QUOTA);
      expected.update(
          RESTORED + path.substring(Tree.ROOT.length()), entry -> entry.with(Entry.QUOTA, quota));
    }
    Schedules schedules = new Schedules(world.admin());
    // An enclosing feature's schedule must stay, and a restore does not duplicate it.
    boolean ownSchedule = schedules.covering(Tree.ROOT).isEmpty();
    if (ownSchedule) {
      schedules.set(Tree.ROOT, Duration.ofDays(1), Duration.ofDays(1));
    }
    // A kept snapshot would hold the space that other features expect to free.
    cli.run("backup", "-q", "--release-snapshot", Tree.ROOT, repository.toString());
    snapshots.delete(Tree.ROOT, SNAPSHOT);
    if (ownSchedule) {
      schedules.purge(world.admin().openDirectory(Tree.ROOT));
    }
    world.work(10);
    cli.run("backup", "--prune", "--keep-last", "1", repository.toString());
    world.journal.log("restore the backup");
    cli.run("restore", "-q", "-p", repository.toString(), RESTORED);
    int restored = schedules.covering(RESTORED).size();
    world.journal.check(restored == (ownSchedule ? 1 : 0), "restored " + restored + " schedules");
    schedules.purge(world.admin().openDirectory(RESTORED));
    world.requireEqual(expected, world.observe(RESTORED), RESTORED);
    world.requireEqual(earlier, world.observe(restoredSnapshot), restoredSnapshot);
    // The snapshots of enclosing features were restored too.
    for (String path : expected.paths(RESTORED, Entry::directory)) {
      for (Snapshots.Details snapshot : snapshots.listWithoutSizes(path)) {
        snapshots.delete(path, snapshot.name());
      }
    }
    world.clients.admin.removeTree(RESTORED);
  }

  /** A restore to another path leaves out the eviction marks. */
  private static Tree copyOfModel(World world, String top) {
    Tree copy = new Tree();
    copy.duplicate(world.model, Tree.ROOT, top);
    for (String path :
        copy.paths(top, entry -> CachesFeature.isEvictable(entry.get(Entry.CACHE)))) {
      copy.update(path, entry -> entry.with(Entry.CACHE, Entry.NONE));
    }
    return copy;
  }
}
