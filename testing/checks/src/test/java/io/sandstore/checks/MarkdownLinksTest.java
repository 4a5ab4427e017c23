package io.sandstore.checks;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.net.URLDecoder;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.commonmark.ext.gfm.tables.TablesExtension;
import org.commonmark.node.Code;
import org.commonmark.node.Heading;
import org.commonmark.node.HtmlBlock;
import org.commonmark.node.HtmlInline;
import org.commonmark.node.Image;
import org.commonmark.node.Link;
import org.commonmark.node.Node;
import org.commonmark.node.Text;
import org.commonmark.parser.Parser;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Checks the relative links and anchors of the Markdown files, as GitHub resolves them. */
class MarkdownLinksTest {

  private static final Path ROOT = Path.of("../..");
  private static final Parser PARSER =
      Parser.builder().extensions(List.of(TablesExtension.create())).build();
  private static final Pattern ABSOLUTE = Pattern.compile("[a-zA-Z][a-zA-Z0-9+.-]*:.*|//.*");
  private static final Pattern HTML_LINK = Pattern.compile("\\b(?:href|src)=\"([^\"]*)\"");
  private static final Pattern HTML_ANCHOR = Pattern.compile("\\b(?:id|name)=\"([^\"]*)\"");

  private final Map<Path, Set<String>> anchorsByFile = new HashMap<>();

  @Test
  void everyRelativeLinkInTheRepositoryResolves() throws Exception {
    Process git =
        new ProcessBuilder("git", "ls-files", "-zco", "--exclude-standard", "*.md")
            .directory(ROOT.toFile())
            .start();
    List<String> files =
        List.of(new String(git.getInputStream().readAllBytes(), UTF_8).split("\0"));
    assertThat(files).as("Markdown files that git lists").contains("README.md");
    List<String> broken = new ArrayList<>();
    for (String file : files) {
      if (Files.exists(ROOT.resolve(file))) {
        brokenLinks(ROOT.resolve(file)).forEach(link -> broken.add(file + ": " + link));
      }
    }
    assertThat(broken).isEmpty();
  }

  @Test
  void missingFilesAndAnchorsAreReported(@TempDir Path directory) throws IOException {
    Files.writeString(directory.resolve("b c.md"), "# Use `make up`, now!\n## Same\n## Same\n");
    String page =
        """
        # Top
        [ok](#top) [ok](b%20c.md#use-make-up-now) [ok](b%20c.md#same-1) [ok](https://example.org/x)
        `[code](code.md)` [bad](#bottom) [bad](b%20c.md#same-2) ![bad](a.svg) <img src="b.svg">

        | A |
        |-|
        | [bad](gone.md) |
        """;
    assertThat(brokenLinks(Files.writeString(directory.resolve("a.md"), page)))
        .containsExactly("#bottom", "b%20c.md#same-2", "a.svg", "b.svg", "gone.md");
  }

  private List<String> brokenLinks(Path file) throws IOException {
    List<String> broken = new ArrayList<>();
    for (String link : nodes(file).flatMap(MarkdownLinksTest::destinations).toList()) {
      if (!ABSOLUTE.matcher(link).matches() && !resolves(file, link)) {
        broken.add(link);
      }
    }
    return broken;
  }

  private boolean resolves(Path from, String link) throws IOException {
    String[] parts = URLDecoder.decode(link.replace("+", "%2B"), UTF_8).split("#", 2);
    Path target = parts[0].isEmpty() ? from : from.resolveSibling(parts[0]);
    boolean anchored = parts.length == 2 && target.toString().endsWith(".md");
    return Files.exists(target) && (!anchored || anchors(target).contains(parts[1]));
  }

  private static Stream<String> destinations(Node node) {
    return switch (node) {
      case Link link -> Stream.of(link.getDestination());
      case Image image -> Stream.of(image.getDestination());
      default -> attributes(node, HTML_LINK);
    };
  }

  private Set<String> anchors(Path file) throws IOException {
    Path key = file.toRealPath();
    if (!anchorsByFile.containsKey(key)) {
      anchorsByFile.put(key, parseAnchors(file));
    }
    return anchorsByFile.get(key);
  }

  private static Set<String> parseAnchors(Path file) throws IOException {
    Set<String> anchors = new HashSet<>();
    for (Node node : nodes(file).toList()) {
      attributes(node, HTML_ANCHOR).forEach(anchors::add);
      if (node instanceof Heading) {
        String title = String.join("", descendants(node).map(MarkdownLinksTest::text).toList());
        String slug =
            title.toLowerCase(Locale.ROOT).replaceAll("[^\\p{L}\\p{N}_ -]", "").replace(' ', '-');
        String anchor = slug;
        for (int repeat = 1; !anchors.add(anchor); repeat++) {
          anchor = slug + "-" + repeat;
        }
      }
    }
    return anchors;
  }

  private static String text(Node node) {
    return switch (node) {
      case Text text -> text.getLiteral();
      case Code code -> code.getLiteral();
      default -> "";
    };
  }

  private static Stream<String> attributes(Node node, Pattern attribute) {
    String html =
        switch (node) {
          case HtmlBlock block -> block.getLiteral();
          case HtmlInline inline -> inline.getLiteral();
          default -> "";
        };
    return attribute.matcher(html).results().map(found -> found.group(1));
  }

  private static Stream<Node> nodes(Path file) throws IOException {
    return descendants(PARSER.parse(Files.readString(file)));
  }

  private static Stream<Node> descendants(Node parent) {
    return Stream.iterate(parent.getFirstChild(), child -> child != null, Node::getNext)
        .flatMap(child -> Stream.concat(Stream.of(child), descendants(child)));
  }
}
