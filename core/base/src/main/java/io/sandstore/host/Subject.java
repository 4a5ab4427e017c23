package io.sandstore.host;

import java.util.Arrays;
import java.util.Locale;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Whom a certificate names: {@code sandstore://CLUSTER/ROLE/NAME}, as a URI among its alternative
 * names. It has no address in it: a node is who it is wherever it runs, and by whatever way it is
 * reached.
 *
 * @param cluster what those who made the certificates call the cluster
 */
public record Subject(String cluster, Role role, String name) {

  /** What the holder of a certificate may do. All but nodes are clients, and never speak as one. */
  public enum Role {
    /** Speaks as the node of this name, and does what an admin does. */
    NODE,
    /** All that is not of nodes. */
    ADMIN,
    /** Sees and moves what runs, and no file. */
    OPERATOR,
    /** Reads and changes files. */
    USER,
    /** Reads files. */
    READER,
    /** Nothing by itself: it shows a token, and is that one's user. Many may share one. */
    GUEST;

    /** True of those whom the cluster has to know, and whose word for who they are is not taken. */
    public boolean isConfined() {
      return this == USER || this == READER;
    }

    /** As URIs and people say it. */
    public String word() {
      return name().toLowerCase(Locale.ROOT);
    }

    /** The one that a word names; empty: none. */
    public static Optional<Role> of(String word) {
      return Arrays.stream(values()).filter(role -> role.word().equals(word)).findFirst();
    }
  }

  /** What releases from before there were roles know of a client, which may do all: an admin. */
  private static final String CLIENT = "client";

  private static final String WORD = "[A-Za-z0-9](?:[A-Za-z0-9._-]{0,61}[A-Za-z0-9])?";
  private static final Pattern NAME = Pattern.compile(WORD);
  private static final Pattern URI =
      Pattern.compile("sandstore://(" + WORD + ")/([a-z]+)/(" + WORD + ")");

  public Subject {
    if (!isName(cluster) || !isName(name)) {
      throw new IllegalArgumentException(
          "invalid name '%s' or cluster '%s': use up to 63 letters, digits, dots and dashes"
              .formatted(name, cluster));
    }
  }

  /** True of up to 63 letters and digits, with dots, dashes and underscores between them. */
  public static boolean isName(String text) {
    return NAME.matcher(text).matches();
  }

  /** Reads a URI; empty: it names nobody here. */
  public static Optional<Subject> parse(String uri) {
    Matcher matcher = URI.matcher(uri);
    if (!matcher.matches()) {
      return Optional.empty();
    }
    String word = matcher.group(2);
    return (word.equals(CLIENT) ? Optional.of(Role.ADMIN) : Role.of(word))
        .map(role -> new Subject(matcher.group(1), role, matcher.group(3)));
  }

  public String uri() {
    String word = role == Role.ADMIN ? CLIENT : role.word();
    return "sandstore://%s/%s/%s".formatted(cluster, word, name);
  }

  /** True if the holder may speak as this node. */
  public boolean isNode(String node) {
    return role == Role.NODE && name.equals(node);
  }

  /** For people. */
  @Override
  public String toString() {
    return "%s '%s' of cluster '%s'".formatted(role.word(), name, cluster);
  }
}
