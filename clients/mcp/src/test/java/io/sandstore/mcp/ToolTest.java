package io.sandstore.mcp;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.channels.ClosedChannelException;
import java.util.Map;
import org.junit.jupiter.api.Test;

class ToolTest {

  private static Tool.Result call(Tool.Body body) {
    return Tool.reading("list", "Lists.", body).call(Map.of());
  }

  @Test
  void uncheckedExceptionIsNamedInTheResult() {
    Tool.Body body =
        _ -> {
          throw new IllegalStateException();
        };
    assertThat(call(body))
        .isEqualTo(new Tool.Result("EIO: internal error: java.lang.IllegalStateException", true));
  }

  @Test
  void ioErrorWithoutMessageIsDescribed() {
    Tool.Body body =
        _ -> {
          throw new ClosedChannelException();
        };
    assertThat(call(body)).isEqualTo(new Tool.Result("EIO: closed channel", true));
  }
}
