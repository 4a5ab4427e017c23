package io.sandstore.cli.internal.transfer;

import io.sandstore.backup.Backup;
import io.sandstore.backup.BackupPlace;
import io.sandstore.backup.Backups;
import io.sandstore.cli.internal.output.OnSignal;
import io.sandstore.cli.internal.output.Output;
import io.sandstore.cli.internal.output.ProgressBar;
import io.sandstore.client.SandstoreClient;
import io.sandstore.client.Snapshots;
import io.sandstore.rpc.PosixException;
import io.sandstore.text.Escapes;
import io.sandstore.text.internal.Text;
import io.sandstore.trees.copy.NotCopiedException;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.nio.channels.ClosedByInterruptException;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.EnumSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ThreadLocalRandom;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** Creates, lists, verifies and prunes backups. */
@Command(
    description =
        "Write a point-in-time copy of the cluster directory SOURCE (/ for everything) to "
            + "PLACE, a local directory or s3://BUCKET/PREFIX. Clients can keep writing. Later "
            + "backups to the same PLACE add only what is new, or what --check found corrupt. "
            + "An interrupted backup resumes. "
            + "Above 100,000 entries, "
            + "it keeps the snapshot backup-NAME in SOURCE until the next backup, or for 8 days, "
            + "to find what changes. If the cluster is too full for a snapshot, it reads the live "
            + "tree and prints a warning.")
public final class BackupCommand extends RepositoryCommand {

  @Parameters(
      arity = "1..2",
      paramLabel = "PATH",
      description = "SOURCE and PLACE; only PLACE with --check, --list or --ls, or to prune only")
  List<String> paths = List.of();

  @Option(
      names = "--check",
      description = "read everything in PLACE, verify its checksums and mark corrupt packs there")
  boolean check;

  @Option(
      names = {"-l", "--list"},
      description = "list the backups in PLACE")
  boolean list;

  @Mixin ContentsOptions contents = new ContentsOptions();

  @Mixin PruneOptions prune = new PruneOptions();

  @Option(names = "--large", description = "like --release-snapshot")
  boolean large;

  @Option(
      names = "--release-snapshot",
      description =
          "delete the snapshot afterwards, so that deleted data is freed and SOURCE can be "
              + "removed; the next backup walks the whole tree")
  boolean releaseSnapshot;

  @Option(
      names = "--keep-snapshot",
      description =
          "keep the snapshot, so that the next backup reads only what has changed "
              + "(default above 100,000 entries)")
  boolean keepSnapshot;

  @Option(names = "--anew", description = "copy every block again, even if PLACE already has it")
  boolean anew;

  @Option(
      names = "--verify",
      description =
          "read the data that is reused from PLACE and compare it with the cluster's, instead of "
              + "comparing their recorded checksums")
  boolean verify;

  @Option(
      names = "--accounts",
      description =
          "fail unless the users, groups and S3 keys can be included, as they are in every backup "
              + "of an admin")
  boolean accounts;

  @Override
  public Integer call() throws IOException, InterruptedException {
    contents.validate();
    prune.validate();
    if ((contents.enabled && prune.enabled)
        || ((check || list) && (contents.enabled || prune.enabled))) {
      throw new IllegalArgumentException("--ls and --prune exclude each other, --check and --list");
    }
    if (contents.enabled) {
      requirePaths(1);
      contents.run(repository(paths.getFirst(), false), json);
      return 0;
    }
    if (prune.dryRun || (prune.enabled && paths.size() == 1)) {
      requirePaths(1);
      prune.run(repository(paths.getFirst(), false), parallel, json);
      return 0;
    }
    if (!check && !list) {
      requirePaths(2);
      return super.call();
    }
    requirePaths(1);
    BackupPlace place = repository(paths.getFirst(), false);
    List<String> unreadable = new ArrayList<>();
    if (list) {
      for (Backups.Summary backup : Backups.list(place, parallel, unreadable::add)) {
        System.out.printf(
            "%s  %s  %d entries  %s%n",
            Escapes.value(backup.name()),
            backup.time(),
            backup.names(),
            Escapes.value(backup.source()));
      }
    }
    if (check) {
      check(place);
    } else if (!unreadable.isEmpty()) {
      unreadable.forEach(BackupPlaces::fail);
      throw new NotCopiedException(
          paths.getFirst(), "has corrupt or missing manifests; run 'sandstore backup --check'");
    }
    return 0;
  }

  private void requirePaths(int count) {
    if (paths.size() != count) {
      throw new IllegalArgumentException(
          count == 1
              ? "--ls, --dry-run, --check and --list take one argument, PLACE"
              : "backup takes two arguments, SOURCE and PLACE");
    }
  }

  private void check(BackupPlace place) throws IOException {
    Backups.Verification result;
    try (ProgressBar bar = bar("check")) {
      result = Backups.verify(place, bar);
    }
    List<String> problems = result.problems();
    if (json) {
      Map<String, Object> fields = new LinkedHashMap<>();
      fields.put("backups", result.backups());
      fields.put("restorable", result.restorable());
      fields.put("packs", result.packs());
      fields.put("bytes", result.bytes());
      fields.put("problems", problems);
      Output.json(fields);
    } else {
      problems.forEach(problem -> System.out.println(Escapes.value(problem)));
      System.out.printf(
          "checked %s and %s (%s): %s%n",
          count(result.backups(), "backup"),
          count(result.packs(), "pack"),
          Text.bytes(result.bytes()),
          problems.isEmpty()
              ? "no problems found"
              : "%s found, %s fully restorable"
                  .formatted(
                      count(problems.size(), "problem"), count(result.restorable(), "backup")));
    }
    if (!problems.isEmpty()) {
      throw new NotCopiedException(
          paths.getFirst(),
          "backup is corrupt or incomplete; see the problems listed on standard output. A new "
              + "backup copies corrupt data again");
    }
  }

  @Override
  protected void run(SandstoreClient client) throws IOException, InterruptedException {
    Backup.Settings settings =
        new Backup.Settings(
            parallel,
            Backup.PACK_BYTES,
            large,
            anew,
            InstantSource.system(),
            ThreadLocalRandom.current());
    Set<Backup.Option> options = EnumSet.noneOf(Backup.Option.class);
    if (verify) {
      options.add(Backup.Option.VERIFY);
    }
    if (accounts) {
      options.add(Backup.Option.ACCOUNTS);
    }
    if (keepSnapshot && releaseSnapshot) {
      throw new PosixException(
          Errno.EINVAL, "--keep-snapshot and --release-snapshot exclude each other");
    }
    if (keepSnapshot) {
      options.add(Backup.Option.KEEP_SNAPSHOT);
    }
    if (releaseSnapshot) {
      options.add(Backup.Option.RELEASE_SNAPSHOT);
    }
    String source = absolute(paths.getFirst());
    BackupPlace place = repository(paths.getLast(), true);
    Backup backup =
        new Backup(client, place, settings)
            .waitingForCluster(outageLimit(), RepositoryCommand::notice);
    Backup.Report report;
    try (ProgressBar bar = bar("backup");
        var _ = OnSignal.interrupt()) {
      report = backup.run(source, options, bar);
    } catch (PosixException | InterruptedIOException | ClosedByInterruptException e) {
      throw e;
    } catch (IOException e) {
      prune.runAfterFailedBackup(place, parallel, json);
      throw e;
    }
    report.warnings().forEach(BackupPlaces::warn);
    report
        .incomplete()
        .forEach(file -> fail("not backed up: " + file + ": the cluster cannot read it"));
    if (!quiet) {
      mentionSnapshot(client, source, Backup.snapshotName(report.done().name()));
    }
    summarize(source, report);
    // One unreadable file must not stop retention for good. The rules keep complete backups too.
    if (prune.enabled && (report.incomplete().isEmpty() || prune.forget.isEmpty())) {
      prune.run(place, parallel, json);
    }
    report.requireComplete();
  }

  private static void mentionSnapshot(SandstoreClient client, String source, String snapshot) {
    try {
      client.stat(Snapshots.path(source, snapshot));
      System.err.printf(
          "kept the snapshot %s of %s for the next backup; it holds the space of deleted data%n",
          snapshot, Escapes.value(source));
    } catch (IOException e) {
      // None was kept. The backup is complete, whatever the error.
    }
  }

  void summarize(String source, Backup.Report report) throws IOException {
    Backup.Done done = report.done();
    if (json) {
      Map<String, Object> fields = new LinkedHashMap<>();
      fields.put("name", done.name());
      fields.put("files", done.files());
      fields.put("bytes", done.totalBytes());
      fields.put("new_bytes", done.bytes());
      fields.put("accounts", report.accounts());
      fields.put("incomplete", report.incomplete());
      Output.json(fields);
    } else {
      System.out.printf(
          "created %sbackup %s of %s: %s, %s (%s new)%s%n",
          report.incomplete().isEmpty() ? "" : "incomplete ",
          done.name(),
          Escapes.value(source),
          count(done.files(), "file"),
          Text.bytes(done.totalBytes()),
          Text.bytes(done.bytes()),
          accounts ? ", " + count(report.accounts(), "account") : "");
    }
  }
}
