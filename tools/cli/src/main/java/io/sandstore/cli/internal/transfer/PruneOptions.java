package io.sandstore.cli.internal.transfer;

import io.sandstore.backup.BackupPlace;
import io.sandstore.backup.Prune;
import io.sandstore.backup.Retention;
import io.sandstore.cli.internal.output.Output;
import io.sandstore.cli.internal.output.Table;
import io.sandstore.text.Escapes;
import io.sandstore.text.internal.Text;
import java.io.IOException;
import java.time.Duration;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.EnumSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ThreadLocalRandom;
import picocli.CommandLine.Option;

/** The retention options of the backup command, and the report of a prune. */
final class PruneOptions {

  @Option(
      names = "--prune",
      description =
          "remove the backups that no --keep rule selects, and unused data; with SOURCE, after the backup")
  boolean enabled;

  @Option(
      names = "--keep-last",
      paramLabel = "N",
      description = "keep the last N backups of each directory")
  int last;

  @Option(
      names = "--keep-hourly",
      paramLabel = "N",
      description = "keep the latest backup of each of the last N hours that have one")
  int hourly;

  @Option(
      names = "--keep-daily",
      paramLabel = "N",
      description = "keep the latest backup of each of the last N days that have one")
  int daily;

  @Option(
      names = "--keep-weekly",
      paramLabel = "N",
      description = "keep the latest backup of each of the last N weeks that have one")
  int weekly;

  @Option(
      names = "--keep-monthly",
      paramLabel = "N",
      description = "keep the latest backup of each of the last N months that have one")
  int monthly;

  @Option(
      names = "--keep-yearly",
      paramLabel = "N",
      description = "keep the latest backup of each of the last N years that have one")
  int yearly;

  @Option(
      names = "--keep-within",
      paramLabel = "AGE",
      description = "keep all backups up to this much older than the latest, such as 36h or 30d")
  String within = "0";

  @Option(
      names = "--forget",
      paramLabel = "NAME",
      description = "with --prune, remove this backup; can be repeated")
  List<String> forget = new ArrayList<>();

  @Option(names = "--dry-run", description = "with --prune, show the result and change nothing")
  boolean dryRun;

  @Option(
      names = "--assume-idle",
      description =
          "with --prune, also free the data of killed backups and of releases up to 0.4.0; no backup may be running")
  boolean assumeIdle;

  /** Rejects invalid options before anything is changed. */
  void validate() {
    boolean hasPolicy = !policy().equals(Retention.KEEP_ALL);
    if (!enabled && (hasPolicy || dryRun || assumeIdle || !forget.isEmpty())) {
      throw new IllegalArgumentException(
          "retention rules, --forget, --dry-run and --assume-idle need --prune");
    }
  }

  private Retention policy() {
    // No other units: restic reads "6m" as months, and minutes would remove almost everything.
    if (!within.matches("0|\\d{1,6}[hd]")) {
      throw new IllegalArgumentException(
          "--keep-within must be hours or days, such as 36h or 30d, not " + Escapes.value(within));
    }
    long number = Long.parseLong(within.replaceAll("[hd]", ""));
    Duration age = within.endsWith("h") ? Duration.ofHours(number) : Duration.ofDays(number);
    return new Retention(last, hourly, daily, weekly, monthly, yearly, age);
  }

  void run(BackupPlace place, int parallel, boolean json) throws IOException, InterruptedException {
    Set<Prune.Option> options = EnumSet.noneOf(Prune.Option.class);
    if (dryRun) {
      options.add(Prune.Option.DRY_RUN);
    }
    if (assumeIdle) {
      options.add(Prune.Option.ASSUME_IDLE);
    }
    Prune.Report report = prune(place, parallel, options);
    report.warnings().forEach(BackupPlaces::warn);
    if (json) {
      Map<String, Object> fields = new LinkedHashMap<>();
      fields.put("kept", names(report, true));
      fields.put("removed", names(report, false));
      fields.put("freed_bytes", report.freedBytes());
      fields.put("postponed", report.postponed());
      fields.put("dry_run", dryRun);
      Output.json(fields);
      return;
    }
    Table table = new Table().left("", 6).gap(2).left("").gap(2).left("");
    for (Prune.Decision backup : report.backups()) {
      String reasons = backup.isKept() ? "  (" + String.join(", ", backup.reasons()) + ")" : "";
      table.row(
          backup.isKept() ? "keep" : "remove",
          Escapes.value(backup.name()),
          Escapes.value(backup.source()) + reasons);
    }
    table.print();
    System.out.printf(
        "%s %d of %s, freeing %s%n",
        dryRun ? "would remove" : "removed",
        names(report, false).size(),
        BackupPlaces.count(report.backups().size(), "backup"),
        Text.bytes(report.freedBytes()));
  }

  /**
   * Applies stricter rules to a repository that may be full. If no backup has expired, it keeps the
   * data from which the failed backup resumes.
   */
  void runAfterFailedBackup(BackupPlace place, int parallel, boolean json)
      throws InterruptedException {
    if (!enabled || !forget.isEmpty()) {
      return;
    }
    try {
      if (names(prune(place, parallel, Set.of(Prune.Option.DRY_RUN)), false).isEmpty()) {
        BackupPlaces.warn("no backup has expired; if PLACE is full, enlarge it or keep fewer");
      } else {
        run(place, parallel, json);
        BackupPlaces.warn("removed the expired backups; if PLACE was full, run the backup again");
      }
    } catch (IOException e) {
      BackupPlaces.warn("not pruned: " + e.getMessage());
    }
  }

  private Prune.Report prune(BackupPlace place, int parallel, Set<Prune.Option> options)
      throws IOException, InterruptedException {
    return new Prune(place, InstantSource.system(), ThreadLocalRandom.current(), parallel)
        .run(policy(), Set.copyOf(forget), options);
  }

  private static List<String> names(Prune.Report report, boolean kept) {
    return report.backups().stream()
        .filter(backup -> backup.isKept() == kept)
        .map(Prune.Decision::name)
        .toList();
  }
}
