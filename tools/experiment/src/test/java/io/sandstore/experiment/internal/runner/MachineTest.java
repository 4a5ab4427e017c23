package io.sandstore.experiment.internal.runner;

import static org.assertj.core.api.Assertions.assertThat;

import io.sandstore.bench.internal.load.Shell;
import java.io.IOException;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class MachineTest {

  @TempDir Path checkout;

  private String commitAfter(String script) throws IOException {
    Shell.HERE.script("cd \"$1\"; " + script, checkout.toString());
    return Machine.commit(checkout);
  }

  @Test
  void commitIsNamedOnlyIfTheJarsWereBuiltFromIt() throws IOException {
    String built =
        """
        git init
        git -c user.name=test -c user.email=test@example.com -c commit.gpgsign=false commit --allow-empty -m first
        mkdir -p tools/cli/target/lib raft/src/main
        touch -t 202001010000 tools/cli/target/lib/.built
        """;
    assertThat(commitAfter(built)).matches("[0-9a-f]{12}");
    assertThat(commitAfter("touch raft/src/main/New.java"))
        .startsWith("unknown: the build is older");
    assertThat(commitAfter("touch tools/cli/target/lib/.built"))
        .matches("[0-9a-f]{12} with changes");
  }
}
