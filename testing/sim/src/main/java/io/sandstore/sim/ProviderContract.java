package io.sandstore.sim;

import static io.sandstore.sim.BrokenRule.require;

import io.sandstore.component.Component;
import io.sandstore.replication.Profile;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;

/** Checks the rules of {@link Component} that all providers share. */
final class ProviderContract {

  private static final List<String> ODD_VALUES =
      List.of("", "x", "-1", "0", "99999999999999999999");

  private ProviderContract() {}

  static void check(Component provider, Map<String, String> options) {
    BrokenRule.check("Describes", () -> describes(provider));
    BrokenRule.check("ChecksOptions", () -> checksOptions(provider, options));
  }

  private static void describes(Component provider) {
    describes(provider.name(), provider.description());
    Set<String> names = new HashSet<>();
    for (Component.Option option : provider.options()) {
      describes(option.name(), option.description());
      require(names.add(option.name()), "Describes", "two options are named %s", option.name());
    }
  }

  private static void describes(String name, String description) {
    require(Profile.isName(name), "Describes", "'%s' is not a valid name", name);
    require(
        !description.isBlank() && description.lines().count() == 1,
        "Describes",
        "the description of %s must be one line",
        name);
  }

  private static void checksOptions(Component provider, Map<String, String> options) {
    provider.check(defaults(provider));
    for (String name : options.keySet()) {
      for (String value : ODD_VALUES) {
        Map<String, String> changed = new HashMap<>(options);
        changed.put(name, value);
        try {
          provider.check(changed);
        } catch (IllegalArgumentException e) {
          // Any other exception breaks the rule.
        }
      }
    }
  }

  static Map<String, String> defaults(Component provider) {
    Map<String, String> defaults = new HashMap<>();
    provider.options().forEach(option -> defaults.put(option.name(), option.defaultValue()));
    return Map.copyOf(defaults);
  }
}
