package io.sandstore.chaos.mixed;

import io.sandstore.client.internal.disk.BlockCache;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.List;
import java.util.stream.Stream;

/** Gives both mounts and the gateway one small disk cache, and corrupts or deletes its files. */
final class DiskCacheFeature implements Feature {

  private static Path cache(Path directory) {
    return directory.resolve("disk-cache");
  }

  @Override
  public int period() {
    return 60;
  }

  @Override
  public List<String> serverOptions(Path directory) {
    return List.of("--cache-dir=" + cache(directory), "--cache-size=4MiB");
  }

  @Override
  public void run(World world) throws IOException {
    List<Path> files;
    Path own = cache(world.deployment.directory).resolve(BlockCache.DIRECTORY);
    try (Stream<Path> all = Files.list(own)) {
      files = all.sorted().toList();
    }
    if (files.isEmpty()) {
      return;
    }
    Path victim = world.pick(files);
    int kind = world.random.nextInt(4);
    world.journal.log("damage " + victim.getFileName() + " of the disk cache");
    try (FileChannel file = FileChannel.open(victim, StandardOpenOption.WRITE)) {
      long at = world.random.nextInt((int) file.size() + 1);
      switch (kind) {
        case 0 -> Files.delete(victim);
        case 1 -> file.truncate(at);
        default -> file.write(ByteBuffer.wrap(world.bytes(5000).toByteArray()), at);
      }
    } catch (NoSuchFileException _) {
      // It was evicted meanwhile.
    }
  }
}
