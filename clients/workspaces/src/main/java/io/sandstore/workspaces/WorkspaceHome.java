package io.sandstore.workspaces;

import io.sandstore.client.SandstoreClient;
import io.sandstore.rpc.internal.Attempts;
import io.sandstore.wire.Errno;
import java.io.IOException;

/** The directory of the agents' workspaces. A mark distinguishes it from a bucket of its name. */
public final class WorkspaceHome {
  public static final String PATH = "/workspaces";

  private static final String MARK = "user.sandstore.workspaces";

  private WorkspaceHome() {}

  /** Marks the existing directory, if the caller may change it. */
  public static void mark(SandstoreClient client) throws IOException {
    Attempts.run(
        () -> client.xattrs(PATH).create(MARK, new byte[0]),
        Errno.EEXIST,
        Errno.EACCES,
        Errno.EPERM);
  }

  public static boolean isAt(SandstoreClient client, String path) throws IOException {
    return path.equals(PATH)
        && Attempts.get(() -> client.xattrs(PATH).list(), Errno.ENOENT, Errno.EACCES)
            .filter(names -> names.contains(MARK))
            .isPresent();
  }
}
