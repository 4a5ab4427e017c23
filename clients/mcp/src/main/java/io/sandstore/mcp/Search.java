package io.sandstore.mcp;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.sandstore.client.BatchItem;
import io.sandstore.client.BatchReader;
import io.sandstore.client.SandstoreClient;
import io.sandstore.client.internal.tree.TreeEntry;
import io.sandstore.client.internal.tree.TreeWalk;
import io.sandstore.rpc.PosixException;
import io.sandstore.tree.internal.ClusterPaths;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** One call of the tool {@code search}. Its cursor holds the next line and path to examine. */
final class Search {
  private static final Duration TIME_MAX = Duration.ofSeconds(5);
  private static final int TEXT_CHARS_MAX = 256;
  private static final int EXCERPT_CHARS = 400;
  private static final int BATCH_FILES = 256;

  /** Limits how far the walk runs ahead of rare candidates, which the next page would repeat. */
  private static final int BATCH_ENTRIES = 4096;

  private static final Set<Errno> UNREADABLE =
      Set.of(
          Errno.EACCES,
          Errno.ENOENT,
          Errno.ENOTDIR,
          Errno.EISDIR,
          Errno.ENAMETOOLONG,
          Errno.ESTALE);
  private static final Pattern POSITION = Pattern.compile("(\\d{1,9}):(.*)", Pattern.DOTALL);

  private final Cluster cluster;
  private final String top;
  private final Glob glob;
  private final Pattern text;
  private final Page page;
  private final IgnoredPaths ignored;
  private final long startedNanos = System.nanoTime();
  private String startPath = "";
  private int startLine;
  private int skippedFiles;
  private int skippedDirectories;

  /**
   * An entry whose name matches.
   *
   * @param skippedBefore the number of unreadable directories that precede it
   */
  private record Candidate(TreeEntry entry, int skippedBefore) {}

  static Tool tool(Cluster cluster) {
    return Tool.reading(
        "search",
        "Find files by name, or lines by text. Results are relative to path. Leaves out .git and"
            + " what git ignores. Does not follow links, and counts unreadable, binary and large"
            + " files (over 4 MiB) as skipped. Continue while there is a next_cursor, even after"
            + " an empty page.",
        arguments -> {
          Search search = new Search(cluster, arguments);
          try (var _ = search.ignored) {
            return search.run(Page.position(arguments));
          }
        },
        Parameter.text("path", "Directory or file (default: the root)").optional(),
        Parameter.text(
                "name",
                "Pattern with *, ? and {a,b} for the file name, such as *.{py,java}, or with / and"
                    + " ** for the relative path, such as src/**/*.py. Brackets are literal")
            .optional(),
        Parameter.text("text", "Literal text within one line; not a regular expression").optional(),
        Parameter.flag("ignore_case", "Ignore the case of text"),
        Parameter.flag("include_ignored", "Also search .git and what git ignores"),
        Page.LIMIT,
        Page.CURSOR);
  }

  private Search(Cluster cluster, Arguments arguments) throws IOException {
    String literal = arguments.text("text");
    if (literal.length() > TEXT_CHARS_MAX || literal.contains("\n")) {
      throw Arguments.invalid(
          "argument text must be one line of at most " + TEXT_CHARS_MAX + " characters");
    }
    this.glob = new Glob(arguments.text("name"));
    this.cluster = cluster;
    this.top = cluster.resolve(arguments.text("path"));
    int flags = arguments.flag("ignore_case") ? Pattern.CASE_INSENSITIVE | Pattern.UNICODE_CASE : 0;
    this.text = Pattern.compile(literal, Pattern.LITERAL | flags);
    this.page = new Page(arguments);
    cluster.client().access(top, SandstoreClient.READ);
    this.ignored =
        arguments.flag("include_ignored") ? IgnoredPaths.none() : IgnoredPaths.below(cluster, top);
  }

  private ObjectNode run(String position) throws IOException {
    Matcher start = POSITION.matcher(position.isEmpty() ? "1:" : position);
    if (!start.matches() || Cluster.names(start.group(2)).contains("..")) {
      throw Page.invalidCursor();
    }
    startLine = Integer.parseInt(start.group(1));
    startPath = start.group(2);
    TreeWalk walk =
        TreeWalk.of(cluster.client().parts(), top)
            .startAt(startPath)
            .onUnreadable((_, _) -> skippedDirectories++);
    Optional<String> next = collect(walk);
    ObjectNode result = next.isPresent() ? page.continuedAt(next.get()) : page.last();
    return result.put("skipped", skippedFiles + skippedDirectories);
  }

  /** Fills the page. Returns the position of the next one, or empty at the end of the tree. */
  private Optional<String> collect(TreeWalk walk) throws IOException {
    List<Candidate> batch = new ArrayList<>();
    boolean advanced = false;
    int waiting = 0;
    for (TreeEntry entry = walk.next(); entry != null; entry = walk.next()) {
      boolean late = advanced && isLate();
      if (late || batch.size() == BATCH_FILES || waiting == BATCH_ENTRIES) {
        Optional<String> next = examine(visible(batch, entry.path()));
        if (late || next.isPresent()) {
          return Optional.of(next.orElse("1:" + entry.path()));
        }
        batch.clear();
        waiting = 0;
      }
      if (ignored.contains(entry.path())) {
        walk.skip();
      } else if (nameMatches(entry) && (text.pattern().isEmpty() || entry.stat().isFile())) {
        batch.add(new Candidate(entry, skippedDirectories));
      }
      advanced = true;
      waiting++;
    }
    return examine(visible(batch, ""));
  }

  /**
   * Removes the ignored candidates. The walk runs ahead of the rules, which are read in batches.
   *
   * @param position of the walk; its rules let the walk leave an ignored directory early
   */
  private List<Candidate> visible(List<Candidate> batch, String position) throws IOException {
    Map<String, Boolean> paths = new HashMap<>(Map.of(ClusterPaths.parent(position), true));
    batch.forEach(each -> paths.put(each.entry().path(), each.entry().stat().isDirectory()));
    ignored.load(paths);
    List<Candidate> visible = new ArrayList<>();
    for (Candidate candidate : batch) {
      if (!ignored.contains(candidate.entry().path())) {
        visible.add(candidate);
      }
    }
    return visible;
  }

  private boolean isLate() {
    return System.nanoTime() - startedNanos > TIME_MAX.toNanos();
  }

  private boolean nameMatches(TreeEntry entry) {
    return entry.depth() > 0
        ? glob.matches(entry.path())
        : !entry.stat().isDirectory() && glob.matches(ClusterPaths.name(top));
  }

  private boolean isRead(TreeEntry entry) {
    return !text.pattern().isEmpty()
        && entry.stat().isFile()
        && entry.stat().size() <= FileText.BYTES_MAX;
  }

  /** Returns the position at which the page or the time has run out, if it has. */
  private Optional<String> examine(List<Candidate> batch) throws IOException {
    List<BatchItem> files =
        batch.stream()
            .map(Candidate::entry)
            .filter(this::isRead)
            .map(entry -> BatchItem.of(entry.below(top)))
            .toList();
    try (BatchReader reader = new BatchReader(cluster.client(), files)) {
      for (int i = 0; i < batch.size(); i++) {
        TreeEntry entry = batch.get(i).entry();
        int line = i > 0 && isLate() ? 1 : addMatches(entry, reader);
        if (line > 0) {
          skippedDirectories = batch.get(i).skippedBefore(); // The next page counts the others.
          return Optional.of(line + ":" + entry.path());
        }
      }
    }
    return Optional.empty();
  }

  /** Returns the first line that did not fit in the page, or 0. */
  private int addMatches(TreeEntry entry, BatchReader reader) throws IOException {
    ObjectNode hit = Json.object().put("path", entry.path());
    if (text.pattern().isEmpty()) {
      return page.add(hit.put("type", Json.word(entry.stat().type()))) ? 0 : 1;
    }
    Optional<String> contents = isRead(entry) ? contents(reader) : Optional.empty();
    if (contents.isEmpty() && entry.stat().isFile()) {
      skippedFiles++;
    }
    int firstLine = entry.path().equals(startPath) ? startLine : 1;
    Iterator<String> lines = contents.orElse("").lines().iterator();
    for (int number = 1; lines.hasNext(); number++) {
      String line = lines.next();
      Matcher match = text.matcher(line);
      if (number >= firstLine && match.find()) {
        String excerpt =
            Json.excerpt(line, match.start() - (EXCERPT_CHARS - TEXT_CHARS_MAX), EXCERPT_CHARS);
        if (!page.add(hit.deepCopy().put("line", number).put("text", excerpt))) {
          return number;
        }
      }
    }
    return 0;
  }

  /** Returns empty for a file that is skipped. */
  private Optional<String> contents(BatchReader reader) throws IOException {
    try {
      return FileText.of(reader.next());
    } catch (PosixException e) {
      if (!UNREADABLE.contains(e.errno())) {
        throw e;
      }
      return Optional.empty();
    }
  }
}
