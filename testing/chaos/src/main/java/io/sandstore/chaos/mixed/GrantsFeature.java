package io.sandstore.chaos.mixed;

import io.sandstore.client.AccountBook;
import io.sandstore.client.SandstoreClient;
import io.sandstore.wire.Account;
import java.io.IOException;
import java.util.function.Consumer;

/**
 * Makes directories read-only for a user, or writable again. {@link Tree#may} applies the grants.
 */
final class GrantsFeature implements Feature {

  @Override
  public int period() {
    return 20;
  }

  @Override
  public boolean isReady(World world) {
    return !world.directories().isEmpty();
  }

  @Override
  public void run(World world) throws Exception {
    Actor user = world.pick(Actor.USERS);
    String grant = Entry.grant(user);
    String path = world.pick(world.directories());
    String role =
        world.model.get(path).has(grant)
            ? Entry.NONE
            : world.model.grantsWrite(user, path) ? "reader" : "user";
    Consumer<Tree> effect =
        tree -> {
          tree.update(Tree.ROOT, entry -> entry.with(grant, "user"));
          tree.update(path, entry -> entry.with(grant, role));
        };
    Tree next = world.model.copy();
    effect.accept(next);
    AccountBook book = new AccountBook(world.admin());
    Account.User.Builder account = Account.User.newBuilder().setRole("user").setUid(user.uid);
    for (String top : next.paths(Tree.ROOT, entry -> entry.has(grant))) {
      account.addTrees(book.tree(top, next.get(top).get(grant).equals("user")));
    }
    world
        .change(world.clients.admin, "set " + grant + "=" + role, path)
        .run(() -> book.addUser(user.account, account), effect);
  }

  @Override
  public void observe(SandstoreClient admin, Tree actual) throws IOException {
    for (Actor user : Actor.USERS) {
      Account account =
          new AccountBook(admin).find(Account.KindCase.USER, user.account).orElseThrow();
      for (Account.Grant grant : account.getUser().getTreesList()) {
        actual.attach(
            grant.getDirectory(), Entry.grant(user), grant.getWrites() ? "user" : "reader");
      }
    }
  }
}
