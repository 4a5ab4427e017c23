package io.sandstore.backup;

import io.sandstore.backup.internal.format.Catalog;
import io.sandstore.backup.internal.format.Entry;
import io.sandstore.backup.internal.format.Manifest;
import io.sandstore.backup.internal.format.PrunedPlace;
import io.sandstore.backup.internal.format.SuspectPacks;
import io.sandstore.backup.internal.format.TreePath;
import io.sandstore.backup.internal.restore.AccountRestore;
import io.sandstore.backup.internal.restore.EntryRules;
import io.sandstore.backup.internal.restore.ExistingEntries;
import io.sandstore.backup.internal.restore.ExistingEntries.Keep;
import io.sandstore.backup.internal.restore.InventoryRestore;
import io.sandstore.backup.internal.restore.OwnerMap;
import io.sandstore.backup.internal.restore.QuotaRestore;
import io.sandstore.backup.internal.restore.RepeatedProgress;
import io.sandstore.backup.internal.restore.RestoreListener;
import io.sandstore.backup.internal.restore.RestoreLog;
import io.sandstore.backup.internal.restore.RestoreMarker;
import io.sandstore.backup.internal.restore.RestoreParts;
import io.sandstore.backup.internal.restore.RestoredDirectory;
import io.sandstore.backup.internal.restore.SnapshotReplay;
import io.sandstore.backup.internal.restore.Survey;
import io.sandstore.backup.internal.restore.TreeRestore;
import io.sandstore.backup.internal.write.AccountBackup;
import io.sandstore.client.AccountBook;
import io.sandstore.client.DefaultMode;
import io.sandstore.client.ExtendedAttributes;
import io.sandstore.client.SandstoreClient;
import io.sandstore.client.Undo;
import io.sandstore.client.internal.tree.Outages;
import io.sandstore.client.internal.tree.Protection;
import io.sandstore.host.internal.BlockingCall;
import io.sandstore.rpc.PosixException;
import io.sandstore.rpc.internal.Attempts;
import io.sandstore.rpc.internal.Waits;
import io.sandstore.wire.Account;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Restores a backup into a directory of any cluster. An entry that is corrupt or cannot be created
 * does not stop the others. Running an interrupted or incomplete restore again resumes it.
 */
public final class Restore {

  private final SandstoreClient client;
  private final BackupPlace place;
  private final int parallel;
  private final Duration outageLimit;
  private final Consumer<String> notices;
  private final Protection protection;

  /** Options of one restore. */
  public enum Option {
    /** Allow a non-empty target, and replace conflicting entries and accounts. */
    OVERWRITE,
    /** Also restore the users, groups and S3 keys, and the quotas of users. */
    ACCOUNTS,
    /** Give every entry the backup's mode and owner, even if that opens a path to more users. */
    EXACT_MODES,
    /** Keep the uids and gids of the backup, whichever accounts have them in the cluster. */
    NUMERIC_OWNERS,
    /** Do not recreate the snapshots. */
    LIVE_ONLY
  }

  /**
   * An entry or account that was not restored completely.
   *
   * @param what a path in the cluster, or the kind and name of an account
   */
  public record Failure(String what, IOException error) {
    @Override
    public String toString() {
      return what + ": " + error.getMessage();
    }
  }

  /**
   * The result of a restore.
   *
   * @param name the backup's name
   * @param files the number of restored entries other than directories
   * @param bytes their data, counted once for hard links
   * @param accounts the number of restored users, groups and keys
   * @param failures at most 10,000, and then one that stands for the others
   */
  public record Report(
      String name,
      long files,
      long bytes,
      int accounts,
      List<Failure> failures,
      List<String> warnings) {

    /**
     * Throws if anything failed.
     *
     * @throws DamagedBackupException if the backup lacks data
     * @throws PosixException with the first failure's code otherwise
     */
    public void requireComplete() throws IOException {
      if (failures.isEmpty()) {
        return;
      }
      Failure first =
          failures.stream()
              .filter(failure -> failure.error instanceof DamagedBackupException)
              .findFirst()
              .orElse(failures.getFirst());
      String subject = "backup " + name;
      String problem =
          failures.size() == 1
              ? "restored everything except " + first
              : "restored all but %d entries, such as %s".formatted(failures.size(), first);
      throw first.error instanceof PosixException posix
          ? new PosixException(posix.errno(), subject + ": " + problem)
          : new DamagedBackupException(subject, problem);
    }
  }

  public Restore(SandstoreClient client, BackupPlace place, int parallel) {
    this(client, place, parallel, Duration.ZERO, _ -> {}, new Protection(client));
  }

  private Restore(
      SandstoreClient client,
      BackupPlace place,
      int parallel,
      Duration outageLimit,
      Consumer<String> notices,
      Protection protection) {
    this.client = client;
    this.place = place;
    this.parallel = parallel;
    this.outageLimit = outageLimit;
    this.notices = notices;
    this.protection = protection;
  }

  /**
   * Returns a restore that waits if the cluster stops responding while it writes entries.
   *
   * @param listener receives a message when an outage starts and when it ends
   */
  public Restore waitingForCluster(Duration limit, Consumer<String> listener) {
    return new Restore(client, place, parallel, limit, listener, protection);
  }

  /** Returns a restore that saves what it overwrites in another way. Not a stable API. */
  public Restore protectedBy(Protection other) {
    return new Restore(client, place, parallel, outageLimit, notices, other);
  }

  /**
   * Like {@link #run(String, String, Set, Progress)}, followed by {@link Report#requireComplete}.
   *
   * @return the backup's name
   */
  public String run(String backup, String target, boolean overwrite, Progress progress)
      throws IOException, InterruptedException {
    Report report = run(backup, target, overwrite ? Set.of(Option.OVERWRITE) : Set.of(), progress);
    report.requireComplete();
    return report.name;
  }

  /**
   * Restores a backup. The caller must check the report for failures.
   *
   * @param backup a name or name prefix; empty for the backup of an interrupted restore into the
   *     target, or else the latest of the target, or of the repository's only directory
   * @param target a directory, which is created if it is missing
   */
  public Report run(String backup, String target, Set<Option> options, Progress progress)
      throws IOException, InterruptedException {
    Outages outages = new Outages(client, outageLimit, notices);
    outages.run(client::ping); // Read nothing if the cluster is unreachable.
    Catalog catalog = new Catalog(place);
    Optional<RestoreMarker> earlier = RestoreMarker.read(client, target);
    String wanted =
        earlier
            .filter(marker -> backup.isEmpty() && !marker.finished())
            .map(RestoreMarker::backup)
            .filter(catalog.names()::contains)
            .orElse(backup);
    boolean overwrite = options.contains(Option.OVERWRITE);
    String name = choose(catalog, wanted, target, List.of());
    RestoreLog log = new RestoreLog();
    Manifest stored = readManifest(catalog, name, log);
    AccountRestore accounts = null;
    if (options.contains(Option.ACCOUNTS)) {
      if (!stored.tree().hasAccounts()) {
        throw new IllegalArgumentException("backup " + name + " has no accounts: omit --accounts");
      }
      accounts = new AccountRestore(new AccountBook(client), stored, overwrite, log);
    }
    OwnerMap owners = owners(stored, accounts, options);
    if (accounts == null && owners != null && owners.lacksAccounts()) {
      log.warn("this backup has users or groups that the cluster lacks; --accounts restores them");
    }
    EntryRules rules = rules(stored, owners, List.of(), target, options);
    Manifest manifest = stored.adapted(rules);

    createTarget(target);
    boolean empty = client.readdir(target, "", 1).entries().isEmpty();
    Optional<RestoreMarker> resumed = earlier.filter(marker -> marker.backup().equals(name));
    if (!empty && !overwrite && resumed.isEmpty()) {
      throw new PosixException(
          Errno.ENOTEMPTY,
          "cannot restore into %s: it is not empty; choose an empty directory or use --overwrite"
              .formatted(target));
    }
    Optional<Undo> undo =
        overwrite && !empty ? protection.beforeReplacing(target) : Optional.empty();
    ExtendedAttributes xattrs = client.xattrs(target);
    long startMs = resumed.isPresent() ? resumed.get().startMs() : clusterTime(target);
    // After a restore that ran to its end, the target may have been in use for a long time.
    boolean ended = resumed.filter(RestoreMarker::finished).isPresent();
    Keep keep = overwrite ? (ended ? Keep.NONE : Keep.NEWER) : (ended ? Keep.ALL : Keep.FOREIGN);
    new RestoreMarker(name, startMs, keep == Keep.ALL).write(xattrs);

    boolean exact = options.contains(Option.EXACT_MODES);
    ExistingEntries later = new ExistingEntries(client, keep, exact, startMs, undo, log);
    ExistingEntries existing =
        resumed.isPresent()
            ? later
            : new ExistingEntries(client, keep, exact, Long.MAX_VALUE, undo, log);
    RestoredDirectory top =
        existing.openTarget(target, empty, manifest.root().metadata().getAttributes());
    Job job =
        new Job(name, options, manifest, rules, accounts, log, new RepeatedProgress(progress));
    Report report = writeThroughOutages(job, top, existing, later, outages);
    if (report.failures.isEmpty()) {
      outages.run(() -> Attempts.run(() -> xattrs.remove(RestoreMarker.XATTR), Errno.ENODATA));
    } else {
      outages.run(() -> new RestoreMarker(name, startMs, true).write(xattrs));
    }
    return report;
  }

  private String choose(Catalog catalog, String prefix, String target, List<String> below)
      throws IOException {
    return catalog.choose(
        prefix, client.clusterId(), source -> join(source, below).equals(TreePath.names(target)));
  }

  private static List<String> join(List<String> first, List<String> second) {
    List<String> all = new ArrayList<>(first);
    all.addAll(second);
    return all;
  }

  /** Returns null to keep the numbers. Only root can give a file to another user. */
  private @Nullable OwnerMap owners(
      Manifest manifest, @Nullable AccountRestore accounts, Set<Option> options)
      throws IOException {
    if (options.contains(Option.NUMERIC_OWNERS)) {
      return null;
    }
    Optional<List<Account>> known =
        accounts == null ? AccountBackup.accountsOf(client) : Optional.of(accounts.outcome());
    return known.isEmpty() && client.effectiveIdentity().uid() != 0
        ? null
        : new OwnerMap(manifest.tree(), client.clusterId(), known);
  }

  /**
   * @param selected the path in the backup that goes into the target, or empty for everything
   */
  private static EntryRules rules(
      Manifest manifest,
      @Nullable OwnerMap owners,
      List<String> selected,
      String target,
      Set<Option> options) {
    List<String> original = join(manifest.source().path(), selected);
    List<String> restored =
        join(TreePath.names(target), selected.isEmpty() ? selected : List.of(selected.getLast()));
    boolean elsewhere = !original.equals(restored);
    // The backup does not have the modes of the directories above its source.
    boolean privateTop = elsewhere && original.size() > 1 && !options.contains(Option.EXACT_MODES);
    if (privateTop && restored.isEmpty()) {
      throw new IllegalArgumentException(
          "the root would become private, because %s may have been hidden by its directories; choose another target, or pass -p"
              .formatted(manifest.tree().getSource()));
    }
    return new EntryRules(owners, elsewhere, privateTop);
  }

  /** Missing ancestors are private, because the lost ones may have been. */
  private void createTarget(String target) throws IOException {
    List<String> names = TreePath.names(target);
    if (!Attempts.run(() -> client.stat(target), Errno.ENOENT)) {
      String parent = "/" + String.join("/", names.subList(0, names.size() - 1));
      client.mkdirs(parent, DefaultMode.PRIVATE_DIRECTORY);
      client.mkdirs(target, ExistingEntries.UNFINISHED_DIRECTORY);
    }
  }

  /** The state that the attempts of one restore share. */
  private record Job(
      String name,
      Set<Option> options,
      Manifest manifest,
      EntryRules rules,
      @Nullable AccountRestore accounts,
      RestoreLog log,
      Progress progress) {}

  /** Resumes with the {@code later} rules after each outage. */
  private Report writeThroughOutages(
      Job job,
      RestoredDirectory top,
      ExistingEntries existing,
      ExistingEntries later,
      Outages outages)
      throws IOException {
    AtomicBoolean started = new AtomicBoolean();
    BlockingCall<Report> attempt =
        () ->
            started.getAndSet(true)
                ? write(job, top.withEntries(), later)
                : write(job, top, existing);
    return outages.get(() -> Waits.interruptibly(attempt));
  }

  /**
   * Restores the snapshots and entries, and then the quotas, accounts and schedules that refer to
   * them.
   */
  private Report write(Job job, RestoredDirectory top, ExistingEntries existing)
      throws IOException, InterruptedException {
    Manifest manifest = job.manifest;
    AccountRestore accounts = job.accounts();
    RestoreLog log = job.log;
    log.startAttempt();
    if (manifest.tree().getLive()) {
      log.warn("this backup was read from the live tree, so it may not show one point in time");
    }
    QuotaRestore quotas = new QuotaRestore(client, manifest, log);
    InventoryRestore inventory = new InventoryRestore(client, manifest, accounts, log);
    RestoreListener listener = inventory.after(new Bindings(quotas, accounts));
    long files;
    long bytes;
    try (RestoreParts parts =
        new RestoreParts(client, place, top.handle(), log, parallel, job.progress)) {
      var options =
          new SnapshotReplay.Options(
              job.name,
              job.options.contains(Option.OVERWRITE),
              job.options.contains(Option.EXACT_MODES),
              !job.options.contains(Option.LIVE_ONLY));
      SnapshotReplay snapshots =
          new SnapshotReplay(parts, manifest, job.rules, options, top, existing);
      Survey survey = new Survey(parts);
      snapshots.plan(survey, listener);
      survey.add(manifest, listener);
      survey.finish();
      try (TreeRestore tree = snapshots.run()) {
        tree.run(manifest, listener);
        files = tree.files();
        bytes = tree.bytes();
      }
    }
    quotas.finishDirectories();
    int restoredAccounts = 0;
    if (accounts != null) {
      restoredAccounts = accounts.run();
      quotas.finishUsers(accounts::isForeign);
    }
    inventory.finish(top.path().toString());
    job.rules.report(log);
    List<Failure> failures =
        log.failures().stream().map(each -> new Failure(each.what(), each.error())).toList();
    return new Report(job.name, files, bytes, restoredAccounts, failures, log.warnings());
  }

  /** Connects quotas and grants to the restored directories. */
  private record Bindings(QuotaRestore quotas, @Nullable AccountRestore accounts)
      implements RestoreListener {
    @Override
    public void found(Entry entry) {
      if (accounts != null) {
        accounts.found(entry);
      }
    }

    @Override
    public void created(Entry directory, long inode, TreePath path) throws IOException {
      quotas.created(directory, inode, path);
      if (accounts != null) {
        accounts.created(directory, inode, path);
      }
    }
  }

  /** Like {@link #runPath(String, String, String, Set, Progress)}, with one option. */
  public Report runPath(
      String backup, String path, String target, boolean overwrite, Progress progress)
      throws IOException, InterruptedException {
    return runPath(backup, path, target, overwrite ? Set.of(Option.OVERWRITE) : Set.of(), progress);
  }

  /**
   * Restores one file or subtree into a directory, under its own name. The directory keeps its
   * attributes and other entries. The caller must check the report for failures.
   *
   * @param path relative to the backup's source
   * @throws PosixException EEXIST if the name exists in the target, unless OVERWRITE is set
   */
  public Report runPath(
      String backup, String path, String target, Set<Option> options, Progress progress)
      throws IOException, InterruptedException {
    if (options.contains(Option.ACCOUNTS)) {
      throw new IllegalArgumentException("--path and --accounts exclude each other");
    }
    boolean overwrite = options.contains(Option.OVERWRITE);
    List<String> names = TreePath.names(path);
    if (names.isEmpty()) {
      throw new IllegalArgumentException("--path names no entry: omit it to restore everything");
    }
    Outages outages = new Outages(client, outageLimit, notices);
    outages.run(client::ping);
    Catalog catalog = new Catalog(place);
    List<String> parent = names.subList(0, names.size() - 1);
    String name = choose(catalog, backup, target, parent);
    RestoreLog log = new RestoreLog();
    Manifest stored =
        readManifest(catalog, name, log).select(new SuspectPacks(new PrunedPlace(place)), names);
    EntryRules rules = rules(stored, owners(stored, null, options), names, target, options);
    client.mkdirs(target, DefaultMode.PRIVATE_DIRECTORY);
    var handle = client.openDirectory(target);
    var top = new RestoredDirectory(handle, new TreePath(target), client.stat(target), false, true);
    Optional<Undo> undo = Optional.empty();
    if (Attempts.run(() -> handle.lstat(names.getLast()), Errno.ENOENT)) {
      String present = top.path().resolve(names.getLast()).toString();
      if (!overwrite) {
        throw new PosixException(
            Errno.EEXIST,
            "cannot restore %s: it exists; choose another directory or use --overwrite"
                .formatted(present));
      }
      undo = protection.beforeReplacing(present);
    }
    boolean exact = options.contains(Option.EXACT_MODES);
    Keep keep = overwrite ? Keep.NONE : Keep.FOREIGN;
    ExistingEntries existing = new ExistingEntries(client, keep, exact, Long.MAX_VALUE, undo, log);
    Job job =
        new Job(
            name, options, stored.adapted(rules), rules, null, log, new RepeatedProgress(progress));
    // Without a marker, a file that was there before cannot be told from a restored one.
    ExistingEntries later =
        overwrite ? existing : new ExistingEntries(client, keep, exact, 0, undo, log);
    return writeThroughOutages(job, top, existing, later, outages);
  }

  /** Returns the time by the clock that dates the restored files. */
  private long clusterTime(String target) throws IOException {
    client.xattrs(target).set(RestoreMarker.XATTR, new byte[0]);
    return client.stat(target).ctimeMs();
  }

  /** Never substitutes an older backup: the user must choose to restore older data. */
  private static Manifest readManifest(Catalog catalog, String name, RestoreLog log)
      throws IOException {
    try {
      return catalog.read(name, damage -> log.warn(damage + "; used the spare copy"));
    } catch (DamagedBackupException e) {
      String previous = catalog.names().lower(name);
      throw new DamagedBackupException(
          "cannot restore backup " + name,
          e.getMessage() + (previous == null ? "" : "; the previous one is --backup " + previous));
    }
  }
}
