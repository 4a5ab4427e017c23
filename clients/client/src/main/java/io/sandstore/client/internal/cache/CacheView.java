package io.sandstore.client.internal.cache;

import io.sandstore.wire.Credentials;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/** The inodes and names that a client knows without asking. Null means that it does not know. */
public interface CacheView {

  // The bits of an access mask.
  int EXECUTE = 1;
  int WRITE = 2;
  int READ = 4;

  /** Knows nothing. */
  CacheView EMPTY =
      new CacheView() {
        @Override
        public @Nullable CachedInode inode(long id) {
          return null;
        }

        @Override
        public CachedNames.@Nullable Target find(long directory, String name) {
          return null;
        }

        @Override
        public @Nullable CachedNames listing(long directory, String after, int limit) {
          return null;
        }
      };

  @Nullable CachedInode inode(long id);

  /** Returns false also if the caller's permissions are not known. */
  default boolean allows(CachedInode inode, Optional<Credentials> caller, int mask) {
    return inode.allows(caller, mask);
  }

  CachedNames.@Nullable Target find(long directory, String name);

  /** Returns a directory's names, which are valid at least for this page. */
  @Nullable CachedNames listing(long directory, String after, int limit);
}
