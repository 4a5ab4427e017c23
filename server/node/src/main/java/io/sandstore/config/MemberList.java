package io.sandstore.config;

import io.sandstore.rpc.Addresses;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/**
 * Parses {@code SANDSTORE_MEMBERS}. A list that is read as fewer members than were meant would
 * bootstrap a smaller cluster, so every character must belong to a member or a separator.
 */
final class MemberList {

  private MemberList() {}

  /**
   * Returns the addresses by name.
   *
   * @throws IllegalArgumentException naming the first entry that is malformed or repeated
   */
  static Map<String, String> parse(String list) {
    Map<String, String> members = new LinkedHashMap<>();
    for (String part : list.split(",", -1)) {
      String text = part.strip().replaceAll("\\s*=\\s*", "=");
      boolean single = text.indexOf('=') == text.lastIndexOf('='); // its name may contain spaces
      for (String member : single ? List.of(text) : Addresses.split(text)) {
        int equals = member.indexOf('=');
        String name = member.substring(0, Math.max(0, equals));
        String address = member.substring(equals + 1);
        if (!name.matches("[^#:;\"'\\p{Cc}\\p{Cf}]+") || !Addresses.isWellFormed(address)) {
          throw invalid(list, "'%s' is not name=host:port".formatted(member));
        }
        if (members.containsKey(name) || members.containsValue(address)) {
          throw invalid(list, "'%s' repeats a name or an address".formatted(member));
        }
        members.put(name, address);
      }
    }
    return members;
  }

  private static IllegalArgumentException invalid(String list, String reason) {
    return new IllegalArgumentException(
        "SANDSTORE_MEMBERS must be name=host:port,name=host:port,..., not '%s': %s"
            .formatted(list, reason));
  }
}
