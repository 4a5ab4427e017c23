package io.sandstore.client;

import io.sandstore.host.Host;
import java.io.IOException;
import java.util.Collection;
import java.util.List;
import java.util.Optional;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.stream.Collectors;

/** What is still open when a client ends. */
final class OpenHandles {

  private OpenHandles() {}

  /**
   * Closes files side by side, so that a cluster that is gone costs one time limit and not one a
   * file; the handles of one file in their order.
   *
   * @return why one of them could not be flushed
   */
  static Optional<IOException> closeAll(Host host, Collection<SandFile> handles) {
    Executor beside = task -> host.threads().start("close", task);
    List<CompletableFuture<Optional<IOException>>> closing =
        handles.stream()
            .collect(Collectors.groupingBy(SandFile::inode, TreeMap::new, Collectors.toList()))
            .values()
            .stream()
            .map(ofOneFile -> CompletableFuture.supplyAsync(() -> close(ofOneFile), beside))
            .toList();
    return closing.stream().flatMap(file -> file.join().stream()).reduce((first, next) -> first);
  }

  private static Optional<IOException> close(List<SandFile> handles) {
    Optional<IOException> failure = Optional.empty();
    for (SandFile handle : handles) {
      try {
        handle.close();
      } catch (IOException e) {
        failure = Optional.of(e);
      }
    }
    return failure;
  }
}
