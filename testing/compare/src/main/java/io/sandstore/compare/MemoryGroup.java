package io.sandstore.compare;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Optional;

/** A cgroup below this process's own that limits memory and page cache, as a pod's does. */
final class MemoryGroup {
  private static final String CONTROLLER = ":memory:";

  private final Path directory;

  private MemoryGroup(Path directory) {
    this.directory = directory;
  }

  /** Returns empty without cgroup v1: in v2, a group with processes cannot limit its children. */
  static Optional<MemoryGroup> create(Rig rig, String name, int mebibytes)
      throws IOException, InterruptedException {
    Optional<Path> own =
        Files.readAllLines(Path.of("/proc/self/cgroup")).stream()
            .filter(line -> line.contains(CONTROLLER))
            .map(line -> Path.of("/sys/fs/cgroup/memory", line.split(CONTROLLER, 2)[1]))
            .filter(Files::isWritable)
            .findFirst();
    if (own.isEmpty()) {
      return Optional.empty();
    }
    Path directory = own.get().resolve("sandstore-" + ProcessHandle.current().pid() + "-" + name);
    rig.setUp(() -> Files.createDirectory(directory), () -> Files.deleteIfExists(directory));
    Files.writeString(directory.resolve("memory.limit_in_bytes"), mebibytes + "M");
    return Optional.of(new MemoryGroup(directory));
  }

  /** Limits what a process allocates from now on. */
  void add(ProcessHandle process) throws IOException {
    Files.writeString(directory.resolve("cgroup.procs"), Long.toString(process.pid()));
  }
}
