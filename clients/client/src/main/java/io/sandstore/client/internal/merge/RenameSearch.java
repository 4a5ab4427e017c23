package io.sandstore.client.internal.merge;

import static java.util.Objects.requireNonNull;
import static java.util.stream.Collectors.groupingBy;
import static java.util.stream.Collectors.toCollection;

import io.sandstore.client.FileStat;
import io.sandstore.tree.internal.ClusterPaths;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Collections;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.NavigableSet;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.Predicate;
import java.util.stream.Stream;

/**
 * Pairs the files that one side has removed with those that it has added, by git's rules: equal
 * contents first, then an equal name and 75 % similarity, then the most similar from 50 %. Empty
 * files and files that have not been read are never paired.
 */
final class RenameSearch {
  /** Bounds the comparisons of chunks. Renames that need more are not found. */
  private static final long STEPS_MAX = 200_000_000;

  private static final int SCORE_MIN = Fingerprint.SCORE_MAX / 2;
  private static final int SAME_NAME_SCORE_MIN = Fingerprint.SCORE_MAX * 3 / 4;
  private static final int MATCHES_PER_FILE_MAX = 4;

  private record Candidate(String path, String name, FileStat file) {
    Candidate(String path, FileStat file) {
      this(path, ClusterPaths.name(path), file);
    }
  }

  private record Match(Candidate from, Candidate to, int score) {
    static final Comparator<Match> BEST_FIRST =
        Comparator.comparingInt((Match match) -> -match.score)
            .thenComparing(match -> !match.from.name.equals(match.to.name));
  }

  private final LoadedContents contents;
  private final Set<String> removedDirectories;
  private final List<Candidate> removed = new ArrayList<>();
  private final List<Candidate> needed = new ArrayList<>();
  private final List<Candidate> added = new ArrayList<>();
  private final Map<FileStat, Fingerprint> fingerprints = new HashMap<>();
  private final WorkLimit limit = new WorkLimit(STEPS_MAX);
  private final Map<String, String> renames = new TreeMap<>();
  private final Set<String> targets = new HashSet<>();

  /**
   * @param files without directories, in the order that decides between equally good pairs
   * @param isNeeded selects the removed files that are worth a search by similarity
   * @param removedDirectories those that the side has removed
   */
  RenameSearch(
      MergeSide side,
      Collection<PathVersions> files,
      Predicate<PathVersions> isNeeded,
      Set<String> removedDirectories,
      LoadedContents contents) {
    this.contents = contents;
    this.removedDirectories = removedDirectories;
    for (PathVersions versions : files) {
      FileStat base = versions.base();
      FileStat now = side.file(versions);
      if (base == null && now != null) {
        added.add(new Candidate(versions.path(), now));
      } else if (base != null && now == null) {
        // An unchanged file of the other side has its data even if the base does not.
        MergeSide other = side.other();
        FileStat original = other.changed(versions) ? base : requireNonNull(other.file(versions));
        removed.add(new Candidate(versions.path(), original));
        if (isNeeded.test(versions)) {
          needed.add(removed.getLast());
        }
      }
    }
  }

  /** Returns the files that {@link #find} compares, the most promising first. */
  List<FileStat> inputs() {
    List<Candidate> sources = withSimilarSize(needed, added);
    if (sources.isEmpty()) {
      return List.of();
    }
    List<Candidate> destinations = withSimilarSize(added, sources);
    Map<String, List<Candidate>> sourcesByName = byName(sources);
    Map<String, List<Candidate>> destinationsByName = byName(destinations);
    List<Candidate> order = new ArrayList<>();
    for (Candidate source : sources) {
      List<Candidate> namesakes = sourcesByName.remove(source.name);
      if (namesakes != null && destinationsByName.containsKey(source.name)) {
        order.addAll(namesakes);
        order.addAll(destinationsByName.get(source.name));
      }
    }
    order.addAll(sources);
    order.addAll(destinations);
    order.addAll(withEqualSize(removed, added));
    order.addAll(withEqualSize(added, removed));
    return order.stream().map(Candidate::file).toList();
  }

  private static List<Candidate> withSimilarSize(List<Candidate> files, List<Candidate> others) {
    NavigableSet<Long> sizes = sizes(others);
    return files.stream()
        .filter(
            each -> {
              Long size = sizes.ceiling((each.file.size() + 1) / 2);
              return size != null && size <= 2 * each.file.size();
            })
        .toList();
  }

  private static List<Candidate> withEqualSize(List<Candidate> files, List<Candidate> others) {
    Set<Long> sizes = sizes(others);
    return files.stream().filter(each -> sizes.contains(each.file.size())).toList();
  }

  private static NavigableSet<Long> sizes(List<Candidate> files) {
    return files.stream()
        .filter(each -> each.file.size() > 0 && LoadedContents.isReadable(each.file))
        .map(each -> each.file.size())
        .collect(toCollection(TreeSet::new));
  }

  /** Returns the new paths by their old paths. */
  Map<String, String> find() {
    if (!needed.isEmpty()) {
      pairEqual();
      try {
        pairByName();
        pairBySimilarity();
      } catch (WorkLimit.Exceeded _) {
        // The remaining files count as removed and added, so an edit to one is a conflict.
      }
    }
    return renames;
  }

  private void pairEqual() {
    Map<ByteBuffer, List<Candidate>> byContents = new TreeMap<>();
    loaded(removed)
        .forEach(
            from ->
                byContents
                    .computeIfAbsent(ByteBuffer.wrap(bytes(from)), _ -> new ArrayList<>())
                    .add(from));
    for (Candidate to : loaded(added).toList()) {
      List<Candidate> equal = byContents.getOrDefault(ByteBuffer.wrap(bytes(to)), List.of());
      equal.stream()
          .filter(from -> from.file.type() == to.file.type())
          .min(Comparator.comparing(from -> !from.name.equals(to.name)))
          .ifPresent(
              from -> {
                equal.remove(from);
                pair(from, to);
              });
    }
  }

  /** If several files share a name, the exact renames show where each directory has gone. */
  private void pairByName() {
    Map<String, List<Candidate>> sources = byName(unpaired(removed));
    Map<String, List<Candidate>> destinations = byName(unpaired(added));
    Map<String, Candidate> byPath = new HashMap<>();
    added.forEach(to -> byPath.put(to.path, to));
    Map<String, Map<String, Integer>> moved = new HashMap<>();
    renames.forEach(
        (from, to) ->
            moved
                .computeIfAbsent(ClusterPaths.parent(from), _ -> new TreeMap<>())
                .merge(ClusterPaths.parent(to), 1, Integer::sum));
    moved.keySet().retainAll(removedDirectories);
    for (Candidate from : unpaired(needed)) {
      List<Candidate> namesakes = destinations.getOrDefault(from.name, List.of());
      Map<String, Integer> votes = moved.get(ClusterPaths.parent(from.path));
      Candidate to = null;
      if (namesakes.size() == 1 && requireNonNull(sources.get(from.name)).size() == 1) {
        to = namesakes.getFirst();
      } else if (votes != null) {
        String directory = Collections.max(votes.entrySet(), Map.Entry.comparingByValue()).getKey();
        to = byPath.get(ClusterPaths.join(directory, from.name));
      }
      if (to != null && !targets.contains(to.path) && score(from, to) >= SAME_NAME_SCORE_MIN) {
        pair(from, to);
      }
    }
  }

  private void pairBySimilarity() {
    List<Candidate> sources = loaded(unpaired(needed)).toList();
    List<Match> matches = new ArrayList<>();
    for (Candidate to : loaded(unpaired(added)).toList()) {
      sources.stream()
          .map(from -> new Match(from, to, score(from, to)))
          .filter(match -> match.score >= SCORE_MIN)
          .sorted(Match.BEST_FIRST)
          .limit(MATCHES_PER_FILE_MAX)
          .forEach(matches::add);
    }
    matches.sort(Match.BEST_FIRST);
    for (Match match : matches) {
      if (!renames.containsKey(match.from.path) && !targets.contains(match.to.path)) {
        pair(match.from, match.to);
      }
    }
  }

  private int score(Candidate from, Candidate to) {
    limit.spend(1);
    if (!from.file.isFile()
        || !to.file.isFile()
        || from.file.size() > 2 * to.file.size()
        || to.file.size() > 2 * from.file.size()
        || !isLoaded(from)
        || !isLoaded(to)) {
      return 0;
    }
    return fingerprint(from).similarity(fingerprint(to), limit);
  }

  private Fingerprint fingerprint(Candidate candidate) {
    return fingerprints.computeIfAbsent(candidate.file, _ -> new Fingerprint(bytes(candidate)));
  }

  private void pair(Candidate from, Candidate to) {
    renames.put(from.path, to.path);
    targets.add(to.path);
  }

  private List<Candidate> unpaired(List<Candidate> files) {
    return files.stream()
        .filter(each -> !renames.containsKey(each.path) && !targets.contains(each.path))
        .toList();
  }

  private static Map<String, List<Candidate>> byName(List<Candidate> files) {
    return files.stream()
        .collect(groupingBy(Candidate::name, HashMap::new, toCollection(ArrayList::new)));
  }

  private Stream<Candidate> loaded(List<Candidate> files) {
    return files.stream().filter(this::isLoaded);
  }

  private boolean isLoaded(Candidate candidate) {
    return candidate.file.size() > 0 && contents.get(candidate.file) != null;
  }

  private byte[] bytes(Candidate candidate) {
    return requireNonNull(contents.get(candidate.file));
  }
}
