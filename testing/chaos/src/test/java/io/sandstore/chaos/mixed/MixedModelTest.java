package io.sandstore.chaos.mixed;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.Test;

class MixedModelTest {

  private static final String DIRECTORY = "/tree/d";
  private static final String FILE = "/tree/d/f";
  private static final String LINK = "/tree/link";

  private static Tree tree() {
    Tree tree = new Tree();
    tree.create(Tree.ROOT, true, Actor.ADMIN);
    tree.create(DIRECTORY, true, Actor.ANN);
    tree.create(FILE, false, Actor.ANN);
    return tree;
  }

  private static ByteString bytes(String text) {
    return ByteString.copyFromUtf8(text);
  }

  @Test
  void comparisonReportsNamesContentsAttributesAndSplitLinks() {
    Tree model = tree();
    model.put(LINK, model.get(FILE));
    model.update(DIRECTORY, entry -> entry.with(Entry.QUOTA, 5).withAny(Entry.MODE));
    model.create("/tree/lost", false, Actor.ANN);
    Tree actual = tree();
    actual.update(FILE, entry -> entry.written(bytes("x")));
    actual.create(LINK, false, Actor.ANN);
    actual.create("/tree/extra", false, Actor.ANN);
    assertThat(model.differences(actual, Tree.ROOT))
        .containsExactly(
            "/tree/d has quota none, expected 5",
            "/tree/d/f has 1 bytes, expected 0; they differ from offset 0",
            "/tree/link is no longer one file with [/tree/d/f, /tree/link]",
            "/tree/lost is missing",
            "/tree/extra should not exist");
  }

  @Test
  void privateDirectoryHidesReadableFile() {
    Tree tree = tree();
    assertThat(tree.may(Actor.BOB, FILE, Tree.READ)).isTrue();
    tree.update(DIRECTORY, entry -> entry.with(Entry.MODE, "700"));
    assertThat(Actor.ALL)
        .filteredOn(actor -> tree.may(actor, FILE, Tree.READ))
        .containsExactly(Actor.ADMIN, Actor.ANN);
  }

  @Test
  void readOnlyGrantMovesWithItsDirectoryAndIsNotCopied() {
    Tree tree = tree();
    tree.update(DIRECTORY, entry -> entry.with(Entry.grant(Actor.ANN), "reader"));
    tree.duplicate(tree.copy(), DIRECTORY, "/tree/copy");
    tree.rename(DIRECTORY, "/tree/moved");
    assertThat(tree.may(Actor.ANN, "/tree/moved/f", Tree.WRITE)).isFalse();
    assertThat(tree.may(Actor.ANN, "/tree/copy/f", Tree.WRITE)).isTrue();
  }

  @Test
  void failedWriteMayLeaveOnlyOldOrNewBytes() {
    assertThat(List.of("aa", "ab", "abb", "a", "bb", "abbb"))
        .filteredOn(left -> FileOperations.isBetween(bytes("aa"), bytes("abb"), bytes(left)))
        .containsExactly("aa", "ab", "abb");
  }

  @Test
  void mergeMayKeepOnlyTheTimesThatTheSourceHasSet() {
    String other = DIRECTORY + "/other";
    Tree saved = tree();
    saved.create(other, false, Actor.ANN);
    saved.update(other, entry -> entry.written(bytes("x")));
    Tree model = saved.copy();
    model.duplicate(saved, DIRECTORY, "/tree/clone");
    model.files("/tree/clone").forEach(f -> model.update(f, entry -> entry.with(Entry.MTIME, 1)));
    model.update(FILE, entry -> entry.with(Entry.MTIME, 2));

    Tree wanted = ClonesFeature.merged(saved, model, DIRECTORY);
    assertThat(wanted.get(FILE).differences(model.get(FILE))).isEmpty();
    assertThat(wanted.get(other).get(Entry.MTIME)).isEqualTo("1");
  }

  @Test
  void seedsDrawEveryPairOfFeatures() {
    Set<String> pairs = new HashSet<>();
    for (int seed = 0; seed < 100; seed++) {
      List<Feature> features = Plan.draw(seed, "", List.of()).features();
      features.forEach(
          first -> features.forEach(second -> pairs.add(first.name() + " " + second.name())));
    }
    assertThat(pairs).hasSize(Plan.allFeatures().size() * Plan.allFeatures().size());
  }
}
