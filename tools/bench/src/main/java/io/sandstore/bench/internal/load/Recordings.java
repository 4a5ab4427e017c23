package io.sandstore.bench.internal.load;

import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/** Runs Flight Recorder in the nodes through {@code jcmd}, which works with every release. */
record Recordings(Shell machine, Placement placement) {

  /** Only stack samples: the JDK's settings also record the environment, which has secrets. */
  private static final String[] START = {
    "JFR.start",
    "name=experiment",
    "settings=none",
    "+jdk.ExecutionSample#enabled=true",
    "+jdk.ExecutionSample#period=5ms"
  };

  /**
   * Takes the process, this JDK's jcmd, the file to write if any, and the command. A node in a
   * container has its own jcmd and /tmp, and accepts only its own user.
   */
  private static final String JCMD =
      """
      process=$1 jcmd=$2 file=$3
      shift 3
      if [ "$(readlink "/proc/$process/ns/mnt")" = "$(readlink /proc/self/ns/mnt)" ]; then
        exec "$jcmd" "$process" "$@" ${file:+"filename=\\"$file\\""}
      fi
      last() { sed -n "s/^$1:.*[[:space:]]//p" "/proc/$process/status"; }
      java=$(readlink "/proc/$process/exe")
      nsenter --target "$process" --mount --pid --setuid "$(last Uid)" --setgid "$(last Gid)" \\
        "${java%/*}/jcmd" -J-Xmx32m "$(last NSpid)" "$@" ${file:+filename=/tmp/experiment.jfr}
      [ -z "$file" ] || mv "/proc/$process/root/tmp/experiment.jfr" "$file"
      """;

  void start() throws IOException {
    for (Map.Entry<String, Long> node : placement.processes().entrySet()) {
      jcmd(node, "", "Started recording", START);
    }
  }

  /** Returns the path of each node's recording on the machine, by the node's name. */
  Map<String, String> stop() throws IOException {
    Map<String, String> files = new TreeMap<>();
    for (Map.Entry<String, Long> node : placement.processes().entrySet()) {
      String file = placement.home() + "/" + node.getKey() + ".jfr";
      jcmd(node, file, "Stopped recording", "JFR.stop", "name=experiment");
      files.put(node.getKey(), file);
    }
    return files;
  }

  /** Checks the output, because jcmd also exits with 0 if the command fails. */
  private void jcmd(Map.Entry<String, Long> node, String file, String success, String... command)
      throws IOException {
    String jcmd = Path.of(System.getProperty("java.home"), "bin", "jcmd").toString();
    List<String> arguments = new ArrayList<>(List.of(node.getValue().toString(), jcmd, file));
    arguments.addAll(List.of(command));
    String output = machine.script(JCMD, arguments.toArray(String[]::new));
    if (!output.contains(success)) {
      throw new IOException("%s failed in %s: %s".formatted(command[0], node.getKey(), output));
    }
  }
}
