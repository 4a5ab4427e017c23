package io.sandstore.backup;

import io.sandstore.backup.internal.format.Catalog;
import io.sandstore.backup.internal.format.Manifest;
import io.sandstore.backup.internal.format.PrunedPlace;
import io.sandstore.backup.internal.format.RepositoryLock;
import io.sandstore.backup.internal.format.UsedRanges;
import io.sandstore.backup.internal.prune.Completeness;
import io.sandstore.backup.internal.prune.Sweep;
import io.sandstore.host.jvm.JvmThreads;
import io.sandstore.rpc.PosixException;
import io.sandstore.task.internal.Parallel;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.nio.file.NoSuchFileException;
import java.time.Instant;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.random.RandomGenerator;

/**
 * Removes backups by a retention policy, and then the data that no remaining backup uses. It can be
 * killed at any step: every listed backup still restores, and the next run continues.
 */
public final class Prune {

  /** Options of one prune. */
  public enum Option {
    /** Report the result and change nothing. */
    DRY_RUN,
    /** The caller knows that no backup is running. Also works if no lock can be written. */
    ASSUME_IDLE
  }

  /**
   * The fate of one backup.
   *
   * @param source empty if its manifest is unreadable
   * @param reasons the rules that keep it; empty if it is removed
   */
  public record Decision(String name, String source, List<String> reasons) {
    public boolean isKept() {
      return !reasons.isEmpty();
    }
  }

  /**
   * The result of a prune.
   *
   * @param backups oldest first
   * @param freedBytes of packs and page files, before encryption
   * @param postponed unused data remains because a backup may be running; see the warnings
   */
  public record Report(
      List<Decision> backups, long freedBytes, boolean postponed, List<String> warnings) {}

  private final BackupPlace repository;
  private final InstantSource clock;
  private final RandomGenerator random;
  private final Parallel parallel;

  public Prune(BackupPlace repository, InstantSource clock, RandomGenerator random) {
    this(repository, clock, random, 1);
  }

  /**
   * @param parallel the most files to read or delete concurrently
   */
  public Prune(BackupPlace repository, InstantSource clock, RandomGenerator random, int parallel) {
    this.repository = repository;
    this.clock = clock;
    this.random = random;
    this.parallel = new Parallel(new JvmThreads(), parallel);
  }

  /**
   * Applies a policy to the backups of each directory of each cluster.
   *
   * @param forget the full names of backups to remove regardless of the policy
   * @throws DamagedBackupException if a backup to keep lacks pages or packs; nothing is removed
   */
  public Report run(Retention policy, Set<String> forget, Set<Option> options)
      throws IOException, InterruptedException {
    boolean dryRun = options.contains(Option.DRY_RUN);
    boolean assumeIdle = options.contains(Option.ASSUME_IDLE);
    if (!dryRun && !repository.supportsDelete()) {
      throw new PosixException(Errno.EOPNOTSUPP, "cannot prune a repository without deletion");
    }
    new Catalog(repository).requireBackups();
    PrunedPlace place = new PrunedPlace(repository);
    List<String> warnings = new ArrayList<>();
    try (RepositoryLock lock = RepositoryLock.ofPrune(place, clock.instant(), random)) {
      if (!dryRun) {
        Sweep.writeLock(lock::take, assumeIdle);
      }
      Optional<String> writer = lock.findWriter(clock.instant(), assumeIdle, !dryRun);
      Catalog catalog = new Catalog(place);
      List<Decision> decisions = decide(catalog, new Completeness(place), policy, forget, warnings);
      try (UsedRanges used = new UsedRanges(place, parallel)) {
        markKept(catalog, decisions, used);
        Sweep sweep =
            new Sweep(place, used, lock, dryRun, assumeIdle, random, parallel, warnings::add);
        if (!dryRun) {
          parallel.untilFailure(names(decisions, false), name -> Catalog.remove(place, name));
        }
        boolean complete = writer.isEmpty() && sweep.run();
        if (!complete) {
          warnings.add(
              "unused data remains: %s; prune again later, or with --assume-idle if no backup runs"
                  .formatted(writer.orElse("a backup or another prune has started")));
        }
        if (sweep.withheldBytes() > 0) {
          warnings.add(
              ("%d unused bytes remain in files that release 0.4.0 or older can reuse without a"
                      + " lock; to free them, prune with --assume-idle while no backup runs")
                  .formatted(sweep.withheldBytes()));
        }
        boolean postponed = !complete || sweep.withheldBytes() > 0;
        return new Report(decisions, sweep.freedBytes(), postponed, List.copyOf(warnings));
      }
    }
  }

  private static List<String> names(List<Decision> decisions, boolean kept) {
    return decisions.stream().filter(each -> each.isKept() == kept).map(Decision::name).toList();
  }

  private void markKept(Catalog catalog, List<Decision> decisions, UsedRanges used)
      throws IOException, InterruptedException {
    catalog.readEach(
        names(decisions, true),
        parallel,
        _ -> {},
        (name, manifest) -> {
          try {
            // Reading it again gives the error.
            used.add(manifest.isPresent() ? manifest.get() : catalog.read(name, _ -> {}));
          } catch (DamagedBackupException e) {
            throw new DamagedBackupException(
                "cannot prune",
                "%s; repair that file, or remove its backup with --forget %s"
                    .formatted(e.getMessage(), name));
          }
        });
  }

  private List<Decision> decide(
      Catalog catalog,
      Completeness completeness,
      Retention policy,
      Set<String> forget,
      List<String> warnings)
      throws IOException, InterruptedException {
    for (String name : forget) {
      if (!catalog.names().contains(name)) {
        throw new NoSuchFileException(name, null, "no such backup; --forget takes a full name");
      }
    }
    List<Decision> decisions = new ArrayList<>();
    Map<Manifest.Source, List<Backups.Summary>> groups = new HashMap<>();
    Set<String> complete = new HashSet<>();
    catalog.readEach(
        catalog.names().reversed(),
        parallel,
        warnings::add,
        (name, found) -> {
          Manifest manifest = found.orElse(null);
          String source = manifest == null ? "" : manifest.tree().getSource();
          if (forget.contains(name)) {
            decisions.add(new Decision(name, source, List.of()));
          } else if (manifest == null) {
            decisions.add(new Decision(name, source, List.of("unreadable")));
          } else {
            if (completeness.test(manifest)) {
              complete.add(name);
            }
            Instant time = Instant.ofEpochMilli(manifest.tree().getTimeMs());
            groups
                .computeIfAbsent(manifest.source(), _ -> new ArrayList<>())
                .add(new Backups.Summary(name, source, time, manifest.names()));
          }
        });
    for (List<Backups.Summary> group : groups.values()) {
      // Damaged backups have the newest data, but must not take the places of complete ones.
      Map<String, List<String>> kept = select(policy, group);
      kept.putAll(select(policy, group.stream().filter(b -> complete.contains(b.name())).toList()));
      for (Backups.Summary backup : group) {
        List<String> reasons = kept.getOrDefault(backup.name(), List.of());
        decisions.add(new Decision(backup.name(), backup.source(), reasons));
      }
    }
    if (decisions.stream().noneMatch(Decision::isKept)) {
      throw new PosixException(
          Errno.EINVAL, "cannot forget every backup: delete the repository instead");
    }
    return decisions.stream().sorted(Comparator.comparing(Decision::name)).toList();
  }

  /** Returns the rules that keep each selected backup, by its name. */
  private Map<String, List<String>> select(Retention policy, List<Backups.Summary> latestFirst) {
    List<List<String>> reasons =
        policy.reasons(latestFirst.stream().map(Backups.Summary::time).toList(), clock.instant());
    Map<String, List<String>> kept = new HashMap<>();
    for (int i = 0; i < latestFirst.size(); i++) {
      if (!reasons.get(i).isEmpty()) {
        kept.put(latestFirst.get(i).name(), reasons.get(i));
      }
    }
    return kept;
  }
}
