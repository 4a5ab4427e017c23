package io.sandstore.profile;

import io.sandstore.component.Component;
import io.sandstore.replication.Profile;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/**
 * A component that a profile names.
 *
 * @param options a valid value for each option that the provider declares
 */
public record Chosen<P extends Component>(P provider, Map<String, String> options) {

  /**
   * Takes a component's options out of {@code given}, and validates them.
   *
   * @param key the profile's key that names the component
   */
  static <P extends Component> Chosen<P> take(String key, P provider, Map<String, String> given) {
    Map<String, String> options = new TreeMap<>();
    String blamed = key;
    for (Component.Option option : provider.options()) {
      String value = given.remove(key + "." + option.name());
      options.put(option.name(), value == null ? option.defaultValue() : value);
      if (value != null) {
        blamed = blamed.equals(key) ? key + "." + option.name() : key;
      }
    }
    Chosen<P> chosen = new Chosen<>(provider, Collections.unmodifiableMap(options));
    try {
      provider.check(chosen.options);
    } catch (IllegalArgumentException e) {
      throw new Refused(blamed, "%s = %s: %s".formatted(key, provider.name(), e.getMessage()));
    }
    return chosen;
  }

  /** Lists the options under the keys that a profile uses. */
  List<Profile.Part> list(String key) {
    return provider.options().stream()
        .map(
            option ->
                new Profile.Part(
                    key + "." + option.name(),
                    options.getOrDefault(option.name(), ""),
                    option.description()))
        .toList();
  }
}
