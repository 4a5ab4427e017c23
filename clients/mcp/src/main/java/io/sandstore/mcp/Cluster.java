package io.sandstore.mcp;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.sandstore.client.MergeOptions;
import io.sandstore.client.MergePlan;
import io.sandstore.client.SandstoreClient;
import io.sandstore.client.Snapshots;
import io.sandstore.client.WholeFiles;
import io.sandstore.client.Workspaces;
import io.sandstore.client.internal.ClusterTracker;
import io.sandstore.rpc.PosixException;
import io.sandstore.rpc.internal.Attempts;
import io.sandstore.rpc.internal.Waits;
import io.sandstore.tree.internal.ClusterPaths;
import io.sandstore.wire.Errno;
import io.sandstore.workspaces.WorkspaceService;
import java.io.Closeable;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.ArrayDeque;
import java.util.Arrays;
import java.util.Deque;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.Lock;
import java.util.concurrent.locks.ReadWriteLock;
import java.util.concurrent.locks.ReentrantReadWriteLock;
import java.util.function.Predicate;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/** Connects to the cluster on first use and resolves the paths of tool calls. Thread-safe. */
final class Cluster implements Closeable {
  private static final int PATH_BYTES_MAX = 4096;
  private static final int LINKS_MAX = 40;
  private static final int WAIT_SECONDS = 60;

  private final Supplier<SandstoreClient> connector;
  private final String root;
  private final Runnable onAdmin;
  private final ScopedValue<SandstoreClient> callClient = ScopedValue.newInstance();

  /** Keeps one call from moving a link into a path that another has resolved. */
  private final ReadWriteLock calls = new ReentrantReadWriteLock();

  private @Nullable SandstoreClient first;
  private volatile @Nullable ClusterTracker<SandstoreClient> tracker;
  private volatile @Nullable SandstoreClient roleCheckedFor;

  Cluster(Supplier<SandstoreClient> connector, String root, Runnable onAdmin) {
    this.connector = connector;
    this.root = root;
    this.onAdmin = onAdmin;
  }

  /** Returns a tool that runs all steps of a call in one cluster, the current one. */
  Tool bind(Tool tool) {
    return new Tool(
        tool.name(),
        tool.description(),
        tool.effect(),
        tool.parameters(),
        arguments ->
            names(root).isEmpty() ? run(tool.body(), arguments) : runLocked(tool, arguments));
  }

  private ObjectNode runLocked(Tool tool, Arguments arguments) throws IOException {
    Lock lock = tool.effect() == Tool.Effect.READS ? calls.readLock() : calls.writeLock();
    try {
      if (!lock.tryLock(WAIT_SECONDS, TimeUnit.SECONDS)) {
        throw new PosixException(Errno.EAGAIN, "another call is still running: try again");
      }
    } catch (InterruptedException e) {
      throw Waits.interrupted(e);
    }
    try {
      return run(tool.body(), arguments);
    } finally {
      lock.unlock();
    }
  }

  private ObjectNode run(Tool.Body body, Arguments arguments) throws IOException {
    ClusterTracker<SandstoreClient> connected = tracker;
    return connected == null
        ? body.run(arguments)
        : connected.call(
            client -> ScopedValue.where(callClient, client).call(() -> body.run(arguments)));
  }

  /** Returns the running call's client. Sends no request, so it also works without a primary. */
  SandstoreClient client() throws IOException {
    return callClient.isBound() ? callClient.get() : firstClient();
  }

  private synchronized SandstoreClient firstClient() throws IOException {
    if (first == null) {
      try {
        first = connector.get();
      } catch (IllegalArgumentException | UncheckedIOException e) {
        throw new IOException("the MCP server is misconfigured: " + e.getMessage(), e);
      }
      tracker = new ClusterTracker<>(first, first, next -> next);
    }
    return first;
  }

  WholeFiles files() throws IOException {
    return new WholeFiles(client());
  }

  Snapshots snapshots() throws IOException {
    return new Snapshots(client());
  }

  Workspaces workspaces() throws IOException {
    return new Workspaces(client());
  }

  WorkspaceService service() throws IOException {
    return new WorkspaceService(client());
  }

  /**
   * Plans a merge that lands ignored files, as {@code sandstore promote --merge} does. Returns
   * empty if the clone is too old for a plan, or its changes are too many.
   */
  Optional<MergePlan> plan(String clone, String source) throws IOException {
    MergeOptions options = new MergeOptions(true, Map.of());
    return Attempts.get(() -> service().plan(clone, source, options), Errno.EPROTO, Errno.E2BIG);
  }

  /** Returns the origin of a clone, or empty if the directory is not one or is unreadable. */
  Optional<Workspaces.Origin> origin(String directory) throws IOException {
    return Attempts.get(() -> workspaces().origin(directory), Errno.EACCES)
        .orElse(Optional.empty());
  }

  /** Describes a path, with its count of overwrites. Does not follow a final link. */
  Optional<WholeFiles.Described> find(String path) throws IOException {
    return files().findNoFollow(path, WholeFiles.OVERWRITES);
  }

  WholeFiles.Described require(String path) throws IOException {
    return find(path)
        .orElseThrow(() -> new PosixException(Errno.ENOENT, "no such file or directory: " + path));
  }

  /**
   * Returns an absolute path without links, "." or "..", like {@code realpath -m}.
   *
   * @throws PosixException EACCES if it leads out of the root
   */
  String resolve(String path) throws IOException {
    return walk(path, true);
  }

  boolean isRoot(String resolved) throws IOException {
    return resolved.equals(resolve(""));
  }

  /** Like {@link #resolve}, for an operation on a directory entry: a final link is not followed. */
  String resolveEntry(String path) throws IOException {
    return walk(path, false);
  }

  private String walk(String path, boolean followLast) throws IOException {
    if (path.getBytes(UTF_8).length > PATH_BYTES_MAX) {
      throw new PosixException(
          Errno.ENAMETOOLONG, "a path may have at most " + PATH_BYTES_MAX + " bytes");
    }
    checkRole();
    String top = walk("/", root, true, _ -> true);
    String resolved =
        walk(
            path.startsWith("/") ? "/" : top,
            path,
            followLast,
            step -> contains(top, step) || contains(step, top) || contains(step, root));
    if (!contains(top, resolved)) {
      throw outside(path);
    }
    return resolved;
  }

  private static boolean contains(String directory, String path) {
    return ClusterPaths.join(path, "-")
        .startsWith(directory.endsWith("/") ? directory : directory + "/");
  }

  private PosixException outside(String path) {
    return new PosixException(Errno.EACCES, path + " leads out of the root, " + root);
  }

  /**
   * @param allowed the paths that may be looked up, so that errors reveal nothing of others
   */
  private String walk(String start, String path, boolean followLast, Predicate<String> allowed)
      throws IOException {
    Deque<String> rest = new ArrayDeque<>(names(path));
    String at = start;
    int links = 0;
    while (!rest.isEmpty()) {
      String name = rest.removeFirst();
      String next = ClusterPaths.join(at, name);
      if (name.equals("..")) {
        at = ClusterPaths.absoluteParent(at);
      } else if (!allowed.test(next)) {
        throw outside(path);
      } else if ((followLast || !rest.isEmpty())
          && find(next).filter(found -> found.stat().isSymlink()).isPresent()) {
        if (++links > LINKS_MAX) {
          throw new PosixException(
              Errno.ELOOP, "more than " + LINKS_MAX + " symbolic links in " + path);
        }
        String target = client().readlink(next);
        names(target).reversed().forEach(rest::addFirst);
        at = target.startsWith("/") ? "/" : at;
      } else {
        at = next;
      }
    }
    return at;
  }

  private void checkRole() throws IOException {
    if (names(root).isEmpty() && roleCheckedFor != client()) {
      if (client().mayActForOthers()) {
        onAdmin.run();
      }
      roleCheckedFor = client();
    }
  }

  static List<String> names(String path) {
    return Arrays.stream(path.split("/", -1))
        .filter(name -> !name.isEmpty() && !name.equals("."))
        .toList();
  }

  @Override
  public synchronized void close() throws IOException {
    if (tracker != null) {
      tracker.close();
      tracker.latest().close();
    }
  }
}
