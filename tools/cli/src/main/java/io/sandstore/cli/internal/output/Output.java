package io.sandstore.cli.internal.output;

import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.IOException;

/** Prints JSON on standard output, and diagnostics on standard error. */
public final class Output {

  private Output() {}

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
