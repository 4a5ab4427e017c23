package io.sandstore.cli.internal.bench;

import com.fasterxml.jackson.databind.ObjectMapper;
import io.sandstore.bench.MachineCeilings;
import java.io.IOException;
import java.nio.file.Path;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/** Measures the machine itself. */
@Command(
    description =
        "Measure this machine's fsync rate, disk throughput, and loopback throughput and "
            + "latency. Takes a few seconds. 'sandstore bench' reports its results as "
            + "percentages of these limits.")
public final class MachineCommand implements Callable<Integer> {

  @Option(
      names = "--dir",
      description = "directory for a temporary 512 MiB file (default: ${DEFAULT-VALUE})")
  Path directory = Path.of(System.getProperty("java.io.tmpdir"));

  @Option(names = "--json", description = "print JSON")
  boolean json;

  @Override
  public Integer call() throws IOException {
    MachineCeilings machine = MachineCeilings.measure(directory);
    System.out.println(
        json ? new ObjectMapper().writeValueAsString(machine) : describe(machine).stripTrailing());
    return 0;
  }

  static String describe(MachineCeilings m) {
    return String.format(
        java.util.Locale.ROOT,
        """
        machine       %s, %d cores, %s, %s
        disk fsync    %.0f/s of 4 KiB, p50 %.3f ms (%s)
        disk write    %.0f MB/s
        loopback      %.0f MB/s, from the page cache %.0f MB/s; %.0f round trips/s, p50 %.3f ms
        """,
        m.cpu(),
        m.cores(),
        m.kernel(),
        m.java(),
        m.forces(),
        m.forceMillis(),
        m.fileSystem(),
        m.diskMegabytes(),
        m.loopbackMegabytes(),
        m.cachedMegabytes(),
        m.roundTrips(),
        m.roundTripMillis());
  }
}
