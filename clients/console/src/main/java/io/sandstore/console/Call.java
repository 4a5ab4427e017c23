package io.sandstore.console;

import io.sandstore.client.Undo;
import io.sandstore.text.Units;
import io.sandstore.workspaces.QuotaLimits;
import java.io.InputStream;
import java.util.Arrays;
import java.util.Map;
import java.util.OptionalLong;

/**
 * The arguments of a request to the console's API. Every accessor throws {@link
 * IllegalArgumentException} for a missing or invalid parameter.
 *
 * @param parameters from the query string
 * @param length of the body in bytes, or -1 if it is not declared
 */
record Call(Map<String, String> parameters, InputStream body, long length) {
  /** Returns "" for a parameter that is absent. */
  String optional(String name) {
    return parameters.getOrDefault(name, "");
  }

  String text(String name) {
    String value = optional(name);
    if (value.isEmpty()) {
      throw new IllegalArgumentException(name + " must not be empty");
    }
    return value;
  }

  boolean flag(String name) {
    return optional(name).equals("true");
  }

  /** Parses a quantity such as 10GiB, with the units of the command line. */
  long quantity(String name, Units units, long absent) {
    String value = optional(name);
    return value.isEmpty() ? absent : units.parse(name, value, 0, Long.MAX_VALUE);
  }

  /** Returns the inode that the page has seen at its path, or 0 for any. */
  long inode() {
    return quantity("inode", Units.COUNT, 0);
  }

  Undo.Mode undoMode() {
    return flag("no-snapshot") ? Undo.Mode.NO_SNAPSHOT : Undo.Mode.SNAPSHOT;
  }

  /** Parses the parameters "bytes" and "files". */
  QuotaLimits limits() {
    return new QuotaLimits(limit("bytes", Units.BYTES), limit("files", Units.COUNT));
  }

  private OptionalLong limit(String name, Units units) {
    return QuotaLimits.parse(units, name, optional(name).isEmpty() ? null : text(name));
  }

  String path() {
    return path("path");
  }

  /** Accepts only the one plain spelling of a path, so that nothing is the root by mistake. */
  String path(String name) {
    String path = text(name);
    boolean plain =
        path.startsWith("/")
            && Arrays.stream(path.substring(1).split("/", -1))
                .noneMatch(part -> part.isEmpty() || part.equals(".") || part.equals(".."));
    if (!plain && !path.equals("/")) {
      throw new IllegalArgumentException(
          "%s must start with / and have no empty name, . or .., not '%s'".formatted(name, path));
    }
    return path;
  }
}
