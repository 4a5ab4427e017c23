package io.sandstore.chaos.mixed;

import com.google.protobuf.ByteString;
import io.sandstore.client.Quotas;
import io.sandstore.client.SandstoreClient;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.util.List;

/** Sets and removes directory quotas, and checks that no change grows a tree beyond its quota. */
final class QuotasFeature implements Feature {

  private static final long AMPLE = 1L << 30;

  @Override
  public int period() {
    return 20;
  }

  @Override
  public boolean isReady(World world) {
    return !world.directories().isEmpty();
  }

  @Override
  public void run(World world) throws Exception {
    String path = world.pick(world.directories());
    long tight =
        world.model.files(path).stream()
                .mapToLong(file -> world.model.get(file).contents().size())
                .sum()
            + world.pick(List.of(2000, 100_000));
    if (world.model.get(path).has(Entry.QUOTA)) {
      set(world, path, Quotas.UNLIMITED);
    } else if (world.random.nextBoolean()) {
      set(world, path, AMPLE + tight);
    } else if (world.features.stream().noneMatch(CachesFeature.class::isInstance)) {
      set(world, path, tight);
    } else if (world.depth() == 1) {
      // A nearly full quota evicts cache files, so it lasts only while there are no new marks.
      world.full = true;
      set(world, path, tight);
      CachesFeature.endEviction(world);
      if (world.model.has(path)) {
        world.workIn(path, 15);
        set(world, path, AMPLE);
      }
      world.full = false;
    }
  }

  private static void set(World world, String path, long limit) throws Exception {
    Tree model = world.model;

    boolean linked = model.files(path).stream().anyMatch(file -> model.links(file).size() > 1);
    world
        .change(world.clients.admin, "set quota " + limit, path)
        .mayFailIf(linked, Errno.EXDEV)
        .run(
            () -> new Quotas(world.admin()).setForDirectory(path, limit, Quotas.UNLIMITED),
            tree ->
                tree.update(
                    path,
                    entry ->
                        entry.with(Entry.QUOTA, limit == Quotas.UNLIMITED ? Entry.NONE : limit)));
  }

  private static long usage(Tree tree, String top) {
    // After a restore the model does not know the hard links, so equal files count once.
    return tree.files(top).stream()
        .map(file -> tree.get(file).contents())
        .distinct()
        .mapToLong(ByteString::size)
        .sum();
  }

  @Override
  public void observe(SandstoreClient admin, Tree actual) throws IOException {
    for (Quotas.Quota quota : new Quotas(admin).list()) {
      actual.attach(quota.directory(), Entry.QUOTA, quota.bytesMax());
    }
  }

  @Override
  public boolean explains(Tree model, String path, Errno errno) {
    return (errno == Errno.EDQUOT || errno == Errno.EXDEV)
        && limited(model).stream()
            .anyMatch(top -> Tree.contains(top, path) || Tree.contains(path, top));
  }

  private static List<String> limited(Tree tree) {
    return tree.paths(Tree.ROOT, entry -> entry.has(Entry.QUOTA));
  }

  @Override
  public void check(Tree before, Tree after, Journal journal) {
    for (String top : limited(before)) {
      String limit = before.get(top).get(Entry.QUOTA);
      if (after.has(top) && after.get(top).get(Entry.QUOTA).equals(limit)) {
        long used = usage(after, top);
        journal.check(
            used <= Math.max(Long.parseLong(limit), usage(before, top)),
            "%s grew to %d bytes despite its quota of %s".formatted(top, used, limit));
      }
    }
  }
}
