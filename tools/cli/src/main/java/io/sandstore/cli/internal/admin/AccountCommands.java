package io.sandstore.cli.internal.admin;

import io.sandstore.cli.internal.connection.FileCommand;
import io.sandstore.cli.internal.output.Output;
import io.sandstore.cli.internal.serve.S3Command;
import io.sandstore.client.AccountBook;
import io.sandstore.client.SandstoreClient;
import io.sandstore.client.Sharing;
import io.sandstore.s3.AccessKeys;
import io.sandstore.text.Escapes;
import io.sandstore.wire.Account;
import io.sandstore.wire.Account.KindCase;
import io.sandstore.workspaces.AccountFields;
import io.sandstore.workspaces.Grants;
import io.sandstore.workspaces.WorkspaceUsers;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;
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
      description = "Add a user. With --replace, change what the options name, and keep the rest.")
  static final class AddUser extends FileCommand {
    @Parameters(
        paramLabel = "NAME",
        description = "user name; must match the user's certificate, if any")
    String name = "";

    @Option(
        names = "--role",
        paramLabel = "ROLE",
        description = "reader, user, operator or admin (default: user)")
    Optional<String> role = Optional.empty();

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
        description =
            "restrict the user to these directories, as reader or user, and share those that only admins can enter; repeatable")
    Map<String, String> trees = new LinkedHashMap<>();

    @Option(names = "--no-groups", description = "with --replace: remove it from its groups")
    boolean noGroups;

    @Option(names = "--no-trees", description = "with --replace: lift its restriction to trees")
    boolean noTrees;

    @Option(
        names = "--replace",
        description = "update an existing user; --group and --tree each replace their whole list")
    boolean replace;

    @Override
    protected void run(SandstoreClient client) throws IOException {
      AccountBook book = new AccountBook(client);
      Optional<Account> former = book.find(KindCase.USER, name);
      if (!replace && former.isPresent()) {
        throw new IllegalArgumentException(
            "user " + name + " already exists; use --replace to change it");
      }
      if ((noGroups && !groups.isEmpty()) || (noTrees && !trees.isEmpty())) {
        throw new IllegalArgumentException(
            "--no-groups excludes --group, and --no-trees excludes --tree");
      }
      Account.User.Builder user =
          former.map(found -> found.getUser().toBuilder()).orElseGet(Account.User::newBuilder);
      user.setRole(role.orElse(former.isPresent() ? user.getRole() : "user"));
      user.setUid(uid).setGid(gid);
      if (noGroups || !groups.isEmpty()) {
        List<String> shares = user.getGroupsList().stream().filter(Sharing::isShareGroup).toList();
        user.clearGroups()
            .addAllGroups(Stream.concat(groups.stream(), shares.stream()).distinct().toList());
      }
      List<Account.Grant> grants = grants(book);
      if (noTrees || !grants.isEmpty()) {
        new Sharing(client).replaceGrants(user, grants);
      } else if (user.getRole().equals("reader")) {
        user.getTreesBuilderList().forEach(grant -> grant.setWrites(false));
      } else if (!user.getRole().equals("user") && user.getTreesCount() > 0) {
        throw new IllegalArgumentException(
            "%s is confined to trees, which the role %s cannot be: add --no-trees"
                .formatted(name, user.getRole()));
      }
      book.addUser(name, user);
      for (Account.Grant grant : grants) {
        Grants.admit(client, name, grant.getPath(), grant.getWrites()).ifPresent(Output::warn);
      }
      book.find(KindCase.USER, name).ifPresent(AccountCommands::show);
    }

    private List<Account.Grant> grants(AccountBook book) throws IOException {
      List<Account.Grant> grants = new ArrayList<>();
      for (Map.Entry<String, String> tree : trees.entrySet()) {
        if (!List.of("reader", "user").contains(tree.getValue())) {
          throw new IllegalArgumentException("--tree must be DIR=reader or DIR=user, not " + tree);
        }
        grants.add(book.tree(absolute(tree.getKey()), tree.getValue().equals("user")));
      }
      return grants;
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
      List<Map<String, Object>> rows =
          all.stream().map(each -> AccountFields.of(each, ended)).toList();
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
      if (of.kind() == KindCase.USER) {
        WorkspaceUsers.releaseQuota(client, name);
      }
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
    show(AccountFields.of(account));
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
}
