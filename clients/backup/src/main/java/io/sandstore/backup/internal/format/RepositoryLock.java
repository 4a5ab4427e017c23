package io.sandstore.backup.internal.format;

import io.sandstore.backup.BackupPlace;
import io.sandstore.wire.BackupPack;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.random.RandomGenerator;

/**
 * The lock of one backup or prune, an empty file. Anyone may revoke a lock by deleting it, and its
 * owner checks for that, so safety does not depend on clocks.
 *
 * <p>Taking a lock revokes those of all prunes. A prune claims each file before it checks its lock
 * and changes the file. Backups avoid claimed files, so a prune that sleeps after the check cannot
 * remove what a later backup uses.
 *
 * <p>Releases up to 0.4.0 take no lock, and cannot be detected until they write. They never reuse a
 * file that {@link #isLabelled}, so a prune can change those files while they run.
 */
public final class RepositoryLock implements AutoCloseable {

  private static final String BACKUP = BackupFiles.LOCKS + "/backup-";
  private static final String PRUNE = BackupFiles.LOCKS + "/prune-";
  private static final String CLAIM = BackupFiles.LOCKS + "/claim-";
  private static final String REVOKED = "-revoked";

  /** A prune revokes the lock of a backup that has started no file for this long. */
  private static final Duration IDLE_MAX = Duration.ofHours(12);

  private static final String LOCKED_LABEL = "locked:";

  private final BackupPlace place;
  private final String file;
  private boolean taken;

  private RepositoryLock(BackupPlace place, String file) {
    this.place = place;
    this.file = file;
  }

  public static RepositoryLock ofBackup(BackupPlace place, String backup) {
    return new RepositoryLock(place, BACKUP + backup);
  }

  public static RepositoryLock ofPrune(BackupPlace place, Instant now, RandomGenerator random) {
    return new RepositoryLock(
        place, PRUNE + BackupFiles.nameOf(BackupFiles.name(BackupFiles.LOCKS, now, random)));
  }

  /** Takes the lock, unless the repository could never release it. */
  public void take() throws IOException {
    if (place.supportsDelete()) {
      place.put(file, new byte[0], 0);
      taken = true;
      List<String> listed = list(place, PRUNE);
      for (String other : listed.stream().map(n -> n.replace(REVOKED, "")).distinct().toList()) {
        if (!other.equals(file)) {
          revokePrune(other, listed.contains(other + REVOKED));
        }
      }
    }
  }

  /** Deletes a lock, or writes a marker if the credentials do not allow that. */
  private void revokePrune(String lock, boolean hasMarker) throws IOException {
    try {
      place.delete(lock);
      if (hasMarker) {
        place.delete(lock + REVOKED);
      }
    } catch (IOException e) {
      if (!hasMarker) {
        place.put(lock + REVOKED, new byte[0], 0);
      }
    }
  }

  public boolean isRevoked() throws IOException {
    // A listing is not atomic, so these are checked in the reverse order of their deletion.
    return taken && ((file.startsWith(PRUNE) && exists(file + REVOKED)) || !exists(file));
  }

  private boolean exists(String name) throws IOException {
    return place.list(BackupFiles.LOCKS).containsKey(name);
  }

  /** Returns the suffix for the names of the owner's files. They show that it is still active. */
  public String suffix() {
    return taken ? suffixOf(file) : "";
  }

  /** Returns true if the name of a pack or page file has a {@link #suffix}. */
  public static boolean wasLocked(String file) {
    String name = BackupFiles.nameOf(file);
    return name.indexOf('-') != name.lastIndexOf('-');
  }

  /**
   * Returns the cluster ID for the index of a new pack. To a client without a lock, a pack that was
   * written under one appears to be of another cluster: it can restore it, but does not reuse it.
   */
  public static String packLabel(BackupPlace place, String cluster) {
    return place.supportsDelete() ? LOCKED_LABEL + cluster : cluster;
  }

  /** Returns true if an index has the {@link #packLabel} of a backup with a lock. */
  public static boolean isLabelled(BackupPack index) {
    return index.getClusterId().startsWith(LOCKED_LABEL);
  }

  private static String suffixOf(String lock) {
    return lock.substring(lock.lastIndexOf('-'));
  }

  private static List<String> list(BackupPlace place, String prefix) throws IOException {
    return place.list(BackupFiles.LOCKS).keySet().stream()
        .filter(name -> name.startsWith(prefix))
        .toList();
  }

  /**
   * Returns the reason why a backup may be running, if there is one. List the manifests afterwards.
   *
   * @param assumeIdle treat all backups as abandoned
   * @param revoke delete the locks of abandoned backups
   */
  public Optional<String> findWriter(Instant now, boolean assumeIdle, boolean revoke)
      throws IOException {
    List<String> files = new ArrayList<>(place.list(BackupFiles.PACKS).keySet());
    files.addAll(place.list(BackupFiles.PAGES).keySet());
    Set<String> complete = new Catalog(place).names();
    for (String lock : list(place, BACKUP)) {
      String backup = lock.substring(BACKUP.length());
      String suffix = suffixOf(lock);
      boolean active =
          isRecent(backup, now)
              || files.stream().anyMatch(f -> f.endsWith(suffix) && isRecent(f, now));
      if (assumeIdle || !active) {
        if (revoke) {
          place.delete(lock);
        }
      } else if (!complete.contains(backup)) {
        return Optional.of(
            "backup %s is running, or was killed in the last %d hours"
                .formatted(backup, IDLE_MAX.toHours()));
      }
    }
    return Optional.empty();
  }

  /** A time far in the future comes from a wrong clock, and must not block pruning until then. */
  private static boolean isRecent(String name, Instant now) {
    return BackupFiles.timeOf(name)
        .filter(time -> Duration.between(time, now).abs().compareTo(IDLE_MAX) < 0)
        .isPresent();
  }

  /** Claims the files of a name, which has no folder. */
  public void claim(String name) throws IOException {
    if (taken) {
      place.put(CLAIM + name + suffix(), new byte[0], 0);
    }
  }

  public void unclaim(String name) throws IOException {
    if (taken) {
      place.delete(CLAIM + name + suffix());
    }
  }

  /** Returns the names that a prune may still change. List the files afterwards. */
  public static Set<String> claimed(BackupPlace place) throws IOException {
    return new HashSet<>(claims(place).values());
  }

  /** Returns the claimed name for the file of each claim. */
  public static Map<String, String> claims(BackupPlace place) throws IOException {
    Map<String, String> claims = new TreeMap<>();
    for (String claim : list(place, CLAIM)) {
      int end = Math.max(CLAIM.length(), claim.lastIndexOf('-'));
      claims.put(claim, claim.substring(CLAIM.length(), end));
    }
    return claims;
  }

  @Override
  public void close() {
    boolean interrupted = Thread.interrupted();
    try {
      if (taken) {
        place.delete(file);
      }
    } catch (IOException e) {
      // The credentials of a backup may not allow deletion. A later prune removes the lock.
    } finally {
      if (interrupted) {
        Thread.currentThread().interrupt();
      }
    }
  }
}
