package io.sandstore.backup;

import io.sandstore.wire.BackupBlock;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;

/** One verification of all manifests and packs of a repository. */
final class RepositoryCheck {

  /** The number of incomplete files that are named for each backup. */
  private static final int NAMES_MAX = 20;

  private final BackupPlace place;
  private final SuspectPacks suspects;
  private final Set<String> problems = new LinkedHashSet<>();
  private final Map<String, Set<StoredRange>> referenced = new TreeMap<>();
  private final Set<StoredRange> corrupt = new HashSet<>();

  RepositoryCheck(BackupPlace place) {
    this.place = place;
    this.suspects = new SuspectPacks(place);
  }

  Backups.Verification run(Progress progress) throws IOException {
    // A concurrent backup writes its packs before its manifest, so list the manifests first.
    Catalog catalog = new Catalog(place);
    catalog.requireBackups();
    NavigableMap<String, Long> packs = BackupFiles.list(place, BackupFiles.PACKS);
    long bytes = packs.values().stream().mapToLong(Long::longValue).sum();
    progress.begins(bytes, packs.size());

    List<String> readable = new ArrayList<>();
    Set<String> withLostBlocks = new HashSet<>();
    for (String name : catalog.names()) {
      Optional<Manifest> manifest = catalog.tryRead(name, problems::add);
      catalog.checkSpare(name, problems::add);
      if (manifest.isPresent()) {
        readable.add(name);
        addReferences(manifest.get());
        if (!incompleteFiles(manifest.get()).isEmpty()) {
          withLostBlocks.add(name);
        }
      }
    }
    for (Map.Entry<String, Long> pack : packs.entrySet()) {
      checkPack(pack.getKey(), pack.getValue());
      progress.bytes(pack.getValue());
      progress.file();
    }
    suspects.markFound(problems::add);
    referenced.forEach(
        (pack, ranges) -> {
          if (!packs.containsKey(pack)) {
            problems.add(pack + ": is missing");
            corrupt.addAll(ranges);
          }
        });

    int restorable = 0;
    for (String name : readable) {
      boolean suspect = !corrupt.isEmpty() || withLostBlocks.contains(name);
      List<String> files = suspect ? incompleteFiles(catalog.read(name, problems::add)) : List.of();
      if (files.isEmpty()) {
        restorable++;
      } else {
        problems.add(Catalog.fileOf(name) + ": incomplete files: " + abbreviate(files));
      }
    }
    return new Backups.Verification(
        catalog.names().size(), restorable, packs.size(), bytes, List.copyOf(problems));
  }

  private void addReferences(Manifest manifest) {
    for (BackupBlock block : manifest.tree().getBlocksList()) {
      StoredRange range = manifest.locate(block);
      referenced.computeIfAbsent(range.pack(), pack -> new HashSet<>()).add(range);
    }
  }

  private void checkPack(String pack, long size) throws IOException {
    Set<StoredRange> ranges = new HashSet<>(referenced.getOrDefault(pack, Set.of()));
    try {
      BackupFiles.pack(place, pack, size)
          .getBlocksList()
          .forEach(block -> ranges.add(StoredRange.of(pack, block)));
    } catch (DamagedBackupException e) {
      problems.add(String.valueOf(e.getMessage())); // Manifests locate blocks without the index.
    }
    int failed = 0;
    for (StoredRange range :
        ranges.stream().sorted(Comparator.comparingLong(StoredRange::offset)).toList()) {
      try {
        suspects.read(range);
      } catch (DamagedBackupException e) {
        failed++;
        corrupt.add(range);
      }
    }
    if (failed > 0) {
      problems.add("%s: %d of %d blocks are corrupt".formatted(pack, failed, ranges.size()));
    }
  }

  private List<String> incompleteFiles(Manifest manifest) {
    return manifest.filesUsing(
        block -> {
          StoredRange range = manifest.locate(block);
          return range == null || corrupt.contains(range);
        });
  }

  private static String abbreviate(List<String> files) {
    String first = String.join(", ", files.subList(0, Math.min(NAMES_MAX, files.size())));
    return files.size() > NAMES_MAX
        ? "%s and %d more".formatted(first, files.size() - NAMES_MAX)
        : first;
  }
}
