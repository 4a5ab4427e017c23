package io.sandstore.chaos.mixed;

import io.sandstore.client.Schedules;
import java.nio.file.Path;
import java.time.Duration;

/** Backs up the tree incrementally, works, and compares a restored copy with the earlier model. */
final class BackupFeature implements Feature {

  private static final String RESTORED = "/restored";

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
    cli.run("backup", "-q", "--keep-snapshot", Tree.ROOT, repository.toString());
    world.work(10);
    Tree expected = new Tree();
    expected.duplicate(world.model, Tree.ROOT, RESTORED);
    for (String path : world.model.paths(Tree.ROOT, Entry::directory)) {
      String quota = world.model.get(path).get(Entry.QUOTA);
      expected.update(
          RESTORED + path.substring(Tree.ROOT.length()), entry -> entry.with(Entry.QUOTA, quota));
    }
    for (String path :
        expected.paths(RESTORED, entry -> CachesFeature.isEvictable(entry.get(Entry.CACHE)))) {
      expected.update(path, entry -> entry.with(Entry.CACHE, Entry.NONE));
    }
    Schedules schedules = new Schedules(world.admin());
    // An enclosing feature's schedule must stay, and a restore does not duplicate it.
    boolean ownSchedule = schedules.covering(Tree.ROOT).isEmpty();
    if (ownSchedule) {
      schedules.set(Tree.ROOT, Duration.ofDays(1), Duration.ofDays(1));
    }
    // A kept snapshot would hold the space that other features expect to free.
    cli.run("backup", "-q", "--release-snapshot", Tree.ROOT, repository.toString());
    if (ownSchedule) {
      schedules.purge(world.admin().openDirectory(Tree.ROOT));
    }
    world.work(10);
    cli.run("backup", "--prune", "--keep-last", "1", repository.toString());
    world.journal.log("restore the backup");
    cli.run("restore", "-q", repository.toString(), RESTORED);
    int restored = schedules.covering(RESTORED).size();
    world.journal.check(restored == (ownSchedule ? 1 : 0), "restored " + restored + " schedules");
    schedules.purge(world.admin().openDirectory(RESTORED));
    world.requireEqual(expected, world.observe(RESTORED), RESTORED);
    world.clients.admin.removeTree(RESTORED);
  }
}
