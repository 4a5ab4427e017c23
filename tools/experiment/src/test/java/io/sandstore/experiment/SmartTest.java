package io.sandstore.experiment;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

class SmartTest {

  @Test
  void onlyWhatADriveSaysIsTold() throws Exception {
    String nvme =
        """
        {"nvme_smart_health_information_log": {"percentage_used": 0}, "temperature": {"current": 41}}
        """;
    assertThat(Smart.parse(nvme)).isEqualTo("41 °C, 0 % worn");
    assertThat(Smart.parse("{\"smartctl\": {\"exit_status\": 1}}")).isEmpty();
    assertThat(Smart.parse("")).isEmpty();
  }
}
