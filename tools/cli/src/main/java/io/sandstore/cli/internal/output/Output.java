package io.sandstore.cli.internal.output;

import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.Console;
import java.io.IOException;

/** Prints JSON on standard output, and diagnostics on standard error. */
public final class Output {

  private Output() {}

  /** Returns true if standard input and output are a terminal, so that a person reads along. */
  public static boolean isTerminal() {
    Console console = System.console();
    return console != null && console.isTerminal();
  }

  public static void json(Object value) throws IOException {
    System.out.println(new ObjectMapper().writeValueAsString(value));
  }

  /** Prints one line. The caller escapes names in it, which may contain line feeds. */
  public static void error(String message) {
    System.err.println("sandstore: " + message);
  }

  public static void warn(String message) {
    error("warning: " + message);
  }
}
