package io.sandstore.sim.trees;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.sandstore.client.AttributeChange;
import io.sandstore.client.Identity;
import io.sandstore.client.Snapshots;
import io.sandstore.client.internal.tree.TreeEntry;
import io.sandstore.client.internal.tree.TreeWalk;
import io.sandstore.sim.CalmCluster;
import io.sandstore.sim.WriteBackFixture;
import io.sandstore.wire.Answer;
import io.sandstore.wire.Errno;
import io.sandstore.wire.Extent;
import io.sandstore.wire.Query;
import io.sandstore.wire.ReadTree;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.function.Predicate;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** The walker returns the same entries on both metadata engines. */
class TreeWalkTest extends WriteBackFixture {
  private int queries;

  private void runOn(String kind, Action action) throws Exception {
    run(new CalmCluster(Map.of("SANDSTORE_PROFILE", kind)), action);
  }

  private TreeWalk walk() throws IOException {
    return TreeWalk.of(other.parts(), "/d");
  }

  private static List<String> paths(TreeWalk walk, Predicate<String> skips) throws IOException {
    List<String> paths = new ArrayList<>();
    for (TreeEntry entry = walk.next(); entry != null; entry = walk.next()) {
      paths.add(entry.leaving() ? entry.path() + "<" : entry.path());
      if (skips.test(entry.path())) {
        walk.skip();
      }
    }
    return paths;
  }

  private static List<String> paths(TreeWalk walk) throws IOException {
    return paths(walk, _ -> false);
  }

  /** Creates a random tree with a directory of several listings, and returns it in order. */
  private List<String> createTree(int entries) throws IOException {
    Random random = new Random(1);
    List<String> all = new ArrayList<>(List.of(""));
    List<String> directories = new ArrayList<>(List.of(""));
    for (int i = 0; i < entries; i++) {
      String parent =
          directories.get(random.nextInt(3) == 0 ? 0 : random.nextInt(directories.size()));
      all.add(parent + i);
      if (random.nextInt(8) == 0) {
        mount.mkdir(all.getLast(), 0755);
        directories.add(all.getLast() + "/");
      } else {
        mount.create(all.getLast(), 0644, "");
      }
    }
    sync();
    Collections.sort(all); // A slash sorts before every digit.
    return all;
  }

  @ParameterizedTest
  @ValueSource(strings = {"raft", "large"})
  void randomTreeIsListedInOrderWithAnyOptionsAndThroughAnOutage(String kind) throws Exception {
    runOn(
        kind,
        () -> {
          List<String> all = createTree(4000);
          other = CalmCluster.client(cluster.begin("walker"));
          TreeWalk whole = walk();
          cluster.observe(
              sent ->
                  queries += sent.from().name.equals("walker") && sent.header().hasAsk() ? 1 : 0);
          assertThat(paths(whole)).isEqualTo(all);
          assertThat(queries).isLessThanOrEqualTo(3);

          assertThat(paths(walk(), path -> path.endsWith("7")))
              .isEqualTo(all.stream().filter(path -> !path.contains("7/")).toList());
          assertThat(paths(walk().maxDepth(2)))
              .isEqualTo(all.stream().filter(path -> path.split("/").length <= 2).toList());
          for (int start : List.of(1234, 3000, 4000)) {
            assertThat(paths(walk().startAt(all.get(start)))).isEqualTo(all.subList(start, 4001));
            assertThat(paths(walk().startAt(all.get(start) + "/!gone/x")))
                .isEqualTo(all.subList(start + 1, 4001));
          }

          TreeWalk cut = walk();
          List<String> seen = new ArrayList<>(List.of(cut.next().path(), cut.next().path()));
          overtake("walker", () -> assertFails(() -> readAll(cut, seen), Errno.ETIMEDOUT));
          readAll(cut, seen);
          assertThat(seen).isEqualTo(all);
        });
  }

  private void overtake(String process, Action action) throws Exception {
    cluster.cutOff(process, cluster.names());
    action.run();
    cluster.heal();
  }

  private static void readAll(TreeWalk walk, List<String> into) throws IOException {
    for (TreeEntry entry = walk.next(); entry != null; entry = walk.next()) {
      into.add(entry.path());
    }
  }

  @ParameterizedTest
  @ValueSource(strings = {"raft", "large"})
  void unreadableDirectoryFailsTheWalkUnlessAccepted(String kind) throws Exception {
    runOn(
        kind,
        () -> {
          for (String path : List.of("closed/a", "names/b/c", "open/e")) {
            other.mkdirs("/d/" + path);
          }
          other.setattr("/d/closed", AttributeChange.NONE.withMode(0700));
          other.setattr("/d/names", AttributeChange.NONE.withMode(0744));
          other = other.as(Identity.of(7, 7));
          assertThatThrownBy(() -> paths(walk())).hasMessageStartingWith("/d/closed: ");
          List<String> denied = new ArrayList<>();
          assertThat(paths(walk().onUnreadable((directory, _) -> denied.add(directory.path()))))
              .containsExactly("", "closed", "names", "names/b", "open", "open/e");
          assertThat(denied).containsExactly("closed", "names/b");
          assertThat(paths(TreeWalk.of(other.parts(), "/d/open").revisitDirectories()))
              .containsExactly("", "e", "e<", "<");
        });
  }

  @ParameterizedTest
  @ValueSource(strings = {"raft", "large"})
  void directoryThatIsRemovedDuringTheWalkAppearsEmpty(String kind) throws Exception {
    runOn(
        kind,
        () -> {
          other.mkdirs("/d/a");
          other.mkdirs("/d/b");
          TreeWalk walk = walk().startAt("a");
          assertThat(walk.next().path()).isEqualTo("a");
          other.rmdir("/d/a");
          assertThat(paths(walk)).containsExactly("b");
        });
  }

  @Test
  void walkOfASnapshotThatIsDeletedMeanwhileFails() throws Exception {
    run(
        () -> {
          mount.mkdir("a", 0755);
          for (int i = 0; i < 3000; i++) {
            mount.mkdir("a/" + i, 0755);
          }
          new Snapshots(other).create("/d", "s");
          TreeWalk walk = TreeWalk.of(other.parts(), Snapshots.path("/d", "s"));
          walk.next();
          walk.next();
          new Snapshots(other).delete("/d", "s");
          assertFails(() -> paths(walk), Errno.ESTALE);
        });
  }

  @Test
  void walkShowsAnotherClientsPendingChangesInSubdirectories() throws Exception {
    run(
        () -> {
          other.mkdirs("/d/a/b");
          mount.mkdir("a/b/c", 0755);
          mount.create("a/b/c/file", 0644, "");
          assertThat(steps).isZero();
          assertThat(paths(walk())).endsWith("a/b/c/file");
        });
  }

  @Test
  void userGetsLayoutsOnlyOfReadableFilesAndNoListingBehindAClosedDirectory() throws Exception {
    run(
        () -> {
          mount.create("public", 0644, "text");
          mount.create("secret", 0600, "text");
          mount.create("too large", 0644, "text.");
          other.mkdir("/closed", 0700);
          other.mkdirs("/closed/open/name");
          startAsUser();
          TreeWalk walk = TreeWalk.of(client.parts(), "/d").withLayouts(4);
          walk.next();
          ByteBuffer text = ByteBuffer.allocate(4);
          Extent extent = walk.next().listed().getExtents(0);
          client.parts().cluster().read(text, extent, extent.getBlockOffset(), 4, false);
          assertThat(new String(text.array(), UTF_8)).isEqualTo("text");
          assertThat(List.of(walk.next().listed(), walk.next().listed()))
              .allMatch(entry -> entry.getMoreExtents() && entry.getExtentsCount() == 0);
          TreeWalk hidden = new TreeWalk(client.parts(), "", other.stat("/closed/open"));
          assertFails(() -> paths(hidden), Errno.EACCES);
        });
  }

  @Test
  void queriesAndPagesAreBounded() throws Exception {
    run(
        () -> {
          assertThat(page(1024, 4096).getListingsCount()).isEqualTo(1024);
          assertThat(page(1024, 10).getListingsCount()).isEqualTo(10);
          assertFails(() -> page(1025, 1), Errno.EINVAL);
          assertFails(() -> page(1, 4097), Errno.EINVAL);
          assertFails(() -> page(0, 1), Errno.EINVAL);
          other.symlink("x".repeat(4000), "/d/link");
          assertThat(page(1024, 4096).getSerializedSize()).isBetween(1 << 20, 1_100_000);
        });
  }

  private Answer page(int listings, int limit) throws IOException {
    ReadTree.Listing top = ReadTree.Listing.newBuilder().setDirectory(mount.root()).build();
    var op =
        ReadTree.newBuilder().addAllPending(Collections.nCopies(listings, top)).setLimit(limit);
    return other.parts().metadata().query(Query.newBuilder().setReadTree(op));
  }
}
