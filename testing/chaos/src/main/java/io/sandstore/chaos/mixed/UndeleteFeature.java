package io.sandstore.chaos.mixed;

import com.google.protobuf.ByteString;
import io.sandstore.client.Schedules;
import java.time.Duration;
import java.util.List;

/** Works under a snapshot schedule, and then undeletes a file as it was at the start. */
final class UndeleteFeature implements Feature {

  private static final String RESTORED = "/undeleted";

  @Override
  public int period() {
    return 300;
  }

  @Override
  public boolean isReady(World world) {
    return !world.full && !world.model.files(Tree.ROOT).isEmpty();
  }

  @Override
  public void run(World world) throws Exception {
    Schedules schedules = new Schedules(world.admin());
    world.audit(Tree.ROOT);
    Tree saved = world.model;
    List<String> files = saved.files(Tree.ROOT);
    String file = files.get(world.random.nextInt(files.size()));
    world.journal.log("schedule snapshots");
    schedules.set(Tree.ROOT, Duration.ofSeconds(10), Duration.ofHours(1));
    String time = schedules.covering(Tree.ROOT).getFirst().lastRun().toString();
    undeleteInPlace(world, file, time);
    world.work(40);

    world.journal.log("undelete " + file);
    new CliClient(Actor.ADMIN, world.deployment)
        .run("undelete", file, "--at", time, "--to", RESTORED);
    ByteString restored = ByteString.copyFrom(world.admin().readAll(RESTORED));
    world.journal.check(
        restored.equals(saved.get(file).contents()), "undelete changed the contents of " + file);
    world.admin().unlink(RESTORED);
    schedules.purge(world.admin().openDirectory(Tree.ROOT));
  }

  /** Leaves the model as it is. Skips hard links, and quotas, which may be exceeded already. */
  private static void undeleteInPlace(World world, String file, String time) throws Exception {
    Tree model = world.model;
    List<String> limited =
        model.paths(Tree.ROOT, each -> each.attributes().containsKey(Entry.QUOTA));
    if (model.links(file).size() > 1
        || limited.stream().anyMatch(top -> Tree.contains(top, file))) {
      return;
    }
    world.journal.log("delete and undelete " + file);
    world.admin().unlink(file);
    new CliClient(Actor.ADMIN, world.deployment).run("undelete", file, "--at", time);
    world.audit(Tree.ROOT);
  }
}
