package io.sandstore.client.internal.merge;

import io.sandstore.tree.internal.ClusterPaths;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.eclipse.jgit.attributes.Attribute;
import org.eclipse.jgit.attributes.AttributesNode;
import org.eclipse.jgit.attributes.AttributesRule;
import org.jspecify.annotations.Nullable;

/**
 * Looks up git's attribute {@code merge} in the source, so a workspace cannot change how its own
 * edits are merged. Reads the attribute files at the first lookup.
 */
final class MergeDrivers {
  private static final int FILE_BYTES_MAX = 256 << 10;
  private static final String REPOSITORY_FILE = ".git/info/attributes";

  /** Git's built-in ways to merge a file. */
  enum Driver {
    TEXT,
    UNION,
    BINARY
  }

  private final MergeContents reader;
  private final Collection<String> paths;
  private @Nullable Map<String, List<AttributesRule>> rules;

  /**
   * @param paths all that may be looked up
   */
  MergeDrivers(MergeContents reader, Collection<String> paths) {
    this.reader = reader;
    this.paths = paths;
  }

  Driver of(String path) throws IOException {
    if (rules == null) {
      rules = load();
    }
    for (String file : attributeFiles(path)) {
      String relative =
          file.equals(REPOSITORY_FILE) ? path : path.substring(ClusterPaths.prefix(file).length());
      for (AttributesRule rule : rules.getOrDefault(file, List.of()).reversed()) {
        Driver driver = driver(rule);
        if (driver != null && rule.isMatch(relative, false)) {
          return driver;
        }
      }
    }
    return Driver.TEXT;
  }

  /** Returns the files that apply to a path, by falling precedence. */
  private static List<String> attributeFiles(String path) {
    List<String> files = new ArrayList<>(List.of(REPOSITORY_FILE));
    ClusterPaths.ancestors(path).forEach(directory -> files.add(directory + "/.gitattributes"));
    files.add(".gitattributes");
    return files;
  }

  private static @Nullable Driver driver(AttributesRule rule) {
    for (Attribute attribute : rule.getAttributes().reversed()) {
      if (attribute.getKey().equals("binary") && attribute.getState() == Attribute.State.SET) {
        return Driver.BINARY;
      }
      if (attribute.getKey().equals("merge")) {
        if (attribute.getState() == Attribute.State.UNSET
            || "binary".equals(attribute.getValue())) {
          return Driver.BINARY;
        }
        return "union".equals(attribute.getValue()) ? Driver.UNION : Driver.TEXT;
      }
    }
    return null;
  }

  private Map<String, List<AttributesRule>> load() throws IOException {
    Set<String> files = new LinkedHashSet<>();
    paths.forEach(path -> files.addAll(attributeFiles(path)));
    Map<String, List<AttributesRule>> parsed = new HashMap<>();
    for (var file : reader.readSource(List.copyOf(files), FILE_BYTES_MAX).entrySet()) {
      AttributesNode node = new AttributesNode();
      node.parse(new ByteArrayInputStream(file.getValue()));
      parsed.put(file.getKey(), node.getRules());
    }
    return parsed;
  }
}
