package io.sandstore.cli.internal.admin;

import io.sandstore.cli.internal.connection.FileCommand;
import io.sandstore.cli.internal.output.Output;
import io.sandstore.cli.internal.serve.S3Command;
import io.sandstore.client.AccountBook;
import io.sandstore.client.SandstoreClient;
import io.sandstore.s3.AccessKeys;
import io.sandstore.text.Escapes;
import io.sandstore.wire.Account;
import io.sandstore.wire.Account.KindCase;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.ParentCommand;

/** Whom a cluster knows: four kinds of accounts, each with add, list and revoke. */
public final class AccountCommands {

  private AccountCommands() {}

  @Command(synopsisSubcommandLabel = "(add | list | revoke)")
  abstract static sealed class Kind {
    KindCase kind() {
      return switch (this) {
        case Users _ -> KindCase.USER;
        case Groups _ -> KindCase.GROUP;
        case Tokens _ -> KindCase.TOKEN;
        case Keys _ -> KindCase.KEY;
      };
    }
  }

  @Command(
      description =
          "Manage users. A user has a role, and a uid and gids for file permission checks. "
              + "Users authenticate with a certificate that has their name and role, a token, or "
              + "an S3 access key. See docs/operations/security.md.",
      subcommands = {AddUser.class, Show.class, Revoke.class})
  public static final class Users extends Kind {}

  @Command(
      description =
          "Manage groups. A group maps a name to a gid. Add members with 'sandstore user "
              + "add --group'.",
      subcommands = {AddGroup.class, Show.class, Revoke.class})
  public static final class Groups extends Kind {}

  @Command(
      description =
          "Manage access tokens. A token authenticates its user on the dashboard. For "
              + "commands, set SANDSTORE_TOKEN and use a guest certificate.",
      subcommands = {AddToken.class, Show.class, Revoke.class})
  public static final class Tokens extends Kind {}

  @Command(
      description =
          "Manage S3 access keys. A key gives its user the same permissions at the S3 "
              + "gateways as on files.",
      subcommands = {AddKey.class, Show.class, Revoke.class})
  public static final class Keys extends Kind {}

  @Command(
      name = "add",
      description =
          "Add a user. With --replace, overwrite the role, groups and trees of an existing user.")
  static final class AddUser extends FileCommand {
    @Parameters(
        paramLabel = "NAME",
        description = "user name; must match the user's certificate, if any")
    String name = "";

    @Option(
        names = "--role",
        paramLabel = "ROLE",
        description = "reader, user, operator or admin (default: user)")
    String role = "user";

    @Option(
        names = "--uid",
        paramLabel = "N",
        description = "user id (default: assigned by the cluster)")
    int uid;

    @Option(names = "--gid", paramLabel = "N", description = "primary group id (default: the uid)")
    int gid;

    @Option(
        names = "--group",
        paramLabel = "NAME",
        split = ",",
        description = "supplementary groups")
    List<String> groups = new ArrayList<>();

    @Option(
        names = "--tree",
        paramLabel = "DIR=ROLE",
        description = "restrict the user to these directories, as reader or user; repeatable")
    Map<String, String> trees = new LinkedHashMap<>();

    @Option(
        names = "--replace",
        description = "update an existing user; keeps its uid, gid, tokens and keys")
    boolean replace;

    @Override
    protected void run(SandstoreClient client) throws IOException {
      AccountBook book = new AccountBook(client);
      if (!replace && book.find(KindCase.USER, name).isPresent()) {
        throw new IllegalArgumentException(
            "user "
                + name
                + " already exists; use --replace to overwrite its role, groups and trees");
      }
      Account.User.Builder user =
          Account.User.newBuilder().setRole(role).setUid(uid).setGid(gid).addAllGroups(groups);
      for (Map.Entry<String, String> tree : trees.entrySet()) {
        if (!List.of("reader", "user").contains(tree.getValue())) {
          throw new IllegalArgumentException("--tree must be DIR=reader or DIR=user, not " + tree);
        }
        user.addTrees(book.tree(absolute(tree.getKey()), tree.getValue().equals("user")));
      }
      book.addUser(name, user);
      book.find(KindCase.USER, name).ifPresent(AccountCommands::show);
    }
  }

  @Command(name = "add", description = "Add a group.")
  static final class AddGroup extends FileCommand {
    @Parameters(paramLabel = "NAME", description = "group name")
    String name = "";

    @Option(
        names = "--gid",
        paramLabel = "N",
        description = "group id (default: assigned by the cluster)")
    int gid;

    @Override
    protected void run(SandstoreClient client) throws IOException {
      AccountBook book = new AccountBook(client);
      book.addGroup(name, gid);
      book.find(KindCase.GROUP, name).ifPresent(AccountCommands::show);
    }
  }

  @Command(
      name = "add",
      description =
          "Create a token and print it. The cluster stores only its hash, so it cannot be "
              + "shown again.")
  static final class AddToken extends FileCommand {
    @Parameters(paramLabel = "USER", description = "user that the token authenticates")
    String user = "";

    @Option(
        names = "--days",
        paramLabel = "N",
        description = "days until the token expires (default: 90)")
    int days = 90;

    @Override
    protected void run(SandstoreClient client) throws IOException {
      if (days < 1) {
        throw new IllegalArgumentException("--days must be at least 1, not " + days);
      }
      Instant until = Instant.now().truncatedTo(ChronoUnit.SECONDS).plus(Duration.ofDays(days));
      System.out.println(new AccountBook(client).addToken(user, until).text());
    }
  }

  @Command(
      name = "add",
      description =
          "Create an access key and print it with its secret. It is valid at every gateway "
              + "that has the first key of --keys.")
  static final class AddKey extends FileCommand {
    @Parameters(paramLabel = "USER", description = "user that the key authenticates")
    String user = "";

    @Mixin final S3Command.OwnKeys own = new S3Command.OwnKeys();

    @Override
    protected void run(SandstoreClient client) throws IOException {
      AccessKeys.Key key = own.read().issue(new AccountBook(client), user);
      System.out.println(key.name() + " " + key.secret());
    }
  }

  @Command(name = "list", description = "List all entries, without secrets.")
  static final class Show extends FileCommand {
    @ParentCommand Kind of = new Users();

    @Option(names = "--json", description = "print JSON")
    boolean json;

    @Override
    protected void run(SandstoreClient client) throws IOException {
      List<Account> all = new AccountBook(client).list(of.kind());
      Set<Long> ended = Grants.ended(client, all);
      List<Map<String, Object>> rows = all.stream().map(each -> fields(each, ended)).toList();
      if (json) {
        Output.json(rows);
        return;
      }
      rows.forEach(AccountCommands::show);
      if (!ended.isEmpty()) {
        Output.warn(
            "a grant ends with its directory, and does not apply to a new one at the same path;"
                + " renew it with 'sandstore user add NAME --replace --tree DIR=ROLE'");
      }
    }
  }

  @Command(
      name = "revoke",
      description =
          "Revoke an entry. All nodes reject it within a second. Revoking a user also "
              + "revokes its tokens and keys.")
  static final class Revoke extends FileCommand {
    @ParentCommand Kind of = new Users();

    @Parameters(paramLabel = "NAME", description = "name as shown by 'list'")
    String name = "";

    @Override
    protected boolean isDestructive() {
      return true;
    }

    @Override
    protected void run(SandstoreClient client) throws IOException {
      AccountBook book = new AccountBook(client);
      String role = book.find(of.kind(), name).map(found -> found.getUser().getRole()).orElse("");
      book.revoke(of.kind(), name);
      if (List.of("admin", "operator").contains(role)) {
        System.err.println(
            "warning: a certificate with role "
                + role
                + " stays valid until you run 'sandstore certs revoke'");
      }
    }
  }

  private static void show(Account account) {
    show(fields(account));
  }

  private static void show(Map<String, Object> fields) {
    String rest =
        fields.entrySet().stream()
            .skip(1)
            .filter(field -> !field.getValue().equals(List.of()))
            .map(field -> field.getKey() + " " + field.getValue())
            .collect(Collectors.joining("  "));
    System.out.printf("%-20s %s%n", fields.get("name"), Escapes.value(rest));
  }

  /**
   * Like {@link #fields(Account)}, and a user has {@code ended_trees}.
   *
   * @param ended from {@link Grants#ended}
   */
  public static Map<String, Object> fields(Account account, Set<Long> ended) {
    Map<String, Object> fields = fields(account);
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
  public static Map<String, Object> fields(Account account) {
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
