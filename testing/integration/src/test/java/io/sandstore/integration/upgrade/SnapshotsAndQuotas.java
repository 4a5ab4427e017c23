package io.sandstore.integration.upgrade;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.sandstore.client.Quotas;
import io.sandstore.client.SandstoreClient;
import io.sandstore.client.Snapshots;
import io.sandstore.rpc.PosixException;
import io.sandstore.wire.Errno;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;

/** Snapshots of {@code /data}, a clone of it with a quota, and a quota of the user {@code ann}. */
final class SnapshotsAndQuotas {

  private static final String FIRST = "first";

  private final MixedCluster cluster;
  private final SandstoreClient client;
  private final Release creator;
  private final Map<String, Map<String, String>> snapshots = new LinkedHashMap<>();
  private final String shownQuota;
  private final String diff;
  private List<Quotas.Quota> quotas = List.of();

  SnapshotsAndQuotas(MixedCluster cluster, Release creator) throws Exception {
    this.cluster = cluster;
    this.client = cluster.client();
    this.creator = creator;
    cluster.put(creator, "/data/deleted"); // Only the first snapshot will refer to its block.
    addSnapshot(creator, FIRST);
    cluster.run(creator, "rm", "/data/deleted");
    cluster.run(creator, "clone", "/data", "/draft", "--max-files=1000", "--max-bytes=64MiB");
    cluster.run(creator, "touch", "/draft/new");
    cluster.run(creator, "clone", "/data/a/b", "/of-ann", "--owner", "ann");
    cluster.run(creator, "quota", "set", "--user", "ann", "--max-files", "500");
    shownQuota = cluster.run(creator, "quota", "show", "--json", "/draft");
    diff = cluster.run(creator, "diff", "/draft");
  }

  private void addSnapshot(Release release, String name) throws Exception {
    cluster.run(release, "snapshot", "create", "/data", name, "--ttl", "7d");
    snapshots.put(name, TreeListing.of(client, Snapshots.path("/data", name)));
  }

  /** Records the usage for the next check, after clones and restores have given ann more files. */
  void recordUsage() throws Exception {
    quotas =
        new Quotas(client)
            .list().stream()
                .filter(quota -> Set.of(1000L, 500L).contains(quota.filesMax()))
                .toList();
    assertThat(quotas).hasSize(2);
  }

  /** Checks everything, and adds a snapshot with a release for the next check. */
  void verifyAndExtend(Release release) throws Exception {
    assertThat(cluster.run(release, "snapshot", "list", "/data")).contains(snapshots.keySet());
    assertThat(new Snapshots(client).list("/data"))
        .hasSize(snapshots.size())
        .allMatch(snapshot -> snapshot.expires().isPresent());
    for (Map.Entry<String, Map<String, String>> snapshot : snapshots.entrySet()) {
      String path = Snapshots.path("/data", snapshot.getKey());
      assertThat(TreeListing.of(client, path)).as(path).isEqualTo(snapshot.getValue());
    }
    assertOverQuota(client, "/draft/new", 64 << 20);
    assertThat(new Quotas(client).list()).containsAll(quotas);
    assertThat(cluster.run(creator, "quota", "show", "--json", "/draft")).isEqualTo(shownQuota);
    assertThat(cluster.run(creator, "diff", "/draft")).isEqualTo(diff);
    addSnapshot(release, "later-" + snapshots.size());
  }

  /** Promotes the clone and then restores the first snapshot, which both change {@code /data}. */
  void promoteAndRestore() throws Exception {
    cluster.run(creator, "promote", "/draft");
    assertThat(TreeListing.of(client, "/data")).containsKey("/new");
    cluster.run(creator, "snapshot", "restore", "/data", FIRST);
    assertThat(TreeListing.of(client, "/data").keySet())
        .isEqualTo(TreeListing.of(client, Snapshots.path("/data", FIRST)).keySet())
        .contains("/deleted");
  }

  /** Checks that a quota keeps a file from growing to a size. */
  static void assertOverQuota(SandstoreClient client, String file, long size) {
    assertThatThrownBy(() -> client.truncate(file, size))
        .isInstanceOfSatisfying(
            PosixException.class, e -> assertThat(e.errno()).isEqualTo(Errno.EDQUOT));
  }
}
