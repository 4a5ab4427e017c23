package io.sandstore.cli.internal.file;

import io.sandstore.cli.internal.connection.FileCommand;
import io.sandstore.cli.internal.output.Output;
import io.sandstore.client.ChangeFeed;
import io.sandstore.client.FileChange;
import io.sandstore.client.SandstoreClient;
import io.sandstore.rpc.PosixException;
import io.sandstore.text.Escapes;
import io.sandstore.tree.internal.ClusterPaths;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.Locale;
import java.util.Map;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

@Command(
    description =
        "Print one line per change until interrupted: its type (added, removed, content, "
            + "attributes) and path. A move appears as removed and added. To resume later, even "
            + "after a node restart, pass a position printed by --position to --after. Nodes "
            + "retain the latest 16,384 changes; if any were missed, the command fails with an "
            + "error.")
public final class WatchCommand extends FileCommand {

  private static final Duration WAIT = Duration.ofSeconds(1);

  @Parameters(paramLabel = "DIRECTORY", description = "directory to watch")
  String directory = "";

  @Option(
      names = {"-r", "--recursive"},
      description = "also watch subdirectories")
  boolean recursive;

  @Option(names = "--after", paramLabel = "POSITION", description = "resume after this position")
  String after = "";

  @Option(names = "--position", description = "start each line with the change's position")
  boolean position;

  @Option(names = "--json", description = "print one JSON object per change")
  boolean json;

  @Option(
      names = {"-n", "--count"},
      paramLabel = "N",
      description = "exit after N changes")
  long count = Long.MAX_VALUE;

  @Override
  protected void run(SandstoreClient client) throws IOException, InterruptedException {
    String path = absolute(directory);
    ChangeFeed feed =
        after.isEmpty() ? client.watch(path, recursive) : client.watch(path, recursive, after);
    System.err.println(
        "sandstore: watching " + Escapes.value(path) + " from position " + feed.position());
    long shown = 0;
    while (shown < count && !System.out.checkError()) {
      for (FileChange change : next(client, feed, path)) {
        if (shown++ < count) {
          show(path, change);
        }
      }
      System.out.flush();
    }
  }

  private static Iterable<FileChange> next(SandstoreClient client, ChangeFeed feed, String path)
      throws IOException {
    try {
      return feed.next(WAIT);
    } catch (PosixException e) {
      if (e.errno() == Errno.ESTALE && !client.isClusterReplaced() && feed.isGone()) {
        throw new PosixException(Errno.ENOENT, path + " was removed");
      }
      throw e;
    }
  }

  private void show(String root, FileChange change) throws IOException {
    String path = change.path().isEmpty() ? "" : ClusterPaths.join(root, change.path());
    String kind = change.kind().name().toLowerCase(Locale.ROOT);
    if (json) {
      Map<String, Object> fields = new LinkedHashMap<>();
      fields.put("position", change.position());
      fields.put("change", kind);
      fields.put("path", path);
      fields.put("inode", change.inode());
      fields.put("type", change.type());
      Output.json(fields);
    } else {
      String shown = path.isEmpty() ? "inode " + change.inode() : Escapes.value(path);
      System.out.println((position ? change.position() + " " : "") + kind + " " + shown);
    }
  }
}
