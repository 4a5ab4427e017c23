package io.sandstore.mount;

import io.sandstore.mount.internal.posix.ChildProcess;
import io.sandstore.mount.internal.posix.Libc;
import io.sandstore.mount.internal.posix.UnixSockets;
import java.io.FileNotFoundException;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/**
 * The helper of the system that may mount for those who may not. It opens the device, mounts it,
 * and sends the descriptor over a socket that it is started with; the JDK starts no process with a
 * socket, so the C library does.
 */
final class Fusermount {

  private static final String PROGRAM = "fusermount3";
  private static final String MISSING =
      "mounting without root needs '%s', which is not installed: install fuse3".formatted(PROGRAM);

  /** By which the program is told its socket. */
  private static final String SOCKET = "_FUSE_COMMFD";

  private Fusermount() {}

  /**
   * Mounts on a directory. What the program has to say goes to this process's standard error.
   *
   * @param options as fusermount3 takes them
   * @return a descriptor of the device
   * @throws IOException with a line that says what to do if it cannot be
   */
  static int mount(Path directory, String options) throws IOException {
    List<Integer> pair = UnixSockets.pair();
    try {
      ChildProcess child =
          start(List.of(PROGRAM, "-o", options, "--", directory.toString()), pair.getLast());
      Optional<UnixSockets.Message> response = UnixSockets.receive(pair.getFirst());
      child.awaitExit();
      return response
          .flatMap(message -> message.descriptors().stream().findFirst())
          .orElseThrow(() -> new IOException(PROGRAM + " failed to mount " + directory));
    } finally {
      Libc.close(pair.getFirst());
    }
  }

  private static ChildProcess start(List<String> command, int socket) throws IOException {
    try {
      return ChildProcess.start(
          command, Map.of(SOCKET, "" + ChildProcess.FIRST_DESCRIPTOR), List.of(socket));
    } catch (FileNotFoundException e) {
      throw new IOException(MISSING, e);
    } finally {
      Libc.close(socket);
    }
  }

  static void unmount(Path directory, boolean lazily) throws IOException {
    List<String> command = new ArrayList<>(List.of(PROGRAM, "-u"));
    if (lazily) {
      command.add("-z");
    }
    command.add(directory.toString());
    Process process;
    try {
      process = new ProcessBuilder(command).redirectErrorStream(true).start();
    } catch (IOException e) {
      throw new IOException(MISSING, e);
    }
    String said = new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
    try {
      if (process.waitFor() != 0) {
        throw new IOException(said.strip());
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new IOException("interrupted", e);
    }
  }
}
