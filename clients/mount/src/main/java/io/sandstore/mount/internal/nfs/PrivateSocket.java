package io.sandstore.mount.internal.nfs;

import io.sandstore.mount.internal.rpc.RpcListener;
import io.sandstore.mount.internal.rpc.RpcService;
import java.io.IOException;
import java.net.UnixDomainSocketAddress;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermission;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.Set;
import java.util.regex.Pattern;

/**
 * The server's address on macOS: a Unix socket in a directory that only its user can enter. No
 * other user can connect to it, or replace it while no server runs.
 */
final class PrivateSocket {

  /** macOS has 104 bytes for a socket's path and its terminator, and Java uses fewer. */
  static final int PATH_BYTES_MAX = 100;

  /** Not in a temporary directory, from which macOS removes old files. */
  static final String DIRECTORY = ".sandstore-nfs";

  static final int NAME_LENGTH = 12;

  private static final Set<PosixFilePermission> PRIVATE =
      PosixFilePermissions.fromString("rwx------");

  private static final Pattern BEFORE_13_3 = Pattern.compile("(1[0-2]|13\\.[0-2])(\\..*)?|13");

  private PrivateSocket() {}

  /** Fails on a macOS whose client fails large writes with EMSGSIZE when the socket is full. */
  static void requireSupported(String macOsVersion) throws IOException {
    if (BEFORE_13_3.matcher(macOsVersion).matches()) {
      throw new IOException("NFS over a Unix socket needs macOS 13.3, not " + macOsVersion);
    }
  }

  /**
   * Listens on the socket of a mount, in place of a killed predecessor.
   *
   * @param uid this process's user
   * @throws IOException if another user could reach the socket
   */
  static RpcListener listen(Path home, int uid, MountSecret secret, RpcService service)
      throws IOException {
    Path directory = home.resolve(DIRECTORY);
    String export = secret.exportPath();
    Path socket = directory.resolve(export.substring(export.length() - NAME_LENGTH));
    requireMountable(socket);
    Files.createDirectories(directory, PosixFilePermissions.asFileAttribute(PRIVATE));
    if (!isPrivate(directory, uid)) {
      throw new IOException(
          "%s must be a directory of yours with mode 700: remove it".formatted(directory));
    }
    Files.deleteIfExists(socket);
    return RpcListener.start(
        UnixDomainSocketAddress.of(socket), service, _ -> true, NfsService.RECORD_BYTES_MAX);
  }

  /** These characters separate the options and the locations of mount_nfs. */
  private static void requireMountable(Path socket) throws IOException {
    String text = socket.toString();
    if (text.getBytes(StandardCharsets.UTF_8).length > PATH_BYTES_MAX
        || !text.matches("/[^,:<>]*")) {
      throw new IOException(
          "cannot use the socket %s: its path must have at most %d bytes and none of , : < >"
              .formatted(socket, PATH_BYTES_MAX));
    }
  }

  private static boolean isPrivate(Path directory, int uid) throws IOException {
    LinkOption itself = LinkOption.NOFOLLOW_LINKS;
    return Files.isDirectory(directory, itself)
        && Files.getPosixFilePermissions(directory, itself).equals(PRIVATE)
        && Files.getAttribute(directory, "unix:uid", itself) instanceof Integer owner
        && owner == uid;
  }
}
