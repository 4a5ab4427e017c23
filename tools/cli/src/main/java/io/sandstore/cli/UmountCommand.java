package io.sandstore.cli;

import io.sandstore.mount.MountPoint;
import java.io.IOException;
import java.nio.file.Path;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

@Command(
    name = "umount",
    description =
        "Unmount DIR without waiting for the cluster. Files that were written and closed "
            + "are already stored. Also removes a stale mount left by a killed process.",
    mixinStandardHelpOptions = true)
final class UmountCommand implements Callable<Integer> {

  @Parameters(paramLabel = "DIR", description = "mount point")
  String directory = "";

  @Option(
      names = {"-l", "--lazy"},
      description = "detach even if busy; programs can keep using their open files")
  boolean lazy;

  @Option(
      names = {"-f", "--force"},
      description = "unmount even if busy; pending calls fail with EIO")
  boolean force;

  @Override
  public Integer call() throws IOException {
    MountPoint.of(Path.of(directory)).unmount(lazy || force, force);
    return 0;
  }
}
