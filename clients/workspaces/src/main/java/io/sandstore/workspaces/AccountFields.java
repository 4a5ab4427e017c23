package io.sandstore.workspaces;

import io.sandstore.wire.Account;
import java.time.Instant;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;

/** Describes an account as JSON fields, for the commands and the console. */
public final class AccountFields {

  private AccountFields() {}

  /**
   * Like {@link #of(Account)}, and a user has {@code ended_trees}.
   *
   * @param ended from {@link Grants#ended}
   */
  public static Map<String, Object> of(Account account, Set<Long> ended) {
    Map<String, Object> fields = of(account);
    if (account.hasUser()) {
      fields.put(
          "ended_trees",
          account.getUser().getTreesList().stream()
              .filter(tree -> ended.contains(tree.getDirectory()))
              .map(Account.Grant::getPath)
              .toList());
    }
    return fields;
  }

  /** Returns the JSON fields of an account, without secrets. */
  public static Map<String, Object> of(Account account) {
    Map<String, Object> fields = new LinkedHashMap<>(Map.of("name", account.getName()));
    switch (account.getKindCase()) {
      case USER -> {
        Account.User user = account.getUser();
        fields.put("role", user.getRole());
        fields.put("uid", Integer.toUnsignedLong(user.getUid()));
        fields.put("gid", Integer.toUnsignedLong(user.getGid()));
        fields.put("groups", List.copyOf(user.getGroupsList()));
        fields.put(
            "trees",
            user.getTreesList().stream()
                .map(tree -> tree.getPath() + (tree.getWrites() ? "=user" : "=reader"))
                .toList());
      }
      case GROUP -> fields.put("gid", Integer.toUnsignedLong(account.getGroup().getGid()));
      case TOKEN -> {
        fields.put("user", account.getOwner());
        fields.put("until", Instant.ofEpochMilli(account.getToken().getUntilMs()).toString());
      }
      case KEY -> {
        fields.put("user", account.getOwner());
        fields.put("under", account.getKey().getUnder());
      }
      case KIND_NOT_SET -> {}
    }
    return fields;
  }
}
