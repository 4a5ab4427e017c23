package io.sandstore.node.internal.eviction;

import io.sandstore.namespace.CacheFiles;
import io.sandstore.namespace.FeatureLevel;
import io.sandstore.namespace.Namespace;
import io.sandstore.namespace.internal.CacheSpace;
import io.sandstore.wire.Configuration;
import java.util.OptionalLong;

/** The part of the {@link Namespace} that eviction reads. Thread-safe. */
public final class CacheView {

  private final Namespace namespace;

  public CacheView(Namespace namespace) {
    this.namespace = namespace;
  }

  boolean hasCache() {
    return namespace.level().includes(FeatureLevel.CACHE) && namespace.hasCache();
  }

  CacheSpace cacheSpace() {
    return namespace.cacheSpace();
  }

  CacheFiles.Page cacheFiles(CacheFiles.Position after, int look, long emptyBeforeMs) {
    return namespace.cacheFiles(after, look, emptyBeforeMs);
  }

  Configuration configuration() {
    return namespace.configuration();
  }

  boolean isOnDisk() {
    return namespace.isOnDisk();
  }

  long dateMs() {
    return namespace.dateMs();
  }

  long changedMs(long inode) {
    return namespace.attributesOf(inode).getCtimeMs();
  }

  boolean hasClosedOrphans() {
    return namespace.anyOrphanUnusedSince(1);
  }

  long underReplicatedCount() {
    return namespace.underReplicatedCount();
  }

  OptionalLong blockWithoutReplica(long inode) {
    return namespace.blockWithoutReplica(inode);
  }
}
