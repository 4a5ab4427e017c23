package io.sandstore.cli.internal.file;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.sandstore.cli.CommandLines;
import java.util.List;
import org.junit.jupiter.api.Test;

class ReadCommandsTest {

  private static ReadCommands.Part checked(String command) {
    String[] words = (command + " /file").split(" ", -1);
    ReadCommands.Part part =
        CommandLines.of(words).parseArgs(words).asCommandLineList().getLast().getCommand();
    part.check();
    return part;
  }

  @Test
  void countFromTheOtherEndIsRejected() {
    for (String command : List.of("tail -n +2", "tail -c +2", "head -n -1", "head -c -1")) {
      assertThatThrownBy(() -> checked(command))
          .as(command)
          .isInstanceOf(IllegalArgumentException.class)
          .hasMessageContaining(command.substring(command.length() - 2));
    }
  }

  @Test
  void plainCountsAndSizesAreAccepted() {
    assertThat(checked("tail").lines).isEqualTo(10);
    assertThat(checked("head -n +3").lines).isEqualTo(3);
    assertThat(checked("tail -c 2KiB").bytes).isEqualTo(2048);
    assertThat(((ReadCommands.Tail) checked("tail --interval 2s")).intervalMs).isEqualTo(2000);
  }
}
