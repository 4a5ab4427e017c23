package io.sandstore.namespace;

import static io.sandstore.namespace.TestTrees.cloneOf;
import static io.sandstore.namespace.TestTrees.mkdir;
import static io.sandstore.namespace.TestTrees.promote;
import static io.sandstore.namespace.TestTrees.put;
import static io.sandstore.namespace.TestTrees.quota;
import static io.sandstore.namespace.TestTrees.unlink;
import static io.sandstore.namespace.TestTrees.userQuota;
import static org.assertj.core.api.Assertions.assertThat;

import io.sandstore.wire.Errno;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Counts the names that a promotion changes while other commands wait. */
class PromotionWorkTest {
  @ParameterizedTest
  @CsvSource({
    "RELEASE_0_5, 1001, none, true",
    "RELEASE_0_5, 1001, /p/clone, true",
    "RELEASE_0_5, 1001, /source, true",
    "RELEASE_0_5, 1001, /p, false",
    "RELEASE_0_5, 1001, user, false",
    "RELEASE_0_5, 1000, none, false",
    "RELEASE_0_4, 1001, none, false"
  })
  void cloneIsLeftToTheReaperUnlessAQuotaCountsIt(
      FeatureLevel level, int files, String limited, boolean deferred) {
    TestTrees trees = new TestTrees(level);
    trees.ok(mkdir("/p"), mkdir("/source"));
    for (int i = 0; i < files; i++) {
      trees.ok(put("/source/" + i, "x"));
    }
    long names = trees.state.tree.dentries.size();
    trees.ok(cloneOf("/source", "/p/clone"));
    if (!limited.equals("none")) {
      trees.ok(limited.equals("user") ? userQuota(7, 0, 5000) : quota(limited, 0, 5000));
    }
    trees.ok(put("/p/clone/1", "changed"), unlink("/p/clone/2"), put("/p/clone/new", "new"));

    trees.ok(promote("/p/clone", "/source", false));

    assertThat(trees.state.tree.dentries.size() - names).isEqualTo(deferred ? files : 0);
    assertThat(trees.inode("/source/1").size()).isEqualTo(7);
    assertThat(trees.inode("/source/new").size()).isEqualTo(3);
    trees.fails(Errno.ENOENT, unlink("/source/2"), unlink("/p/clone/1"));
    trees.reap();
    assertThat(trees.state.tree.dentries.size()).isEqualTo(names);
    assertThat(trees.state.blocks.blocks.size()).isEqualTo(files);
  }
}
