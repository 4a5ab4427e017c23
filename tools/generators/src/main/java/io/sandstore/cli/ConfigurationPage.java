package io.sandstore.cli;

import static io.sandstore.cli.Page.code;
import static io.sandstore.cli.Page.plain;
import static java.util.stream.Collectors.groupingBy;
import static java.util.stream.Collectors.joining;
import static java.util.stream.Collectors.mapping;

import io.sandstore.replication.Profile;
import io.sandstore.replication.Settings;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.Function;
import java.util.regex.Pattern;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Model.OptionSpec;

/** Renders the reference of the environment variables. */
final class ConfigurationPage {

  /** How the help of an option names the variable that supplies its default. */
  private static final Pattern VARIABLE = Pattern.compile("\\$(SANDSTORE_[A-Z0-9_]+)");

  private ConfigurationPage() {}

  static String render() {
    List<List<String>> general = new ArrayList<>();
    List<List<String>> ofProfiles = new ArrayList<>();
    NodeSettings.all()
        .forEach(
            (name, byProfile) -> {
              String standard = byProfile(byProfile, key -> code(key.standard()));
              String meaning = byProfile(byProfile, key -> plain(key.meaning()));
              Map<String, Settings.Key> bounded = profileKeys(name);
              if (bounded.isEmpty()) {
                general.add(List.of(code(name), standard, meaning));
              } else {
                String range = byProfile(bounded, key -> key.min() + " to " + key.max());
                boolean all = byProfile.size() == NodeSettings.profiles().size();
                String profiles = all ? "all" : String.join(", ", byProfile.keySet());
                ofProfiles.add(List.of(code(name), profiles, standard, range, meaning));
              }
            });
    Page page = new Page("Configuration");
    page.markdown(
        """
        A node reads its settings from environment variables at start. An empty variable has its
        default, and an unknown `SANDSTORE_` variable is an error. `sandstore node --variables` lists
        the settings of the profile in `SANDSTORE_PROFILE`. The suffix gives the unit: `_MS` is
        milliseconds, `_S` seconds and `_MB` MiB. A value may give another unit: `ms`, `s`, `min`, `h` or
        `d` for a duration, and `KiB`, `MiB`, `GiB` or `TiB` for a size. `2G` and `2GB` also mean 2 GiB.

        `bin/sandstore` also reads `SANDSTORE_HEAP`, the size of the node's Java heap (default 364 MiB, at
        least 64). `cluster up`, `demo` and `failover` pass these settings on to their nodes, and warn about
        those that they cannot apply, such as a node's name or a setting of another profile.
        """);
    page.markdown("## Node settings");
    page.table(List.of("Variable", "Default", "Meaning"), general);
    page.markdown("## Profile settings");
    page.table(List.of("Variable", "Profiles", "Default", "Range", "Meaning"), ofProfiles);
    page.markdown("## Client settings");
    page.markdown("An option on the [command line](cli.md) overrides its variable.");
    page.table(List.of("Variable", "Option", "Meaning"), clientRows());
    return page.toString();
  }

  private static Map<String, Settings.Key> profileKeys(String name) {
    Map<String, Settings.Key> keys = new LinkedHashMap<>();
    for (Profile profile : NodeSettings.profiles()) {
      profile.keys().stream()
          .filter(key -> key.name().equals(name))
          .forEach(key -> keys.put(profile.name(), key));
    }
    return keys;
  }

  /** Returns the value that all profiles share, or each value with its profiles. */
  private static <K> String byProfile(Map<String, K> keys, Function<K, String> property) {
    Map<String, String> profiles =
        keys.entrySet().stream()
            .collect(
                groupingBy(
                    entry -> property.apply(entry.getValue()),
                    LinkedHashMap::new,
                    mapping(Map.Entry::getKey, joining(", "))));
    return profiles.entrySet().stream()
        .map(e -> profiles.size() == 1 ? e.getKey() : e.getKey() + " (" + e.getValue() + ")")
        .collect(joining("; "));
  }

  private static List<List<String>> clientRows() {
    Map<String, List<String>> rows = new TreeMap<>();
    for (CommandSpec command : CommandTree.all()) {
      for (OptionSpec option : command.options()) {
        String meaning = String.join(" ", option.description());
        for (String name : VARIABLE.matcher(meaning).results().map(r -> r.group(1)).toList()) {
          rows.putIfAbsent(name, List.of(code(name), code(option.longestName()), plain(meaning)));
        }
      }
    }
    rows.putIfAbsent(
        "SANDSTORE_TOKEN",
        List.of(
            code("SANDSTORE_TOKEN"),
            "",
            "access token of a client with a guest certificate (default: the file `token` beside"
                + " the certificate)"));
    rows.putIfAbsent(
        "SANDSTORE_WORKSPACE",
        List.of(
            code("SANDSTORE_WORKSPACE"),
            "",
            "set by `sandstore workspace run` for its command: the workspace's path in the cluster"));
    rows.put(
        "SANDSTORE_SOCKET_DIR",
        List.of(
            code("SANDSTORE_SOCKET_DIR"),
            "",
            "`off`: use TLS even if a node on this machine offers a Unix socket"));
    return List.copyOf(rows.values());
  }
}
