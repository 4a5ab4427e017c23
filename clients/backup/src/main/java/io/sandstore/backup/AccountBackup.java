package io.sandstore.backup;

import io.sandstore.client.AccountBook;
import io.sandstore.client.SandstoreClient;
import io.sandstore.client.internal.Attempts;
import io.sandstore.client.internal.DirectoryCursor;
import io.sandstore.rpc.PosixException;
import io.sandstore.wire.Account;
import io.sandstore.wire.Account.KindCase;
import io.sandstore.wire.BackupAccounts;
import io.sandstore.wire.BackupEntry;
import io.sandstore.wire.BackupTreeOrBuilder;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Consumer;

/**
 * Records a cluster's groups, users and S3 keys. The cluster gives clients no secrets, so tokens,
 * which consist of a secret hash, cannot be included.
 *
 * <p>A grant refers to a directory by inode, and a snapshot has other inodes than the live tree.
 * The two are matched by path, which must be the same before and after the snapshot.
 */
final class AccountBackup {

  private record Directory(long inode, String path) {}

  private final SandstoreClient client;
  private final String source;
  private final List<Account> accounts = new ArrayList<>();
  private final Set<Long> granted = new HashSet<>();
  private final int tokens;
  private final Map<Long, String> grantedPaths;

  /** Reads the accounts. Call this before taking the snapshot. */
  AccountBackup(SandstoreClient client, String source) throws IOException {
    this.client = client;
    this.source = source;
    AccountBook book = new AccountBook(client);
    for (KindCase kind : List.of(KindCase.GROUP, KindCase.USER, KindCase.KEY)) {
      accounts.addAll(book.list(kind));
    }
    tokens = book.list(KindCase.TOKEN).size();
    for (Account account : accounts) {
      account.getUser().getTreesList().forEach(grant -> granted.add(grant.getDirectory()));
    }
    grantedPaths = findGrantedPaths();
  }

  /** Call this after taking the snapshot. */
  void requireGrantsUnmoved() throws IOException {
    if (!findGrantedPaths().equals(grantedPaths)) {
      throw new PosixException(
          Errno.EAGAIN,
          "a directory that is granted to a user moved during the snapshot; run the backup again");
    }
  }

  /** Returns the paths, relative to the source, of the granted directories that are in it. */
  private Map<Long, String> findGrantedPaths() throws IOException {
    Map<Long, String> found = new HashMap<>();
    ArrayDeque<Directory> pending = new ArrayDeque<>();
    pending.add(new Directory(client.openDirectory(source).inode(), ""));
    while (!pending.isEmpty() && found.size() < granted.size()) {
      Directory directory = pending.remove();
      if (granted.contains(directory.inode)) {
        found.put(directory.inode, directory.path);
      }
      Attempts.run(() -> addSubdirectories(directory, pending), Errno.ESTALE, Errno.ENOENT);
    }
    return found;
  }

  private void addSubdirectories(Directory parent, ArrayDeque<Directory> pending)
      throws IOException {
    DirectoryCursor entries = new DirectoryCursor(client.directory(parent.inode)::readdir);
    for (var entry = entries.next(); entry != null; entry = entries.next()) {
      if (entry.stat().isDirectory()) {
        pending.add(new Directory(entry.stat().inode(), parent.path + "/" + entry.name()));
      }
    }
  }

  /** Returns the accounts with grants that refer to the directories of a backup. */
  BackupAccounts toRecord(BackupTreeOrBuilder tree, Consumer<String> warnings) {
    Map<Long, String> paths = new HashMap<>();
    paths.put(tree.getRoot().getAttributes().getInode(), "");
    for (BackupEntry entry : tree.getEntriesList()) {
      if (Manifest.isDirectory(entry)) {
        String path = paths.get(entry.getDirectory()) + "/" + entry.getEntry().getName();
        paths.put(Manifest.inode(entry), path);
      }
    }
    Map<String, Long> inodes = new HashMap<>();
    paths.forEach((inode, path) -> inodes.put(path, inode));

    BackupAccounts.Builder record = BackupAccounts.newBuilder();
    for (Account account : accounts) {
      Account.Builder stored = account.toBuilder();
      if (account.hasUser()) {
        for (Account.Grant.Builder grant : stored.getUserBuilder().getTreesBuilderList()) {
          String path = grantedPaths.get(grant.getDirectory());
          grant.setDirectory(path == null ? 0 : inodes.getOrDefault(path, 0L));
        }
      }
      record.addAccounts(stored);
    }
    if (tokens > 0) {
      warnings.accept(
          "tokens are secret and are not backed up (%d exist); issue new ones after a restore"
              .formatted(tokens));
    }
    return record.build();
  }
}
