package io.sandstore.integration.upgrade;

import static org.assertj.core.api.Assertions.assertThat;

import io.sandstore.integration.TestCluster;
import java.nio.file.Path;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** One backup repository to which several releases add, and the tree that each backup must have. */
final class BackupHistory {

  private static final String SOURCE = "/archive";
  private static final int CHANGE_BYTES = 300_000;

  /** Less than half of the data of the first backup. */
  private static final long NEW_BYTES_MAX = 4 << 20;

  private final MixedCluster cluster;
  private final String repository;
  private final Map<String, Map<String, String>> trees = new LinkedHashMap<>();
  private int restores;

  /** Creates the first backup, of a clone of {@code /data}. */
  BackupHistory(MixedCluster cluster, Release release, Path repository) throws Exception {
    this.cluster = cluster;
    this.repository = repository.toString();
    cluster.run(release, "clone", "/data", SOURCE);
    assertThat(backUp(release)).as("bytes of the first backup").isGreaterThan(2 * NEW_BYTES_MAX);
  }

  /** Adds a file and a backup, which must reuse the earlier data and restore with that release. */
  void extend(Release release) throws Exception {
    String path = SOURCE + "/change-" + trees.size();
    TestCluster.write(cluster.client(), path, ClientProgram.content(path, CHANGE_BYTES));
    assertThat(backUp(release))
        .as("bytes that release %s added", release.version())
        .isBetween((long) CHANGE_BYTES, NEW_BYTES_MAX);
    assertThat(restore(release, "")).isEqualTo(TreeListing.of(cluster.client(), SOURCE));
  }

  /** Checks the repository, and restores every backup. */
  void verifyAll(Release release) throws Exception {
    cluster.run(release, "backup", "--check", repository);
    for (Map.Entry<String, Map<String, String>> tree : trees.entrySet()) {
      assertThat(restore(release, tree.getKey())).as(tree.getKey()).isEqualTo(tree.getValue());
    }
  }

  /** Returns the number of bytes that the backup added to the repository. */
  private long backUp(Release release) throws Exception {
    String summary = cluster.run(release, "backup", "--json", SOURCE, repository);
    trees.put(field(summary, "name"), TreeListing.of(cluster.client(), SOURCE));
    return Long.parseLong(field(summary, "new_bytes"));
  }

  /** Restores a backup, the latest if the name is empty, and returns the restored tree. */
  private Map<String, String> restore(Release release, String name) throws Exception {
    String target = "/restored-" + restores;
    restores++;
    if (name.isEmpty()) {
      cluster.run(release, "restore", repository, target);
    } else {
      cluster.run(release, "restore", "--backup", name, repository, target);
    }
    return TreeListing.of(cluster.client(), target);
  }

  private static String field(String json, String name) {
    Matcher value = Pattern.compile("\"" + name + "\"\\s*:\\s*\"?([\\w.-]+)").matcher(json);
    assertThat(value.find()).as("%s in %s", name, json).isTrue();
    return value.group(1);
  }
}
