package io.sandstore.bench.internal.load;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import org.junit.jupiter.api.Test;

class ShellTest {

  @Test
  void aMachineThatIsNotReachedDoesNotLackAProgram() throws Exception {
    assertThat(Shell.HERE.has("sh")).isTrue();
    assertThat(Shell.HERE.has("no-such-program")).isFalse();
    assertThatThrownBy(() -> Shell.HERE.through("false").has("sh")).isInstanceOf(IOException.class);
  }

  @Test
  void aLineKeepsItsWords() throws Exception {
    String line = Shell.HERE.through("printf", "%s|").line("it's one", "$HOME");
    assertThat(Shell.HERE.script(line)).isEqualTo("it's one|$HOME|");
  }
}
