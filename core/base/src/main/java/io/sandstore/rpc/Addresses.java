package io.sandstore.rpc;

import java.net.Inet6Address;
import java.util.Arrays;
import java.util.List;

/** Addresses that nodes tell each other and their clients: so many, and of this form. */
public final class Addresses {

  /** Nodes that one greeting names. */
  public static final int NODES_MAX = 64;

  /** Addresses of one node. */
  public static final int OF_A_NODE_MAX = 4;

  /** The longest name that DNS has, a colon and a port. */
  private static final int CHARACTERS_MAX = 253 + 6;

  private Addresses() {}

  /** True for {@code host:port}. */
  public static boolean isValid(String address) {
    int colon = address.lastIndexOf(':');
    return colon > 0
        && address.length() <= CHARACTERS_MAX
        && address.substring(colon + 1).matches("[1-9]\\d{0,4}")
        && Integer.parseInt(address.substring(colon + 1)) < 1 << 16;
  }

  /**
   * Returns true for one address as a person would type it: a host name or IP address, and a port.
   * Unlike {@link #isValid}, this rejects a URL or several addresses joined together.
   */
  public static boolean isWellFormed(String address) {
    if (!isValid(address)) {
      return false;
    }
    String host = address.substring(0, address.lastIndexOf(':'));
    if (host.matches("[\\p{L}\\p{N}._-]+")) {
      return true;
    }
    try {
      Inet6Address.ofLiteral(host.replaceFirst("%[\\w.-]+", "")); // the zone is another machine's
      return true;
    } catch (IllegalArgumentException e) {
      return false;
    }
  }

  /** Splits a list at commas, semicolons and white space, and drops empty entries. */
  public static List<String> split(String list) {
    return Arrays.stream(list.split("[,;\\s\\h]+", -1)).filter(part -> !part.isEmpty()).toList();
  }

  /** The valid ones among the first {@link #OF_A_NODE_MAX}. */
  public static List<String> valid(List<String> addresses) {
    return addresses.stream().limit(OF_A_NODE_MAX).filter(Addresses::isValid).toList();
  }
}
