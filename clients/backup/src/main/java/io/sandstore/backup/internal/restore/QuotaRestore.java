package io.sandstore.backup.internal.restore;

import io.sandstore.backup.internal.format.Entry;
import io.sandstore.backup.internal.format.Manifest;
import io.sandstore.backup.internal.format.TreePath;
import io.sandstore.client.FileStat;
import io.sandstore.client.Quotas;
import io.sandstore.client.SandstoreClient;
import io.sandstore.host.internal.IoTask;
import io.sandstore.rpc.PosixException;
import io.sandstore.rpc.internal.Attempts;
import io.sandstore.wire.Errno;
import io.sandstore.wire.QuotaRecord;
import java.io.IOException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.IntPredicate;
import org.jspecify.annotations.Nullable;

/**
 * Restores quotas, and keeps those that exist. A directory gets a quota without an effective limit
 * while it is still empty, which is cheap, and its real limits last, because it may exceed them.
 */
public final class QuotaRestore {

  /** One exbibyte. It also shows a resumed restore which quotas are its own. */
  private static final long PLACEHOLDER_BYTES = 1L << 60;

  private record Pending(String path, long inode, QuotaRecord quota) {}

  private final SandstoreClient client;
  private final Quotas quotas;
  private final RestoreLog log;
  private final Map<Long, QuotaRecord> ofDirectories = new HashMap<>();
  private final List<QuotaRecord> ofUsers = new ArrayList<>();
  private final List<Pending> pending = new ArrayList<>();

  /** The cluster's quotas by inode, or by negated uid minus one; null if it allows none. */
  private final @Nullable Map<Long, Quotas.Quota> existing;

  public QuotaRestore(SandstoreClient client, Manifest manifest, RestoreLog log)
      throws IOException {
    this.client = client;
    this.quotas = new Quotas(client);
    this.log = log;
    for (QuotaRecord quota : manifest.tree().getQuotasList()) {
      if (quota.getDirectory() == 0) {
        ofUsers.add(quota);
      } else {
        ofDirectories.put(quota.getDirectory(), quota);
      }
    }
    this.existing = manifest.tree().getQuotasCount() == 0 ? Map.of() : listExisting(quotas);
  }

  private static @Nullable Map<Long, Quotas.Quota> listExisting(Quotas quotas) throws IOException {
    List<Quotas.Quota> all = Attempts.get(quotas::list, Errno.EPERM, Errno.EACCES).orElse(null);
    if (all == null) {
      return null;
    }
    Map<Long, Quotas.Quota> byKey = new HashMap<>();
    all.forEach(quota -> byKey.put(quota.isOfUser() ? key(quota.uid()) : quota.directory(), quota));
    return byKey;
  }

  private static long key(int uid) {
    return ~Integer.toUnsignedLong(uid);
  }

  /** Prepares the quota of a directory, if it had one. */
  public void created(Entry directory, long inode, TreePath at) throws IOException {
    QuotaRecord quota = ofDirectories.get(directory.inode());
    if (quota != null) {
      String path = at.toString();
      if (isFree(path, inode, quota)
          && set(
              path,
              () ->
                  quotas.setForDirectory(
                      client.directory(inode), PLACEHOLDER_BYTES, Quotas.UNLIMITED))) {
        pending.add(new Pending(path, inode, quota));
      }
    }
  }

  /** Sets the limits of the directories. Call it after all files are restored. */
  public void finishDirectories() throws IOException {
    for (Pending next : pending) {
      set(next.path, () -> setLimits(next));
    }
  }

  /** Listings show a quota's path only if it was set by path, which a user could redirect. */
  private void setLimits(Pending next) throws IOException {
    long bytes = next.quota.getBytesMax();
    long files = next.quota.getFilesMax();
    if (Attempts.get(() -> isProtected(next), Errno.ENOENT, Errno.ESTALE).orElse(false)) {
      quotas.setForDirectory(next.path, bytes, files);
    } else {
      quotas.setForDirectory(client.directory(next.inode), bytes, files);
    }
  }

  /** Returns true if the path leads to the directory, and only root can change that. */
  private boolean isProtected(Pending next) throws IOException {
    FileStat at = client.stat("/");
    for (String name : next.path.split("/")) {
      if (!name.isEmpty()) {
        if (!at.isDirectory() || at.uid() != 0 || (at.mode() & 022) != 0) {
          return false;
        }
        at = client.directory(at.inode()).lstat(name);
      }
    }
    return at.inode() == next.inode;
  }

  /**
   * Sets the limits of users.
   *
   * @param foreign selects the uids that belong to another user in this cluster
   */
  public void finishUsers(IntPredicate foreign) throws IOException {
    for (QuotaRecord quota : ofUsers) {
      int uid = (int) quota.getId();
      String user = "uid " + Integer.toUnsignedString(uid);
      if (!foreign.test(uid) && isFree(user, key(uid), quota)) {
        set(user, () -> quotas.setForUser(uid, quota.getBytesMax(), quota.getFilesMax()));
      }
    }
  }

  private boolean isFree(String subject, long key, QuotaRecord wanted) {
    if (existing == null) {
      log.warn(subject + ": its quota was not restored, which needs an admin ");
      return false;
    }
    Quotas.Quota present = existing.get(key);
    if (present == null || present.bytesMax() == PLACEHOLDER_BYTES) {
      return true;
    }
    if (present.bytesMax() != wanted.getBytesMax() || present.filesMax() != wanted.getFilesMax()) {
      log.warn(subject + ": kept its quota, which differs from the backup's");
    }
    return false;
  }

  private boolean set(String subject, IoTask change) throws IOException {
    try {
      change.run();
      return true;
    } catch (PosixException e) {
      if (e.errno() == Errno.ETIMEDOUT) {
        throw e;
      }
      log.fail("the quota of " + subject, e);
      return false;
    }
  }
}
