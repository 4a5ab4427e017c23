package io.sandstore.cli.internal.connection;

import io.sandstore.rpc.Addresses;
import java.net.URLDecoder;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.List;
import java.util.function.Consumer;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Parses the paths and addresses of all commands. A path in a cluster is {@code /path}, {@code
 * sand:/path} or {@code sand://HOST:PORT[,...]/path}. Every error is an {@link
 * IllegalArgumentException}.
 *
 * @param seeds the addresses in a URL; empty for the other forms
 * @param path absolute, with single slashes and none at its end
 */
public record Location(List<String> seeds, String path) {

  /** The port of a node that is named by its host alone. */
  public static final int DEFAULT_PORT = 9070;

  /** A number alone is more likely a port than a host. */
  private static final Pattern HOST = Pattern.compile("(?!\\d+$)[\\p{L}\\p{N}._-]+|\\[.*]");

  private static final String ADDRESS_LIST = "HOST[:PORT][,...], such as node1:9070";
  private static final String SCHEME = "sand:";
  private static final Pattern URL = Pattern.compile("(?is)sand:(?://([^/]*)|(?=/))(.*)");
  private static final Pattern ANY_URL = Pattern.compile("(?is)([a-z][a-z0-9+.-]+)://.*");

  /** Parses a path in a cluster. A missing first slash is added, but "" is never the root. */
  static Location parse(String text) {
    Matcher url = URL.matcher(text);
    if (!url.matches()) {
      rejectUrl(text, "a path in the cluster, such as /data or sand://HOST:PORT/data");
      return new Location(List.of(), normalize(text));
    }
    String authority = url.group(1);
    if (authority == null || authority.isEmpty()) {
      return new Location(List.of(), normalize(url.group(2)));
    }
    // A password may contain separators, and the error must not quote a part of it as an address.
    List<String> seeds = authority.contains("@") ? List.of(authority) : Addresses.split(authority);
    for (String address : seeds.isEmpty() ? List.of(authority) : seeds) {
      if (!Addresses.isWellFormed(address)) {
        throw invalid(
            address, "a URL", "sand://HOST:PORT/path, or sand:/path for the cluster of --target");
      }
    }
    return new Location(seeds, normalize(decode(url.group(2))));
  }

  static boolean isUrl(String text) {
    return URL.matcher(text).matches();
  }

  /** Returns true if an argument that may also be local refers to the cluster. */
  public static boolean hasScheme(String text) {
    return text.regionMatches(true, 0, SCHEME, 0, SCHEME.length());
  }

  /** Parses an argument that {@link #hasScheme}. It may omit the slash, as in {@code sand:data}. */
  public static Location withScheme(String text) {
    return parse(isUrl(text) ? text : text.substring(SCHEME.length()));
  }

  /** Returns the path of a URL, or any other path exactly as it was typed. */
  public static String withoutUrl(String text) {
    return isUrl(text) || ANY_URL.matcher(text).matches() ? parse(text).path : text;
  }

  /** Parses a path on this machine. */
  public static Path local(String text) {
    if (isUrl(text)) {
      throw new IllegalArgumentException(
          "expected a local path, not a path in the cluster: " + text);
    }
    rejectUrl(text, "a local path");
    return Path.of(text);
  }

  /**
   * Parses {@code HOST:PORT[,...]}, {@code HOST[,...]}, or a URL without a path. Next to an address
   * with a port, a host alone is malformed: the default port could be another cluster's.
   *
   * @param source the option or variable, for errors
   * @param warnings receives the malformed entries, which are an error only if none is valid
   */
  static List<String> addresses(String source, String text, Consumer<String> warnings) {
    String list = text.replaceFirst("(?i)^sand://([^/]*)/?$", "$1");
    List<String> typed = Addresses.split(list);
    List<String> all =
        typed.stream().allMatch(HOST.asMatchPredicate())
            ? typed.stream().map(Location::withPort).toList()
            : typed;
    String expected = ADDRESS_LIST + ", with a port for every host or for none";
    List<String> valid = all.stream().filter(Addresses::isWellFormed).toList();
    if (valid.isEmpty()) {
      throw invalid(all.isEmpty() ? list : all.getFirst(), source, expected);
    }
    for (String address : all) {
      if (!valid.contains(address)) {
        warnings.accept("ignoring " + invalid(address, source, expected).getMessage());
      }
    }
    return valid;
  }

  /** Parses {@code HOST[:PORT][,...]}, in which every entry must be valid. */
  static List<String> allAddresses(String source, String text) {
    List<String> all = Addresses.split(text).stream().map(Location::withPort).toList();
    if (all.size() > Addresses.NODES_MAX) {
      throw new IllegalArgumentException(
          "%s has %d addresses, but the limit is %d"
              .formatted(source, all.size(), Addresses.NODES_MAX));
    }
    for (String address : all.isEmpty() ? List.of(text) : all) {
      if (!Addresses.isWellFormed(address)) {
        throw invalid(address, source, ADDRESS_LIST);
      }
    }
    return all;
  }

  private static String withPort(String address) {
    return HOST.matcher(address).matches() ? address + ":" + DEFAULT_PORT : address;
  }

  /** Checks an address to listen on, in which port 0 selects a free port. */
  public static String listen(String source, String text) {
    if (!Addresses.isWellFormed(text.replaceFirst(":0$", ":1"))) {
      throw invalid(text, source, "HOST:PORT");
    }
    return text;
  }

  private static IllegalArgumentException invalid(String address, String source, String expected) {
    int at = address.lastIndexOf('@');
    String withoutPassword = at < 0 ? address : "..." + address.substring(at);
    return new IllegalArgumentException(
        "invalid address '%s' in %s: expected %s".formatted(withoutPassword, source, expected));
  }

  private static void rejectUrl(String text, String expected) {
    Matcher url = ANY_URL.matcher(text);
    if (url.matches()) {
      throw new IllegalArgumentException(
          "%s:// is not supported here: expected %s".formatted(url.group(1), expected));
    }
  }

  /** Decodes escapes, so that a URL names the same file as it does in Java. */
  private static String decode(String path) {
    try {
      return URLDecoder.decode(path.replace("+", "%2B"), StandardCharsets.UTF_8);
    } catch (IllegalArgumentException e) {
      throw new IllegalArgumentException(
          "invalid escape in the URL path " + path + ": write % as %25", e);
    }
  }

  /** Adds a missing first slash, and drops repeated and last ones. */
  public static String normalize(String path) {
    if (path.isEmpty()) {
      throw new IllegalArgumentException("path is empty; use / for the root directory");
    }
    return "/" + path.replaceAll("/+", "/").replaceAll("^/|/\\z", "");
  }
}
