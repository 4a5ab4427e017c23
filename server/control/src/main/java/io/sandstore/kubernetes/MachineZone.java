package io.sandstore.kubernetes;

import com.fasterxml.jackson.databind.ObjectMapper;
import io.sandstore.host.Failures;
import java.io.IOException;
import java.net.URLEncoder;
import java.net.http.HttpResponse;
import java.nio.charset.StandardCharsets;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Reads the zone of a pod's machine from the Kubernetes API. */
public final class MachineZone {

  private static final Logger log = LoggerFactory.getLogger(MachineZone.class);
  private static final String LABEL = "topology.kubernetes.io/zone";
  private static final int ATTEMPTS = 3;

  private MachineZone() {}

  /** Returns the zone, or "" if the machine has none or this pod cannot read it. */
  public static String of(String machine) throws InterruptedException {
    String path = "/api/v1/nodes/" + URLEncoder.encode(machine, StandardCharsets.UTF_8);
    String failure = "";
    for (int attempt = 0; attempt < ATTEMPTS; attempt++) {
      try {
        HttpResponse<String> response = ApiServer.send("GET", path, "application/json", "");
        if (response.statusCode() == 200) {
          return new ObjectMapper()
              .readTree(response.body())
              .at("/metadata/labels")
              .path(LABEL)
              .asText();
        }
        if (response.statusCode() == 403) {
          log.info("this node has no zone: it may not read the labels of machine {}", machine);
          return "";
        }
        failure = "HTTP " + response.statusCode();
      } catch (IOException e) {
        failure = Failures.describe(e);
      }
      Thread.sleep(500);
    }
    log.warn("cannot read the zone of machine {}: {}", machine, failure);
    return "";
  }
}
