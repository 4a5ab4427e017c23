package io.sandstore.client.internal.writeback;

import io.sandstore.client.internal.cache.CacheView;
import io.sandstore.wire.Attributes;
import io.sandstore.wire.Credentials;
import io.sandstore.wire.FileType;
import io.sandstore.wire.WriteBackTerms;
import java.util.HashMap;
import java.util.Map;
import java.util.Objects;

/**
 * A caller with exclusive leases: the identity that the cluster applies to it, and the directories
 * that it may change locally. Not thread-safe.
 */
final class Writer {

  final Map<Long, WriteBackTerms> directories = new HashMap<>();
  private final Credentials identity;

  Writer(Credentials identity) {
    this.identity = identity;
  }

  int uid() {
    return identity.getUid();
  }

  int gid() {
    return identity.getGid();
  }

  /** Returns the terms of a directory on which the writer has a lease. */
  WriteBackTerms terms(long directory) {
    return Objects.requireNonNull(directories.get(directory));
  }

  boolean isRoot() {
    return uid() == 0;
  }

  boolean owns(Attributes file) {
    return isRoot() || uid() == file.getUid();
  }

  boolean isIn(int group) {
    return gid() == group || identity.getGroupsList().contains(group);
  }

  /** Evaluates a file's mode as the cluster does. */
  boolean may(Attributes file, int mask) {
    if (isRoot()) {
      return (mask & CacheView.EXECUTE) == 0
          || file.getType() == FileType.DIRECTORY
          || (file.getMode() & 0111) != 0;
    }
    int shift = uid() == file.getUid() ? 6 : isIn(file.getGid()) ? 3 : 0;
    return ((file.getMode() >> shift) & mask) == mask;
  }
}
