package io.sandstore.bench.internal.load;

import com.fasterxml.jackson.databind.ObjectMapper;
import io.sandstore.host.Host;
import io.sandstore.host.Telemetry;
import io.sandstore.host.jvm.Certificates;
import io.sandstore.host.jvm.JvmHost;
import java.io.IOException;

/**
 * A load on a cluster with TLS. As a program, it runs on the nodes' machine, takes itself as JSON
 * and prints its result as a line of JSON after {@link #RESULT}.
 *
 * @param seeds addresses of nodes, separated by commas
 * @param certificates the directory of an admin's certificate
 */
public record LoadJob(LoadPlan plan, Placement placement, String seeds, String certificates) {

  public static final String RESULT = "result: ";

  /** Runs the load from this process against the nodes on a machine. */
  public LoadResult run(Shell machine) throws IOException, InterruptedException {
    Host host = JvmHost.create(16, Telemetry.NONE, Certificates.in(certificates));
    return Load.run(plan, host, seeds, machine, placement);
  }

  public static void main(String[] args) throws InterruptedException {
    ObjectMapper json = new ObjectMapper();
    try {
      LoadResult result = json.readValue(args[0], LoadJob.class).run(Shell.HERE);
      System.out.println(RESULT + json.writeValueAsString(result));
      System.exit(0);
    } catch (IOException e) {
      System.out.println(e.getMessage());
      System.exit(1);
    }
  }
}
