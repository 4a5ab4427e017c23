package io.sandstore.experiment;

import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.Stream;

/**
 * A deployment for a workload, which runs in the load pod together with its gateway and mount.
 *
 * @param image of the Python workloads
 */
record PodWorkloadCluster(Pods nodes, LoadPod pod, String image, Disk disk)
    implements WorkloadCluster {

  private static final String CONTROL = "local";

  @Override
  public void start() throws IOException {
    // The previous workload of this run has left its data.
    Stream<String> names = Stream.concat(Pods.NAMES.stream(), Stream.of(CONTROL));
    disk.shell()
        .through("rm", "-rf")
        .run(names.map(disk.directory()::resolve).map(Path::toString).toList());
    nodes.start();
  }

  @Override
  public String run(List<String> arguments) throws IOException, InterruptedException {
    String control = "--local=" + disk.directory().resolve(CONTROL);
    return pod.runWorkload(
        image,
        Stream.concat(arguments.stream(), Stream.of(control)).toList(),
        disk.directory(),
        nodes.sharesSockets());
  }

  @Override
  public void close() throws IOException {
    nodes.close();
  }
}
