package io.sandstore.backup.internal.write;

import io.sandstore.client.FrozenTree;
import io.sandstore.client.SandFile;
import io.sandstore.host.internal.BlockingCall;
import io.sandstore.rpc.internal.Waits;
import io.sandstore.wire.DirectoryEntry;
import io.sandstore.wire.FileType;
import java.io.IOException;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/** Requests the first entries of one directory's changed subdirectories ahead of the walk. */
final class ListingPrefetch {

  private static final int ENTRIES = 64;
  private static final int LISTINGS_MAX = 16;

  /** The limit for all directories on the walk's path together. */
  private static final int PATH_LISTINGS_MAX = 128;

  private final BackupSource source;
  private final int budget;
  private final LinkedHashSet<Long> waiting = new LinkedHashSet<>();
  private final Map<Long, CompletableFuture<FrozenTree.Page>> started = new HashMap<>();

  ListingPrefetch(BackupSource source, @Nullable ListingPrefetch parent) {
    this.source = source;
    this.budget = parent == null ? PATH_LISTINGS_MAX : parent.budget - parent.started.size();
  }

  /**
   * Adds the entries that the walk visits next.
   *
   * @param since the root inode of the previous backup's snapshot, or 0
   */
  void expect(List<DirectoryEntry> entries, long since) {
    for (DirectoryEntry entry : entries) {
      long inode = entry.getAttributes().getInode();
      if (entry.getAttributes().getType() == FileType.DIRECTORY
          && !entry.getUnchanged()
          && !started.containsKey(inode)) {
        waiting.add(inode);
      }
    }
    request(since);
  }

  /** Returns the first page of a subdirectory, or nothing if it was not requested or has failed. */
  Optional<FrozenTree.Page> take(long inode, long since) throws IOException {
    waiting.remove(inode);
    CompletableFuture<FrozenTree.Page> page = started.remove(inode);
    if (page == null) {
      return Optional.empty();
    }
    request(since);
    try {
      return Waits.result(source.host().clock(), page, SandFile.FOREVER);
    } catch (InterruptedException e) {
      throw Waits.interrupted(e);
    }
  }

  private void request(long since) {
    while (!waiting.isEmpty() && started.size() < Math.min(budget, LISTINGS_MAX)) {
      long inode = waiting.removeFirst();
      BlockingCall<FrozenTree.Page> list = () -> source.reader().list(inode, "", since, ENTRIES);
      var _ = started.put(inode, Waits.start(source.host(), "list ahead", list));
    }
  }
}
