package io.sandstore.block;

import io.sandstore.host.Failures;
import java.io.IOException;
import org.slf4j.LoggerFactory;

/** A step of background work whose failure must not stop the other steps. */
interface Chore {
  void run() throws IOException, InterruptedException;

  /** Runs a step. Logs its failure and returns false if it fails. */
  static boolean attempt(String name, Chore chore) throws InterruptedException {
    try {
      chore.run();
      return true;
    } catch (IOException | RuntimeException | Error e) { // such as a lack of memory
      LoggerFactory.getLogger(Chore.class)
          .info("{} failed and will retry: {}", name, Failures.describe(e));
      return false;
    }
  }
}
