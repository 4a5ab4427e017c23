package io.sandstore.backup.internal.write;

import io.sandstore.client.AccountBook;
import io.sandstore.client.Quotas;
import io.sandstore.client.SandstoreClient;
import io.sandstore.host.internal.IoTask;
import io.sandstore.rpc.internal.Attempts;
import io.sandstore.wire.Account;
import io.sandstore.wire.Account.KindCase;
import io.sandstore.wire.BackupAccounts;
import io.sandstore.wire.BackupTree;
import io.sandstore.wire.Errno;
import io.sandstore.wire.QuotaRecord;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;

/**
 * Records the quotas of directories and, if the caller may list them, a cluster's groups, users, S3
 * keys and the quotas of users. The cluster gives clients no secrets, so tokens, which consist of a
 * secret hash, cannot be included.
 */
public final class AccountBackup {

  private final boolean withAccounts;
  private final boolean omitsAccounts;
  private final Set<String> tokenOwners = new TreeSet<>();
  private final List<Account> accounts = new ArrayList<>();
  private final List<Quotas.Quota> quotas;

  /**
   * @param required fail if the caller may not list the accounts
   */
  AccountBackup(SandstoreClient client, boolean required) throws IOException {
    Optional<List<Account>> listed = accountsOf(client);
    this.quotas = new Quotas(client).list();
    this.withAccounts =
        required
            || listed
                .filter(all -> !all.isEmpty() || quotas.stream().anyMatch(Quotas.Quota::isOfUser))
                .isPresent();
    AccountBook book = new AccountBook(client);
    if (withAccounts) {
      for (KindCase kind : List.of(KindCase.GROUP, KindCase.USER, KindCase.KEY)) {
        accounts.addAll(book.list(kind));
      }
      book.list(KindCase.TOKEN).forEach(token -> tokenOwners.add(token.getOwner()));
    }
    this.omitsAccounts = listed.isEmpty();
  }

  /** Adds the accounts and quotas to a manifest. */
  void addTo(BackupTree.Builder tree) {
    tree.getInventoryBuilder().setAccountsOmitted(omitsAccounts).addAllTokenOwners(tokenOwners);
    for (Quotas.Quota quota : quotas) {
      QuotaRecord.Builder record =
          QuotaRecord.newBuilder().setBytesMax(quota.bytesMax()).setFilesMax(quota.filesMax());
      if (quota.isOfUser() && withAccounts) {
        tree.addQuotas(record.setId(Integer.toUnsignedLong(quota.uid())));
      } else if (!quota.isOfUser()) {
        tree.addQuotas(record.setDirectory(quota.directory()));
      }
    }
    if (withAccounts) {
      tree.setAccounts(BackupAccounts.newBuilder().addAllAccounts(accounts));
    }
  }

  /** Returns the users and groups of a cluster, or empty unless the caller may list them. */
  public static Optional<List<Account>> accountsOf(SandstoreClient client) throws IOException {
    List<Account> all = new ArrayList<>();
    AccountBook book = new AccountBook(client);
    IoTask list =
        () -> {
          all.addAll(book.list(KindCase.USER));
          all.addAll(book.list(KindCase.GROUP));
        };
    boolean allowed = Attempts.run(list, Errno.EACCES);
    return allowed ? Optional.of(all) : Optional.empty();
  }
}
