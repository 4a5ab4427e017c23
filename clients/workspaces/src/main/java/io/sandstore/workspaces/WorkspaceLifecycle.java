package io.sandstore.workspaces;

import io.sandstore.client.AccountBook;
import io.sandstore.client.DefaultMode;
import io.sandstore.client.DirectoryPage;
import io.sandstore.client.FileStat;
import io.sandstore.client.Quotas;
import io.sandstore.client.SandstoreClient;
import io.sandstore.client.Undo;
import io.sandstore.client.Workspaces;
import io.sandstore.rpc.PosixException;
import io.sandstore.rpc.internal.Attempts;
import io.sandstore.task.internal.OrderedTasks;
import io.sandstore.tree.internal.ClusterPaths;
import io.sandstore.trees.ClusterFiles;
import io.sandstore.wire.Account;
import io.sandstore.wire.Account.KindCase;
import io.sandstore.wire.Errno;
import io.sandstore.workspaces.git.GitSource;
import io.sandstore.workspaces.git.GitWorkspace;
import java.io.IOException;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.function.Consumer;

/**
 * Creates and lists workspaces, and removes what belonged to one. Thread-safe.
 *
 * <p>An agent's workspace is the clone {@code /workspaces/NAME} and the user {@code
 * workspace.NAME}, who owns it and can reach nothing else. That user is created first and revoked
 * last, so an interrupted call always leaves it behind, and repeating the call completes it. Its
 * quota is a user's quota, which unlike a directory's needs no walk of the tree.
 */
public final class WorkspaceLifecycle {

  /** By default, an agent may add this much to the size of its clone. */
  static final long SPARE_BYTES = 10L << 30;

  static final long SPARE_FILES = 200_000;

  /** The directory of a grant that is not in force yet. A user without grants is not confined. */
  private static final long NO_DIRECTORY = Long.MAX_VALUE;

  /**
   * An agent's workspace.
   *
   * @param uid of its owner; a later workspace of the same name has another
   */
  public record Workspace(String name, String source, Instant created, int uid) {
    public String path() {
      return WorkspaceNames.path(name);
    }

    public String user() {
      return WorkspaceNames.user(name);
    }
  }

  private final SandstoreClient client;
  private final Workspaces clones;
  private final AccountBook accounts;
  private final Quotas quotas;
  private final LocalState.Finder localState;
  private final Consumer<String> warnings;

  /**
   * @param warnings is told of a user who cannot enter its new clone
   */
  WorkspaceLifecycle(
      SandstoreClient client, LocalState.Finder localState, Consumer<String> warnings) {
    this.client = client;
    this.clones = new Workspaces(client);
    this.accounts = new AccountBook(client);
    this.quotas = new Quotas(client);
    this.localState = localState;
    this.warnings = warnings;
  }

  /**
   * Creates a clone at any path. An admin's clone in {@code /workspaces} without a user is an
   * agent's workspace, as by {@link #open}. Any other has a quota only if limits are given.
   *
   * @param user an existing user, who becomes the owner and, if it is confined, gets a grant
   * @return the agent's workspace, if the clone is one
   * @throws PosixException EEXIST if the path exists
   */
  public Optional<Workspace> create(
      String source, String path, Optional<String> user, QuotaLimits limits) throws IOException {
    if (ClusterFiles.find(client, path, false).isPresent()) {
      throw new PosixException(Errno.EEXIST, path + " already exists: choose another name");
    }
    Optional<String> name =
        ClusterPaths.parent(path).equals(WorkspaceNames.HOME)
            ? Optional.of(WorkspaceNames.require(ClusterPaths.name(path)))
            : Optional.empty();
    if (user.isEmpty() && name.isPresent() && isAdmin(name.get())) {
      return Optional.of(open(name.get(), Optional.of(source), Optional.empty(), limits));
    }
    GitSource.requireSelfContained(client, source);
    Optional<Account> owner = user.isEmpty() ? Optional.empty() : Optional.of(writer(user.get()));
    if (name.isPresent()) {
      client.mkdirs(WorkspaceNames.HOME, DefaultMode.CONTAINER);
      WorkspaceHome.mark(client);
    }
    clones.create(source, path, owner.map(WorkspaceLifecycle::ids));
    try {
      if (limits.areGiven()) {
        limits.applyToDirectory(client, path);
      }
      if (owner.isPresent()) {
        Grants.add(client, owner.get(), path).ifPresent(warnings);
      }
    } catch (PosixException e) {
      var _ = clones.discard(path, 0, Undo.Mode.NO_SNAPSHOT);
      throw e;
    }
    return Optional.empty();
  }

  private boolean isAdmin(String name) throws IOException {
    return Attempts.get(() -> account(name), Errno.EACCES).isPresent();
  }

  private Account writer(String user) throws IOException {
    return accounts
        .find(KindCase.USER, user)
        .filter(found -> List.of("user", "admin").contains(found.getUser().getRole()))
        .orElseThrow(
            () ->
                new PosixException(
                    Errno.ENOENT,
                    "there is no user %s who may change files; see 'sandstore user list'"
                        .formatted(user)));
  }

  private static Workspaces.Owner ids(Account account) {
    return new Workspaces.Owner(account.getUser().getUid(), account.getUser().getGid());
  }

  /**
   * Returns an agent's workspace, after creating whatever it lacks. For admins.
   *
   * @param source empty if the workspace must exist (ENOENT)
   * @param revision the commit that a new workspace starts at, instead of the source's files
   * @param limits totals that include the cloned files. Those that are given also replace the
   *     limits of an existing workspace
   * @throws PosixException EEXIST if the name is taken by a clone of another source or owner
   */
  public Workspace open(
      String name, Optional<String> source, Optional<String> revision, QuotaLimits limits)
      throws IOException {
    String path = WorkspaceNames.path(name);
    Optional<Account> account =
        Attempts.get(() -> account(name), Errno.EACCES)
            .orElseThrow(
                () ->
                    new PosixException(
                        Errno.EACCES,
                        "a workspace with a user of its own needs an admin: use 'sandstore clone', and review and merge the clone by its path"));
    Optional<FileStat> top = ClusterFiles.find(client, path, false);
    if (top.isEmpty()) {
      account = Optional.of(clone(source.orElseThrow(() -> missing(name)), name, account));
      top = Optional.of(client.stat(path));
    }
    Workspaces.Origin origin = clones.origin(path).orElseThrow(() -> foreign(path));
    if (source.isPresent() && !isSource(source.get(), origin)) {
      throw new PosixException(
          Errno.EEXIST,
          "%s is a workspace of %s, not of %s: choose another --name"
              .formatted(name, origin.source(), source.get()));
    }
    int owner = top.get().uid();
    Account agent =
        account.filter(found -> found.getUser().getUid() == owner).orElseThrow(() -> foreign(path));
    if (hasOnlyGrant(agent, NO_DIRECTORY)) {
      if (revision.isPresent()) {
        startAt(path, revision.get());
      }
      quotas.setForUser(
          owner,
          limits.bytes().orElse(origin.bytes() + SPARE_BYTES),
          limits.files().orElse(origin.files() + SPARE_FILES));
      confine(name, agent.getUser().toBuilder(), top.get().inode());
    } else if (!hasOnlyGrant(agent, top.get().inode())) {
      throw foreign(path);
    } else if (revision.isPresent()) {
      throw new PosixException(
          Errno.EEXIST,
          "the workspace %s exists: omit --from to enter it, or choose another --name"
              .formatted(name));
    } else if (limits.areGiven()) {
      limits.applyToUser(client, owner);
    }
    return new Workspace(name, origin.source(), origin.created(), owner);
  }

  /** Removes the new clone if it cannot start at the commit. */
  private void startAt(String path, String revision) throws IOException {
    try {
      new GitWorkspace(client, path, clones.source(path)).startAt(revision);
    } catch (PosixException e) {
      var _ = clones.discard(path, 0, Undo.Mode.NO_SNAPSHOT);
      var _ = cleanUp(path);
      throw e;
    }
  }

  /** The origin of a snapshot's clone is the directory that the snapshot was taken of. */
  private boolean isSource(String given, Workspaces.Origin origin) throws IOException {
    String directory = given.replaceFirst("/\\.snapshots/[^/]+", "");
    return directory.equals(origin.source())
        || client.stat(directory.isEmpty() ? "/" : directory).inode()
            == client.stat(origin.source()).inode();
  }

  /** Returns the clone's owner, who has no access yet. */
  private Account clone(String source, String name, Optional<Account> former) throws IOException {
    if (!client.stat(source).isDirectory()) {
      throw new PosixException(Errno.ENOTDIR, source + " is not a directory");
    }
    GitSource.requireSelfContained(client, source);
    if (localState.of(WorkspaceNames.path(name)).hasPending()) {
      throw new PosixException(
          Errno.EEXIST,
          "an earlier workspace %s has left changes on this machine (see 'sandstore status'): discard it, or choose another --name"
              .formatted(name));
    }
    // A user who never had a grant has no credentials, and may be that of a concurrent call.
    if (former.filter(found -> hasOnlyGrant(found, NO_DIRECTORY)).isEmpty()) {
      if (former.isPresent()) {
        revoke(former.get());
      }
      confine(name, Account.User.newBuilder(), NO_DIRECTORY);
    }
    Account account = account(name).orElseThrow(() -> missing(name));
    try {
      client.mkdirs(WorkspaceNames.HOME, DefaultMode.CONTAINER);
      WorkspaceHome.mark(client);
      clones.create(source, WorkspaceNames.path(name), Optional.of(ids(account)));
    } catch (PosixException e) {
      // A concurrent call may have created it.
      if (ClusterFiles.find(client, WorkspaceNames.path(name), false).isEmpty()) {
        revoke(account);
        throw e;
      }
    }
    return account;
  }

  private void confine(String name, Account.User.Builder user, long directory) throws IOException {
    user.setRole("user")
        .clearTrees()
        .addTreesBuilder()
        .setDirectory(directory)
        .setWrites(true)
        .setPath(WorkspaceNames.path(name));
    accounts.addUser(WorkspaceNames.user(name), user);
  }

  private static boolean hasOnlyGrant(Account account, long directory) {
    return account.getUser().getTreesList().stream()
        .filter(Account.Grant::getWrites)
        .map(Account.Grant::getDirectory)
        .toList()
        .equals(List.of(directory));
  }

  private Optional<Account> account(String name) throws IOException {
    return accounts.find(KindCase.USER, WorkspaceNames.user(name));
  }

  public static PosixException missing(String workspace) {
    return new PosixException(
        Errno.ENOENT,
        "there is no workspace %s; see 'sandstore workspace list'".formatted(workspace));
  }

  private static PosixException foreign(String path) {
    return new PosixException(
        Errno.EEXIST,
        "%s exists, but not with a user from 'workspace create': choose another --name, or merge or discard it"
            .formatted(path));
  }

  /** Returns the clones in {@code /workspaces}, by name. */
  public List<Workspace> list() throws IOException {
    List<Workspace> all = new ArrayList<>();
    OrderedTasks<Optional<Workspace>> origins =
        OrderedTasks.ofRequests(client.parts().host(), found -> found.ifPresent(all::add));
    for (DirectoryPage.Entry entry :
        Attempts.get(() -> client.readdir(WorkspaceNames.HOME), Errno.ENOENT).orElse(List.of())) {
      if (entry.stat().isDirectory() && WorkspaceNames.isName(entry.name())) {
        origins.add(() -> describe(entry.name(), entry.stat().uid()));
      }
    }
    origins.finish();
    return all;
  }

  private Optional<Workspace> describe(String name, int uid) throws IOException {
    return Attempts.get(() -> clones.origin(WorkspaceNames.path(name)), Errno.ENOENT, Errno.EACCES)
        .flatMap(origin -> origin)
        .map(origin -> new Workspace(name, origin.source(), origin.created(), uid));
  }

  /** Returns the names that have a user, with or without a clone. Empty unless for an admin. */
  public List<String> namesWithUser() throws IOException {
    return Attempts.get(() -> accounts.list(KindCase.USER), Errno.EACCES).orElse(List.of()).stream()
        .flatMap(account -> WorkspaceNames.nameOfUser(account.getName()).stream())
        .toList();
  }

  /**
   * Removes what belonged to a clone that is gone: the record of its review, and an agent's mount,
   * credentials, quota and user. Other users keep their ended grants; see {@link Grants}.
   *
   * @return whether there was anything to remove
   */
  public boolean cleanUp(String path) throws IOException {
    try (LocalState local = localState.of(path)) {
      local.lockIfPresent();
      return cleanUp(path, local);
    }
  }

  boolean cleanUp(String path, LocalState local) throws IOException {
    Optional<String> name = WorkspaceNames.nameAt(path);
    Optional<Account> account =
        name.isEmpty()
            ? Optional.empty()
            : Attempts.get(() -> account(name.get()), Errno.EACCES).flatMap(user -> user);
    if (ClusterFiles.find(client, path, false).isPresent()) {
      return false; // A new workspace has taken the name.
    }
    boolean found = new ReviewRecord(client, path).delete();
    found |= local.delete();
    if (account.isPresent()) {
      revoke(account.get());
    }
    return found || account.isPresent();
  }

  /** Its tokens go with it, and the cluster never assigns its uid again. */
  private void revoke(Account user) throws IOException {
    quotas.setForUser(user.getUser().getUid(), Quotas.UNLIMITED, Quotas.UNLIMITED);
    Attempts.run(() -> accounts.revoke(KindCase.USER, user.getName()), Errno.ENOENT);
  }
}
