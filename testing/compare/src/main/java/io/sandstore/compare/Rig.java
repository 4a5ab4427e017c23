package io.sandstore.compare;

import io.sandstore.bench.internal.load.Shell;
import io.sandstore.devcluster.LocalCluster;
import io.sandstore.devcluster.LocalServer;
import io.sandstore.experiment.LoopDevice;
import java.io.File;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Deque;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.stream.Stream;

/**
 * The directory, loop devices, daemons and mounts of one turn. They would outlive this program, so
 * they are taken down, the last first, when it is closed or the JVM is told to end.
 *
 * <p>A command is words with spaces between them; each {@code %s} takes a value, which stays within
 * its word whatever it holds.
 */
final class Rig implements AutoCloseable {

  /** Something that is done to the machine, or asked of it. */
  @FunctionalInterface
  interface Step {
    void run() throws IOException, InterruptedException;
  }

  /** A step with a result. */
  @FunctionalInterface
  interface Action<T> {
    T run() throws IOException, InterruptedException;
  }

  static final Path SANDSTORE = Path.of("bin/sandstore").toAbsolutePath();

  /** Sparse. Sand Store keeps overwritten blocks for longer than a turn takes. */
  private static final long DISK_BYTES = 24L << 30;

  private static final Duration PATIENCE = Duration.ofMinutes(2);
  private static final Duration LOOK_EVERY = Duration.ofMillis(250);
  private static final int LAST_LINES = 10;

  private record Daemon(Process process, Path log) {}

  private final Path directory;
  private final Deque<Step> undoing = new ArrayDeque<>();
  private final List<Daemon> daemons = new ArrayList<>();
  private Consumer<ProcessBuilder> placement = _ -> {};
  private boolean closed;

  Rig(Path directory) throws IOException, InterruptedException {
    this.directory = directory;
    if (Files.exists(directory)) {
      throw new IOException(
          directory
              + " is of a run that goes on or was killed: end its processes, release what"
              + " 'findmnt' and 'losetup' show in it, and remove it");
    }
    // From a thread of its own: the one that measures may be stuck in a mount.
    Runtime.getRuntime().addShutdownHook(new Thread(this::takeDown));
    setUp(() -> Files.createDirectories(directory), () -> LocalCluster.wipe(directory));
  }

  /** Fails with what to do unless this process can make disks and mount them. */
  static void requireRoot() throws IOException {
    if (!Files.isWritable(Path.of("/dev/loop-control")) || !Files.exists(Path.of("/dev/fuse"))) {
      throw new IOException(
          "mounted peers need root on a Linux with loop devices and FUSE: sudo bin/compare ...");
    }
    requireInstalled("util-linux mount e2fsprogs", "setsid", "losetup", "mkfs.ext4");
  }

  /** Fails with what to do unless the programs of some Debian packages are there. */
  static void requireInstalled(String packages, String... programs) throws IOException {
    for (String program : programs) {
      requireOnPath(program, "apt install %s (no service has to run)".formatted(packages));
    }
  }

  /** Fails with the remedy unless the program is on the PATH. */
  static void requireOnPath(String program, String remedy) throws IOException {
    List<String> path = List.of(System.getenv().getOrDefault("PATH", "").split(File.pathSeparator));
    if (path.stream().noneMatch(place -> Files.isExecutable(Path.of(place, program)))) {
      throw new IOException("'%s' is missing: %s".formatted(program, remedy));
    }
  }

  Path path(String name) {
    return directory.resolve(name);
  }

  /** Does something that is undone at the end, even if it fails half way. */
  synchronized void setUp(Step step, Step undo) throws IOException, InterruptedException {
    requireOpen();
    undoing.push(undo);
    step.run();
  }

  /** Changes the commands that an action starts, for example to run them behind a slow link. */
  synchronized <T> T with(Consumer<ProcessBuilder> change, Action<T> action)
      throws IOException, InterruptedException {
    placement = change;
    try {
      return action.run();
    } finally {
      placement = _ -> {};
    }
  }

  /** Runs a command to its end, and returns what it said. */
  String run(String command, Object... values) throws IOException {
    return runWithin(PATIENCE, command, values);
  }

  /** Like {@link #run}, with another time limit. */
  synchronized String runWithin(Duration limit, String command, Object... values)
      throws IOException {
    requireOpen();
    Path log = path("command.log");
    Process process = launch(log, command, values);
    // Deaf to interrupts: what a command makes must be known, to be undone.
    process.onExit().completeOnTimeout(process, limit.toSeconds(), TimeUnit.SECONDS).join();
    if (process.isAlive() || process.exitValue() != 0) {
      String how = process.isAlive() ? "did not end" : "failed";
      process.destroyForcibly();
      throw new IOException("'%s' %s: %s".formatted(command.formatted(values), how, end(log)));
    }
    return Files.readString(log).strip();
  }

  /** Starts a command that stays in the foreground until the end. */
  synchronized void daemon(String name, String command, Object... values) throws IOException {
    requireOpen();
    Path log = path(name + ".log");
    Process process = launch(log, command, values);
    daemons.add(new Daemon(process, log));
    undoing.push(() -> stop(process.toHandle()));
  }

  static void stop(ProcessHandle process) {
    process.destroy();
    awaitEnd(process);
  }

  /** Waits for a process that has a reason to end, and kills it after a while. */
  static void awaitEnd(ProcessHandle process) {
    if (!process.isAlive()) {
      return; // its pid may have been reused
    }
    long seconds = LocalCluster.ENDS_WITHIN.toSeconds();
    process.onExit().completeOnTimeout(process, seconds, TimeUnit.SECONDS).join();
    List<ProcessHandle> children = process.descendants().toList();
    process.destroyForcibly();
    children.forEach(ProcessHandle::destroyForcibly);
    process.onExit().orTimeout(seconds, TimeUnit.SECONDS).join();
  }

  /** An empty block device; direct, or its image's pages would be a second cache. */
  synchronized String loopDevice(String name) throws IOException {
    return loopDevice(name, DISK_BYTES);
  }

  private synchronized String loopDevice(String name, long bytes) throws IOException {
    requireOpen();
    LoopDevice loop = new LoopDevice(Shell.HERE.through("setsid"), path(name + ".img"));
    undoing.push(loop::detach);
    return loop.attach(bytes, LoopDevice.Mode.DIRECT);
  }

  /** An empty ext4 on a loop device, which does not initialize itself while it is measured. */
  synchronized Path ext4(String name) throws IOException {
    return ext4(name, DISK_BYTES, 16 << 10);
  }

  synchronized Path ext4(String name, long bytes, int bytesPerInode) throws IOException {
    Path point = Files.createDirectories(path(name));
    String device = loopDevice(name, bytes);
    // Inodes with room for GlusterFS's attributes, as its manual asks.
    run("mkfs.ext4 -q -m 0 -I 512 -i %s -E lazy_itable_init=1 %s", bytesPerInode, device);
    mountExt4(device, point);
    undoing.push(() -> run("umount --lazy %s", point));
    return point;
  }

  void mountExt4(String device, Path point) throws IOException {
    run("mount -o noatime,noinit_itable %s %s", device, point);
  }

  /** Starts a FUSE daemon, whose last argument is added here, and returns where it has mounted. */
  Path fuse(String command, Object... values) throws IOException, InterruptedException {
    return fuseAt("mounted", command, values);
  }

  /** Like {@link #fuse}, with the name of the mount point. */
  Path fuseAt(String name, String command, Object... values)
      throws IOException, InterruptedException {
    Path point = path(name);
    Object[] all = Arrays.copyOf(values, values.length + 1);
    all[values.length] = point;
    // Undone twice: a daemon that is still starting can mount between the first time and its end.
    setUp(() -> Files.createDirectory(point), () -> unmount(point));
    setUp(() -> daemon("fuse-" + name, command + " %s", all), () -> unmount(point));
    await(() -> run("mountpoint %s", point));
    return point;
  }

  /** Mounts Sand Store as users do, with a supervisor, and returns the mount point. */
  Path mountSandstore(String name, List<String> options) throws IOException, InterruptedException {
    Path point = path(name);
    LocalServer mount =
        LocalServer.supervisedMount(
            directory,
            arguments ->
                prepare(Stream.concat(Stream.of(SANDSTORE.toString()), arguments.stream())),
            point);
    setUp(
        () -> mount.start(options),
        () -> {
          unmount(point);
          mount.process().ifPresent(Rig::awaitEnd);
          mount.stop();
        });
    mount.awaitReady(PATIENCE);
    return point;
  }

  /** By force, which fails the calls that wait for servers that are gone. */
  void unmount(Path point) throws IOException {
    String listed = directory.toRealPath().resolve(point.getFileName()).toString();
    if (Files.readString(Path.of("/proc/mounts")).contains(listed.replace(" ", "\\040") + " ")) {
      run("umount --force --lazy --no-canonicalize %s", listed);
    }
  }

  /** Tries until it succeeds, a daemon has ended or the time is over. */
  void await(Step attempt) throws IOException, InterruptedException {
    long begin = System.nanoTime();
    while (true) {
      try {
        attempt.run();
        return;
      } catch (IOException e) {
        requireDaemons();
        if (System.nanoTime() - begin > PATIENCE.toNanos()) {
          throw e;
        }
      }
      Thread.sleep(LOOK_EVERY);
    }
  }

  /** Repeats a command until it says something. */
  void awaitAnswer(String wanted, String command, Object... values)
      throws IOException, InterruptedException {
    await(
        () -> {
          String said = run(command, values);
          if (!said.contains(wanted)) {
            throw new IOException("waited in vain for '%s' in: %s".formatted(wanted, said));
          }
        });
  }

  private synchronized void requireDaemons() throws IOException {
    requireOpen();
    for (Daemon daemon : daemons) {
      if (!daemon.process().isAlive()) {
        throw new IOException(
            "a daemon ended; %s: %s".formatted(daemon.log().getFileName(), end(daemon.log())));
      }
    }
  }

  private void requireOpen() throws IOException {
    if (closed) {
      throw new IOException("interrupted");
    }
  }

  private synchronized Process launch(Path log, String command, Object... values)
      throws IOException {
    String words = command.replace(' ', '\0').formatted(values);
    ProcessBuilder builder = prepare(Stream.of(words.split("\0")));
    return builder.redirectErrorStream(true).redirectOutput(log.toFile()).start();
  }

  private synchronized ProcessBuilder prepare(Stream<String> words) {
    // Out of the reach of Ctrl-C, which would end all at once instead of in order.
    ProcessBuilder builder = new ProcessBuilder("setsid");
    words.forEach(builder.command()::add);
    // They would speak of somebody's real cluster.
    builder
        .environment()
        .keySet()
        .removeIf(name -> name.matches("(AWS|CEPH|MINIO|SANDSTORE|WEED)_(?!SOCKET_DIR$).*"));
    placement.accept(builder);
    return builder;
  }

  /** For messages: the log itself goes with the directory. */
  static String end(Path log) throws IOException {
    List<String> lines = Files.readAllLines(log);
    return String.join("\n", lines.subList(Math.max(0, lines.size() - LAST_LINES), lines.size()));
  }

  @Override
  public void close() {
    // Where no interrupt cuts it short; not in the common pool, which tells of processes' ends.
    CompletableFuture.runAsync(this::takeDown, work -> new Thread(work).start()).join();
  }

  private synchronized void takeDown() {
    while (!undoing.isEmpty()) {
      try {
        undoing.pop().run();
      } catch (IOException | InterruptedException | RuntimeException e) {
        System.err.println("compare: while removing " + directory + ": " + e);
      }
    }
    closed = true;
  }
}
