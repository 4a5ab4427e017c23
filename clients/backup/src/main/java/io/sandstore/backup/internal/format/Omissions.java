package io.sandstore.backup.internal.format;

import io.sandstore.wire.Account;
import io.sandstore.wire.BackupInventory;
import io.sandstore.wire.BackupOmission;
import io.sandstore.wire.BackupTreeOrBuilder;
import java.util.List;
import java.util.function.Consumer;

/** Describes the state that a backup omits, with its remedy. */
public final class Omissions {
  private Omissions() {}

  public static void reportDirectory(
      BackupOmission omission, String path, String sourcePath, Consumer<String> warnings) {
    if (omission.getSource() != 0) {
      warnings.accept(
          ("%s: this clone of %s is restored as a plain directory; to promote its changes, find"
                  + " them with 'sandstore diff SOURCE DIR' and copy them into a new clone")
              .formatted(path, sourcePath));
    }
    if (omission.getSnapshots() > 0) {
      String names = String.join(", ", omission.getNamesList());
      warnings.accept(
          ("%s: the backup omits %d snapshot%s (%s); for earlier versions use an earlier backup,"
                  + " or a separate one of DIR/.snapshots/NAME")
              .formatted(
                  path,
                  omission.getSnapshots(),
                  omission.getSnapshots() == 1 ? "" : "s",
                  names.isEmpty() ? "automatic" : "including " + names));
    }
  }

  /** Reports the credentials that the accounts of a backup lack. */
  public static void reportSecrets(BackupTreeOrBuilder tree, Consumer<String> warnings) {
    List<String> owners = tree.getInventory().getTokenOwnersList();
    if (!owners.isEmpty()) {
      warnings.accept(
          ("the backup omits the tokens of %s; in a new cluster, issue others with"
                  + " 'sandstore token add USER'")
              .formatted(String.join(", ", owners)));
    }
    List<String> gatewayKeys =
        tree.getAccounts().getAccountsList().stream()
            .filter(Account::hasKey)
            .map(account -> account.getKey().getUnder())
            .distinct()
            .toList();
    if (!gatewayKeys.isEmpty()) {
      warnings.accept(
          ("the backup omits the gateways' keys file (access key %s), which users' S3 keys need;"
                  + " give new gateways a copy, or issue other keys with 'sandstore key add USER'")
              .formatted(String.join(", ", gatewayKeys)));
    }
  }

  /** Reports the omissions that the inventory does not list by directory. */
  public static void reportUnlisted(BackupTreeOrBuilder tree, Consumer<String> warnings) {
    BackupInventory inventory = tree.getInventory();
    if (!tree.hasInventory()) {
      warnings.accept(
          "this backup of an earlier release omits any schedules, snapshots and origins of clones;"
              + " set schedules again with 'sandstore snapshot schedule'");
    }
    if (inventory.getCopiesUnknown()) {
      warnings.accept(
          "the backup omits any snapshots and origins of clones, and cannot list them below"
              + " feature level 12; see docs/operations/disaster-recovery.md");
    }
    if (inventory.getUnlistedCopies() > 0) {
      warnings.accept(
          "the backup omits %d more snapshots or origins of clones, which are not listed"
              .formatted(inventory.getUnlistedCopies()));
    }
  }

  /** Reports the only omission that can be avoided, and so the only one that a backup prints. */
  public static void reportAccounts(BackupTreeOrBuilder tree, Consumer<String> warnings) {
    if (tree.getInventory().getAccountsOmitted()) {
      warnings.accept(
          "the backup omits accounts with their grants, keys and quotas; back up as an admin,"
              + " or add them to a new cluster with 'sandstore user add NAME --uid UID'");
    }
  }

  /** Reports the omissions that belong to no directory. */
  public static void reportCluster(BackupTreeOrBuilder tree, Consumer<String> warnings) {
    reportAccounts(tree, warnings);
    if (tree.getSource().equals("/")) {
      warnings.accept(
          "the backup omits certificates, node settings, audit logs and sessions; for a new"
              + " cluster, deploy the same settings, issue certificates, and restart clients and"
              + " multipart uploads; see docs/operations/disaster-recovery.md");
    }
  }
}
