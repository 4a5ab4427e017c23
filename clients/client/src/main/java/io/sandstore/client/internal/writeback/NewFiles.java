package io.sandstore.client.internal.writeback;

import io.sandstore.client.internal.cache.CacheView;
import io.sandstore.wire.Command;
import io.sandstore.wire.Create;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.regex.Pattern;

/**
 * The files that were created locally under the current leases and have not been flushed. With
 * {@link Deferral#NEW_FILES}, only their changes complete before their commit. Thread-safe.
 */
final class NewFiles {

  /** A script cannot see that a close has failed, so it must win a lock file when it opens it. */
  private static final Pattern LOCK_NAME =
      Pattern.compile("(?i)(^|[^a-z])(lock|lck|pid)(file)?($|[^a-z])");

  private final Set<Long> inodes = ConcurrentHashMap.newKeySet();

  void add(long inode) {
    inodes.add(inode);
  }

  boolean contains(long inode) {
    return inodes.contains(inode);
  }

  boolean remove(long inode) {
    return inodes.remove(inode);
  }

  void clear() {
    inodes.clear();
  }

  /** Returns true if a command may complete before its commit. */
  boolean defers(Command command) {
    return switch (command.getOpCase()) {
      case CREATE -> isDeferrable(command.getCreate());
      case WRITE -> contains(command.getWrite().getInode());
      case SET_ATTRIBUTES -> contains(command.getSetAttributes().getInode());
      case ALLOCATE -> contains(command.getAllocate().getInode());
      default -> false;
    };
  }

  /** Only a handle that is open for writing reports a loss. */
  private static boolean isDeferrable(Create op) {
    return (op.getMask() & CacheView.WRITE) != 0
        && !(op.getExclusive() && LOCK_NAME.matcher(op.getLocation().getPath()).find());
  }
}
