package io.sandstore.workspaces.git;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import com.code_intelligence.jazzer.junit.FuzzTest;
import io.sandstore.fuzz.Bounds;
import io.sandstore.fuzz.Seeds;
import java.nio.file.InvalidPathException;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.MethodSource;

/**
 * An input is each file of a checkout that git does not parse for us, and the names in an index. No
 * path from them leads out of the tree.
 */
@Tag("slow")
class CheckoutFuzzTest {

  static Stream<Arguments> files() throws Exception {
    return Seeds.accepted(
        CheckoutFuzzTest::read,
        "gitdir: ../.git/modules/a\r\n",
        "/home/ann/../repo/.trees/a/.git\n",
        "[core]\n\tworktree = \"/a\"\n",
        "home = /usr/bin\r\nsandstore-roots = /a\t/b\r\n",
        "sandstore-roots = \n",
        "    export VIRTUAL_ENV='/home/ann/repo/.venv'\n",
        "a\nb\0b\0 c");
  }

  @MethodSource("files")
  @FuzzTest
  void file(byte[] data) throws Exception {
    Bounds.check(CheckoutFuzzTest::read, data, InvalidPathException.class); // By the locale.
  }

  @Test
  void longFileIsCheap() throws Exception {
    for (String part : List.of("\n", " ", "a/")) {
      file((part.repeat(1 << 17) + "/.git").getBytes(UTF_8));
    }
  }

  @Test
  void absoluteWorktreeIsFoundInEveryFormThatGitReads() {
    assertThat(
            List.of(
                (char) 0xfeff + "[core]\r\n\tworktree\t=\t/a \r\n",
                "[core]\nWorkTree=\"/a\"",
                "[core] worktree = /a"))
        .allMatch(GitSource::hasAbsoluteWorktree);
    assertThat(List.of("[core]\n# worktree = /a", "[core]\nworktree = ../a"))
        .noneMatch(GitSource::hasAbsoluteWorktree);
  }

  private static void read(byte[] data) {
    String text = new String(data, UTF_8);
    var _ = GitSource.hasAbsoluteWorktree(text);
    GitSource.relativeEnds(text).forEach(CheckoutFuzzTest::requireInside);
    readEnvironment(text);
    listIndex(text.split("\0", -1));
    Checkout.pointerTarget("module", text).ifPresent(CheckoutFuzzTest::requireInside);
  }

  private static void requireInside(String path) {
    assertThat(path.startsWith("/") || ("/" + path + "/").contains("/../")).as(path).isFalse();
  }

  /** An empty root would match everywhere in the scripts. */
  private static void readEnvironment(String text) {
    assertThat(VirtualEnvironments.roots(text)).doesNotContain("");
    List<String> roots = List.of("/new", "/my old");
    assertThat(VirtualEnvironments.roots(VirtualEnvironments.withRoots(text, roots)))
        .isEqualTo(roots);
    VirtualEnvironments.originalRoot(text, ".venv")
        .ifPresent(root -> assertThat(root).startsWith("/").isSubstringOf(text));
  }

  /** Prints the names as {@code git ls-files --debug -z} does. Every third entry has flags. */
  private static void listIndex(String[] names) {
    StringBuilder listing = new StringBuilder();
    Map<String, Index.Recorded> plain = new HashMap<>();
    int number = 0;
    for (String name : Arrays.stream(names).filter(each -> !each.isEmpty()).distinct().toList()) {
      boolean flagged = ++number % 3 == 0;
      listing.append(name).append("\0  ctime: 1:2\n  mtime: ").append(number).append(":3\n");
      listing.append("  dev: 4\tino: 5\n  uid: 6\tgid: 7\n  size: 8\tflags: ");
      listing.append(flagged ? "40004000\n" : "0\n");
      if (!flagged) {
        plain.put(name, new Index.Recorded(number, 8));
      }
    }
    assertThat(Index.recorded(listing.toString().stripTrailing())).isEqualTo(plain);
  }
}
