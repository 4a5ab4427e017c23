package io.sandstore.chaos.mixed;

import io.sandstore.client.SandstoreClient;
import io.sandstore.rpc.internal.Attempts;
import io.sandstore.trees.copy.Copier;
import io.sandstore.trees.copy.CopyOptions;
import io.sandstore.trees.copy.CopyPlan;
import io.sandstore.trees.copy.EntryFailures;
import io.sandstore.trees.write.FileBatches;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Arrays;
import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.FutureTask;
import java.util.stream.Stream;

/**
 * Syncs a new local tree over the previous one while the other features and faults run, then
 * downloads and compares it. The tree is outside the model.
 */
final class TreeCopyFeature implements Feature {
  private static final String TARGET = "/synced";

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
    Path source = Files.createTempDirectory(world.deployment.directory, "sync");
    for (int i = 0; i < 40; i++) {
      Path directory = Files.createDirectories(source.resolve("d" + world.random.nextInt(20)));
      byte[] bytes = new byte[i == 0 ? FileBatches.BYTES_MAX + 1 : world.random.nextInt(9000)];
      world.random.nextBytes(bytes);
      Files.write(directory.resolve(i == 0 ? "large" : "f" + i % 4), bytes);
    }
    if (uploadDuringWork(world, source)) {
      Path back = world.deployment.directory.resolve("synced");
      sync(world.admin(), Copier.Direction.DOWNLOAD, TARGET, back.toString());
      if (!contents(source).equals(contents(back))) {
        throw new AssertionError(
            back + " differs from " + source + " after a sync in each direction");
      }
      world.journal.count("tree copy");
    }
  }

  /** Returns false if the cluster was full. */
  private static boolean uploadDuringWork(World world, Path source) throws Exception {
    SandstoreClient admin = world.admin();
    FutureTask<Boolean> upload =
        new FutureTask<>(
            () ->
                Attempts.run(
                    () -> sync(admin, Copier.Direction.UPLOAD, source.toString(), TARGET),
                    Errno.ENOSPC));
    Thread.ofPlatform().daemon().start(upload);
    world.work(10);
    return upload.get();
  }

  private static void sync(
      SandstoreClient client, Copier.Direction direction, String from, String to)
      throws IOException {
    CopyOptions options =
        new CopyOptions(CopyOptions.Way.SYNC).delete(true).outageLimit(Duration.ofMinutes(5));
    EntryFailures failures = new EntryFailures(_ -> {});
    Copier copier = new Copier(client, direction, options, _ -> {}, failures);
    try (CopyPlan plan = new CopyPlan()) {
      copier.plan(plan, from, to, true);
      copier.run(plan);
      failures.requireNone();
    }
  }

  private static Map<Path, Integer> contents(Path top) throws IOException {
    Map<Path, Integer> hashes = new HashMap<>();
    try (Stream<Path> paths = Files.walk(top)) {
      for (Path path : paths.toList()) {
        hashes.put(
            top.relativize(path),
            Files.isDirectory(path) ? 0 : Arrays.hashCode(Files.readAllBytes(path)));
      }
    }
    return hashes;
  }
}
