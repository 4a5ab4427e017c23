package io.sandstore.config;

import io.sandstore.replication.Profile;
import io.sandstore.replication.Settings;
import io.sandstore.text.Units;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;

/**
 * Everything a node can be told, each by one environment variable. A variable of ours that is not
 * among the {@link #keys} is refused rather than ignored; one that is set to nothing has its
 * default.
 *
 * @param name this node's stable name
 * @param settings of the profile
 * @param squash which callers count as nobody
 * @param cache when files that are marked so go
 */
public record NodeConfig(
    String name,
    String listen,
    Addressing addressing,
    Operations operations,
    String dataDir,
    Profile profile,
    Settings settings,
    Duration orphanGrace,
    Duration sessionTtl,
    Duration blockGrace,
    int buffers,
    Squash squash,
    Cache cache) {

  /**
   * When files that are marked as a cache go.
   *
   * @param highPercent of the capacity: what is used beyond it is too much
   * @param evict true: whoever finds no room gets that of the least recently used; false: a refusal
   */
  public record Cache(int highPercent, boolean evict) {
    public static final Cache STANDARD = new Cache(90, false);
  }

  /** How nodes find each other. */
  public enum DiscoveryMethod {
    STATIC,
    DNS,
    ETCD
  }

  /**
   * Who the nodes are.
   *
   * @param members names and addresses ({@link Discovery#STATIC})
   * @param nodes how many found a cluster together
   * @param service DNS name under which each node has its own name ({@link Discovery#DNS})
   * @param address {@code host:port} at which others reach this node
   * @param clientAddresses more of them, for clients that are elsewhere; four at most
   */
  public record Addressing(
      DiscoveryMethod method,
      Map<String, String> members,
      int nodes,
      String service,
      String address,
      List<String> clientAddresses) {

    /** Members are kept in the order of their names, so that every start asks in the same one. */
    public Addressing {
      clientAddresses = List.copyOf(clientAddresses);
      members = Collections.unmodifiableMap(new TreeMap<>(members));
    }

    public static Addressing of(Map<String, String> members) {
      return new Addressing(DiscoveryMethod.STATIC, members, members.size(), "", "", List.of());
    }
  }

  /**
   * What surrounds a node.
   *
   * @param etcd endpoints of the control plane; none: there is no control plane
   * @param etcdPrefix what its keys begin with
   * @param etcdCertificates directory of the certificate for endpoints with TLS
   * @param certificates directory of this node's certificate and whom it believes; empty: none, and
   *     whoever reaches its port may do anything
   * @param http address for probes and metrics; empty: none
   * @param podLabel label to keep on this node's pod; empty: none
   * @param logFormat {@code text} or {@code json}
   * @param metrics false: nothing is counted or measured
   * @param slow operations that take longer are logged; zero: none
   * @param drain how long a node that stops goes on serving after it has handed over what it does
   *     for the others
   */
  public record Operations(
      List<String> etcd,
      String etcdPrefix,
      String etcdCertificates,
      String certificates,
      String http,
      String podLabel,
      Duration drain,
      String logLevel,
      String logFormat,
      boolean metrics,
      Duration slow) {

    public static Operations none() {
      return new Operations(
          List.of(),
          "/sandstore",
          "",
          "",
          "",
          "",
          Duration.ZERO,
          "INFO",
          "text",
          true,
          Duration.ofSeconds(1));
    }
  }

  /** A variable: name, default (empty if it must be given or may be absent), meaning. */
  public record Key(String name, String standard, String meaning) {}

  /** What clients take from the same environment. */
  private static final Set<String> OF_CLIENTS =
      Set.of(
          "SANDSTORE_SEEDS",
          "SANDSTORE_CONTEXT",
          "SANDSTORE_AS",
          "SANDSTORE_TOKEN",
          "SANDSTORE_WORKSPACE");

  /** All variables of a node of a profile, with that profile's defaults. */
  public static List<Key> keys(Profile profile) {
    List<Key> keys = new ArrayList<>();
    for (Key key : NodeKeys.ALL) {
      String standard = profile.ofNodes().getOrDefault(key.name, key.standard);
      keys.add(new Key(key.name, standard, key.meaning));
    }
    for (Settings.Key key : profile.keys()) {
      keys.add(new Key(key.name(), Long.toString(key.standard()), key.meaning()));
    }
    return keys;
  }

  private static final List<String> LOG_LEVELS = List.of("DEBUG", "INFO", "WARN", "ERROR");

  public NodeConfig {
    switch (addressing.method) {
      case STATIC ->
          require(
              addressing.members.containsKey(name) || !addressing.address.isEmpty(),
              "SANDSTORE_NAME '%s' is not one of SANDSTORE_MEMBERS %s"
                      .formatted(name, new TreeSet<>(addressing.members.keySet()))
                  + ": correct it, or set SANDSTORE_ADDRESS to join their cluster");
      case DNS ->
          require(
              !addressing.service.isEmpty() && ordinal(name) >= 0,
              "SANDSTORE_DISCOVERY=dns needs SANDSTORE_SERVICE and a numbered "
                  + "SANDSTORE_NAME like sandstore-0");
      case ETCD ->
          require(
              !addressing.address.isEmpty() && !operations.etcd.isEmpty(),
              "SANDSTORE_DISCOVERY=etcd needs SANDSTORE_ETCD, and SANDSTORE_ADDRESS or "
                  + "SANDSTORE_SERVICE");
    }
    require(
        operations.logFormat.equals("text") || operations.logFormat.equals("json"),
        "SANDSTORE_LOG_FORMAT must be text or json, not '" + operations.logFormat + "'");
    require(
        LOG_LEVELS.contains(operations.logLevel),
        "SANDSTORE_LOG_LEVEL must be one of %s, not '%s'"
            .formatted(LOG_LEVELS, operations.logLevel));
  }

  /** Clients say every 10 s which files they have open; two of three such words may get lost. */
  private static final Duration ORPHAN_GRACE_MIN = Duration.ofSeconds(30);

  /** A client sends a request again, under its number, for up to a minute. */
  private static final Duration SESSION_TTL_MIN = Duration.ofSeconds(60);

  /**
   * Ids of blocks are used up to 60 s after they were handed out, a block is on its way for 11 s at
   * most, and its client says within 10 s that it holds it, three times before it counts as dead.
   */
  private static final Duration BLOCK_GRACE_MIN = Duration.ofMinutes(2);

  /** A pod has 30 s to stop; handing over and answering may take 5 s each. */
  private static final Duration DRAIN_MAX = Duration.ofSeconds(20);

  /** Half as many as a block's holder mask has bits: a slot must not be used again soon. */
  private static final int NODES_MAX = 32;

  /**
   * Refuses what is in order by itself but not beside the rest, or beside what clients do.
   *
   * @throws IllegalArgumentException with a line that says what to set
   */
  private NodeConfig together() {
    profile.check(settings);
    require(
        orphanGrace.compareTo(ORPHAN_GRACE_MIN) >= 0,
        "SANDSTORE_ORPHAN_GRACE_S must be at least %d, not %d: clients report open files every 10 s"
            .formatted(ORPHAN_GRACE_MIN.toSeconds(), orphanGrace.toSeconds()));
    require(
        sessionTtl.compareTo(SESSION_TTL_MIN) >= 0,
        "SANDSTORE_SESSION_TTL_S must be at least %d, not %d: a retry could be applied twice"
            .formatted(SESSION_TTL_MIN.toSeconds(), sessionTtl.toSeconds()));
    require(
        blockGrace.compareTo(BLOCK_GRACE_MIN) >= 0,
        "SANDSTORE_BLOCK_GRACE_S must be at least %d, not %d: new block ids stay valid for 60 s"
            .formatted(BLOCK_GRACE_MIN.toSeconds(), blockGrace.toSeconds()));
    require(
        operations.drain.compareTo(DRAIN_MAX) <= 0,
        "SANDSTORE_DRAIN_MS must be at most %d, not %d: a pod has 30 s to stop"
            .formatted(DRAIN_MAX.toMillis(), operations.drain.toMillis()));
    require(
        addressing.nodes <= NODES_MAX,
        "SANDSTORE_NODES, or the number of SANDSTORE_MEMBERS, must be at most %d, not %d"
            .formatted(NODES_MAX, addressing.nodes));
    require(
        !operations.http.equals(listen),
        "SANDSTORE_HTTP and SANDSTORE_LISTEN are both '%s': use different addresses"
            .formatted(listen));
    return this;
  }

  static void require(boolean condition, String otherwise) {
    if (!condition) {
      throw new IllegalArgumentException(otherwise);
    }
  }

  /**
   * Reads a configuration.
   *
   * @throws IllegalArgumentException with a line that says what to set
   */
  public static NodeConfig of(Map<String, String> environment) {
    Profile profile = profile(environment);
    var _ = TlsFiles.of(environment);
    var _ = MemberSettings.of(environment);
    var _ = SpaceLimits.of(values(profile, environment));
    require(
        DiskSetting.of(environment).isEmpty() || profile.survivesRestart(),
        "profile %s stores nothing on disks: unset %s"
            .formatted(profile.name(), DiskSetting.VARIABLE));
    return of(profile, new EnvironmentReader(values(profile, environment)));
  }

  /** Every variable's value, those included that the environment does not set. */
  public static Map<String, String> values(Map<String, String> environment) {
    return values(profile(environment), environment);
  }

  private static Map<String, String> values(Profile profile, Map<String, String> environment) {
    Map<String, String> values = new LinkedHashMap<>();
    keys(profile).forEach(key -> values.put(key.name, key.standard));
    environment.forEach(
        (name, value) -> {
          if (values.containsKey(name)) {
            if (!value.isBlank()) {
              values.put(name, value.strip());
            }
          } else if (name.equals("SANDSTORE_HEAP")) {
            require(
                value.isBlank(),
                "only bin/sandstore can apply SANDSTORE_HEAP: here, set _JAVA_OPTIONS=-Xmx<size> instead");
          } else if (name.startsWith(NodeKeys.PREFIX) && !OF_CLIENTS.contains(name)) {
            throw new IllegalArgumentException(
                "unknown variable %s; valid variables are %s".formatted(name, values.keySet()));
          }
        });
    return values;
  }

  /**
   * The profile that an environment names, or says the parts of.
   *
   * @throws IllegalArgumentException if there is no such one, with a line that says why
   */
  public static Profile profile(Map<String, String> environment) {
    String named = environment.getOrDefault("SANDSTORE_PROFILE", "").strip();
    String name = named.isEmpty() ? NodeKeys.STANDARD_PROFILE : named;
    String parts = environment.getOrDefault("SANDSTORE_PROFILE_PARTS", "").strip();
    Profile profile = parts.isEmpty() ? Profile.named(name) : Profile.of(name, parts);
    String options = environment.getOrDefault(Profile.OPTIONS, "").strip();
    try {
      return options.isEmpty() ? profile : profile.withOptions(options);
    } catch (IllegalArgumentException e) {
      throw new IllegalArgumentException(Profile.OPTIONS + ": " + e.getMessage(), e);
    }
  }

  /** Returns true if a node finds this profile by its name alone. */
  private static boolean isBuiltIn(Profile profile) {
    try {
      return isSame(profile, Profile.named(profile.name()));
    } catch (IllegalArgumentException e) {
      return false;
    }
  }

  private static boolean isSame(Profile one, Profile other) {
    return one.parts().equals(other.parts())
        && one.keys().equals(other.keys())
        && one.ofNodes().equals(other.ofNodes());
  }

  /**
   * What a node's environment has to say for it to run a profile: the name, the parts unless this
   * build comes with them, and all that the profile has a say in.
   *
   * @throws IllegalArgumentException if the profile has a value that no node takes, with a line
   *     that says what to set
   */
  public static Map<String, String> environment(Profile profile) {
    Map<String, String> environment = new LinkedHashMap<>();
    environment.put("SANDSTORE_PROFILE", profile.name());
    environment.put("SANDSTORE_PROFILE_PARTS", isBuiltIn(profile) ? "" : profile.line());
    environment.putAll(new TreeMap<>(profile.ofNodes()));
    for (Settings.Key key : profile.keys()) {
      environment.put(key.name(), Long.toString(key.standard()));
    }
    Map<String, String> anywhere = new LinkedHashMap<>(environment);
    anywhere.put("SANDSTORE_NAME", "check-0");
    anywhere.put("SANDSTORE_MEMBERS", "check-0=127.0.0.1:9070");
    anywhere.put("SANDSTORE_DATA_DIR", "/");
    of(anywhere);
    // Scripts and nodes of earlier releases read these values, and know no units.
    environment.replaceAll(
        (name, value) ->
            Units.ofSetting(name) == Units.COUNT
                ? value
                : Long.toString(Units.ofSetting(name).parse(name, value, 0, Long.MAX_VALUE)));
    return environment;
  }

  private static NodeConfig of(Profile profile, EnvironmentReader r) {
    return new NodeConfig(
            r.text("NAME"),
            r.text("LISTEN"),
            r.addressing(),
            r.operations(),
            r.text("DATA_DIR"),
            profile,
            Settings.of(profile.keys(), r.values()),
            Duration.ofSeconds(r.number("ORPHAN_GRACE_S", 1)),
            Duration.ofSeconds(r.number("SESSION_TTL_S", 1)),
            Duration.ofSeconds(r.number("BLOCK_GRACE_S", 1)),
            (int) r.number("BUFFERS", 2, 1024),
            r.squash(),
            r.cache())
        .together();
  }

  /** Parses {@code name=host:port} entries separated by commas, semicolons or white space. */
  public static Map<String, String> members(String list) {
    return MemberList.parse(list);
  }

  /** The number at the end of a name like sandstore-0; -1 if there is none. */
  public static int ordinal(String name) {
    String digits = name.substring(name.lastIndexOf('-') + 1);
    boolean numbered = name.indexOf('-') > 0 && digits.matches("\\d{1,4}");
    return numbered ? Integer.parseInt(digits) : -1;
  }
}
