package io.sandstore.experiment;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import io.sandstore.bench.internal.load.Shell;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;

/** What a directory can do by itself, asked of fio. */
final class Fio {

  private static final int SEQUENTIAL_MIB = 512;

  private Fio() {}

  /** What is asked, by names that the report shows. */
  private enum Job {
    SEQ_WRITE("--rw=write --bs=1M --end_fsync=1"),
    SEQ_READ("--rw=read --bs=1M --direct=1"),
    RANDOM_READ("--rw=randread --bs=4k --direct=1 --time_based"),
    FSYNC("--rw=write --bs=4k --fsync=1 --time_based");

    private final String options;

    Job(String options) {
      this.options = options;
    }
  }

  /**
   * Measures all of them, some seconds each.
   *
   * @param seconds at most, of each that goes by time
   */
  static List<Turn.Control> measure(Shell shell, Path directory, int seconds) throws IOException {
    Path file = directory.resolve("fio");
    List<Turn.Control> controls = new ArrayList<>();
    for (Job job : Job.values()) {
      List<String> command =
          new ArrayList<>(
              List.of(
                  "fio",
                  "--name=control",
                  "--filename=" + file,
                  "--size=" + SEQUENTIAL_MIB + "M",
                  "--runtime=" + seconds,
                  "--output-format=json",
                  "--randseed=1"));
      command.addAll(List.of(job.options.split(" ", -1)));
      controls.add(parse(job, shell.run(command)));
    }
    shell.run("rm", file.toString());
    return controls;
  }

  private static Turn.Control parse(Job job, String said) throws IOException {
    // Remarks may come before the JSON.
    JsonNode all = new ObjectMapper().readTree(said.substring(said.indexOf('{')));
    JsonNode result = all.path("jobs").path(0).path(job.name().endsWith("READ") ? "read" : "write");
    double seconds = result.path("runtime").asDouble() / 1000;
    // The force at the end belongs to a sequential write: fio counts it in the job's time only.
    double whole = all.path("jobs").path(0).path("job_runtime").asDouble() / 1000;
    double time = job == Job.SEQ_WRITE ? Math.max(seconds, whole) : seconds;
    JsonNode latency =
        job == Job.FSYNC
            ? all.path("jobs").path(0).path("sync").path("lat_ns").path("percentile")
            : result.path("clat_ns").path("percentile");
    return new Turn.Control(
        job.name().toLowerCase(java.util.Locale.ROOT).replace('_', '-'),
        result.path("total_ios").asDouble() / time,
        result.path("io_bytes").asDouble() / 1e6 / time,
        latency.path("50.000000").asDouble() / 1e6,
        latency.path("99.000000").asDouble() / 1e6);
  }
}
