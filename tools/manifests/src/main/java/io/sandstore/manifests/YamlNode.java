package io.sandstore.manifests;

import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.function.Consumer;
import java.util.function.Predicate;
import java.util.regex.Pattern;
import org.snakeyaml.engine.v2.comments.CommentLine;
import org.snakeyaml.engine.v2.common.FlowStyle;
import org.snakeyaml.engine.v2.common.ScalarStyle;
import org.snakeyaml.engine.v2.nodes.MappingNode;
import org.snakeyaml.engine.v2.nodes.Node;
import org.snakeyaml.engine.v2.nodes.NodeTuple;
import org.snakeyaml.engine.v2.nodes.ScalarNode;
import org.snakeyaml.engine.v2.nodes.SequenceNode;
import org.snakeyaml.engine.v2.nodes.Tag;

/**
 * A position in a parsed YAML document, for editing it in place with its comments and layout.
 *
 * <p>A path consists of steps separated by dots: the key in a mapping, or the {@code name} of an
 * item in a list. A missing target is an {@link IllegalArgumentException} with the file and path.
 */
final class YamlNode {

  /** Text that is a string without quotes, also in YAML 1.1, which Kubernetes reads. */
  private static final Pattern PLAIN =
      Pattern.compile(
          "(?i)(?!(y|n|yes|no|on|off|true|false|null)$)(--)?[a-z][\\w./@:=-]*(?<!:)"
              + "|\\d+(m|Mi|Gi)");

  private final String file;
  private final String path;
  private final Node node;
  private final Consumer<Node> replacer;

  private YamlNode(String file, String path, Node node, Consumer<Node> replacer) {
    this.file = file;
    this.path = path;
    this.node = node;
    this.replacer = replacer;
  }

  static YamlNode root(String file, Node node) {
    return new YamlNode(
        file,
        "",
        node,
        _ -> {
          throw new IllegalStateException("cannot replace the root of " + file);
        });
  }

  /** Returns a string, with quotes unless it certainly needs none. */
  static Node string(String text) {
    return PLAIN.matcher(text).matches()
        ? new ScalarNode(Tag.STR, text, ScalarStyle.PLAIN)
        : quoted(text);
  }

  static Node quoted(String text) {
    return new ScalarNode(Tag.STR, text, ScalarStyle.DOUBLE_QUOTED);
  }

  /** Converts a string, integer or boolean. A node is returned unchanged. */
  private static Node nodeOf(Object value) {
    return switch (value) {
      case Node given -> given;
      case YamlNode position -> position.node;
      case String text -> string(text);
      case Integer number -> new ScalarNode(Tag.INT, number.toString(), ScalarStyle.PLAIN);
      case Boolean flag -> new ScalarNode(Tag.BOOL, flag.toString(), ScalarStyle.PLAIN);
      default -> throw new IllegalStateException("no YAML form for " + value.getClass());
    };
  }

  Node node() {
    return node;
  }

  /** Returns a scalar's value, or an empty string for a mapping or list. */
  String text() {
    return node instanceof ScalarNode scalar ? scalar.getValue() : "";
  }

  /** Returns the value of the scalar at a path, or an empty string if there is none. */
  String text(String steps) {
    return find(steps).map(YamlNode::text).orElse("");
  }

  YamlNode at(String steps) {
    return find(steps).orElseThrow(() -> error("has no " + steps));
  }

  Optional<YamlNode> find(String steps) {
    Optional<YamlNode> found = Optional.of(this);
    for (String step : steps.split("\\.")) {
      found = found.flatMap(parent -> parent.child(step));
    }
    return found;
  }

  /** Takes one step, which may contain dots. */
  Optional<YamlNode> child(String step) {
    if (node instanceof SequenceNode) {
      return items().stream().filter(item -> item.text("name").equals(step)).findFirst();
    }
    int index = keys().indexOf(step);
    return index < 0 ? Optional.empty() : Optional.of(value(index));
  }

  /** Returns a mapping's keys; empty for any other node. */
  List<String> keys() {
    return node instanceof MappingNode mapping
        ? mapping.getValue().stream().map(YamlNode::keyOf).toList()
        : List.of();
  }

  /** Returns the comment lines above a key of this mapping, without the {@code #}. */
  List<String> commentsAbove(String key) {
    List<CommentLine> lines = entries().get(keys().indexOf(key)).getKeyNode().getBlockComments();
    return lines == null ? List.of() : lines.stream().map(line -> line.getValue().strip()).toList();
  }

  boolean isList() {
    return node instanceof SequenceNode;
  }

  List<YamlNode> items() {
    List<Node> nodes = elements();
    List<YamlNode> items = new ArrayList<>();
    for (int i = 0; i < nodes.size(); i++) {
      Node item = nodes.get(i);
      items.add(
          new YamlNode(
              file, path + "[" + i + "]", item, other -> nodes.set(nodes.indexOf(item), other)));
    }
    return items;
  }

  /** Returns the first item of this list that starts with the prefix. */
  YamlNode itemStartingWith(String prefix) {
    return items().stream()
        .filter(item -> item.text().startsWith(prefix))
        .findFirst()
        .orElseThrow(() -> error("has no item " + prefix));
  }

  /** Returns this node and all values and items below it, parents first. */
  List<YamlNode> descendants() {
    List<YamlNode> all = new ArrayList<>(List.of(this));
    if (node.isRecursive()) {
      throw error("contains itself");
    } else if (node instanceof SequenceNode) {
      items().forEach(item -> all.addAll(item.descendants()));
    } else if (node instanceof MappingNode mapping) {
      for (int i = 0; i < mapping.getValue().size(); i++) {
        all.addAll(value(i).descendants());
      }
    }
    return all;
  }

  /** Replaces this node in its parent, and keeps its comments. */
  void set(Object value) {
    Node other = nodeOf(value);
    other.setBlockComments(node.getBlockComments());
    other.setInLineComments(node.getInLineComments());
    replacer.accept(other);
  }

  /**
   * Replaces the default at a path with a chosen value. If the two are equal, the manifest stays as
   * it is, even if a user has edited that place. Otherwise such an edit is an error, because either
   * it or the choice would be lost.
   */
  void replaceDefault(String steps, Object standard, Object chosen) {
    if (standard.equals(chosen)) {
      return;
    }
    YamlNode target = at(steps);
    if (!target.text().equals(standard.toString())) {
      String key = steps.substring(steps.lastIndexOf('.') + 1);
      throw target.error(
          "is '%s' instead of '%s', so it cannot be changed to '%s: %s'"
              .formatted(target.text(), standard, key, chosen));
    }
    target.set(chosen);
  }

  /** Sets a key of this mapping. A new key goes last. */
  void put(String key, Object value) {
    List<NodeTuple> entries = entries();
    child(key)
        .ifPresentOrElse(
            old -> old.set(value), () -> entries.add(new NodeTuple(string(key), nodeOf(value))));
  }

  /** Removes a key of this mapping, if it is there. */
  void remove(String key) {
    entries().removeIf(entry -> keyOf(entry).equals(key));
  }

  void add(Object item) {
    elements().add(nodeOf(item));
  }

  void addFirst(Object item) {
    elements().addFirst(nodeOf(item));
  }

  void addAfter(YamlNode sibling, Object item) {
    elements().add(elements().indexOf(sibling.node) + 1, nodeOf(item));
  }

  void removeItems(Predicate<YamlNode> unwanted) {
    items().stream().filter(unwanted).forEach(item -> elements().remove(item.node));
  }

  /** Returns a deep copy without comments. */
  YamlNode copy() {
    return root(file, copy(node));
  }

  private static Node copy(Node node) {
    return switch (node) {
      case MappingNode mapping -> {
        List<NodeTuple> entries = new ArrayList<>();
        for (NodeTuple entry : mapping.getValue()) {
          entries.add(new NodeTuple(copy(entry.getKeyNode()), copy(entry.getValueNode())));
        }
        yield new MappingNode(node.getTag(), entries, mapping.getFlowStyle());
      }
      case SequenceNode list -> {
        List<Node> items = new ArrayList<>(list.getValue());
        items.replaceAll(YamlNode::copy);
        yield new SequenceNode(node.getTag(), items, list.getFlowStyle());
      }
      case ScalarNode scalar ->
          new ScalarNode(node.getTag(), scalar.getValue(), scalar.getScalarStyle());
      default -> throw new IllegalStateException("unknown YAML node " + node.getNodeType());
    };
  }

  /** Returns an empty mapping that is written on one line. */
  static YamlNode mapping() {
    return root("", new MappingNode(Tag.MAP, new ArrayList<>(), FlowStyle.FLOW));
  }

  IllegalArgumentException error(String problem) {
    return new IllegalArgumentException(file + (path.isEmpty() ? "" : ": " + path) + " " + problem);
  }

  private YamlNode value(int index) {
    List<NodeTuple> entries = entries();
    NodeTuple entry = entries.get(index);
    return new YamlNode(
        file,
        path + (path.isEmpty() ? "" : ".") + keyOf(entry),
        entry.getValueNode(),
        other -> entries.set(entries.indexOf(entry), new NodeTuple(entry.getKeyNode(), other)));
  }

  private static String keyOf(NodeTuple entry) {
    return entry.getKeyNode() instanceof ScalarNode key ? key.getValue() : "";
  }

  private List<NodeTuple> entries() {
    if (node instanceof MappingNode mapping) {
      return mapping.getValue();
    }
    throw error("is not a mapping");
  }

  private List<Node> elements() {
    if (node instanceof SequenceNode list) {
      return list.getValue();
    }
    throw error("is not a list");
  }
}
