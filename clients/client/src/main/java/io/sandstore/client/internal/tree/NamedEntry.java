package io.sandstore.client.internal.tree;

import io.sandstore.client.FileStat;
import io.sandstore.client.internal.metadata.ClientParts;
import io.sandstore.client.internal.metadata.MetadataClient;
import io.sandstore.host.internal.IoTask;
import io.sandstore.rpc.PosixException;
import io.sandstore.task.internal.OrderedTasks;
import io.sandstore.tree.internal.ClusterPaths;
import io.sandstore.wire.DeleteTree;
import io.sandstore.wire.Lookup;
import java.io.IOException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;

/**
 * A file or directory with its place in a directory.
 *
 * @param path the full path, without a trailing slash
 * @param parent the inode of the directory
 */
public record NamedEntry(String path, long parent, FileStat stat) {
  /** Fits into the limit of 4,096 bytes with any characters. */
  private static final int PATH_CHARS_MAX = 1024;

  interface Missing {
    void accept(PosixException cause) throws IOException;
  }

  /** Returns an entry below the top of a walk. */
  public static NamedEntry of(String top, TreeEntry entry) {
    return new NamedEntry(entry.below(top), entry.parent(), entry.stat());
  }

  /** Looks up a path. A symbolic link at its end is not followed. */
  public static NamedEntry find(ClientParts client, String path) throws IOException {
    return find(client, path, new HashMap<>());
  }

  private static NamedEntry find(ClientParts client, String given, Map<String, Long> directories)
      throws IOException {
    String path = given.replaceFirst("(?<=[^/])/+\\z", "");
    String directory = ClusterPaths.absoluteParent(path);
    Long parent = directories.get(directory);
    if (parent == null) {
      parent = client.metadata().lookupDirectory(MetadataClient.location(directory), false);
      directories.put(directory, parent);
    }
    Lookup.Builder op = Lookup.newBuilder().setLocation(MetadataClient.location(path));
    return new NamedEntry(path, parent, client.metadata().lookup(op.setNoFollow(true)));
  }

  /** Looks up paths concurrently, and returns those that exist in the same order. */
  static List<NamedEntry> findAll(ClientParts client, List<String> paths, Missing missing)
      throws IOException {
    List<NamedEntry> found = new ArrayList<>();
    Map<String, Long> directories = new ConcurrentHashMap<>();
    OrderedTasks<IoTask> lookups = OrderedTasks.ofQueries(client.host(), IoTask::run);
    for (String path : paths) {
      lookups.add(
          () -> {
            try {
              NamedEntry entry = find(client, path, directories);
              return () -> found.add(entry);
            } catch (PosixException e) {
              return () -> missing.accept(cannotRemove(path, e));
            }
          });
    }
    lookups.finish();
    return found;
  }

  String directory() {
    return ClusterPaths.absoluteParent(path);
  }

  public String name() {
    return ClusterPaths.name(path);
  }

  /** Prefers the full path, which the audit log records. */
  DeleteTree toDeletion() {
    return DeleteTree.newBuilder()
        .setLocation(
            path.length() <= PATH_CHARS_MAX
                ? MetadataClient.location(path)
                : MetadataClient.location(parent, name()))
        .setInode(stat.inode())
        .build();
  }

  public PosixException cannotRemove(PosixException cause) {
    return cannotRemove(path, cause);
  }

  private static PosixException cannotRemove(String path, PosixException cause) {
    return new PosixException(cause.errno(), "cannot remove " + path + ": " + cause.getMessage());
  }
}
