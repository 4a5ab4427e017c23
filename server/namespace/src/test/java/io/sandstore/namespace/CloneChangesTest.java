package io.sandstore.namespace;

import static io.sandstore.namespace.TestTrees.as;
import static io.sandstore.namespace.TestTrees.cloneOf;
import static io.sandstore.namespace.TestTrees.command;
import static io.sandstore.namespace.TestTrees.deleteTree;
import static io.sandstore.namespace.TestTrees.discard;
import static io.sandstore.namespace.TestTrees.link;
import static io.sandstore.namespace.TestTrees.mkdir;
import static io.sandstore.namespace.TestTrees.put;
import static io.sandstore.namespace.TestTrees.query;
import static io.sandstore.namespace.TestTrees.quota;
import static io.sandstore.namespace.TestTrees.rename;
import static io.sandstore.namespace.TestTrees.rmdir;
import static io.sandstore.namespace.TestTrees.set;
import static io.sandstore.namespace.TestTrees.snapshot;
import static io.sandstore.namespace.TestTrees.unlink;
import static io.sandstore.namespace.TestTrees.xattr;
import static java.util.stream.Collectors.joining;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.tuple;

import io.sandstore.namespace.internal.table.Inode;
import io.sandstore.tree.internal.ChangeDigest;
import io.sandstore.wire.Answer;
import io.sandstore.wire.Ask;
import io.sandstore.wire.CloneChange;
import io.sandstore.wire.Command;
import io.sandstore.wire.Credentials;
import io.sandstore.wire.Errno;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Random;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** The listing of a clone's changes, and the promotions that rely on it. */
class CloneChangesTest {
  private TestTrees trees;
  private int pages;

  @BeforeEach
  void createSource() {
    createSource(FeatureLevel.newest());
  }

  private void createSource(FeatureLevel level) {
    trees = new TestTrees(level);
    trees.ok(set("/", "mode: 0777"), mkdir("/t"), mkdir("/t/d"), mkdir("/t/d/e"));
    trees.ok(put("/t/a", "a"), put("/t/b", "b"), put("/t/d/a", "da"), put("/t/d/e/a", "dea"));
  }

  private static Command merge(String fields, Object... values) {
    return command(
        "promote_clone { workspace { path: '/w' } source { path: '/t' } merge: true %s }",
        fields.formatted(values));
  }

  private static Command promoteUndoably(String source) {
    return command(
        "promote_clone { workspace { path: '/w' } source { path: '%s' } undoable: true }", source);
  }

  private List<CloneChange> list(boolean sourceChanges) {
    List<CloneChange> all = new ArrayList<>();
    Answer page = Answer.getDefaultInstance();
    pages = 0;
    do {
      page =
          trees.namespace.ask(
              query(
                  "list_clone_changes { workspace { path: '/w' } source { path: '/t' }"
                      + " after: '%s' source_changes: %s }",
                  page.getTarget(), sourceChanges));
      assertThat(page.getFault().getMessage()).isEmpty();
      all.addAll(page.getCloneChangesList());
      pages++;
    } while (page.getMore());
    return all;
  }

  private static Command mergeOf(List<CloneChange> listed) {
    ChangeDigest digest = new ChangeDigest();
    listed.stream()
        .filter(CloneChange::getLanding)
        .forEach(
            c -> digest.add(c.getPath(), c.getOurs().getIdentity(), c.getTheirs().getIdentity()));
    Command.Builder merge = merge("").toBuilder();
    merge.getPromoteCloneBuilder().setChangesDigest(digest.finish());
    return merge.build();
  }

  private Map<String, String> contents(String top) {
    Map<String, String> all = new TreeMap<>();
    for (var name : trees.state.tree.entries(trees.inode(top).id()).keySet()) {
      Inode inode = trees.inode(top + "/" + name.name());
      all.put(
          name.name(),
          inode.type() + " " + inode.mode() + trees.state.extents.of(inode.id()).values());
      if (inode.isDirectory()) {
        contents(top + "/" + name.name()).forEach((p, v) -> all.put(name.name() + "/" + p, v));
      }
    }
    return all;
  }

  private static Set<String> differing(Map<String, String> before, Map<String, String> after) {
    Set<String> paths = new TreeSet<>(before.keySet());
    paths.addAll(after.keySet());
    paths.removeIf(path -> Objects.equals(before.get(path), after.get(path)));
    return paths;
  }

  private void change(String top, Random random) {
    for (int i = random.nextInt(8); i >= 0; i--) {
      List<String> paths = new ArrayList<>(contents(top).keySet());
      paths.add("c");
      String path = top + "/" + paths.get(random.nextInt(paths.size()));
      String other =
          top + List.of("/a", "/c", "/d", "/d/c", "/d/e/c", "/c/c").get(random.nextInt(6));
      trees.apply(
          switch (random.nextInt(9)) {
            case 0 -> put(path, "x");
            case 1 -> put(other, "x");
            case 2 -> mkdir(other);
            case 3 -> unlink(path);
            case 4 -> deleteTree(path);
            case 5 -> link(path, other);
            case 6, 7 -> rename(path, other);
            default -> set(path, "mode: 07%d0".formatted(random.nextInt(2)));
          });
    }
  }

  @Test
  void randomChangesOfBothSidesAreListedAndOnlyListedOnesLand() {
    int merged = 0;
    for (int seed = 0; seed < 100; seed++) {
      createSource();
      Random random = new Random(seed);
      trees.ok(cloneOf("/t", "/w"));
      Map<String, String> base = contents("/t");
      change("/w", random);
      change("/t", random);
      Map<String, String> theirs = contents("/t");
      List<CloneChange> listed = list(true);
      assertThat(listed.stream().filter(CloneChange::getOursChanged).map(CloneChange::getPath))
          .as("seed %d", seed)
          .containsAll(differing(base, contents("/w")));
      assertThat(listed.stream().filter(CloneChange::getTheirsChanged).map(CloneChange::getPath))
          .as("seed %d", seed)
          .containsAll(differing(base, theirs));
      var fault = trees.apply(mergeOf(listed)).getFault();
      if (fault.getErrno() == Errno.OK) {
        merged++;
        assertThat(listed.stream().filter(CloneChange::getLanding).map(CloneChange::getPath))
            .as("seed %d", seed)
            .containsAll(differing(theirs, contents("/t")));
      } else {
        assertThat(fault.getMessage()).as("seed %d", seed).contains("have both changed");
      }
    }
    assertThat(merged).isBetween(20, 90);
  }

  @Test
  void pagesListEachChangeOnce() {
    trees.ok(cloneOf("/t", "/w"), mkdir("/w/d/n"));
    for (int i = 0; i < 1100; i++) {
      trees.ok(mkdir("/w/d/n/" + i));
    }
    trees.ok(unlink("/w/d/e/a"), put("/w/z", ""));
    List<CloneChange> listed = list(false);
    assertThat(pages).isEqualTo(2);
    assertThat(listed)
        .filteredOn(CloneChange::getOursChanged)
        .hasSize(1103)
        .doesNotHaveDuplicates();
    trees.ok(mergeOf(listed));
  }

  @Test
  void changeAfterTheListingFailsThePromotionUnlessItIsUnrelated() {
    trees.ok(cloneOf("/t", "/w"), put("/w/a", "1"), mkdir("/w/n"));
    for (Command late :
        List.of(put("/w/n/x", ""), put("/w/a", "1"), xattr("/w/a", "user.x", "1"), mkdir("/t/n"))) {
      Command merge = mergeOf(list(false));
      trees.ok(late);
      assertThat(trees.apply(merge).getFault().getMessage()).contains("since they were compared");
    }
    Command merge = mergeOf(list(false));
    trees.ok(put("/t/b", "other"), merge);
  }

  @Test
  void stagedFileMustBeTheCallersUnnamedFile() {
    trees.ok(set("/t", "mode: 0777"), as(7, cloneOf("/t", "/w")));
    Command unnamed = command("create_unnamed { directory { path: '/t' } mode: 0644 }");
    String write = "directives { path: 'x' action: WRITE staged: %d mode: 0640 }";
    long foreign = trees.apply(as(8, unnamed)).getAttributes().getInode();
    trees.fails(
        Errno.EINVAL, as(7, merge(write, foreign)), as(7, merge(write, trees.inode("/w/a").id())));
    long own = trees.apply(as(7, unnamed)).getAttributes().getInode();
    trees.ok(as(7, merge(write, own)));
    assertThat(trees.inode("/t/x")).extracting(Inode::uid, Inode::mode).containsExactly(7, 0640);
    trees.reap();
    assertThat(trees.state.tree.inodes.get(own)).isNull();
  }

  @Test
  void invalidDirectivesChangeNothing() {
    trees.ok(cloneOf("/t", "/w"), put("/w/new", ""));
    Map<String, String> before = contents("/t");
    for (String directive :
        List.of(
            "path: '' action: REMOVE",
            "path: '/a' action: REMOVE",
            "path: '../a' action: REMOVE",
            "path: 'a'",
            "path: 'a' action: WRITE",
            "path: 'a' action: WRITE in_clone: 'd'",
            "path: 'a' action: WRITE in_clone: 'a' mode: 0100000",
            "path: 'a' action: KEEP } directives { path: 'a' action: REMOVE")) {
      trees.fails(Errno.EINVAL, merge("directives { %s }", directive));
    }
    trees.fails(
        Errno.ESTALE,
        merge("directives { path: 'a' action: REMOVE source_identity: '' }"),
        merge("directives { path: 'gone/a' action: WRITE in_clone: 'a' }"),
        merge("directives { path: 'gone' action: TAKE }"));
    assertThat(contents("/t")).isEqualTo(before);
  }

  @Test
  void directiveCannotTakeTheNameOfTheUndoSnapshots() {
    trees.ok(cloneOf("/t", "/w"));
    String directives = "directives { path: '.snapshots' action: WRITE in_clone: 'a' }";
    trees.fails(Errno.EEXIST, merge("undoable: true " + directives));
    trees.ok(merge(directives));
    assertThat(trees.inode("/t/.snapshots").isRegular()).isTrue();
    assertThat(trees.state.copies.size()).isZero();
  }

  @Test
  void directivesAreBoundedByTheirPaths() {
    trees.ok(cloneOf("/t", "/w"));
    StringBuilder deep = new StringBuilder();
    for (int i = 0; i < 32; i++) {
      deep.append("directives { path: '%d%s' action: SKIP } ".formatted(i, "/x".repeat(1023)));
    }
    trees.fails(Errno.EINVAL, merge("%s directives { path: 'y' action: SKIP }", deep));
    trees.ok(merge("%s", deep));
  }

  @Test
  void onlyAUserWhoMayPromoteCanOpenTheBase() {
    trees.ok(mkdir("/home"), set("/t", "mode: 0777"), rename("/t", "/home/t"));
    trees.ok(
        command(
            "clone_tree { source { path: '/home/t' } target { path: '/home/w' } keep_base: true }"));
    long removed = trees.inode("/home/w/a").id();
    trees.ok(unlink("/home/w/a"));
    trees.addUser("agent", 7, "/home/w");
    trees.addUser("owner", 8, "/home");
    long start = trees.state.copies.get(trees.inode("/home/w").id()).getStart();
    long file = trees.state.history.inSnapshot(start, removed);
    for (String text :
        List.of(
            "layout { inode: %d length: 1 }".formatted(file),
            "lookup { location { base: %d path: 'a' } mask: 4 }".formatted(start))) {
      assertThat(askAs("agent", text).getFault().getErrno()).isEqualTo(Errno.EACCES);
      assertThat(askAs("owner", text).getAttributes().getSize()).isOne();
    }
    assertThat(
            askAs("agent", "list_clone_changes { workspace { path: '/home/w' } }")
                .getCloneChangesList())
        .extracting(CloneChange::getPath, CloneChange::getBaseReadable)
        .containsExactly(tuple("a", false));
    trees.ok(discard("/home/w"));
    trees.reap();
    assertThat(trees.state.history.moments.all.size()).isZero();
  }

  private Answer askAs(String user, String text) {
    Credentials caller = Credentials.newBuilder().setUser(user).setItself(true).build();
    return trees.namespace.ask(
        Ask.newBuilder().setQuery(query("%s", text)).setCredentials(caller).build());
  }

  private static String lookUp(List<String> paths) {
    return "list_clone_changes { workspace { path: '/w' } source { path: '/t' } %s }"
        .formatted(paths.stream().map("paths: '%s'"::formatted).collect(joining(" ")));
  }

  private Answer ask(List<String> paths) {
    return trees.namespace.ask(query("%s", lookUp(paths)));
  }

  @Test
  void givenPathsAreReturnedInOrderWhetherOrNotTheyHaveChanged() {
    trees.ok(cloneOf("/t", "/w"), put("/w/a", "ours"), unlink("/w/d/a"), put("/t/b", "new"));
    Answer answer = ask(List.of("d/e/a", "b", "a", "d/a"));
    assertThat(answer.getMore()).isFalse();
    assertThat(answer.getCloneChangesList())
        .extracting(
            CloneChange::getPath,
            CloneChange::getOursChanged,
            CloneChange::getTheirsChanged,
            CloneChange::getLanding,
            each -> each.getOurs().getAttributes().getSize(),
            each -> each.getTheirs().getAttributes().getSize())
        .containsExactly(
            tuple("d/e/a", false, false, false, 3L, 3L),
            tuple("b", false, true, false, 1L, 3L),
            tuple("a", true, false, true, 4L, 1L),
            tuple("d/a", true, false, true, 0L, 2L));
    assertThat(list(true)).containsAll(answer.getCloneChangesList().subList(1, 4));
  }

  @Test
  void givenPathThatIsMissingOrBelowASymbolicLinkHasNoVersions() {
    trees.ok(command("symlink { location { path: '/t/link' } target: 'd' }"), cloneOf("/t", "/w"));
    List<String> paths = List.of("gone", "gone/a", "d/gone", "a/a", "link/a", "link/e/a");
    assertThat(ask(paths).getCloneChangesList())
        .isEqualTo(
            paths.stream().map(path -> CloneChange.newBuilder().setPath(path).build()).toList());
    assertThat(ask(List.of("link")).getCloneChanges(0).getTheirs().getTarget()).isEqualTo("d");
  }

  @Test
  void givenPathCannotLeaveTheTrees() {
    trees.ok(put("/outside", "x"), cloneOf("/t", "/w"));
    for (String path : List.of("../outside", "d/../../outside", "/outside", "..", ".", "")) {
      assertThat(ask(List.of(path)).getCloneChangesList())
          .as(path)
          .noneMatch(each -> each.hasBase() || each.hasOurs() || each.hasTheirs());
    }
  }

  @Test
  void givenPathInAnUnreadableDirectoryIsRejected() {
    trees.ok(cloneOf("/t", "/w"), set("/w", "mode: 0755"));
    Ask ask =
        Ask.newBuilder()
            .setQuery(query("%s", lookUp(List.of("a", "d/e/a"))))
            .setCredentials(Credentials.newBuilder().setUid(7).setGid(7))
            .build();
    assertThat(trees.namespace.ask(ask).getFault().getMessage()).isEmpty();
    for (String directory : List.of("/w/d", "/t/d")) {
      trees.ok(set(directory, "mode: 0700"));
      assertThat(trees.namespace.ask(ask).getFault().getErrno())
          .as(directory)
          .isEqualTo(Errno.EACCES);
      trees.ok(set(directory, "mode: 0755"));
    }
  }

  @Test
  void atMost64PathsCanBeGiven() {
    trees.ok(cloneOf("/t", "/w"));
    assertThat(ask(Collections.nCopies(64, "a")).getCloneChangesList()).hasSize(64);
    assertThat(ask(Collections.nCopies(65, "a")).getFault().getErrno()).isEqualTo(Errno.E2BIG);
  }

  private int snapshotsOf(String directory) {
    return trees.inode(directory + "/.snapshots").links() - 2;
  }

  @Test
  void directoryKeepsTheLastSixteenUndoSnapshotsAtLevel12() {
    createSource(FeatureLevel.RELEASE_0_5);
    for (int i = 0; i < 17; i++) {
      trees.ok(cloneOf("/t", "/w"), promoteUndoably("/t"));
    }
    assertThat(snapshotsOf("/t")).isEqualTo(16);
  }

  @Test
  void undoSnapshotOfAnAdminDoesNotStopAUsersRemoval() {
    trees.ok(as(7, mkdir("/u")));
    List<List<Command>> removals =
        List.of(
            List.of(unlink("/u/s/f"), rmdir("/u/s")),
            List.of(unlink("/u/s/f"), mkdir("/u/o"), rename("/u/o", "/u/s"), rmdir("/u/s")),
            List.of(deleteTree("/u/s")),
            List.of(TestTrees.restore("/u", "empty")));
    trees.ok(as(7, snapshot("/u", "empty")));
    for (List<Command> removal : removals) {
      long before = trees.state.copies.size();
      trees.ok(
          as(7, mkdir("/u/s")), cloneOf("/u/s", "/w"), put("/w/f", ""), promoteUndoably("/u/s"));
      trees.fails(Errno.ENOTEMPTY, rmdir("/u/s"));
      assertThat(snapshotsOf("/u/s")).isOne();
      removal.forEach(command -> trees.ok(as(7, command)));
      assertThat(trees.state.copies.size()).isEqualTo(before + 1);
    }
  }

  @Test
  void undoSnapshotsUseNoAllowanceOfOtherSnapshotsAndStopNoPromotionAtLevel12() {
    createSource(FeatureLevel.RELEASE_0_5);
    trees.ok(as(7, mkdir("/u")), quota("/u", 0, 2));
    int saved = 0;
    for (int i = 0; i < 20; i++) {
      trees.ok(as(7, cloneOf("/u", "/w")), as(7, put("/w/f", "x")));
      var outcome = trees.apply(as(7, promoteUndoably("/u")));
      assertThat(outcome.getFault().getMessage()).isEmpty();
      saved += outcome.getValue() == 0 ? 0 : 1;
    }
    assertThat(saved).isBetween(1, 19);
    trees.ok(as(7, snapshot("/u", "named")));
  }
}
