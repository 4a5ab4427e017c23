package io.sandstore.chaos;

import io.sandstore.client.ClientConfig;
import io.sandstore.client.DirectoryPage;
import io.sandstore.client.FileStat;
import io.sandstore.client.InodeCache;
import io.sandstore.client.OpenFlag;
import io.sandstore.client.SandFile;
import io.sandstore.client.SandstoreClient;
import io.sandstore.host.Host;
import io.sandstore.rpc.PosixException;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.util.EnumSet;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentSkipListMap;

/**
 * A client that reads through an {@link InodeCache}, as a mount does. Paths are resolved one name
 * at a time, which is atomic only if the names before the last one never change.
 *
 * <p>A cache may be stale while one of its own commands is in flight, so only one thread at a time
 * may read or write through it.
 */
final class CachedReads {

  private static final long ROOT = 1;

  /** The number of reads that sent no query, by what they returned. Thread-safe. */
  static final class Hits {
    private final Map<String, Long> counts = new ConcurrentSkipListMap<>();

    Map<String, Long> counts() {
      return counts;
    }
  }

  private final QueryCounter counter = new QueryCounter();
  private final SandstoreClient store;
  private final InodeCache cache;
  private final Hits hits;

  CachedReads(Host host, ClientConfig config, Hits hits) {
    this.store = new SandstoreClient(counter.observe(host), config);
    this.cache = InodeCache.enable(store, InodeCache.Listener.NONE);
    this.hits = hits;
  }

  SandstoreClient store() {
    return store;
  }

  FileStat stat(String directory, String name) throws IOException {
    long parent = resolve(directory);
    long before = counter.queries();
    try {
      FileStat stat = cache.lookup(store, parent, name).stat();
      countHit("attributes", before);
      return stat;
    } catch (PosixException e) {
      if (e.errno() == Errno.ENOENT) {
        countHit("missing_names", before);
      }
      throw e;
    }
  }

  /** Lists a directory that fits into one page. The entries have only inode and type. */
  List<DirectoryPage.Entry> list(String directory) throws IOException {
    long inode = resolve(directory);
    long before = counter.queries();
    DirectoryPage page = cache.list(store, inode, "");
    countHit("listings", before);
    return page.entries();
  }

  byte[] read(String path) throws IOException {
    long inode = resolve(path);
    long before = counter.queries();
    try (SandFile file = store.open(inode, EnumSet.of(OpenFlag.O_RDONLY))) {
      byte[] content = Client.readAll(file);
      countHit("contents", before);
      return content;
    }
  }

  private long resolve(String path) throws IOException {
    long inode = ROOT;
    for (String name : path.substring(1).split("/", -1)) {
      inode = cache.lookup(store, inode, name).stat().inode();
    }
    return inode;
  }

  private void countHit(String what, long queriesBefore) {
    if (counter.queries() == queriesBefore) {
      hits.counts.merge(what, 1L, Long::sum);
    }
  }
}
