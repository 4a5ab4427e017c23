package io.sandstore.config;

import io.sandstore.text.Units;
import java.time.Duration;
import java.util.Map;

/**
 * A node's failure domains and weight, and its patience with unresponsive members.
 *
 * @param zone empty if unknown
 * @param host empty if unknown
 * @param weight relative share of the blocks, in MiB; 0: the size of the disk
 * @param outAfter silence after which this node, as the primary, marks a member out; zero: never
 */
public record MemberSettings(String zone, String host, long weight, Duration outAfter) {

  /** The length of a DNS name. */
  public static final int LABEL_CHARS_MAX = 253;

  /** One EiB, in MiB. */
  public static final long WEIGHT_MAX = 1L << 40;

  public static final MemberSettings STANDARD =
      new MemberSettings("", "", 0, Duration.ofMinutes(10));

  /** Returns true for a valid name of a node, zone or host, or an empty one. */
  public static boolean isLabel(String text) {
    return text.length() <= LABEL_CHARS_MAX && text.chars().noneMatch(Character::isISOControl);
  }

  /**
   * Reads the settings from a node's environment.
   *
   * @throws IllegalArgumentException naming the variable that is invalid
   */
  public static MemberSettings of(Map<String, String> environment) {
    long seconds =
        number(
            environment,
            "SANDSTORE_OUT_AFTER_S",
            STANDARD.outAfter.toSeconds(),
            Duration.ofDays(365).toSeconds());
    return new MemberSettings(
        label(environment, "SANDSTORE_ZONE"),
        label(environment, "SANDSTORE_HOST"),
        number(environment, "SANDSTORE_WEIGHT_MB", 0, WEIGHT_MAX),
        Duration.ofSeconds(seconds));
  }

  private static long number(Map<String, String> environment, String key, long standard, long max) {
    String value = environment.getOrDefault(key, "").strip();
    return value.isEmpty() ? standard : Units.ofSetting(key).parse(key, value, 0, max);
  }

  private static String label(Map<String, String> environment, String key) {
    String value = environment.getOrDefault(key, "").strip();
    if (!isLabel(value)) {
      throw new IllegalArgumentException(
          "%s must have at most %d characters and no control characters"
              .formatted(key, LABEL_CHARS_MAX));
    }
    return value;
  }
}
