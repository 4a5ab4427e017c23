package io.sandstore.mcp;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.sandstore.client.DefaultMode;
import io.sandstore.client.FileStat;
import io.sandstore.client.SandstoreClient;
import io.sandstore.client.WholeFiles;
import io.sandstore.client.internal.tree.AtomicFile;
import io.sandstore.rpc.PosixException;
import io.sandstore.tree.internal.ClusterPaths;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.util.Base64;
import java.util.List;
import java.util.Optional;

/** The tools {@code write}, {@code edit} and {@code mkdir}. Files are replaced atomically. */
final class WriteTools {
  private final Cluster cluster;

  WriteTools(Cluster cluster) {
    this.cluster = cluster;
  }

  List<Tool> tools(Planner planner) {
    return List.of(
        planner.tool(
            "write",
            "Create a file and its missing parents. If it exists, returns a plan to replace it.",
            this::write,
            Parameter.text("path", "File"),
            Parameter.content("content", "The whole contents, at most 1 MiB"),
            Parameter.text("encoding", "Encoding of content (default utf-8)", "utf-8", "base64")
                .optional()),
        planner.tool(
            "edit",
            "Replace text in a UTF-8 file of at most 4 MiB. Returns a plan first.",
            this::edit,
            Parameter.text("path", "File"),
            Parameter.content(
                "old_text", "Exact text, which must occur once. In a CRLF file, LF matches CRLF"),
            Parameter.content("new_text", "Its replacement"),
            Parameter.flag("replace_all", "Replace every occurrence")),
        Tool.adding(
            "mkdir",
            "Create a directory and its missing parents.",
            this::mkdir,
            Parameter.text("path", "Directory")));
  }

  private Change write(Arguments arguments) throws IOException {
    byte[] bytes = content(arguments);
    if (arguments.text("path").endsWith("/")) {
      throw Arguments.invalid("the path of a file cannot end with '/': use mkdir for a directory");
    }
    String path = cluster.resolve(arguments.text("path"));
    if (cluster.find(path).isEmpty()) {
      return new Change.Additive(
          () -> {
            createDirectories(ClusterPaths.absoluteParent(path));
            new AtomicFile(cluster.client(), path).exclusive().write(bytes);
          });
    }
    Observed file = writableFile(path);
    return replace(file, bytes, "Replace " + file.describe() + " with " + bytes.length + " bytes.");
  }

  private static byte[] content(Arguments arguments) throws PosixException {
    String content = arguments.text("content");
    try {
      return arguments.text("encoding").equals("base64")
          ? Base64.getDecoder().decode(content)
          : content.getBytes(UTF_8);
    } catch (IllegalArgumentException e) {
      throw Arguments.invalid("argument content is not base64: " + e.getMessage());
    }
  }

  private Change edit(Arguments arguments) throws IOException {
    String oldText = arguments.text("old_text");
    String newText = arguments.text("new_text");
    if (oldText.isEmpty()) {
      throw Arguments.invalid("argument old_text must not be empty");
    }
    Observed file = writableFile(cluster.resolve(arguments.text("path")));
    String text =
        FileText.of(cluster, file.path())
            .orElseThrow(
                () -> Arguments.invalid(file.describe() + " is not UTF-8 text of at most 4 MiB"));
    LineEndings endings = LineEndings.of(text);
    // With a CR in old_text the caller knows the line endings, and may want to change them.
    if (endings.isOnlyCrlf() && !oldText.contains("\r")) {
      oldText = LineEndings.toCrlf(oldText);
      newText = LineEndings.toCrlf(newText);
    }
    List<String> parts = new LiteralSplitter(oldText).split(text);
    long count = parts.size() - 1L;
    if (count == 0) {
      throw notFound(oldText, file.path(), text, endings);
    }
    if (count > 1 && !arguments.flag("replace_all")) {
      throw Arguments.invalid(
          "old_text occurs " + count + " times: include more context, or set replace_all");
    }
    long size =
        file.stat().size()
            + count * (newText.getBytes(UTF_8).length - oldText.getBytes(UTF_8).length);
    if (size > FileText.BYTES_MAX) {
      throw new PosixException(
          Errno.EFBIG,
          "the edited file would have " + size + " bytes: the limit is " + FileText.BYTES_MAX);
    }
    long line = 1 + parts.getFirst().chars().filter(c -> c == '\n').count();
    return replace(
        file,
        String.join(newText, parts).getBytes(UTF_8),
        "Replace %s occurrence(s) in %s, starting at line %s."
            .formatted(count, file.describe(), line));
  }

  private static PosixException notFound(
      String oldText, String path, String text, LineEndings endings) {
    if (new LiteralSplitter(LineEndings.toLf(oldText)).split(LineEndings.toLf(text)).size() == 1) {
      return Arguments.invalid("old_text does not occur in " + path + ": read the file again");
    }
    return Arguments.invalid(
        ("old_text occurs in %s only with other line endings; the file has %d CRLF and %d LF lines:"
                + " give each \\r\\n and \\n as read returns it, or edit one line at a time")
            .formatted(path, endings.crlf(), endings.lf()));
  }

  private Observed writableFile(String path) throws IOException {
    FileStat stat = cluster.require(path).stat();
    if (!stat.isFile()) {
      throw new PosixException(
          stat.isDirectory() ? Errno.EISDIR : Errno.EINVAL, path + " is not a regular file");
    }
    cluster.client().access(path, SandstoreClient.WRITE);
    return Observed.toChange(cluster, path);
  }

  private Change replace(Observed file, byte[] bytes, String summary) throws IOException {
    return new Change.Destructive(
        file.state(cluster),
        () -> Change.summary(summary),
        AutoSnapshots.Scope.containing(file.path()),
        () ->
            new AtomicFile(cluster.client(), file.path())
                .replacing(file.stat())
                .ifUnchanged(file.stat(), file.overwrites())
                .write(bytes));
  }

  private ObjectNode mkdir(Arguments arguments) throws IOException {
    createDirectories(cluster.resolve(arguments.text("path")));
    return Change.done();
  }

  /** Skips existing ancestors, which {@code mkdirs} would put in the audit log as failures. */
  private void createDirectories(String path) throws IOException {
    Optional<WholeFiles.Described> found = cluster.find(path);
    if (found.isEmpty()) {
      createDirectories(ClusterPaths.absoluteParent(path));
      try {
        cluster.client().mkdir(path, DefaultMode.DIRECTORY);
      } catch (PosixException e) {
        if (e.errno() != Errno.EEXIST || !cluster.client().lstat(path).isDirectory()) {
          throw e;
        }
      }
    } else if (!found.get().stat().isDirectory()) {
      throw new PosixException(Errno.ENOTDIR, path + " is not a directory");
    }
  }
}
