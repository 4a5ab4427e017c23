package io.sandstore.tree.internal;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class ClusterPathsTest {
  @ParameterizedTest
  @CsvSource({
    "/a/b, /a, /a, /a/, b",
    "/a,   '', /,  /,   a",
    "/,    '', /,  /,   ''",
    "a/b,  a,  a,  a/,  b",
    "a,    '', /,  '',  a"
  })
  void partsJoinToThePath(String path, String parent, String absolute, String prefix, String name) {
    assertThat(ClusterPaths.parent(path)).isEqualTo(parent);
    assertThat(ClusterPaths.absoluteParent(path)).isEqualTo(absolute);
    assertThat(ClusterPaths.prefix(path)).isEqualTo(prefix);
    assertThat(ClusterPaths.name(path)).isEqualTo(name);
    assertThat(ClusterPaths.join(prefix, name)).isEqualTo(path);
    assertThat(ClusterPaths.join(path.startsWith("/") ? absolute : parent, name)).isEqualTo(path);
  }
}
