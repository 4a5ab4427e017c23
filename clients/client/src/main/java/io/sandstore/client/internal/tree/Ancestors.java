package io.sandstore.client.internal.tree;

import io.sandstore.client.FileStat;
import io.sandstore.client.SandstoreClient;
import io.sandstore.rpc.PosixException;
import io.sandstore.rpc.internal.Attempts;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/** Finds the directories above a path in a cluster, through symbolic links. Not thread-safe. */
final class Ancestors {
  private static final int LINKS_MAX = 40;
  private static final int CACHED_MAX = 10_000;

  /**
   * @param search the group's and the others' execute bits, or -1 if the caller cannot see them
   */
  record Directory(String path, int search, int gid) {
    static Directory of(String path, FileStat stat) {
      return new Directory(path, stat.mode() & 011, stat.gid());
    }

    boolean isOpen() {
      return search == 011;
    }

    boolean admitsOnlyGroup() {
      return search == 010;
    }

    /** Returns true if another directory keeps out every class that this one does. */
    boolean isReplacedBy(Directory other) {
      return other.search == 0
          || (admitsOnlyGroup() && other.admitsOnlyGroup() && gid == other.gid);
    }
  }

  private final SandstoreClient client;
  private final Outages outages;
  private final Map<String, FileStat> cache = new HashMap<>();

  Ancestors(SandstoreClient client, Outages outages) {
    this.client = client;
    this.outages = outages;
  }

  void remember(String path, FileStat stat) {
    if (cache.size() == CACHED_MAX) {
      cache.clear();
    }
    cache.put(path, stat);
  }

  /** Returns a modifiable list without the root. The path need not exist. */
  List<Directory> of(String path) throws IOException {
    List<Directory> above = new ArrayList<>();
    ArrayDeque<String> names = new ArrayDeque<>(List.of(path.split("/", -1)));
    int links = 0;
    while (!names.isEmpty()) {
      String name = names.pop();
      if (name.equals("..") && !above.isEmpty()) {
        above.removeLast();
      } else if (!List.of("", ".", "..").contains(name)) {
        String at = (above.isEmpty() ? "" : above.getLast().path) + "/" + name;
        FileStat stat = find(at).orElse(null);
        if (stat == null || !stat.isSymlink()) {
          above.add(stat == null ? new Directory(at, -1, 0) : Directory.of(at, stat));
        } else if (++links > LINKS_MAX) {
          throw new PosixException(Errno.ELOOP, path + ": too many levels of symbolic links");
        } else {
          String target = outages.get(() -> client.readlink(at));
          List.of(target.split("/", -1)).reversed().forEach(names::push);
          if (target.startsWith("/")) {
            above.clear();
          }
        }
      }
    }
    if (!above.isEmpty()) {
      above.removeLast();
    }
    return above;
  }

  private Optional<FileStat> find(String path) throws IOException {
    if (!cache.containsKey(path)) {
      outages
          .get(() -> Attempts.get(() -> client.lstat(path), Errno.ENOENT, Errno.EACCES))
          .ifPresent(stat -> remember(path, stat));
    }
    return Optional.ofNullable(cache.get(path));
  }
}
