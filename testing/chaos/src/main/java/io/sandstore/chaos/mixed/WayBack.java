package io.sandstore.chaos.mixed;

import io.sandstore.client.Snapshots;
import io.sandstore.client.TreeRemoval;
import io.sandstore.client.Undo;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Takes the way back that a command has printed or returned, as the admin.
 *
 * @param top the directory that the command has replaced or removed
 * @param earlier the audited model from before the command
 */
record WayBack(World world, String top, Tree earlier) {
  private static final Pattern SNAPSHOT = Pattern.compile("before-restore-[\\w.:-]+");
  private static final Pattern UNDELETE = Pattern.compile("(?<=sandstore )undelete .*");

  void afterRestore(String response) throws Exception {
    String name = find(SNAPSHOT, response);
    JavaClient admin = world.clients.admin;
    if (new Replacement(world, top, earlier, Snapshots.path(top, name), true)
        .run(
            world.change(admin, "undo the restore", top),
            Actor.ADMIN,
            () -> admin.restore(top, name))) {
      world.journal.count("undo of a restore");
    }
  }

  void afterRemoval(String messages) throws Exception {
    CliClient cli = new CliClient(Actor.ADMIN, world.deployment);
    String[] words = find(UNDELETE, messages).split(" ", -1);
    bringBack(cli, () -> cli.run(words));
  }

  void afterRemoval(Undo undo) throws Exception {
    JavaClient admin = world.clients.admin;
    bringBack(admin, () -> new Snapshots(world.admin()).restore(undo.directory(), undo.snapshot()));
  }

  /** Requires the earlier tree, and removes it for good. */
  private void bringBack(Client client, Action undo) throws Exception {
    if (world
        .change(client, "undo the removal", top)
        .run(
            undo,
            tree -> {
              tree.duplicate(earlier, top, top);
              for (String path : earlier.paths(top, Entry::directory)) {
                tree.update(path, entry -> entry.with(Entry.CONTROLS, earlier.get(path)::get));
              }
            })) {
      world.audit(Tree.ROOT);
      world.journal.count("undo of a removal");
    }
    while (world.model.has(top)) {
      world
          .change(world.clients.admin, "remove without a snapshot", top)
          .run(
              () -> TreeRemoval.remove(world.admin(), top, Undo.Mode.NO_SNAPSHOT),
              tree -> tree.remove(top));
    }
  }

  private static String find(Pattern wayBack, String response) {
    Matcher matcher = wayBack.matcher(response);
    if (!matcher.find()) {
      throw new AssertionError("the response has no way back: " + response);
    }
    return matcher.group();
  }
}
