package io.sandstore.mcp;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.sandstore.client.SandstoreClient;
import io.sandstore.rpc.PosixException;
import java.io.IOException;
import java.time.Duration;
import java.util.Iterator;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** One call of the tool {@code search}. Its cursor holds the next line and path to examine. */
final class Search {
  private static final Duration TIME_MAX = Duration.ofSeconds(5);
  private static final int TEXT_CHARS_MAX = 256;
  private static final int EXCERPT_CHARS = 400;
  private static final Pattern POSITION = Pattern.compile("(\\d{1,9}):(.*)", Pattern.DOTALL);

  private final Cluster cluster;
  private final String top;
  private final Glob glob;
  private final Pattern text;
  private final Page page;
  private int skippedFiles;

  static Tool tool(Cluster cluster) {
    return Tool.reading(
        "search",
        "Find files by name, or lines by text. Results are relative to path. Does not follow links,"
            + " and counts unreadable, binary and large files (over 4 MiB) as skipped. Continue"
            + " while there is a next_cursor, even after an empty page.",
        arguments -> new Search(cluster, arguments).run(Page.position(arguments)),
        Parameter.text("path", "Directory or file (default: the root)").optional(),
        Parameter.text(
                "name",
                "Pattern with *, ? and {a,b} for the file name, such as *.{py,java}, or with / and"
                    + " ** for the relative path, such as src/**/*.py. Brackets are literal")
            .optional(),
        Parameter.text("text", "Literal text within one line; not a regular expression").optional(),
        Parameter.flag("ignore_case", "Ignore the case of text"),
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
  }

  private ObjectNode run(String position) throws IOException {
    Matcher start = POSITION.matcher(position.isEmpty() ? "1:" : position);
    if (!start.matches()) {
      throw Page.invalidCursor();
    }
    cluster.client().access(top, SandstoreClient.READ);
    TreeWalker walker = new TreeWalker(cluster, top, start.group(2));
    ObjectNode result = collect(walker, start.group(2), Integer.parseInt(start.group(1)));
    return result.put("skipped", skippedFiles + walker.skipped());
  }

  private ObjectNode collect(TreeWalker walker, String startPath, int startLine)
      throws IOException {
    long started = System.nanoTime();
    for (var next = walker.next(); next.isPresent(); next = walker.next()) {
      TreeWalker.Entry entry = next.get();
      boolean resumed = entry.path().equals(startPath);
      if (!resumed && System.nanoTime() - started > TIME_MAX.toNanos()) {
        return page.continuedAt("1:" + entry.path());
      }
      int line = examine(entry, resumed ? startLine : 1);
      if (line > 0) {
        return page.continuedAt(line + ":" + entry.path());
      }
    }
    return page.last();
  }

  /** Adds an entry's matches. Returns the first line that did not fit in the page, or 0. */
  private int examine(TreeWalker.Entry entry, int firstLine) throws IOException {
    String path = Cluster.child(top, entry.path());
    boolean isTop = entry.path().isEmpty() && entry.stat().isDirectory();
    String relative =
        entry.path().isEmpty() ? path.substring(path.lastIndexOf('/') + 1) : entry.path();
    if (isTop || !glob.matches(relative)) {
      return 0;
    }
    ObjectNode hit = Json.object().put("path", entry.path());
    if (text.pattern().isEmpty()) {
      return page.add(hit.put("type", Json.word(entry.stat().type()))) ? 0 : 1;
    }
    Iterator<String> lines = (entry.stat().isFile() ? contents(path) : "").lines().iterator();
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

  /** Returns "" for a file that is skipped. */
  private String contents(String path) throws IOException {
    try {
      Optional<String> contents = FileText.of(cluster, path);
      if (contents.isPresent()) {
        return contents.get();
      }
    } catch (PosixException e) {
      if (!TreeWalker.isUnreadable(e)) {
        throw e;
      }
    }
    skippedFiles++;
    return "";
  }
}
