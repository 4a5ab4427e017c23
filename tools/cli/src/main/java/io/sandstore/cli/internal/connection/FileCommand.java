package io.sandstore.cli.internal.connection;

import io.sandstore.cli.internal.output.ExitCode;
import io.sandstore.client.FileStat;
import io.sandstore.client.SandstoreClient;
import io.sandstore.rpc.PosixException;
import io.sandstore.rpc.internal.ErrorText;
import io.sandstore.tree.internal.ClusterPaths;
import io.sandstore.trees.ClusterFiles;
import io.sandstore.trees.copy.EntryFailures;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.Spec;

/**
 * A command that runs with a client of one cluster. Paths in the cluster are absolute; a missing
 * '/' in front is added.
 */
public abstract class FileCommand implements Callable<Integer> {

  /** A command whose arguments are all paths or patterns. */
  public abstract static class OnPaths extends FileCommand {
    @Parameters(arity = "1..*", paramLabel = "PATH", description = "paths or patterns")
    public List<String> paths = List.of();
  }

  @Mixin public final Target target = new Target();

  /** The exit code if {@link #run} returns normally. */
  protected ExitCode exitCode = ExitCode.DONE;

  @Spec CommandSpec command = CommandSpec.create();

  /** The errors of single paths. The command fails with them after {@link #run}. */
  @SuppressWarnings("this-escape") // Nothing is reported before the command runs.
  protected final EntryFailures failures = new EntryFailures(this::report);

  /** Handles one operand. */
  public interface PathAction {
    void run(String path) throws IOException;
  }

  protected abstract void run(SandstoreClient client) throws IOException, InterruptedException;

  /** Returns true if this call can destroy data or access. It then names its cluster first. */
  protected boolean isDestructive() {
    return false;
  }

  @Override
  public Integer call() throws IOException, InterruptedException {
    SandstoreClient client = target.connect();
    try (client;
        failures) {
      if (isDestructive()) {
        target.where.announce();
      }
      run(client);
      failures.requireNone();
    } catch (IOException e) {
      exitCode = ExitCode.of(e);
      throw e;
    } finally {
      target.where.stopWatching(exitCode == ExitCode.UNAVAILABLE);
    }
    return exitCode.number();
  }

  private void report(IOException error) {
    command.commandLine().getErr().println("sandstore: " + ErrorText.of(error));
  }

  /** Returns the expansion of patterns for a command that only reads their matches. */
  protected final Patterns toRead(SandstoreClient client) {
    return new Patterns(client, Patterns.Brackets.SETS, failures);
  }

  protected final Patterns toChange(SandstoreClient client) {
    return new Patterns(client, Patterns.Brackets.LITERAL, failures);
  }

  /** Runs an action on each path. An error of one does not stop the others. */
  protected final void forEach(List<String> paths, PathAction action) throws IOException {
    for (String path : paths) {
      if (paths.size() == 1 && failures.count() == 0) {
        action.run(path); // Its error needs no prefix.
      } else {
        failures.attempt(path, () -> action.run(path));
      }
    }
  }

  /**
   * A path as the cluster knows it: absolute, with single slashes and none at its end.
   *
   * @throws IllegalArgumentException if nothing is named: never the root by mistake
   */
  public static String absolute(String path) {
    return Location.parse(path).path();
  }

  /**
   * Refuses a path that ends with a slash for what is no directory, as Linux does.
   *
   * @param text as it was said
   * @param directory whether what has that name, or will get it, is one
   */
  public static void checkSlash(String text, boolean directory) throws PosixException {
    if (!directory && text.endsWith("/")) {
      throw new PosixException(Errno.ENOTDIR, text + " is not a directory");
    }
  }

  public static Map<String, Object> json(String path, FileStat stat) {
    Map<String, Object> fields = new LinkedHashMap<>();
    fields.put("path", path);
    fields.put("type", stat.type());
    fields.put("size", stat.size());
    fields.put("mode", "%04o".formatted(stat.mode()));
    fields.put("uid", stat.uid());
    fields.put("gid", stat.gid());
    fields.put("links", stat.links());
    fields.put("inode", stat.inode());
    fields.put("mtime_ms", stat.mtimeMs());
    fields.put("ctime_ms", stat.ctimeMs());
    fields.put("atime_ms", stat.atimeMs());
    return fields;
  }

  /** Rejects sources that would replace each other in one target directory. Directories merge. */
  public static void requireDistinctNames(SandstoreClient client, List<String> sources)
      throws IOException {
    Map<String, String> byName = new LinkedHashMap<>();
    for (String source : sources) {
      String other = byName.putIfAbsent(ClusterPaths.name(source), source);
      if (other != null
          && !other.equals(source)
          && ClusterFiles.find(client, source, false)
              .filter(stat -> !stat.isDirectory())
              .isPresent()) {
        throw new PosixException(
            Errno.EEXIST,
            "%s and %s have the same name and would replace each other; nothing was changed"
                .formatted(other, source));
      }
    }
  }

  /** Rejects several sources for a target that is not a directory. */
  public static void checkTarget(String verb, boolean several, Object target, boolean directory)
      throws PosixException {
    if (several && !directory) {
      throw new PosixException(
          Errno.ENOTDIR,
          target + " is not a directory; " + verb + " several sources needs a target directory");
    }
  }
}
