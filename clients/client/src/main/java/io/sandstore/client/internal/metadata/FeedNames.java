package io.sandstore.client.internal.metadata;

import io.sandstore.client.DirectoryPage;
import io.sandstore.collection.internal.LruMap;
import io.sandstore.rpc.internal.Attempts;
import io.sandstore.wire.Answer;
import io.sandstore.wire.Change;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Finds the names that a node has left out of a change feed because their directories are too large
 * to search in one query. Lists each such directory at most once per answer. Not thread-safe.
 */
public final class FeedNames {

  /** A missing name: the inode of its directory, and its own. */
  private static final Pattern MISSING = Pattern.compile("\0([0-9]+)\\.([0-9]+)");

  private static final int CACHED_MAX = 4096;

  private final MetadataClient metadata;

  /** Names by inode. */
  private final LruMap<Long, String> cache = new LruMap<>(CACHED_MAX);

  public FeedNames(MetadataClient metadata) {
    this.metadata = metadata;
  }

  /** Returns the answer with all names, or empty if an entry has gone since. */
  public Optional<Answer> resolve(Answer answer) throws IOException {
    for (Change change : answer.getChangesList()) {
      if (change.getKind() == Change.Kind.ADDED || change.getKind() == Change.Kind.REMOVED) {
        cache.remove(change.getInode());
      }
    }
    Map<Long, Set<Long>> wanted = new LinkedHashMap<>();
    Map<Long, String> names = new HashMap<>();
    for (Change change : answer.getChangesList()) {
      Matcher missing = MISSING.matcher(change.getDirectory() + "/" + change.getName());
      while (missing.find()) {
        long inode = Long.parseLong(missing.group(2));
        String cached = cache.get(inode).orElse(null);
        if (cached == null) {
          wanted.computeIfAbsent(Long.parseLong(missing.group(1)), _ -> new HashSet<>()).add(inode);
        } else {
          names.put(inode, cached);
        }
      }
    }
    for (Map.Entry<Long, Set<Long>> each : wanted.entrySet()) {
      Attempts.run(() -> search(each.getKey(), each.getValue(), names), Errno.ESTALE, Errno.ENOENT);
      if (!each.getValue().isEmpty()) {
        return Optional.empty();
      }
    }
    names.forEach(cache::put);
    Answer.Builder named = answer.toBuilder();
    for (Change.Builder change : named.getChangesBuilderList()) {
      change.setDirectory(fill(change.getDirectory(), names));
      change.setName(fill(change.getName(), names));
    }
    return Optional.of(named.build());
  }

  /** Moves the inodes that it finds from {@code wanted} to {@code names}. */
  private void search(long directory, Set<Long> wanted, Map<Long, String> names)
      throws IOException {
    String after = "";
    DirectoryPage page;
    do {
      page = metadata.readdir(MetadataClient.location(directory), after, 0);
      for (DirectoryPage.Entry entry : page.entries()) {
        after = entry.name();
        if (wanted.remove(entry.stat().inode())) {
          names.put(entry.stat().inode(), entry.name());
        }
      }
    } while (page.more() && !wanted.isEmpty());
  }

  private static String fill(String path, Map<Long, String> names) {
    return MISSING
        .matcher(path)
        .replaceAll(
            missing ->
                Matcher.quoteReplacement(names.getOrDefault(Long.parseLong(missing.group(2)), "")));
  }
}
