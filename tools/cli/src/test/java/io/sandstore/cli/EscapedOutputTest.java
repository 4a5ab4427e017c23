package io.sandstore.cli;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import ch.qos.logback.classic.Level;
import ch.qos.logback.classic.LoggerContext;
import ch.qos.logback.classic.spi.LoggingEvent;
import com.fasterxml.jackson.databind.ObjectMapper;
import io.sandstore.cli.internal.output.EscapingPrintStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.PrintStream;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class EscapedOutputTest {

  private static final String NAME = "a\033]0;title\007\r\177" + (char) 0x9b;
  private static final String ESCAPED = "a\\u001b]0;title\\u0007\\r\\u007f\\u009b";

  private final ByteArrayOutputStream bytes = new ByteArrayOutputStream();
  private final PrintStream out = new EscapingPrintStream(bytes, UTF_8);

  @Test
  void everyTextMethodEscapes() {
    out.println(NAME);
    out.print((Object) (NAME + "\n"));
    out.println(NAME.toCharArray());
    out.printf("%s%n", NAME);
    out.append(NAME).append('\n');
    assertThat(bytes.toString(UTF_8)).isEqualTo((ESCAPED + "\n").repeat(5));
  }

  @Test
  void jsonKeepsItsValue() throws IOException {
    ObjectMapper json = new ObjectMapper();
    out.println(json.writeValueAsString(NAME + "\n\\"));
    assertThat(bytes.toString(UTF_8)).matches("[ -~]+\n");
    assertThat(json.readValue(bytes.toByteArray(), String.class)).isEqualTo(NAME + "\n\\");
  }

  @Test
  void contentsAndNulSeparatedNamesAreExact() {
    out.writeBytes(NAME.getBytes(UTF_8));
    EscapingPrintStream.printExactly(out, NAME + "\0");
    assertThat(bytes.toString(UTF_8)).isEqualTo(NAME + NAME + "\0");
  }

  @Test
  void errorsEscapeArguments() {
    assertThat(errorOf("ls", "--" + NAME + "\n")).contains(ESCAPED + "\\n");
    assertThat(errorOf("profile", "show", NAME)).contains(ESCAPED);
  }

  @Test
  void logMessageIsOneLineAndItsStackTraceIsEscaped() {
    EscapedLogMessage converter = new EscapedLogMessage();
    converter.start();
    var logger = new LoggerContext().getLogger("test");
    Object[] arguments = {NAME + "\n"};
    String text =
        converter.convert(
            new LoggingEvent("", logger, Level.WARN, "slow {}", new IOException(NAME), arguments));
    assertThat(text).startsWith("slow " + ESCAPED + "\\n\njava.io.IOException: " + ESCAPED + "\n");
  }

  @Test
  void argumentThatStartsWithAnAtSignIsAName(@TempDir Path directory) throws IOException {
    String name = "@" + Files.writeString(directory.resolve("types"), "/precious");
    List<String> paths =
        Main.commandLine().parseArgs("rm", name).subcommand().matchedPositionalValue(0, List.of());
    assertThat(paths).containsExactly(name);
  }

  private static String errorOf(String... arguments) {
    StringWriter err = new StringWriter();
    Main.commandLine().setErr(new PrintWriter(err, true)).execute(arguments);
    return err.toString();
  }
}
