package io.sandstore.experiment;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import io.sandstore.bench.internal.load.Shell;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;

/** What a drive says of its temperature and wear, asked of smartctl. */
final class Smart {

  /** The drive is the last of what a partition or a mapped device is made of. */
  private static final String ASK =
      "smartctl --json --xall \"$(lsblk -nsrpo NAME \"$1\" | tail -1)\" || true";

  private Smart() {}

  /** In words; empty where there is no smartctl, or the drive below the device says nothing. */
  static String of(Shell shell, String device) throws IOException {
    return parse(shell.script(ASK, device));
  }

  static String parse(String said) throws IOException {
    if (!said.startsWith("{")) {
      return ""; // before version 7 it knows no JSON
    }
    JsonNode all = new ObjectMapper().readTree(said);
    List<String> words = new ArrayList<>();
    JsonNode degrees = all.at("/temperature/current");
    if (degrees.asInt() > 0) {
      words.add(degrees.asInt() + " °C");
    }
    Stream.of(
            "/nvme_smart_health_information_log/percentage_used", "/endurance_used/current_percent")
        .map(all::at)
        .filter(JsonNode::isNumber)
        .findFirst()
        .ifPresent(used -> words.add(used.asInt() + " % worn"));
    return String.join(", ", words);
  }
}
