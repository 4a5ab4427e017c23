package io.sandstore.trees.model;

import java.util.Optional;
import java.util.Set;
import java.util.regex.Pattern;

/** The name of a model, {@code ORG/NAME}, or of a data set, {@code datasets/ORG/NAME}. */
public record RepositoryName(Kind kind, String org, String name) {

  /** The directory of all repositories in a cluster. */
  static final String ROOT = "/hub";

  /** What the Hub's clients accept: they also use the names in paths, joined by two hyphens. */
  private static final Pattern PART =
      Pattern.compile("(?!.*(--|\\.\\.|\\.git$))\\w([\\w.-]{0,94}\\w)?");

  /** These start other routes of the Hub, or other kinds of {@code hf://} paths. */
  private static final Set<String> RESERVED =
      Set.of("api", "buckets", "datasets", "kernels", "models", "spaces");

  public enum Kind {
    MODEL("models"),
    DATASET("datasets");

    /** The word for this kind in routes and paths. */
    public final String plural;

    Kind(String plural) {
      this.plural = plural;
    }

    String directory() {
      return ROOT + "/" + plural;
    }
  }

  /** Returns empty if the parts are no valid name. */
  public static Optional<RepositoryName> of(Kind kind, String org, String name) {
    return isOrg(org) && PART.matcher(name).matches()
        ? Optional.of(new RepositoryName(kind, org, name))
        : Optional.empty();
  }

  static boolean isOrg(String text) {
    return PART.matcher(text).matches() && !RESERVED.contains(text);
  }

  /**
   * Reads what {@link #toString} writes.
   *
   * @throws IllegalArgumentException if the text is no valid name
   */
  public static RepositoryName parse(String text) {
    Kind kind = text.startsWith("datasets/") ? Kind.DATASET : Kind.MODEL;
    String[] parts = text.replaceFirst("^(datasets|models)/", "").split("/", -1);
    return (parts.length == 2 ? of(kind, parts[0], parts[1]) : Optional.<RepositoryName>empty())
        .orElseThrow(
            () ->
                new IllegalArgumentException(
                    ("invalid name '%s': expected ORG/NAME or datasets/ORG/NAME, each part with up"
                            + " to 96 letters, digits, '_' and single inner '-' or '.'; ORG cannot be %s")
                        .formatted(text, String.join(", ", RESERVED.stream().sorted().toList()))));
  }

  /** Returns {@code ORG/NAME}. */
  public String id() {
    return org + "/" + name;
  }

  /** Returns the directory whose permissions decide who can use the repository. */
  public String directory() {
    return kind.directory() + "/" + id();
  }

  @Override
  public String toString() {
    return kind == Kind.MODEL ? id() : kind.plural + "/" + id();
  }
}
