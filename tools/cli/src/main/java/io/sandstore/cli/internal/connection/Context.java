package io.sandstore.cli.internal.connection;

import java.util.Collections;
import java.util.EnumMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;

/**
 * A named cluster, with the addresses and credentials that a client needs for it.
 *
 * @param settings as written in the file; an empty value is the same as none
 */
public record Context(String name, Map<Setting, String> settings) {

  public static final int NAME_LENGTH_MAX = 100;

  /** The keys of a context in the file. The Python client has the same list. */
  public enum Setting {
    TARGET,
    CERTS,
    S3_ENDPOINT,
    S3_ACCESS_KEY,
    S3_SECRET_KEY,
    S3_CA_BUNDLE,
    /** Identifies the deployment that created the context, and that may update or remove it. */
    SOURCE;

    String key() {
      return name().toLowerCase(Locale.ROOT);
    }
  }

  public Context {
    if (!isName(name)) {
      throw new IllegalArgumentException(
          "invalid context name '%s': use up to %d letters, digits, '.', '_' and '-', and start with a letter or digit"
              .formatted(name, NAME_LENGTH_MAX));
    }
    Map<Setting, String> sorted = new EnumMap<>(Setting.class);
    sorted.putAll(settings);
    sorted.values().removeIf(String::isEmpty);
    settings = Collections.unmodifiableMap(sorted);
  }

  static boolean isName(String text) {
    return text.length() <= NAME_LENGTH_MAX && text.matches("[A-Za-z0-9][\\w.-]*");
  }

  /** Derives a valid name from any text, such as the name of a directory. */
  public static String nameFor(String text) {
    String name = text.replaceAll("[^\\w.-]+", "-");
    // The end of a long name, such as an ARN, is what tells it from others.
    name = name.substring(Math.max(0, name.length() - NAME_LENGTH_MAX));
    name = name.replaceFirst("^[_.-]+", "");
    return name.isEmpty() ? "cluster" : name;
  }

  /** Returns a setting's value, or an empty string. */
  public String get(Setting setting) {
    return settings.getOrDefault(setting, "");
  }

  /** Returns a copy with one setting changed. */
  public Context with(Setting setting, String value) {
    Map<Setting, String> changed = new EnumMap<>(Setting.class);
    changed.putAll(settings);
    changed.put(setting, value);
    return new Context(name, changed);
  }

  /**
   * Returns the nodes' addresses, each with its port.
   *
   * @throws IllegalArgumentException if there is none, or one is malformed
   */
  public List<String> addresses() {
    if (get(Setting.TARGET).isEmpty()) {
      throw new IllegalArgumentException(
          "context '%s' has no target: add it again with --target and --replace".formatted(name));
    }
    return Location.allAddresses("the target of context '" + name + "'", get(Setting.TARGET));
  }

  /** Omits the settings, which may include a secret. */
  @Override
  public String toString() {
    return "context " + name;
  }
}
