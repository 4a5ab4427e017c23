package io.sandstore.console;

import io.sandstore.client.Quotas;
import io.sandstore.client.SandstoreClient;
import io.sandstore.client.Snapshots;
import io.sandstore.rpc.PosixException;
import io.sandstore.rpc.internal.Attempts;
import io.sandstore.text.Units;
import io.sandstore.trees.ClusterFiles;
import io.sandstore.trees.check.SpaceReport;
import io.sandstore.wire.Errno;
import io.sandstore.wire.FileSystemStats;
import io.sandstore.wire.SpaceLimit;
import io.sandstore.workspaces.QuotaLimits;
import java.io.IOException;
import java.util.List;

/** Reports capacity and usage, and manages quotas. */
record SpaceRoutes(SandstoreClient client) {
  record Capacity(long availableBytes, long fileBytes, long files, long snapshotBytes) {}

  record Usage(long bytes, List<DirectoryUsage.Share> largest, Scan scan) {}

  /**
   * @param directory the inode as text, which JavaScript cannot round; empty for a user's quota
   */
  record Limit(
      String directory,
      String path,
      long uid,
      long bytes,
      long bytesMax,
      long files,
      long filesMax) {
    static Limit of(Quotas.Quota quota) {
      return new Limit(
          quota.isOfUser() ? "" : Long.toString(quota.directory()),
          quota.path(),
          Integer.toUnsignedLong(quota.uid()),
          quota.bytes(),
          quota.bytesMax(),
          quota.files(),
          quota.filesMax());
    }
  }

  void addTo(Routes routes) {
    routes.get("space/capacity", _ -> capacity());
    routes.get("space/holders", _ -> SpaceReport.holders(client));
    routes.get("space/usage", this::usage);
    routes.get("quotas/list", this::quotas);
    routes.change("quotas/set", this::setQuota);
    routes.change("quotas/remove", call -> apply(call, QuotaLimits.UNLIMITED));
  }

  private Capacity capacity() throws IOException {
    FileSystemStats stats = client.statfs();
    long held = new Snapshots(client).held().bytes();
    // Nodes sum the sizes of files only under a quota, so this is the size of all blocks.
    long stored =
        stats.getLimitsList().stream()
            .filter(limit -> List.of("disk", "memory").contains(limit.getResource()))
            .mapToLong(SpaceLimit::getUsed)
            .sum();
    return new Capacity(stats.getAvailableBytes(), stored, stats.getFiles(), held);
  }

  private Usage usage(Call call) throws IOException {
    DirectoryUsage usage = new DirectoryUsage();
    Scan scan = Scan.of(client, call.path(), usage);
    return new Usage(usage.totalBytes(), usage.largest(), scan);
  }

  /** Lists all quotas for an admin, and for others those that limit them at a path. */
  private List<Limit> quotas(Call call) throws IOException {
    Quotas quotas = new Quotas(client);
    var all = Attempts.get(quotas::list, Errno.EPERM, Errno.EACCES);
    List<Quotas.Quota> visible = all.isPresent() ? all.get() : quotas.at(call.path());
    return visible.stream().map(Limit::of).toList();
  }

  private void setQuota(Call call) throws IOException {
    QuotaLimits limits = call.limits();
    if (!limits.areGiven()) {
      throw new IllegalArgumentException("give a size, a number of files, or both");
    }
    apply(call, limits);
  }

  private void apply(Call call, QuotaLimits limits) throws IOException {
    if (call.optional("uid").isEmpty()) {
      limits.applyToDirectory(client, directory(call));
    } else {
      limits.applyToUser(client, (int) Units.COUNT.parse("uid", call.text("uid"), 0, 0xFFFF_FFFEL));
    }
  }

  /** Follows the directory of a listed quota, which may have moved since the page was loaded. */
  private String directory(Call call) throws IOException {
    long listed = call.quantity("directory", Units.COUNT, 0);
    if (listed == 0) {
      return call.path();
    }
    for (Quotas.Quota quota : new Quotas(client).list()) {
      if (quota.directory() == listed && isAt(quota.path(), listed)) {
        return quota.path();
      }
    }
    throw new PosixException(
        Errno.ESTALE,
        "the quota of %s was removed, or its directory was deleted or moved out of reach"
            .formatted(call.path()));
  }

  private boolean isAt(String path, long inode) throws IOException {
    return ClusterFiles.find(client, path, true).filter(stat -> stat.inode() == inode).isPresent();
  }
}
