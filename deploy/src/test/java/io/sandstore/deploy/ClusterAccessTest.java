package io.sandstore.deploy;

import org.junit.jupiter.api.Test;

/** Runs this check of the suite 'flows' in the gate too, since it only reads the scripts. */
class ClusterAccessTest {

  @Test
  void flowsCallKubectlOnlyWhereAFailureIsHandled() throws Exception {
    BadDayTest.assertOneWayToTheCluster(ManifestsTest.ROOT);
  }
}
