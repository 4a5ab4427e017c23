package io.sandstore.cli.internal.console;

import io.sandstore.cli.internal.admin.AccountCommands;
import io.sandstore.client.AccountBook;
import io.sandstore.rpc.PosixException;
import io.sandstore.s3.AccessKeys;
import io.sandstore.wire.Account;
import io.sandstore.wire.Account.KindCase;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.util.List;
import java.util.Map;

/** Lists, creates and revokes users and their S3 access keys. The cluster allows only admins. */
record AccountRoutes(AccountBook book, GatewayKeys keys) {
  void addTo(Routes routes) {
    routes.get("users/list", _ -> list(KindCase.USER));
    routes.change("users/create", this::addUser);
    routes.change("users/revoke", call -> book.revoke(KindCase.USER, call.text("name")));
    routes.get("keys/list", _ -> list(KindCase.KEY));
    routes.post("keys/create", this::addKey);
    routes.change("keys/revoke", call -> book.revoke(KindCase.KEY, call.text("name")));
  }

  private List<Map<String, Object>> list(KindCase kind) throws IOException {
    return book.list(kind).stream().map(AccountCommands::fields).toList();
  }

  private void addUser(Call call) throws IOException {
    String name = call.text("name");
    if (book.find(KindCase.USER, name).isPresent()) {
      throw new PosixException(Errno.EEXIST, "user " + name + " already exists");
    }
    String role = call.text("role");
    Account.User.Builder user = Account.User.newBuilder().setRole(role);
    if (!call.optional("tree").isEmpty()) {
      user.addTrees(book.tree(call.path("tree"), !role.equals("reader")));
    }
    book.addUser(name, user);
  }

  private Map<String, String> addKey(Call call) throws IOException {
    AccessKeys.Key key = keys.read().issue(book, call.text("user"));
    return Map.of("name", key.name(), "secret", key.secret());
  }
}
