package io.sandstore.namespace;

import static io.sandstore.namespace.TestTrees.cloneOf;
import static io.sandstore.namespace.TestTrees.mkdir;
import static io.sandstore.namespace.TestTrees.put;
import static io.sandstore.namespace.TestTrees.set;
import static io.sandstore.namespace.TestTrees.snapshot;
import static io.sandstore.namespace.TestTrees.unlink;
import static io.sandstore.namespace.TestTrees.xattr;
import static org.assertj.core.api.Assertions.assertThat;

import io.sandstore.namespace.internal.effect.CacheDirectories;
import io.sandstore.namespace.internal.effect.CacheEviction;
import io.sandstore.namespace.internal.table.Inode;
import io.sandstore.namespace.internal.table.Keys;
import io.sandstore.wire.Command;
import io.sandstore.wire.Evict;
import io.sandstore.wire.Outcome;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Every member checks again whether a directory may go when it applies the eviction. */
class CacheDirectoriesTest {
  private static final String PATH = "/cache/a/d";

  private final TestTrees trees = new TestTrees();

  @BeforeEach
  void createCache() {
    trees.ok(mkdir("/cache"), xattr("/cache", CacheFiles.MARK, ""), mkdir("/cache/a"), mkdir(PATH));
  }

  private Command eviction() {
    Inode directory = trees.inode(PATH);
    var chosen = CacheEviction.describe(new Keys.Dentry(directory.parent(), "d"), directory, 0);
    return Command.newBuilder()
        .setEvict(Evict.newBuilder().addEntries(chosen.entry(false)))
        .build();
  }

  private void assertIgnored(Command eviction) {
    assertThat(trees.apply(eviction)).isEqualTo(Outcome.getDefaultInstance());
    assertThat(trees.inode(PATH).isDirectory()).isTrue();
  }

  @Test
  void emptyDirectoryIsRemovedOnlyFromLevel11() {
    trees.state.setLevel(FeatureLevel.RELEASE_0_3);
    assertIgnored(eviction());
    trees.state.setLevel(FeatureLevel.RELEASE_0_4);
    assertThat(trees.apply(eviction()).getValue()).isOne();
    assertThat(trees.inode("/cache/a").links()).isEqualTo(2);
  }

  @Test
  void directoryThatWasUsedAfterItWasChosenStays() {
    Command eviction = eviction();
    trees.ok(put(PATH + "/f", "x"), unlink(PATH + "/f"));
    assertIgnored(eviction);
  }

  @ParameterizedTest
  @ValueSource(strings = {"mode: 01777", "gid: 50 mode: 02770"})
  void sharedDirectoryStaysUnlessItsWritersCanCreateItAgain(String shared) {
    trees.ok(set("/cache/a", "mode: 0755"), set(PATH, shared));
    assertIgnored(eviction());
    trees.ok(set("/cache/a", shared));
    assertThat(trees.apply(eviction()).getValue()).isOne();
  }

  @ParameterizedTest
  @ValueSource(strings = {"file", "grant", "clone", "snapshot", "attribute", "pin", "owner"})
  void directoryWithSomethingAttachedStays(String attached) {
    switch (attached) {
      case "file" -> trees.ok(put(PATH + "/f", "x"));
      case "grant" -> trees.addUser("ann", 1000, PATH);
      case "clone" -> trees.ok(cloneOf(PATH, "/clone"));
      case "snapshot" -> trees.ok(snapshot(PATH, "s"));
      case "attribute" -> trees.ok(xattr(PATH, "user.a", "x"));
      case "pin" -> trees.ok(xattr("/cache/a", CacheFiles.MARK, "pin"));
      default -> trees.ok(set("/cache/a", "mode: 0755"), set(PATH, "uid: 1000"));
    }
    assertIgnored(eviction());
  }

  @ParameterizedTest
  @ValueSource(strings = {"mode: 0700", "gid: 50 mode: 0750"})
  void directoryThatRestrictsAccessMoreThanItsParentStays(String restricted) {
    trees.ok(set("/cache/a", "mode: 0750"), set(PATH, restricted));
    assertIgnored(eviction());
    trees.ok(set("/cache/a", restricted));
    assertThat(trees.apply(eviction()).getValue()).isOne();
  }

  @Test
  void bucketsOfAGatewayStay() {
    trees.ok(xattr("/cache/a", "user.sandstore.buckets", ""));
    assertIgnored(eviction());
  }

  @Test
  void bucketsInTheRootDirectoryStay() {
    trees.ok(xattr("/", CacheFiles.MARK, ""));
    for (int i = 0; i <= CacheDirectories.KEPT_BELOW_MARK; i++) {
      trees.ok(mkdir("/bucket" + i));
    }
    assertThat(new CacheDirectories(trees.state).mayRemove(trees.inode("/bucket0"))).isFalse();
  }
}
