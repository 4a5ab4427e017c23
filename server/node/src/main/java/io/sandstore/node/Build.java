package io.sandstore.node;

import io.sandstore.namespace.FeatureLevel;
import java.time.Duration;

/**
 * What differs between the nodes of one cluster while it is updated.
 *
 * @param known highest feature level that it knows
 * @param floor lowest feature level at which it serves
 * @param grace how long all members must have known a higher level than the cluster's before that
 *     is raised: until then the release before can be brought back, and afterwards not any more
 */
public record Build(FeatureLevel known, FeatureLevel floor, Duration grace) {

  // No variable: an update changes no configuration, and the release before refuses unknown ones.
  private static final Duration GRACE = Duration.ofHours(1);

  public static final Build THIS = new Build(FeatureLevel.newest(), GRACE);

  /**
   * A build that serves from {@link FeatureLevel#FLOOR}, or a simulated older release that serves
   * at its own level, to write the logs that this one must replay.
   */
  public Build(FeatureLevel known, Duration grace) {
    this(known, known.includes(FeatureLevel.FLOOR) ? FeatureLevel.FLOOR : known, grace);
  }
}
