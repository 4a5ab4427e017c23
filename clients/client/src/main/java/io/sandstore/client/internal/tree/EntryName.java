package io.sandstore.client.internal.tree;

import io.sandstore.client.SandDirectory;
import io.sandstore.client.SandstoreClient;
import io.sandstore.client.internal.metadata.MetadataClient;
import io.sandstore.tree.internal.ClusterPaths;
import io.sandstore.wire.Location;

/**
 * The place of an entry: an absolute path, or a name in a directory of any depth.
 *
 * @param path a single name, unless the directory is the root
 */
public record EntryName(SandDirectory directory, String path) {
  public static EntryName of(SandstoreClient client, String path) {
    return new EntryName(client.directory(0), path);
  }

  /** Returns the last name of the path. */
  public String name() {
    return ClusterPaths.name(path);
  }

  /** Returns the path of another name in the same directory. */
  public String sibling(String other) {
    return path.substring(0, path.length() - name().length()) + other;
  }

  public Location location() {
    return MetadataClient.location(directory.inode(), path);
  }
}
