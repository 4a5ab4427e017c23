package io.sandstore.client;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.sandstore.client.internal.metadata.MetadataClient;
import io.sandstore.rpc.PosixException;
import io.sandstore.rpc.internal.Attempts;
import io.sandstore.wire.Command;
import io.sandstore.wire.Errno;
import io.sandstore.wire.Mkdir;
import io.sandstore.wire.Rmdir;
import java.io.IOException;
import java.util.Arrays;
import java.util.List;

/**
 * Directories that exist only to hold files, as the prefixes of an object store do, and may be
 * removed once they are empty. A directory stops being implicit when its mode or owner changes or
 * it gets an extended attribute. It also does when an unconditional unlink, an rmdir or a rename
 * empties it. Thread-safe.
 *
 * <p>Creating and removing one are atomic.
 */
public final class ImplicitDirectories {

  /** The octal mode, uid and gid with which the directory was created. */
  private static final String MARK = "user.sandstore.implicit";

  private final SandstoreClient client;

  public ImplicitDirectories(SandstoreClient client) {
    this.client = client;
  }

  /**
   * Creates one. Fails as {@link SandstoreClient#mkdir} does. It takes the mode and group of a
   * parent that a group or everyone may write, and the parent's owner if that user could not write
   * it otherwise.
   */
  public void create(String path, int mode) throws IOException {
    Mkdir.Builder op =
        Mkdir.newBuilder()
            .setLocation(MetadataClient.location(path))
            .setMode(client.metadata().applyUmask(mode))
            .setImplicit(true);
    client.metadata().mutate(Command.newBuilder().setMkdir(op));
  }

  /**
   * Returns true if a directory is implicit.
   *
   * @throws PosixException ESTALE if it no longer exists
   */
  public boolean isImplicit(FileStat directory) throws IOException {
    ExtendedAttributes xattrs = client.inode(directory.inode()).xattrs();
    return xattrs.list().equals(List.of(MARK))
        && Attempts.get(() -> Arrays.equals(xattrs.get(MARK), mark(directory)), Errno.ENODATA)
            .orElse(false);
  }

  /**
   * Returns true if a directory has extended attributes besides the mark of an implicit one.
   *
   * @throws PosixException ESTALE if it no longer exists
   */
  public boolean hasOtherAttributes(FileStat directory) throws IOException {
    return !client.inode(directory.inode()).xattrs().list().stream().allMatch(MARK::equals);
  }

  /**
   * Removes an empty directory if it is implicit.
   *
   * @return false if it is not
   * @throws PosixException as {@link SandstoreClient#rmdir}; EEXIST or ESTALE if it has just
   *     changed
   */
  public boolean remove(String path) throws IOException {
    if (!isImplicit(client.lstat(path))) {
      return false;
    }
    rmdir(path, Rmdir.newBuilder().setOnlyImplicit(true));
    return true;
  }

  /**
   * Removes an empty directory if it is implicit or has no settings, such as a grant, a quota, an
   * extended attribute or a private mode.
   *
   * @return false if it stays for that reason
   * @throws PosixException as {@link #remove}
   */
  public boolean removeIfPlain(String path) throws IOException {
    return Attempts.run(
        () -> rmdir(path, Rmdir.newBuilder().setOnlyImplicit(true).setOrPlain(true)), Errno.EEXIST);
  }

  private void rmdir(String path, Rmdir.Builder op) throws IOException {
    op.setLocation(MetadataClient.location(path));
    client.metadata().mutate(Command.newBuilder().setRmdir(op));
  }

  private static byte[] mark(FileStat directory) {
    return String.join(
            " ",
            Integer.toOctalString(directory.mode()),
            Integer.toUnsignedString(directory.uid()),
            Integer.toUnsignedString(directory.gid()))
        .getBytes(UTF_8);
  }
}
