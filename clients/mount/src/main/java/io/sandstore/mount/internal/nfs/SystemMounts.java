package io.sandstore.mount.internal.nfs;

import io.sandstore.host.internal.MountEntry;
import io.sandstore.mount.internal.rpc.RpcListener;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.SocketAddress;
import java.net.UnixDomainSocketAddress;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The operating system's commands and table for NFS mounts. It accesses a mount point only through
 * commands, which have a time limit.
 */
public enum SystemMounts {
  LINUX,
  MACOS;

  /** An NFS mount of a cluster. Its export path is unique. */
  record Entry(String exportPath, Path directory) {}

  /** Runs a command as {@link SystemCommand#run} does. */
  interface Runner {
    void run(List<String> command) throws IOException;
  }

  private static final Logger LOG = LoggerFactory.getLogger(SystemMounts.class);

  private static final String EXPORT = ":(" + MountSecret.EXPORT_PREFIX + "[^/\\s]+)\\S*";
  private static final String LOOPBACK = Pattern.quote(RpcListener.ADDRESS);
  private static final Pattern LINUX_LINE = Pattern.compile(LOOPBACK + EXPORT + " (\\S+) nfs .*");
  private static final Pattern MACOS_LINE =
      Pattern.compile("(?:<[^>]*>|" + LOOPBACK + ")" + EXPORT + " on (.+) \\(nfs[,)].*");

  /** The volume of macOS that has the users' files. The mount table may show paths below it. */
  private static final String DATA_VOLUME = "/System/Volumes/Data";

  /** Several calls of this size fit into the buffers of a Unix socket. */
  private static final int SOCKET_IO_BYTES = 256 << 10;

  public static SystemMounts current() {
    return System.getProperty("os.name", "").startsWith("Mac") ? MACOS : LINUX;
  }

  // --- The table ---

  /** Returns true if a cluster is mounted on a directory through NFS. */
  public boolean isMounted(Path directory) throws IOException {
    List<String> names = List.of(directory.toString(), DATA_VOLUME + directory);
    return table().stream().anyMatch(entry -> names.contains(entry.directory().toString()));
  }

  /** Returns where the mount with this secret is, if it still exists. */
  Optional<Path> directoryOf(MountSecret secret) throws IOException {
    return table().stream()
        .filter(entry -> entry.exportPath().equals(secret.exportPath()))
        .map(Entry::directory)
        .findFirst();
  }

  private List<Entry> table() throws IOException {
    // Other mount points may have names that are not UTF-8.
    return parse(
        this == MACOS
            ? SystemCommand.run(List.of("/sbin/mount"))
            : new String(Files.readAllBytes(Path.of("/proc/self/mounts")), StandardCharsets.UTF_8));
  }

  List<Entry> parse(String table) {
    return table
        .lines()
        .map((this == MACOS ? MACOS_LINE : LINUX_LINE)::matcher)
        .filter(Matcher::matches)
        .map(line -> new Entry(line.group(1), directory(line.group(2))))
        .toList();
  }

  private Path directory(String field) {
    return Path.of(this == MACOS ? field : MountEntry.unescape(field));
  }

  // --- Commands ---

  /** Returns the command for a server on a loopback port or, on macOS, on a Unix socket. */
  List<String> mountCommand(
      MountSecret secret, SocketAddress server, Path directory, boolean readOnly) {
    boolean tcp = server instanceof InetSocketAddress;
    String port =
        tcp
            ? Integer.toString(((InetSocketAddress) server).getPort())
            : ((UnixDomainSocketAddress) server).getPath().toString();
    int bytes = tcp ? NfsService.IO_BYTES_MAX : SOCKET_IO_BYTES;
    String common =
        "vers=3,port=%s,mountport=%s,hard,actimeo=1,rsize=%s,wsize=%s,nosuid,nodev%s,"
            .formatted(port, port, bytes, bytes, readOnly ? ",ro" : "");
    String source = (tcp ? RpcListener.ADDRESS : "<" + port + ">") + ":" + secret.exportPath();
    if (this == MACOS) {
      // ticotsord is a Unix stream socket. With nolocks for locallocks, every lock would fail.
      // A deadtimeout would unmount by force during an outage, and discard the kernel's dirty
      // pages.
      // With rdirplus, the client does not look up a ._ file that a listing lacks.
      String own =
          (tcp ? "tcp" : "proto=ticotsord")
              + ",intr,locallocks,nfc,noquota,nonegnamecache,nordirplus";
      String named = source + "/" + volumeName(directory);
      return List.of("/sbin/mount_nfs", "-o", common + own, named, directory.toString());
    }
    // With -i and addr, the kernel needs neither mount.nfs nor rpcbind.
    String own = "proto=tcp,mountproto=tcp,resvport,nolock,noacl,lookupcache=positive,addr=";
    String options = common + own + RpcListener.ADDRESS;
    return List.of("mount", "-i", "-t", "nfs", "-o", options, source, directory.toString());
  }

  /** Finder shows the last part of the export path in place of the mount point's name. */
  private static String volumeName(Path directory) {
    return Objects.toString(directory.getFileName(), "sandstore")
        .replaceAll("[^\\p{L}\\p{M}\\p{N}._]+", "-");
  }

  /**
   * Unmounts a directory whose server is about to stop, by force if it is in use. That discards the
   * kernel's dirty pages, so they are flushed first.
   */
  void flushAndUnmount(Path directory, Runner runner) throws IOException {
    try {
      unmount(directory, false, false, runner);
    } catch (IOException e) {
      LOG.warn("unmounting by force: {}", e.getMessage());
      if (this == LINUX) { // macOS has flushed before it found the mount in use.
        flush(directory, runner);
      }
      unmount(directory, true, true, runner);
    }
  }

  private static void flush(Path directory, Runner runner) {
    try {
      runner.run(List.of("sync", "-f", directory.toString()));
    } catch (IOException e) {
      LOG.error("cannot flush {}, so unsynced writes may be lost: {}", directory, e.getMessage());
    }
  }

  /**
   * Unmounts a directory. The kernel first commits what programs have written.
   *
   * @param lazily also while programs use it, which can continue; on macOS only with {@code force}
   * @param force also while programs use it, whose pending calls fail
   */
  public void unmount(Path directory, boolean lazily, boolean force) throws IOException {
    unmount(directory, lazily, force, SystemCommand::run);
  }

  private void unmount(Path directory, boolean lazily, boolean force, Runner runner)
      throws IOException {
    if (this == MACOS && lazily && !force) {
      throw new IllegalArgumentException("macOS has no lazy unmount: use --force, or omit --lazy");
    }
    List<String> command =
        new ArrayList<>(this == MACOS ? List.of("/sbin/umount") : List.of("umount", "-i", "-c"));
    if (force) {
      command.add("-f");
    }
    if (this == LINUX && (lazily || force)) {
      command.add("-l");
    }
    command.add(directory.toString());
    try {
      runner.run(command);
    } catch (IOException e) {
      throw new IOException(
          "cannot unmount %s: %s; if it is in use, stop the programs that use it or pass --force"
              .formatted(directory, e.getMessage()),
          e);
    }
  }
}
