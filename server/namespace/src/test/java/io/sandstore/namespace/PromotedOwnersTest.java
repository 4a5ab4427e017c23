package io.sandstore.namespace;

import static io.sandstore.namespace.TestTrees.as;
import static io.sandstore.namespace.TestTrees.command;
import static io.sandstore.namespace.TestTrees.link;
import static io.sandstore.namespace.TestTrees.mkdir;
import static io.sandstore.namespace.TestTrees.promote;
import static io.sandstore.namespace.TestTrees.put;
import static io.sandstore.namespace.TestTrees.rename;
import static io.sandstore.namespace.TestTrees.restore;
import static io.sandstore.namespace.TestTrees.set;
import static io.sandstore.namespace.TestTrees.snapshot;
import static io.sandstore.namespace.TestTrees.unlink;
import static org.assertj.core.api.Assertions.assertThat;

import io.sandstore.namespace.internal.state.Tree;
import io.sandstore.namespace.internal.table.Inode;
import io.sandstore.wire.Command;
import io.sandstore.wire.Errno;
import io.sandstore.wire.Outcome;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.TreeMap;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.ValueSource;

/** A promotion gives no private file to another user. The source is /t, and its clone is /w. */
class PromotedOwnersTest {

  private static final int ANN = 1;
  private static final int BOB = 2;
  private static final int AGENT = 9;

  private TestTrees trees = new TestTrees();
  private int size;

  private void directory(String path, int owner, int mode) {
    trees.ok(mkdir(path), own(path, owner, mode));
  }

  /** Each file is a new inode with a size of its own. */
  private void file(String path, int owner, int mode) {
    trees.ok(put(path, "x".repeat(++size)), own(path, owner, mode));
  }

  private static Command own(String path, int owner, int mode) {
    return set(path, "uid: %d gid: %d mode: %d".formatted(owner, owner, mode));
  }

  private void createHomes() {
    directory("/t", ANN, 0777);
    for (int user : List.of(ANN, BOB)) {
      String home = user == ANN ? "/t/ann" : "/t/bob";
      directory(home, user, 0700);
      file(home + "/key", user, 0600);
    }
  }

  private void cloneForAgent(String source, String target) {
    long root =
        succeed(
            command(
                "clone_tree { source { path: '%s' } target { path: '%s' } uid: %d gid: %d in_steps: true }",
                source, target, AGENT, AGENT));
    if (root != 0) {
      copyInSteps(root);
      trees.ok(command("continue_clone { root: %d target { path: '%s' } }", root, target));
    }
  }

  private void copyInSteps(long root) {
    while (succeed(command("continue_clone { root: %d }", root)) != 0) {
      file("/meanwhile", 7, 0600); // Takes an inode number between those of the copies.
    }
  }

  private long succeed(Command command) {
    Outcome outcome = trees.apply(command);
    assertThat(outcome.getFault().getMessage()).isEmpty();
    return outcome.getValue();
  }

  private static Command promotion(String options) {
    return command("promote_clone { workspace { path: '/w' } source { path: '/t' } %s }", options);
  }

  private static Command exchange(String one, String other) {
    return command("exchange { first { path: '%s' } second { path: '%s' } }", one, other);
  }

  private void assertOwner(int owner, String... paths) {
    for (String path : paths) {
      Inode inode = trees.inode(path);
      assertThat(List.of(inode.uid(), inode.gid())).as(path).containsOnly(owner);
    }
  }

  /** Returns the owner, group, mode and size below a directory, by relative path. */
  private Map<String, String> describe(String top) {
    Map<String, String> found = new TreeMap<>();
    for (var key : trees.state.tree.entries(trees.inode(top).id()).keySet()) {
      String name = "/" + key.name();
      if (!key.name().equals(Tree.SNAPSHOTS)) {
        Inode at = trees.inode(top + name);
        found.put(name, "%d:%d %o %d".formatted(at.uid(), at.gid(), at.mode(), at.size()));
        describe(top + name).forEach((path, text) -> found.put(name + path, text));
      }
    }
    return found;
  }

  private static <T> T pick(Random random, List<T> choices) {
    return choices.get(random.nextInt(choices.size()));
  }

  private void fillRandomly(Random random) {
    directory("/t", ANN, 0755);
    List<String> directories = new ArrayList<>(List.of("/t"));
    for (int i = 0; i < 16; i++) {
      String parent = pick(random, directories);
      String path = parent + "/" + trees.state.tree.entries(trees.inode(parent).id()).size();
      if (i < 7) {
        directory(path, 1 + random.nextInt(3), pick(random, List.of(0700, 02750, 0755)));
        directories.add(path);
      } else {
        file(path, 1 + random.nextInt(3), pick(random, List.of(0600, 0640, 0644)));
      }
      trees.ok(set(path, "gid: " + random.nextInt(2)));
    }
  }

  /** Applies one change, which may be invalid, to the clone and to the model. */
  private void changeRandomly(Random random) {
    List<String> paths = List.copyOf(describe("/model").keySet());
    String one = pick(random, paths);
    String other = pick(random, paths);
    String inside = other + "/" + random.nextInt(3);
    int kind = random.nextInt(9);
    for (String top : List.of("/w", "/model")) {
      trees.apply(
          switch (kind) {
            case 0 -> rename(top + one, top + other);
            case 1 -> rename(top + one, top + inside);
            case 2 -> rename(top + one, top + other + "x");
            case 3 -> link(top + one, top + inside);
            case 4 -> unlink(top + one);
            case 5 -> snapshot(top, "s");
            case 6 -> restore(top, "s");
            default -> exchange(top + one, top + other);
          });
    }
  }

  @ParameterizedTest
  @ValueSource(strings = {"", "merge: true", "force: true"})
  void randomMovesGiveTheOwnersThatTheyWouldInTheSource(String options, @TempDir Path disk)
      throws IOException {
    for (int seed = 0; seed < Integer.getInteger("promotion.seeds", 40); seed++) {
      Random random = new Random(seed);
      trees = new TestTrees();
      size = 0;
      fillRandomly(random);
      trees.ok(TestTrees.cloneOf("/t", "/model"));
      cloneForAgent("/t", "/w");
      for (int i = 0; i < 14; i++) {
        changeRandomly(random);
      }
      if (options.startsWith("force")) {
        List<String> paths = List.copyOf(describe("/t").keySet());
        trees.apply(exchange("/t" + pick(random, paths), "/t" + pick(random, paths)));
      }
      trees.ok(promotion(options));
      assertThat(describe("/t")).as("seed %d", seed).isEqualTo(describe("/model"));
    }
    RandomTrees.assertSameOnDisk(trees, disk, trees.log.size() - 1);
  }

  @Test
  void fileSavedByAnEditorInARenamedDirectoryKeepsItsOwner() {
    createHomes();
    cloneForAgent("/t", "/w");
    trees.ok(exchange("/w/ann", "/w/bob"));
    file("/w/ann/key", AGENT, 0600);
    file("/w/ann/new", AGENT, 0644);
    assertThat(trees.diff("/t", "/w"))
        .filteredOn(each -> each.getAttributesList().contains("owner"))
        .hasSize(4);
    trees.ok(promotion(""));
    assertOwner(BOB, "/t/ann", "/t/ann/key", "/t/ann/new");
  }

  @Test
  void privateFileOfUncertainOriginStaysWithItsOwnerInTheClone() {
    createHomes();
    cloneForAgent("/t", "/w");
    file("/w/copy", AGENT, 0600);
    directory("/w/copies", AGENT, 0700);
    trees.ok(exchange("/w/ann/key", "/w/bob/key"));
    file("/w/ann/key", AGENT, 0600);
    trees.ok(promotion(""));
    assertOwner(AGENT, "/t/copy", "/t/copies", "/t/ann/key");
  }

  private void save(String path) {
    file(path + ".tmp", AGENT, 0600);
    trees.ok(rename(path + ".tmp", path));
  }

  /** Ann has ann/key and a, and Bob has bob/key and b. */
  private void cloneHomesAndSharedDirectory() {
    createHomes();
    file("/t/a", ANN, 0600);
    file("/t/b", BOB, 0600);
    cloneForAgent("/t", "/w");
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "save move",
        "move save",
        "save exchange",
        "exchange save",
        "save swap",
        "swap save",
        "save link",
        "link save"
      })
  void fileThatIsMovedAndSavedDoesNotPassToTheOwnerOfItsName(String steps, @TempDir Path disk)
      throws IOException {
    cloneHomesAndSharedDirectory();
    for (String step : steps.split(" ", -1)) {
      change(step, "/w/bob/key", "/w/ann/key");
      change(step, "/w/b", "/w/a");
    }
    trees.ok(promotion(""));
    assertOwner(AGENT, "/t/ann/key", "/t/a");
    RandomTrees.assertSameOnDisk(trees, disk, trees.log.size() - 1);
  }

  private void change(String step, String from, String to) {
    switch (step) {
      case "move" -> trees.ok(rename(from, to));
      case "exchange" -> trees.ok(exchange(from, to));
      case "link" -> trees.ok(unlink(to), link(from, to), unlink(from));
      case "swap" ->
          trees.ok(
              rename(from, from + "~"),
              rename(to, to + "~"),
              rename(from + "~", to),
              rename(to + "~", from));
      default -> List.of(from, to).forEach(this::save);
    }
  }

  @Test
  void filesOfSeveralUsersThatAreSavedInPlaceKeepTheirOwners() {
    cloneHomesAndSharedDirectory();
    for (int i = 0; i < 2; i++) {
      save("/w/a");
      save("/w/b");
      trees.ok(rename("/w/ann/key", "/w/ann/key~"));
      file("/w/ann/key", AGENT, 0600);
      trees.ok(unlink("/w/ann/key~"));
    }
    trees.ok(rename("/w/bob/key", "/w/bob/key~"));
    save("/w/bob/key");
    trees.ok(promotion(""));
    assertOwner(ANN, "/t/a", "/t/ann/key");
    assertOwner(BOB, "/t/b", "/t/bob/key", "/t/bob/key~");
  }

  @ParameterizedTest
  @ValueSource(ints = {4095, 4096})
  void savedFileKeepsItsOwnerUntilTheMoveTargetsAreUsedUp(int moves) {
    cloneHomesAndSharedDirectory();
    for (int i = 0; i < moves; i++) {
      trees.ok(rename(i == 0 ? "/w/b" : "/w/" + (i - 1), "/w/" + i));
    }
    save("/w/a");
    trees.ok(promotion(""));
    assertOwner(moves < 4096 ? ANN : AGENT, "/t/a");
  }

  private void recreateHome(String path) {
    trees.ok(
        unlink(path + "/key"),
        mkdir(path + ".new"),
        rename(path + ".new", path),
        own(path, AGENT, 0700));
    file(path + "/key", AGENT, 0600);
    file(path + "/notes", AGENT, 0644);
  }

  @Test
  void newPrivateDirectoryDoesNotPassToTheOwnerOfItsName() {
    cloneHomesAndSharedDirectory();
    recreateHome("/w/bob");
    trees.ok(promotion(""));
    assertOwner(AGENT, "/t/bob", "/t/bob/key", "/t/bob/notes");
  }

  @Test
  void cloneOfACloneCannotMoveASavedFileOrReplaceAPrivateDirectory() {
    cloneHomesAndSharedDirectory();
    cloneForAgent("/w", "/v");
    save("/v/a");
    trees.ok(rename("/v/a", "/v/b"));
    trees.fails(Errno.EPERM, promote("/v", "/w", false));
    cloneForAgent("/w", "/u");
    recreateHome("/u/bob");
    trees.fails(Errno.EPERM, promote("/u", "/w", false));
  }

  @ParameterizedTest
  @EnumSource(names = {"RELEASE_0_3", "RELEASE_0_4"})
  void userPromotesAMoveInItsOwnCloneOfAnEarlierLevel(FeatureLevel level) {
    trees = new TestTrees(level);
    directory("/t", AGENT, 0755);
    file("/t/key", AGENT, 0640);
    trees.ok(set("/", "mode: 0777"), set("/t/key", "gid: " + ANN));
    trees.ok(as(AGENT, TestTrees.cloneOf("/t", "/w")), rename("/w/key", "/w/moved"));
    trees.state.setLevel(FeatureLevel.RELEASE_0_5);
    trees.ok(as(AGENT, promotion("")));
    assertThat(describe("/t")).isEqualTo(Map.of("/moved", "9:9 600 1"));
  }

  @Test
  void onlyOwnerOfATreeGetsTheAgentsNewPrivateFilesButNoOthers() {
    directory("/t", ANN, 0700);
    file("/older", AGENT, 0600);
    cloneForAgent("/t", "/w");
    file("/w/new", AGENT, 0600);
    file("/w/bob", BOB, 0600);
    trees.ok(rename("/older", "/w/older"), promotion(""));
    assertOwner(ANN, "/t/new");
    assertOwner(BOB, "/t/bob");
    assertOwner(AGENT, "/t/older");
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void mergeLeavesNoNewFileOfTheSourceInAnExchangedDirectory(boolean reowned) {
    createHomes();
    if (reowned) {
      cloneForAgent("/t", "/w");
    } else {
      trees.ok(TestTrees.cloneOf("/t", "/w"));
    }
    trees.ok(exchange("/w/ann", "/w/bob"));
    file("/t/ann/diary", ANN, 0644);
    trees.fails(Errno.ESTALE, promotion("merge: true"));
  }

  @Test
  void mergeOfARenamedDirectoryConflictsWithItsNewOwner() {
    createHomes();
    cloneForAgent("/t", "/w");
    trees.ok(rename("/w/bob", "/w/b"), own("/t/bob", 3, 0700));
    trees.fails(Errno.ESTALE, promotion("merge: true"));
  }

  @Test
  void userPromotesNoFileIntoAnotherGroupAndNoneThatItCouldNotRead() {
    trees.ok(set("/", "mode: 0777"));
    directory("/t", ANN, 02777);
    file("/t/team", AGENT, 0640);
    file("/t/key", BOB, 0600);
    cloneForAgent("/t", "/w");
    trees.ok(rename("/w/team", "/w/moved"), rename("/w/key", "/w/taken"));
    trees.fails(Errno.EACCES, as(AGENT, promotion("")));
    trees.ok(rename("/w/taken", "/w/key"), as(AGENT, promotion("")));
    assertOwner(AGENT, "/t/moved");
    assertOwner(BOB, "/t/key");
  }

  @Test
  void newPrivateFileThatAUserPromotesKeepsItsGroup() {
    directory("/t", AGENT, 0755);
    trees.ok(set("/", "mode: 0777"), set("/t", "gid: " + ANN));
    cloneForAgent("/t", "/w");
    file("/w/new", AGENT, 0640);
    trees.ok(as(AGENT, promotion("")));
    assertOwner(AGENT, "/t/new");
  }

  @Test
  void cloneOfACloneMayEditPrivateFilesButNotMoveThem() {
    createHomes();
    cloneForAgent("/t", "/w");
    cloneForAgent("/w", "/v");
    cloneForAgent("/v", "/u");
    trees.ok(exchange("/u/ann", "/u/bob"));
    trees.fails(Errno.EPERM, promote("/u", "/v", false));
    trees.ok(exchange("/u/ann", "/u/bob"));
    file("/u/bob/key", AGENT, 0600);
    trees.ok(promote("/u", "/v", false), promote("/v", "/w", false), promotion(""));
    assertOwner(BOB, "/t/bob/key");
    assertThat(trees.inode("/t/bob/key").size()).isEqualTo(size);
  }

  @Test
  void cloneAndPromotionInStepsKeepOwners(@TempDir Path disk) throws IOException {
    trees.state.tree.walkLimit = 200;
    createHomes();
    for (int i = 0; i < 1001; i++) {
      trees.ok(put("/t/bob/" + i, ""), own("/t/bob/" + i, 2 + i / 300, 0600));
    }
    Map<String, String> before = describe("/t/bob");
    cloneForAgent("/t", "/w");
    directory("/w/new", AGENT, 0755);
    trees.ok(rename("/w/bob", "/w/new/bob"), rename("/meanwhile", "/w/new/other"));
    trees.fails(Errno.E2BIG, promotion(""));
    long root = succeed(promotion("prepare: true"));
    copyInSteps(root);
    trees.ok(promotion("prepared: " + root));
    assertThat(describe("/t/new/bob")).isEqualTo(before);
    assertOwner(BOB, "/t/new/bob");
    assertOwner(7, "/t/new/other");
    RandomTrees.assertSameOnDisk(trees, disk, trees.log.size() - 3);
  }

  @Test
  void privateFileBeyondTheRecordedOwnersMayChangeButNotMove() {
    directory("/t", ANN, 0755);
    for (int run = 2; run <= 4097; run++) {
      String path = "/t/%04d".formatted(run);
      trees.ok(put(path, ""), own(path, run, 0600));
    }
    cloneForAgent("/t", "/w");
    trees.ok(rename("/w/4096", "/w/last"), rename("/w/4097", "/w/beyond"));
    trees.fails(Errno.EPERM, promotion(""));
    trees.ok(rename("/w/beyond", "/w/4097"), set("/w/4097", "mode: 0400"), promotion(""));
    assertOwner(4096, "/t/last");
    assertOwner(4097, "/t/4097");
  }

  @ParameterizedTest
  @EnumSource(names = {"RELEASE_0_3", "RELEASE_0_4"})
  void cloneOfAnEarlierLevelCannotMoveAPrivateFile(FeatureLevel level) {
    trees = new TestTrees(level);
    createHomes();
    cloneForAgent("/t", "/w");
    trees.ok(exchange("/w/ann", "/w/bob"));
    trees.state.setLevel(FeatureLevel.RELEASE_0_5);
    trees.fails(Errno.EPERM, promotion(""));
  }
}
