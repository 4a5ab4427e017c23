package io.sandstore.manifests;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import org.snakeyaml.engine.v2.api.DumpSettings;
import org.snakeyaml.engine.v2.api.LoadSettings;
import org.snakeyaml.engine.v2.api.lowlevel.Compose;
import org.snakeyaml.engine.v2.api.lowlevel.Present;
import org.snakeyaml.engine.v2.api.lowlevel.Serialize;
import org.snakeyaml.engine.v2.comments.CommentType;
import org.snakeyaml.engine.v2.events.CommentEvent;
import org.snakeyaml.engine.v2.events.Event;
import org.snakeyaml.engine.v2.events.ScalarEvent;
import org.snakeyaml.engine.v2.exceptions.YamlEngineException;
import org.snakeyaml.engine.v2.nodes.Node;
import org.snakeyaml.engine.v2.nodes.Tag;

/**
 * The documents of a YAML file. They are written with an indent of two and without wrapping,
 * because the flows read single values by line.
 */
record YamlFile(String name, List<YamlNode> documents) {

  private static final DumpSettings LAYOUT =
      DumpSettings.builder()
          .setDumpComments(true)
          .setIndicatorIndent(2)
          .setIndentWithIndicator(true)
          .setSplitLines(false)
          .setWidth(Integer.MAX_VALUE)
          .build();

  /** The library writes the comment of a list item after its dash, instead of above it. */
  private static final Pattern COMMENT_AFTER_DASH =
      Pattern.compile("(?m)^( *)- (#.*\n(?: *#.*\n)*)\\1  (?=\\S)");

  static YamlFile read(Path file) throws IOException {
    return parse(file.toString(), Files.readString(file));
  }

  /** Parses the text, and omits empty documents. */
  static YamlFile parse(String name, String text) {
    YamlFile bare;
    try {
      bare = compose(name, text, false);
    } catch (YamlEngineException e) {
      throw new IllegalArgumentException(name + " is not valid YAML: " + e.getMessage(), e);
    }
    // The library misreads or rejects comments in some places. Such a file loses its comments.
    try {
      YamlFile commented = compose(name, text, true);
      return compose(name, commented.text(), false).text().equals(bare.text()) ? commented : bare;
    } catch (RuntimeException _) {
      return bare;
    }
  }

  /** Parses a constant. Values from users are added to the result, never to this text. */
  static YamlNode literal(String text) {
    return compose("", text, true).documents.getFirst();
  }

  private static YamlFile compose(String name, String text, boolean comments) {
    LoadSettings settings =
        LoadSettings.builder().setLabel(name).setParseComments(comments).build();
    List<YamlNode> documents = new ArrayList<>();
    for (Node node : new Compose(settings).composeAllFromString(text)) {
      if (!node.getTag().equals(Tag.NULL) && !node.getTag().equals(Tag.COMMENT)) {
        documents.add(YamlNode.root(name, node));
      }
    }
    return new YamlFile(name, documents);
  }

  /** Returns the Kubernetes object of this kind and name. */
  YamlNode object(String kind, String objectName) {
    return documents.stream()
        .filter(it -> it.text("kind").equals(kind) && it.text("metadata.name").equals(objectName))
        .findFirst()
        .orElseThrow(
            () ->
                new IllegalArgumentException("%s has no %s %s".formatted(name, kind, objectName)));
  }

  /** Returns the nodes of all documents. */
  List<YamlNode> nodes() {
    return documents.stream().flatMap(document -> document.descendants().stream()).toList();
  }

  /** Returns the values of this key in all mappings. */
  List<YamlNode> valuesOf(String key) {
    return nodes().stream()
        .filter(node -> node.keys().contains(key))
        .flatMap(node -> node.child(key).stream())
        .toList();
  }

  String text() {
    return documents.stream().map(YamlFile::text).collect(Collectors.joining("---\n"));
  }

  private static String text(YamlNode document) {
    List<Event> events = new Serialize(LAYOUT).serializeOne(document.node());
    String text =
        new Present(LAYOUT).emitToString(events.stream().filter(YamlFile::isKept).iterator());
    // In a block of text, a line that looks like a comment is data.
    boolean hasTextBlock =
        events.stream()
            .anyMatch(e -> e instanceof ScalarEvent s && (s.isLiteral() || s.isFolded()));
    return hasTextBlock ? text : COMMENT_AFTER_DASH.matcher(text).replaceAll("$1$2$1- ");
  }

  /** Rejects blank lines, and the comment with which Helm starts each document. */
  private static boolean isKept(Event event) {
    return !(event instanceof CommentEvent comment)
        || (comment.getCommentType() != CommentType.BLANK_LINE
            && !comment.getValue().startsWith(" Source: "));
  }
}
