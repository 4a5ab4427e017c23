package io.sandstore.cli;

import io.sandstore.client.AccountBook;
import io.sandstore.client.SandstoreClient;
import io.sandstore.s3.AccessKeys;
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
import java.util.stream.Collectors;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.ParentCommand;

/** Whom a cluster knows: four kinds of accounts, each with add, list and revoke. */
final class AccountCommands {

  private AccountCommands() {}

  @Command(mixinStandardHelpOptions = true, synopsisSubcommandLabel = "(add | list | revoke)")
  abstract static class Kind {
    final KindCase kind;

    Kind(KindCase kind) {
      this.kind = kind;
    }
  }

  @Command(
      name = "user",
      description = {
        "A user has numbers by which modes of files count, and a role. It shows who it is by a",
        "certificate of its name and role, a token or a key. docs/security.md tells more."
      },
      subcommands = {AddUser.class, Show.class, Revoke.class})
  static final class Users extends Kind {
    Users() {
      super(KindCase.USER);
    }
  }

  @Command(
      name = "group",
      description = "A group is a number with a name; 'user add --group' says who is in it.",
      subcommands = {AddGroup.class, Show.class, Revoke.class})
  static final class Groups extends Kind {
    Groups() {
      super(KindCase.GROUP);
    }
  }

  @Command(
      name = "token",
      description = {
        "Who has a token is its user: on the dashboard, and with a guest's certificate and",
        "SANDSTORE_TOKEN for every command."
      },
      subcommands = {AddToken.class, Show.class, Revoke.class})
  static final class Tokens extends Kind {
    Tokens() {
      super(KindCase.TOKEN);
    }
  }

  @Command(
      name = "key",
      description = "By an access key a user may do at the S3 gateways what it may do with files.",
      subcommands = {AddKey.class, Show.class, Revoke.class})
  static final class Keys extends Kind {
    Keys() {
      super(KindCase.KEY);
    }
  }

  @Command(
      name = "add",
      description =
          "Adds a user, or gives one these groups, trees and this role instead of its own.",
      mixinStandardHelpOptions = true)
  static final class AddUser extends FileCommand {
    @Parameters(paramLabel = "NAME", description = "as in its certificate, if it has one")
    String name = "";

    @Option(
        names = "--role",
        paramLabel = "ROLE",
        description = "reader, user (the default), operator or admin")
    String role = "user";

    @Option(names = "--uid", paramLabel = "N", description = "(default: the cluster chooses one)")
    int uid;

    @Option(names = "--gid", paramLabel = "N", description = "(default: its uid)")
    int gid;

    @Option(names = "--group", paramLabel = "NAME", split = ",", description = "more groups")
    List<String> groups = new ArrayList<>();

    @Option(
        names = "--tree",
        paramLabel = "DIR=ROLE",
        description = "it is reader or user there; with any of these it is nothing elsewhere")
    Map<String, String> trees = new LinkedHashMap<>();

    @Option(names = "--replace", description = "if it is there; it keeps numbers, tokens and keys")
    boolean replace;

    @Override
    void run(SandstoreClient client) throws IOException {
      AccountBook book = new AccountBook(client);
      if (!replace && book.find(KindCase.USER, name).isPresent()) {
        throw new IllegalArgumentException(name + " is there: --replace says anew all that it may");
      }
      Account.User.Builder user =
          Account.User.newBuilder().setRole(role).setUid(uid).setGid(gid).addAllGroups(groups);
      for (Map.Entry<String, String> tree : trees.entrySet()) {
        if (!List.of("reader", "user").contains(tree.getValue())) {
          throw new IllegalArgumentException("--tree is DIR=reader or DIR=user, not " + tree);
        }
        user.addTrees(book.tree(absolute(tree.getKey()), tree.getValue().equals("user")));
      }
      book.addUser(name, user);
      book.find(KindCase.USER, name).ifPresent(AccountCommands::show);
    }
  }

  @Command(name = "add", description = "Adds a group.", mixinStandardHelpOptions = true)
  static final class AddGroup extends FileCommand {
    @Parameters(paramLabel = "NAME", description = "of the group")
    String name = "";

    @Option(names = "--gid", paramLabel = "N", description = "(default: the cluster chooses one)")
    int gid;

    @Override
    void run(SandstoreClient client) throws IOException {
      AccountBook book = new AccountBook(client);
      book.addGroup(name, gid);
      book.find(KindCase.GROUP, name).ifPresent(AccountCommands::show);
    }
  }

  @Command(
      name = "add",
      description = "Prints a new token. The cluster keeps its hash, and cannot tell it again.",
      mixinStandardHelpOptions = true)
  static final class AddToken extends FileCommand {
    @Parameters(paramLabel = "USER", description = "whose it is")
    String user = "";

    @Option(names = "--days", paramLabel = "N", description = "how long it lasts (default: 90)")
    int days = 90;

    @Override
    void run(SandstoreClient client) throws IOException {
      if (days < 1) {
        throw new IllegalArgumentException("--days must be 1 at least");
      }
      Instant until = Instant.now().truncatedTo(ChronoUnit.SECONDS).plus(Duration.ofDays(days));
      System.out.println(new AccountBook(client).addToken(user, until).text());
    }
  }

  @Command(
      name = "add",
      description =
          "Prints a new access key and its secret. It counts at gateways that have the first of"
              + " the keys that are given here.",
      mixinStandardHelpOptions = true)
  static final class AddKey extends FileCommand {
    @Parameters(paramLabel = "USER", description = "whose it is")
    String user = "";

    @Mixin final S3Command.OwnKeys own = new S3Command.OwnKeys();

    @Override
    void run(SandstoreClient client) throws IOException {
      AccessKeys.Key key = own.read().issue(new AccountBook(client), user);
      System.out.println(key.name() + " " + key.secret());
    }
  }

  @Command(
      name = "list",
      description = "Shows all, without secrets.",
      mixinStandardHelpOptions = true)
  static final class Show extends FileCommand {
    @ParentCommand Kind of = new Users();

    @Option(names = "--json", description = "for programs")
    boolean json;

    @Override
    void run(SandstoreClient client) throws IOException {
      List<Account> all = new AccountBook(client).list(of.kind);
      if (json) {
        print(all.stream().map(AccountCommands::fields).toList());
      } else {
        all.forEach(AccountCommands::show);
      }
    }
  }

  @Command(
      name = "revoke",
      description =
          "Removes one: within a second no node takes it. Tokens and keys go with a user.",
      mixinStandardHelpOptions = true)
  static final class Revoke extends FileCommand {
    @ParentCommand Kind of = new Users();

    @Parameters(paramLabel = "NAME", description = "as 'list' shows it")
    String name = "";

    @Override
    void run(SandstoreClient client) throws IOException {
      AccountBook book = new AccountBook(client);
      String role = book.find(of.kind, name).map(found -> found.getUser().getRole()).orElse("");
      book.revoke(of.kind, name);
      if (List.of("admin", "operator").contains(role)) {
        System.err.println(
            "a certificate of an " + role + " counts until 'sandstore certs revoke'");
      }
    }
  }

  private static void show(Account account) {
    String rest =
        fields(account).entrySet().stream()
            .skip(1)
            .filter(field -> !field.getValue().equals(List.of()))
            .map(field -> field.getKey() + " " + field.getValue())
            .collect(Collectors.joining("  "));
    System.out.printf("%-20s %s%n", account.getName(), rest);
  }

  private static Map<String, Object> fields(Account account) {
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
