package io.sandstore.cli.internal.admin;

import io.sandstore.cli.internal.output.ExitCode;
import io.sandstore.cli.internal.output.Output;
import io.sandstore.cli.internal.output.Table;
import io.sandstore.config.NodeConfig;
import io.sandstore.replication.Profile;
import io.sandstore.replication.Settings;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.TreeSet;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** What profiles there are, what they promise, and whether one's own is in order. */
@Command(
    name = "profile",
    description =
        "A profile is a file that selects a node's log, storage, replication and read "
            + "strategy. Refer to one by name or by path, such as mine.conf. See "
            + "docs/guides/custom-profile.md.",
    synopsisSubcommandLabel = "(list | show | check | explain | env | change)")
public final class ProfileCommand {

  private static final String OR_FILE = "profile name or file";
  private static final String JSON = "print JSON";

  @Command(description = "List the available profiles.")
  void list(@Option(names = "--json", description = JSON) boolean json) throws IOException {
    List<Map<String, Object>> all = new ArrayList<>();
    for (String name : Profile.names()) {
      try {
        all.add(json(Profile.named(name)));
      } catch (IllegalArgumentException e) {
        all.add(Map.of("name", name, "refused", String.valueOf(e.getMessage())));
      }
    }
    if (json) {
      Output.json(all);
      return;
    }
    Table table = new Table().left("", 12).left("");
    for (Map<String, Object> entry : all) {
      String what =
          entry.containsKey("refused")
              ? "invalid: " + entry.get("refused")
              : String.valueOf(entry.get("description"));
      table.row(String.valueOf(entry.get("name")), what);
    }
    table.print();
  }

  @Command(description = "Show a profile's components, guarantees and settings.")
  void show(
      @Parameters(paramLabel = "PROFILE", description = OR_FILE) String name,
      @Option(names = "--json", description = JSON) boolean json)
      throws IOException {
    Profile profile = Profile.named(name);
    if (json) {
      Output.json(json(profile));
      return;
    }
    String description = profile.description();
    System.out.println(profile.name() + (description.isEmpty() ? "" : ": " + description));
    System.out.println("\ncomponents");
    profile.parts().forEach(p -> System.out.printf("  %-7s = %s%n", p.key(), p.value()));
    System.out.printf("  profile id on disk and in the cluster: %s%n", profile.id());
    System.out.println("\nguarantees");
    for (String promise : profile.promises()) {
      System.out.println("  - " + promise);
    }
    System.out.println("  - " + losses(profile));
    profile.parts().stream()
        .filter(part -> !part.key().equals("log") && !part.key().equals("blocks"))
        .forEach(p -> System.out.printf("  - %s = %s: %s%n", p.key(), p.value(), p.meaning()));
    if (!profile.options().isEmpty()) {
      System.out.println("\noptions");
      profile
          .options()
          .forEach(p -> System.out.printf("  %s = %s: %s%n", p.key(), p.value(), p.meaning()));
    }
    System.out.println("\nsettings (environment variables override them)");
    Map<String, String> standards = values(untuned(profile));
    Map<String, String> values = values(profile);
    Table table = new Table().gap(2).left("", 24).left("");
    settings(profile)
        .forEach((key, meaning) -> table.row(key, valued(values, standards, key, meaning)));
    table.print();
  }

  private static String valued(
      Map<String, String> values, Map<String, String> standards, String key, String meaning) {
    String value = values.getOrDefault(key, NOTHING);
    String standard = standards.getOrDefault(key, NOTHING);
    return value.equals(standard)
        ? "%s %s".formatted(value, meaning)
        : "%s (default %s) %s".formatted(value, standard, meaning);
  }

  private static String losses(Profile profile) {
    String most =
        profile.membersMax() == 1
            ? "runs on a single node"
            : "tolerates the loss of %d of 3 nodes, or %d of 5"
                .formatted(profile.mayLose(3), profile.mayLose(5));
    return profile.needsViews() ? most + "; needs etcd to agree on membership" : most;
  }

  private static String unit(Settings.Key key) {
    return key.unit().name().toLowerCase(Locale.ROOT);
  }

  @Command(
      description =
          "Validate profile files. For an invalid one, print the line and how to fix it, "
              + "and exit with 1.")
  int check(
      @Parameters(arity = "1..*", paramLabel = "FILE", description = OR_FILE) List<String> all)
      throws IOException {
    ExitCode end = ExitCode.DONE;
    for (String name : all) {
      if (Profile.isFile(name) && !Files.exists(Path.of(name))) {
        throw new NoSuchFileException(name, null, "no such file or directory");
      }
      try {
        Profile profile = Profile.named(name);
        NodeConfig.environment(profile);
        System.out.printf("%s: valid; %s%n", name, profile.line());
      } catch (IllegalArgumentException e) {
        System.out.printf("%s: invalid%n  %s%n", name, e.getMessage());
        end = ExitCode.REFUSED;
      }
    }
    return end.number();
  }

  @Command(description = "Show how two profiles differ in components, guarantees and settings.")
  void explain(
      @Parameters(paramLabel = "A", description = OR_FILE) String first,
      @Parameters(paramLabel = "B", description = OR_FILE) String second,
      @Option(names = "--json", description = JSON) boolean json)
      throws IOException {
    Profile a = Profile.named(first);
    Profile b = Profile.named(second);
    List<Difference> differences = differences(a, b);
    if (json) {
      record Comparison(String a, String b, List<Difference> differences) {}
      Output.json(new Comparison(a.name(), b.name(), differences));
      return;
    }
    int width = Math.max(12, Math.max(a.name().length(), b.name().length()) + 2);
    Table table = new Table().left("", 24).left(a.name(), width).left(b.name(), width);
    for (Difference difference : differences) {
      table.row(difference.key, difference.a, difference.b);
      difference.meaning.forEach(line -> table.note("  " + line));
    }
    table.print();
    if (differences.isEmpty()) {
      System.out.println("the profiles have the same components and settings");
    }
    if (!a.id().equals(b.id())) {
      System.out.printf(
          "%nData of %s cannot be opened with %s: convert the cluster if that is possible "
              + "(sandstore profile change --help), or back it up and restore it.%n",
          a.name(), b.name());
    }
  }

  /**
   * A line of the comparison.
   *
   * @param meaning for those who use them, in sentences
   */
  record Difference(String key, String a, String b, List<String> meaning) {}

  private static final String NOTHING = "-";

  private static List<Difference> differences(Profile a, Profile b) {
    List<Difference> all = new ArrayList<>();
    Map<String, Profile.Part> ofA = parts(a);
    Map<String, Profile.Part> ofB = parts(b);
    TreeSet<String> keys = new TreeSet<>(ofA.keySet());
    keys.addAll(ofB.keySet());
    Profile.Part none = new Profile.Part("", NOTHING, "does not set it");
    for (String key : keys) {
      Profile.Part left = ofA.getOrDefault(key, none);
      Profile.Part right = ofB.getOrDefault(key, none);
      add(all, key, left.value(), right.value(), List.of(of(a, left), of(b, right)));
    }
    add(
        all,
        "all lose power",
        outcome(a),
        outcome(b),
        List.of("acknowledged files that survive when all nodes stop at the same time"));
    for (int members : new int[] {3, 5}) {
      add(
          all,
          "may be lost of " + members,
          Integer.toString(a.mayLose(members)),
          Integer.toString(b.mayLose(members)),
          List.of("node failures that the cluster tolerates"));
    }
    Map<String, String> settings = new LinkedHashMap<>(settings(a));
    settings.putAll(settings(b));
    Map<String, String> left = values(a);
    Map<String, String> right = values(b);
    settings.forEach(
        (key, meaning) ->
            add(
                all,
                key,
                left.getOrDefault(key, NOTHING),
                right.getOrDefault(key, NOTHING),
                List.of(meaning)));
    return all;
  }

  private static void add(
      List<Difference> all, String key, String a, String b, List<String> meaning) {
    if (!a.equals(b)) {
      all.add(new Difference(key, a, b, meaning));
    }
  }

  private static String of(Profile profile, Profile.Part part) {
    return profile.name() + ": " + part.meaning();
  }

  private static String outcome(Profile profile) {
    return profile.survivesRestart() ? "all" : "nothing";
  }

  private static Map<String, Profile.Part> parts(Profile profile) {
    Map<String, Profile.Part> parts = new LinkedHashMap<>();
    profile.parts().forEach(part -> parts.put(part.key(), part));
    profile.options().forEach(option -> parts.put(option.key(), option));
    return parts;
  }

  /** What each setting counts, may be and means. */
  private static Map<String, String> settings(Profile profile) {
    Map<String, String> meanings = new LinkedHashMap<>();
    for (Settings.Key key : profile.keys()) {
      meanings.put(
          key.name(),
          "%s, from %d to %d: %s".formatted(unit(key), key.min(), key.max(), key.meaning()));
    }
    NodeConfig.keys(profile).stream()
        .filter(key -> profile.ofNodes().containsKey(key.name()))
        .filter(key -> !key.name().equals(Profile.OPTIONS))
        .forEach(key -> meanings.put(key.name(), "node setting: " + key.meaning()));
    return meanings;
  }

  private static Map<String, String> values(Profile profile) {
    Map<String, String> values = new LinkedHashMap<>();
    NodeConfig.keys(profile).forEach(key -> values.put(key.name(), key.standard()));
    return values;
  }

  @Command(
      description =
          "Print a profile as node environment variables, for an env file or a ConfigMap.")
  void env(@Parameters(paramLabel = "PROFILE", description = OR_FILE) String name) {
    Profile profile = Profile.named(name);
    NodeConfig.environment(profile).forEach((key, value) -> System.out.println(key + "=" + value));
  }

  private static Profile untuned(Profile profile) {
    return profile.line().isEmpty() ? profile : Profile.of("untuned", profile.line());
  }

  private static Map<String, Object> json(Profile profile) {
    Map<String, Object> fields = new LinkedHashMap<>();
    fields.put("name", profile.name());
    fields.put("id", profile.id());
    fields.put("description", profile.description());
    Map<String, String> parts = new LinkedHashMap<>();
    profile.parts().forEach(part -> parts.put(part.key(), part.value()));
    fields.put("parts", parts);
    List<String> promises = new ArrayList<>(profile.promises());
    promises.add(losses(profile));
    fields.put("promises", promises);
    fields.put("survives_restart", profile.survivesRestart());
    fields.put("members_max", profile.membersMax());
    fields.put("needs_etcd", profile.needsViews());
    Map<String, String> standards = values(untuned(profile));
    List<Map<String, Object>> keys = new ArrayList<>();
    for (Settings.Key key : profile.keys()) {
      Map<String, Object> setting = new LinkedHashMap<>();
      setting.put("key", key.name());
      setting.put("value", key.standard());
      setting.put("default", Long.valueOf(standards.get(key.name())));
      setting.put("unit", unit(key));
      setting.put("min", key.min());
      setting.put("max", key.max());
      setting.put("meaning", key.meaning());
      keys.add(setting);
    }
    fields.put("keys", keys);
    fields.put("of_nodes", profile.ofNodes());
    return fields;
  }
}
