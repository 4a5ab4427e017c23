package io.sandstore.backup;

import io.sandstore.backup.internal.write.BackupRun;
import io.sandstore.backup.internal.write.BackupSource;
import io.sandstore.client.SandstoreClient;
import io.sandstore.client.internal.tree.Outages;
import io.sandstore.rpc.PosixException;
import io.sandstore.task.internal.Parallel;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.time.Duration;
import java.time.InstantSource;
import java.util.List;
import java.util.Set;
import java.util.function.Consumer;
import java.util.random.RandomGenerator;

/**
 * Writes a point-in-time copy of a directory tree to a repository. Data that the repository already
 * has, from an earlier or an interrupted backup, is reused if it has the cluster's checksum. The
 * copy includes the named snapshots that never expire.
 *
 * <p>A backup reads a snapshot, and that of a large tree keeps it for up to eight days so that the
 * next one can skip unchanged subtrees. If the cluster is too full for a snapshot, the backup reads
 * the live tree and reports a warning. Memory does not grow with the number of files.
 */
public final class Backup {

  /** The size at which a pack is closed. It can be one block larger. */
  public static final int PACK_BYTES = 32 << 20;

  private final SandstoreClient client;
  private final BackupPlace place;
  private final Settings settings;
  private final Duration outageLimit;
  private final Consumer<String> notices;

  /**
   * @param parallel the number of blocks to read concurrently
   * @param packBytes see {@link #PACK_BYTES}
   * @param large releases the snapshot
   * @param anew copy every block, even if the repository has it
   */
  public record Settings(
      int parallel,
      int packBytes,
      boolean large,
      boolean anew,
      InstantSource clock,
      RandomGenerator random) {}

  /** Options of one backup. */
  public enum Option {
    /** Fail unless the accounts can be included. An admin's backup always has them. */
    ACCOUNTS,
    /** Read all reused data and compare it with the cluster's. */
    VERIFY,
    /** Delete the snapshot afterwards. The next backup then walks the whole tree. */
    RELEASE_SNAPSHOT,
    /** Keep the snapshot, even of a tree with at most 100,000 entries or with {@code large}. */
    KEEP_SNAPSHOT
  }

  /**
   * A backup that was written.
   *
   * @param bytes the file data that was added to the repository
   * @param totalBytes the data of all files, once for each name
   */
  public record Done(String name, long files, long bytes, long totalBytes) {}

  /**
   * A backup that was written, possibly without the data of some files.
   *
   * @param accounts the number of users, groups and keys that it includes
   * @param incomplete the files with data that neither the cluster nor the repository could supply;
   *     after 10,000 of them, a last element with the number of the others
   */
  public record Report(Done done, int accounts, List<String> incomplete, List<String> warnings) {

    /** Throws EIO if any file is incomplete. */
    public void requireComplete() throws PosixException {
      if (!incomplete.isEmpty()) {
        throw new PosixException(
            Errno.EIO,
            "backup %s is incomplete: the cluster cannot read %d of %d files, such as %s"
                .formatted(done.name, incomplete.size(), done.files, incomplete.getFirst()));
      }
    }
  }

  public Backup(SandstoreClient client, BackupPlace place, Settings settings) {
    this(client, place, settings, Duration.ZERO, _ -> {});
  }

  private Backup(
      SandstoreClient client,
      BackupPlace place,
      Settings settings,
      Duration outageLimit,
      Consumer<String> notices) {
    this.client = client;
    this.place = place;
    this.settings = settings;
    this.outageLimit = outageLimit;
    this.notices = notices;
  }

  /**
   * Returns a backup that waits if the cluster stops responding after its snapshot.
   *
   * @param listener receives a message when an outage starts and when it ends
   */
  public Backup waitingForCluster(Duration limit, Consumer<String> listener) {
    return new Backup(client, place, settings, limit, listener);
  }

  /**
   * Backs up a directory.
   *
   * @throws PosixException EIO if the backup was written without the data of some files
   */
  public Done run(String source, Progress progress) throws IOException, InterruptedException {
    Report report = run(source, Set.of(), progress);
    report.requireComplete();
    return report.done;
  }

  /** Backs up a directory. The caller must check the report for incomplete files. */
  public Report run(String source, Set<Option> options, Progress progress)
      throws IOException, InterruptedException {
    Outages outages = new Outages(client, outageLimit, notices);
    BackupRun.Settings ofRun =
        new BackupRun.Settings(
            new Parallel(client.parts().host().threads(), settings.parallel),
            settings.packBytes,
            settings.large,
            settings.anew,
            settings.clock,
            settings.random,
            options.contains(Option.ACCOUNTS),
            options.contains(Option.VERIFY),
            options.contains(Option.RELEASE_SNAPSHOT),
            options.contains(Option.KEEP_SNAPSHOT));
    BackupRun.Result result = new BackupRun(client, place, ofRun).run(source, outages, progress);
    Done done =
        new Done(
            result.name(), result.totals().files(), result.newBytes(), result.totals().bytes());
    return new Report(done, result.accounts(), result.incomplete(), result.warnings());
  }

  /** Returns the name of the snapshot that a backup keeps in its source directory. */
  public static String snapshotName(String backup) {
    return BackupSource.snapshotName(backup);
  }
}
