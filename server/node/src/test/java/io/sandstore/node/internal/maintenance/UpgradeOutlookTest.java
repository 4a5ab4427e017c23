package io.sandstore.node.internal.maintenance;

import static org.assertj.core.api.Assertions.assertThat;

import io.sandstore.host.Clock;
import io.sandstore.namespace.FeatureLevel;
import io.sandstore.namespace.internal.fault.Refused;
import io.sandstore.node.Proxies;
import io.sandstore.wire.Errno;
import io.sandstore.wire.Fault;
import java.time.Duration;
import org.junit.jupiter.api.Test;

class UpgradeOutlookTest {
  private final UpgradeOutlook outlook =
      new UpgradeOutlook(Proxies.proxy(Clock.class, (_, _, _) -> 0L), Duration.ofHours(1));

  @Test
  void tooLowALevelIsExplainedWhateverItsWording() {
    Fault fault = Refused.levelTooLow(FeatureLevel.BASE, FeatureLevel.RELEASE_0_3).fault();
    outlook.blockedBy("n-1 does not respond");

    Fault explained = outlook.explain(fault.toBuilder().setMessage("reworded").build());

    assertThat(explained.getErrno()).isEqualTo(Errno.EPROTO);
    assertThat(explained.getMessage())
        .isEqualTo(
            "the cluster is at feature level 1, but this operation needs level 10;"
                + " the feature level cannot rise while n-1 does not respond");
  }

  @Test
  void anotherFaultWithSimilarWordingIsUnchanged() {
    Fault fault =
        Fault.newBuilder().setErrno(Errno.EPROTO).setMessage("at feature level 1").build();
    assertThat(outlook.explain(fault)).isEqualTo(fault);
  }
}
