package io.sandstore.chaos.mixed;

import io.sandstore.rpc.PosixException;
import io.sandstore.wire.Errno;
import java.nio.file.Path;
import java.util.Map;

/** Fills small heaps with extended attributes until the cluster rejects more metadata. */
final class FullHeapFeature implements Shortage {

  @Override
  public int period() {
    return 800;
  }

  @Override
  public boolean supports(String profile) {
    return !profile.startsWith("large");
  }

  @Override
  public Map<String, String> nodeEnvironment(Path directory) {
    return Map.of("SANDSTORE_HEAP", "96MiB");
  }

  @Override
  public void exhaust(World world) throws Exception {
    int count = 0;
    for (int bytes = 60_000; bytes > 1000; count++) {
      try {
        world.clients.admin.mkdir(BALLAST + "/" + count);
        world.admin().xattrs(BALLAST + "/" + count).set(Entry.NOTE, new byte[bytes]);
        world.journal.progress();
      } catch (PosixException e) {
        if (e.errno() != Errno.ENOSPC) {
          throw e;
        }
        bytes /= 4;
      }
    }
    world.journal.log("the heap is full after " + count + " directories");
  }
}
