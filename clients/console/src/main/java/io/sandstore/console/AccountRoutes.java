package io.sandstore.console;

import io.sandstore.client.AccountBook;
import io.sandstore.client.FileStat;
import io.sandstore.client.SandstoreClient;
import io.sandstore.client.Sharing;
import io.sandstore.client.Workspaces;
import io.sandstore.rpc.PosixException;
import io.sandstore.rpc.internal.Attempts;
import io.sandstore.s3.AccessKeys;
import io.sandstore.wire.Account;
import io.sandstore.wire.Account.KindCase;
import io.sandstore.wire.Errno;
import io.sandstore.workspaces.AccountFields;
import io.sandstore.workspaces.Grants;
import io.sandstore.workspaces.WorkspaceUsers;
import java.io.IOException;
import java.util.List;
import java.util.Map;
import java.util.Set;

/** Lists, creates and revokes users and their S3 access keys. The cluster allows only admins. */
record AccountRoutes(SandstoreClient client, AccountBook book, GatewayKeys keys) {
  void addTo(Routes routes) {
    routes.get("users/list", _ -> list(KindCase.USER));
    routes.post("users/create", this::addUser);
    routes.change("users/revoke", this::revokeUser);
    routes.get("keys/list", _ -> list(KindCase.KEY));
    routes.post("keys/create", this::addKey);
    routes.change("keys/revoke", call -> book.revoke(KindCase.KEY, call.text("name")));
  }

  private List<Map<String, Object>> list(KindCase kind) throws IOException {
    List<Account> accounts = book.list(kind);
    Set<Long> ended = Grants.ended(client, accounts);
    return accounts.stream().map(account -> AccountFields.of(account, ended)).toList();
  }

  /**
   * Adds a user. One that is confined to a workspace gets the IDs of its owner, unless that is
   * root, because a grant gives no permission to change files. Returns a warning, or "".
   */
  private Map<String, String> addUser(Call call) throws IOException {
    String name = call.text("name");
    if (book.find(KindCase.USER, name).isPresent()) {
      throw new PosixException(Errno.EEXIST, "user " + name + " already exists");
    }
    String role = call.text("role");
    Account.User.Builder user = Account.User.newBuilder().setRole(role);
    if (call.optional("tree").isEmpty()) {
      book.addUser(name, user);
      return Map.of("warning", "");
    }
    String tree = call.path("tree");
    boolean writes = !role.equals("reader");
    user.addTrees(book.tree(tree, writes));
    FileStat top = client.stat(tree);
    if (writes && top.uid() != 0 && isWorkspace(tree)) {
      user.setUid(top.uid()).setGid(top.gid());
    }
    book.addUser(name, user);
    boolean works =
        Attempts.get(() -> new Sharing(client).admit(tree, name, writes), Errno.EEXIST)
                .orElse(false)
            && (!writes || ShareRoutes.mayChange(book, name, tree));
    String warning =
        "%1$s cannot %2$s %3$s, which belongs to another user: share it with %1$s in its tab Sharing"
            .formatted(name, writes ? "change" : "read", tree);
    return Map.of("warning", works ? "" : warning);
  }

  private void revokeUser(Call call) throws IOException {
    WorkspaceUsers.releaseQuota(client, call.text("name"));
    book.revoke(KindCase.USER, call.text("name"));
  }

  private boolean isWorkspace(String path) throws IOException {
    return new Workspaces(client).origin(path).isPresent();
  }

  private Map<String, String> addKey(Call call) throws IOException {
    AccessKeys.Key key = keys.read().issue(book, call.text("user"));
    return Map.of("name", key.name(), "secret", key.secret());
  }
}
