package org.example;

import io.sandstore.sim.ComponentCheck;
import org.junit.jupiter.api.Test;

class FlatMediumTest {
  @Test
  void passesTheCheckWithOneSeed() throws InterruptedException {
    ComponentCheck.run("flat.conf", 1, 1); // throws if a rule is broken
  }
}
