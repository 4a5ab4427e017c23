package io.sandstore.config;

import io.sandstore.text.Units;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/**
 * Limits on a node's disk usage in addition to the size of its file system.
 *
 * @param thresholds at which the kubelet evicts the node's pod
 * @param capacityBytes the size of the data directory at which writes stop; 0: no limit
 */
public record SpaceLimits(List<Threshold> thresholds, long capacityBytes) {

  public static final SpaceLimits NONE = new SpaceLimits(List.of(), 0);

  private static final String EVICTION = "SANDSTORE_EVICTION";
  private static final String CAPACITY = "SANDSTORE_CAPACITY_MB";
  private static final String RESERVE = "SANDSTORE_RESERVE_MB";
  private static final long CAPACITY_MB_MIN = 1024;

  private static final String KUBELET_DEFAULTS =
      "nodefs.available=10%,imagefs.available=15%,nodefs.inodesFree=5%,imagefs.inodesFree=5%";

  private static final Pattern THRESHOLD =
      Pattern.compile(
          "(?:(?<fs>nodefs|imagefs)\\.(?<signal>available|inodesFree)[<=])?"
              + "(?<number>\\d{1,18}(?:\\.\\d{1,9})?(?:[eE]\\d{1,2})?)(?<unit>%|[kKMGTP]i?)?");

  /**
   * One eviction threshold of a kubelet.
   *
   * @param watchedPath a path in every container that is on the file system in question
   * @param amount a percentage, or a number of bytes or inodes
   */
  public record Threshold(String watchedPath, boolean inodes, double amount, boolean percent) {

    /** Returns the bytes or inodes that must stay free out of a total. */
    public long of(long total) {
      return (long) Math.min((double) total, percent ? total * amount / 100 : amount);
    }
  }

  public SpaceLimits {
    thresholds = List.copyOf(thresholds);
  }

  /**
   * Reads the limits from a node's environment. A node in a pod assumes the kubelet's defaults.
   *
   * @throws IllegalArgumentException naming the variable that is invalid
   */
  public static SpaceLimits of(Map<String, String> environment) {
    String eviction = environment.getOrDefault(EVICTION, "").strip();
    if (eviction.isEmpty()) {
      eviction = environment.getOrDefault("SANDSTORE_POD_LABEL", "").isEmpty() ? "none" : "default";
    }
    List<Threshold> thresholds =
        eviction.equals("none")
            ? List.of()
            : Stream.of(eviction.replace("default", KUBELET_DEFAULTS).split(",", -1))
                .flatMap(text -> parse(text.strip()))
                .toList();
    String capacity = environment.getOrDefault(CAPACITY, "");
    long megabytes =
        capacity.isBlank()
            ? 0
            : Units.MEBIBYTES.parse(CAPACITY, capacity, 0, MemberSettings.WEIGHT_MAX);
    NodeConfig.require(
        megabytes == 0 || megabytes >= CAPACITY_MB_MIN,
        "%s must be 0 or at least %d, not %d".formatted(CAPACITY, CAPACITY_MB_MIN, megabytes));
    String reserve = environment.getOrDefault(RESERVE, "");
    NodeConfig.require(
        megabytes == 0
            || reserve.isBlank()
            || megabytes / 2 >= Units.MEBIBYTES.parse(RESERVE, reserve, 0, Long.MAX_VALUE),
        "%s (%d) must be at least twice %s (%s)".formatted(CAPACITY, megabytes, RESERVE, reserve));
    return new SpaceLimits(thresholds, megabytes << 20);
  }

  private static Stream<Threshold> parse(String text) {
    Matcher parts = THRESHOLD.matcher(text);
    String invalid =
        "%s must be none, default, or thresholds such as 5%%, 20Gi or nodefs.available=10%%, not '%s'"
            .formatted(EVICTION, text);
    NodeConfig.require(parts.matches(), invalid);
    String unit = Objects.requireNonNullElse(parts.group("unit"), "");
    String fileSystem = Objects.requireNonNullElse(parts.group("fs"), "");
    boolean percent = unit.equals("%");
    double amount = Double.parseDouble(parts.group("number")) * factor(unit);
    // A bare number is more likely a percentage without its sign than a few bytes.
    NodeConfig.require(percent ? amount <= 100 : !(unit + fileSystem).isEmpty(), invalid);
    if (amount == 0 || (percent && amount == 100)) {
      return Stream.empty(); // Both switch a kubelet's threshold off.
    }
    // The kubelet mounts /etc/hosts from its own directory. The root is an image's writable layer.
    Stream<String> paths =
        switch (fileSystem) {
          case "nodefs" -> Stream.of("/etc/hosts");
          case "imagefs" -> Stream.of("/");
          default -> Stream.of("/etc/hosts", "/");
        };
    boolean inodes = "inodesFree".equals(parts.group("signal"));
    return paths.map(path -> new Threshold(path, inodes, amount, percent));
  }

  /** As in Kubernetes, G is decimal and Gi is binary. */
  private static double factor(String unit) {
    int power = unit.isEmpty() ? 0 : "KMGTP".indexOf(Character.toUpperCase(unit.charAt(0))) + 1;
    return Math.pow(unit.endsWith("i") ? 1024 : 1000, power);
  }
}
