package io.sandstore.namespace;

import java.util.Optional;

/**
 * What all members of a cluster are sure to know. A release knows levels up to its newest; the
 * cluster's level is part of the replicated state, never falls, and is raised by a command of the
 * log once every member knows the next one. What came with a level is not used below it.
 *
 * <p>Who adds a command, a field of one that changes what it does, or a message that an older
 * member would take amiss adds a level here: a command above the level is proposed by nobody and
 * refused by all, and a new field is acted upon only from its level on. A member that meets a
 * command that it does not know ends itself: to refuse it here while others carry it out would make
 * replicas differ.
 *
 * <p>{@code CommandLevels} has the level of each command, and {@code Semantics} that of each rule.
 */
public enum FeatureLevel {
  /**
   * Of a cluster that only releases without levels have run. They asked each other for {@code
   * Merge}, so that its log may hold some: those are carried out, but none is proposed any more.
   * The same holds for {@code CloseSession}. Nodes write only what release 0.1.0 reads.
   */
  BEFORE_LEVELS("0.1"),

  /**
   * Known to every release that has levels: {@code CloseSession} and the formats of level 1 in
   * {@link io.sandstore.replication.Format}. No release ends here: it is the older build of tests
   * that roll.
   */
  BASE("0.2"),

  /** The command {@code Merge}. */
  MERGE("0.2"),

  /**
   * What a POSIX file system has beyond what the store began with: hard links, special files,
   * extended attributes, exchange, holes, nanoseconds, paths and set-id bits as on Linux, names in
   * the order of their bytes, and who asks.
   */
  POSIX("0.2"),

  /** Advisory locks. */
  LOCKS("0.2"),

  /** Files that leave a cache. */
  CACHE("0.2"),

  /**
   * Files that get their name whole, and names that are changed only if something has them. And the
   * log between two snapshots counts commands, which only members that all do so can agree on.
   */
  OBJECTS("0.2"),

  /** Programs that wait for each other's locks of several files are told so. */
  DEADLOCKS("0.2"),

  /** A tree is copied as it is at one moment. */
  TREE_COPIES("0.2"),

  /** Users, groups, tokens and keys. */
  ACCOUNTS("0.2"),

  /** All new commands, and all changes to how a command applies, of release 0.3.0. */
  RELEASE_0_3("0.3"),

  /** All new commands, and all changes to how a command applies, of release 0.4.0. */
  RELEASE_0_4("0.4"),

  /** All new commands, and all changes to how a command applies, of release 0.5.0. */
  RELEASE_0_5("0.5"),

  /** All new commands, and all changes to how a command applies, of release 0.6.0. */
  RELEASE_0_6("0.6");

  /**
   * The level of the previous release, and the lowest at which nodes serve. Below it they only
   * replay and replicate the log. Each release raises it.
   */
  public static final FeatureLevel FLOOR = RELEASE_0_5;

  private final String since;

  FeatureLevel(String since) {
    this.since = since;
  }

  /** As in snapshots and on the wire. */
  public int number() {
    return ordinal();
  }

  /** Returns the level of a log whose founders recorded none. */
  public static FeatureLevel oldest() {
    return BEFORE_LEVELS;
  }

  /** The highest that this release knows. */
  public static FeatureLevel newest() {
    return values()[values().length - 1];
  }

  /** Empty if this release knows none of that number. */
  public static Optional<FeatureLevel> numbered(int number) {
    return number < 0 || number >= values().length
        ? Optional.empty()
        : Optional.of(values()[number]);
  }

  /** True if what came with the other one may be used at this one. */
  public boolean includes(FeatureLevel other) {
    return compareTo(other) >= 0;
  }

  /**
   * For people: why one that knows levels up to a known one can have no part in a cluster.
   *
   * @param who whose release is too old
   * @param level number of the cluster's, which this release may not know itself
   */
  public static String tooOld(String who, int known, int level) {
    return "%s knows feature levels up to %d, the cluster is at %d: it needs %s"
        .formatted(
            who,
            known,
            level,
            numbered(level).map(l -> "release " + l.since + " or later").orElse("a later release"));
  }
}
