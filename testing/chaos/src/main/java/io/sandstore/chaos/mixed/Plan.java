package io.sandstore.chaos.mixed;

import java.util.List;
import java.util.SplittableRandom;
import java.util.function.Predicate;
import java.util.stream.Collectors;

/**
 * The profile and the features of one seed.
 *
 * @param desk whether it runs a {@link Desk}, whose nodes have default settings and real disks
 */
record Plan(long seed, String profile, List<Feature> features, boolean desk) {

  /** Consecutive seeds rotate through these. Only {@code large} has its metadata in RocksDB. */
  private static final List<String> PROFILES =
      List.of("chain", "raft", "large", "flash", "read", "large", "raft-r2", "training");

  static List<Feature> allFeatures() {
    return List.of(
        new QuotasFeature(),
        new GrantsFeature(),
        new SnapshotsFeature(),
        new ClonesFeature(),
        new LargeTreesFeature(),
        new RepositoriesFeature(),
        new TreeCopyFeature(),
        new DeletesFeature(),
        new CachesFeature(),
        new DiskCacheFeature(),
        new EvictionFeature(),
        new LifecycleFeature(),
        new RevalidationFeature(),
        new BackupFeature(),
        new UndeleteFeature(),
        new StreamsFeature(),
        new SharedFileFeature(),
        new RacesFeature(),
        new PrefixesFeature(),
        new ShardsFeature(),
        new ModelsFeature(),
        new LocksFeature(),
        new TopFeature(),
        new CodecFeature(),
        new ScalingFeature(),
        new DisksFeature(),
        new ProfileChangeFeature(),
        new FullDiskFeature(),
        new FullHeapFeature(),
        new KillsFeature(),
        new PausesFeature(),
        new LostLeaseFeature());
  }

  /**
   * Draws each feature independently, so that a new one does not change the others of a seed.
   *
   * @param profile overrides the seed's profile unless empty
   * @param names override the seed's features unless empty
   */
  static Plan draw(long seed, String profile, List<String> names) {
    String chosen =
        profile.isEmpty() ? PROFILES.get(Math.floorMod(seed, PROFILES.size())) : profile;
    Predicate<String> wanted =
        names.isEmpty()
            ? name -> new SplittableRandom(seed * 31 + name.hashCode()).nextInt(5) < 3
            : names::contains;
    return new Plan(
        seed,
        chosen,
        allFeatures().stream()
            .filter(feature -> wanted.test(feature.name()) && feature.supports(chosen))
            .toList(),
        false);
  }

  /** Alternates between the metadata engines, unless a profile is given. */
  static Plan forDesk(long seed, String profile) {
    String drawn = seed % 2 == 0 ? "raft" : "large";
    return new Plan(seed, profile.isEmpty() ? drawn : profile, List.of(), true);
  }

  @Override
  public String toString() {
    if (desk) {
      return "seed %d, profile %s, real programs".formatted(seed, profile);
    }
    return "seed %d, profile %s, features %s"
        .formatted(
            seed, profile, features.stream().map(Feature::name).collect(Collectors.joining(",")));
  }
}
