package io.sandstore.chaos.mixed;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.sandstore.client.BatchWriter;
import io.sandstore.client.NewFile;
import io.sandstore.client.SandstoreClient;
import io.sandstore.client.Snapshots;
import io.sandstore.client.TreeDiff;
import io.sandstore.client.Workspaces;
import io.sandstore.rpc.PosixException;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;

/**
 * Clones a tree that takes several steps while the other features and faults run, then merges the
 * clone and restores the tree. The tree is outside the model.
 */
final class LargeTreesFeature implements Feature {
  private static final String SOURCE = "/large";
  private static final String CLONE = "/large-clone";
  private static final String SNAPSHOT = "before";
  private static final int DIRECTORIES = 30;
  private static final int FILES = 100;

  @Override
  public int period() {
    return 200;
  }

  @Override
  public boolean isReady(World world) {
    return !world.faulty && !world.full;
  }

  @Override
  public void run(World world) throws Exception {
    SandstoreClient admin = world.admin();
    Workspaces workspaces = new Workspaces(admin);
    Snapshots snapshots = new Snapshots(admin);
    if (!world.exists(SOURCE)) {
      fill(admin);
    }
    snapshots.create(SOURCE, SNAPSHOT);
    String saved = Snapshots.path(SOURCE, SNAPSHOT);
    if (cloneDuringWork(world)) {
      requireChanges(world, saved, CLONE, List.of());
      String ours = world.random.nextInt(DIRECTORIES / 3) + "/ours";
      String theirs = (DIRECTORIES - 1) + "/" + world.random.nextInt(FILES);
      write(admin, CLONE + "/" + ours);
      admin.unlink(SOURCE + "/" + theirs);
      world.work(10);
      workspaces.merge(CLONE, SOURCE, Optional.empty());
      requireChanges(world, saved, SOURCE, List.of(ours, theirs));
      world.work(10);
      snapshots.restore(SOURCE, SNAPSHOT);
      world.journal.count("large merge");
    }
    requireChanges(world, saved, SOURCE, List.of());
    snapshots.delete(SOURCE, SNAPSHOT);
  }

  private static void fill(SandstoreClient admin) throws IOException {
    for (int directory = 0; directory < DIRECTORIES; directory++) {
      admin.mkdirs(SOURCE + "/" + directory);
      BatchWriter batch = new BatchWriter(admin);
      for (int file = 0; file < FILES; file++) {
        batch.add(file(SOURCE + "/" + directory + "/" + file));
      }
      batch.commit();
    }
  }

  private static void write(SandstoreClient admin, String path) throws IOException {
    BatchWriter batch = new BatchWriter(admin);
    batch.add(file(path));
    batch.commit();
  }

  private static NewFile file(String path) {
    return NewFile.of(path, path.getBytes(UTF_8));
  }

  /** Returns false if a full cluster, or a pause of the client, left no clone. */
  private static boolean cloneDuringWork(World world) throws Exception {
    Workspaces workspaces = new Workspaces(world.admin());
    FutureTask<Boolean> clone =
        new FutureTask<>(
            () -> {
              workspaces.clone(SOURCE, CLONE);
              return true;
            });
    Thread.ofPlatform().daemon().start(clone);
    world.work(10);
    try {
      return clone.get();
    } catch (ExecutionException e) {
      if (e.getCause() instanceof PosixException failure
          && List.of(Errno.ENOSPC, Errno.ESTALE, Errno.ETIMEDOUT).contains(failure.errno())) {
        world.journal.log("the large clone failed: " + failure.getMessage());
        return world.exists(CLONE);
      }
      throw e;
    }
  }

  private static void requireChanges(World world, String before, String now, List<String> paths)
      throws IOException {
    List<String> found =
        new Workspaces(world.admin()).diff(before, now).stream().map(TreeDiff.Entry::path).toList();
    world.journal.check(
        found.size() == paths.size() && found.containsAll(paths),
        "%s differs from its snapshot in %s instead of %s".formatted(now, found, paths));
  }
}
