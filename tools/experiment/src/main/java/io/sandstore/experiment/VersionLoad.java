package io.sandstore.experiment;

import com.fasterxml.jackson.databind.DeserializationFeature;
import com.fasterxml.jackson.databind.ObjectMapper;
import io.sandstore.bench.internal.load.LoadJob;
import io.sandstore.bench.internal.load.Shell;
import java.io.IOException;

/**
 * Runs a {@link LoadJob} with the jars of another version, and prints its result as JSON. Unlike
 * that version's own entry point, it ignores fields that the version lacks. It may use only what
 * release 0.5.0 has.
 */
final class VersionLoad {

  private VersionLoad() {}

  static ObjectMapper json() {
    return new ObjectMapper().disable(DeserializationFeature.FAIL_ON_UNKNOWN_PROPERTIES);
  }

  static void main(String[] args) throws InterruptedException {
    try {
      LoadJob job = json().readValue(args[0], LoadJob.class);
      System.out.println(json().writeValueAsString(job.run(Shell.HERE)));
      System.exit(0);
    } catch (IOException e) {
      System.err.println(e.getMessage());
      System.exit(1);
    }
  }
}
