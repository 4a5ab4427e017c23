package io.sandstore.cli.internal.connection;

import io.sandstore.cli.internal.connection.Context.Setting;
import io.sandstore.text.TextFile;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;

/**
 * The parsed contents of a context file. Immutable: an edit returns a copy, in which all other
 * lines and comments are unchanged.
 *
 * <p>The syntax is that of {@link TextFile}, with a {@code [NAME]} line before each context. Errors
 * are {@link IllegalArgumentException}s that never repeat a line, because it may hold a secret.
 */
public final class Contexts {

  static final int COUNT_MAX = 1000;

  private static final String VERSION = "1";

  /** Adds the key {@code chosen}. A file has this version only while it needs it. */
  private static final String VERSION_WITH_CHOICE = "2";

  private static final String CHOSEN_KEY = "chosen";
  private static final String VERSION_KEY = "version";
  private static final String CURRENT_KEY = "current";
  private static final List<String> PREAMBLE_KEYS = List.of(VERSION_KEY, CURRENT_KEY, CHOSEN_KEY);
  private static final Pattern HEADER = Pattern.compile("\\[(.*)]");
  private static final Pattern ASSIGNMENT = Pattern.compile("([\\w-]+)\\s*=(.*)");

  /** A context, and the numbers of its first and last line. */
  private record Section(Context context, int first, int last) {}

  private final String origin;
  private final List<String> lines;
  private final Map<String, TextFile.Line> preamble = new HashMap<>();
  private final List<Section> sections = new ArrayList<>();

  /**
   * Parses the lines of a file.
   *
   * @param origin the file, for errors
   */
  Contexts(String origin, List<String> lines) {
    this.origin = origin;
    this.lines = List.copyOf(lines);
    for (TextFile.Line line : TextFile.lines(origin, lines)) {
      Matcher header = HEADER.matcher(line.text());
      Matcher assignment = ASSIGNMENT.matcher(line.text());
      if (header.matches()) {
        parseHeader(line, header.group(1).strip());
      } else if (!assignment.matches()) {
        throw line.error("expected [NAME] or key = value");
      } else {
        String key = assignment.group(1).toLowerCase(Locale.ROOT).replace('-', '_');
        var value = new TextFile.Line(origin, line.number(), unquote(line, assignment.group(2)));
        if (sections.isEmpty()) {
          parsePreamble(key, value);
        } else {
          parseSetting(key, value);
        }
      }
    }
  }

  /** Returns the contents of a new file. */
  static Contexts empty(String origin) {
    return new Contexts(
        origin,
        List.of(
            "# Named Sand Store clusters. See 'sandstore context --help'.",
            VERSION_KEY + " = " + VERSION));
  }

  private static String unquote(TextFile.Line line, String typed) {
    String value = typed.strip();
    if (!value.matches("[\"'“‘„].*")) {
      return value;
    }
    List<String> words = new TextFile.Line(line.origin(), line.number(), value).words();
    if (words.size() != 1) {
      throw line.error("quotes must enclose the whole value");
    }
    return words.getFirst();
  }

  private void parseHeader(TextFile.Line line, String name) {
    if (!Context.isName(name)) {
      throw line.error("a context's name may only have letters, digits, '.', '_' and '-'");
    }
    if (sections.size() == COUNT_MAX) {
      throw line.error("the file may have at most %d contexts".formatted(COUNT_MAX));
    }
    if (find(name).isPresent()) {
      throw line.error("context '%s' is defined twice".formatted(name));
    }
    sections.add(new Section(new Context(name, Map.of()), line.number(), line.number()));
  }

  private void parsePreamble(String key, TextFile.Line value) {
    if (!PREAMBLE_KEYS.contains(key)) {
      throw value.error("only version, current and chosen may precede the first [NAME]");
    }
    if (preamble.put(key, value) != null) {
      throw value.error(key + " is set twice");
    }
    if (key.equals(VERSION_KEY) && !List.of(VERSION, VERSION_WITH_CHOICE).contains(value.text())) {
      throw value.error("this release reads only versions 1 and 2: upgrade it");
    }
    if (key.equals(CHOSEN_KEY) && !value.text().matches("true|false")) {
      throw value.error("chosen must be true or false");
    }
  }

  private void parseSetting(String key, TextFile.Line value) {
    Setting setting =
        Arrays.stream(Setting.values())
            .filter(each -> each.key().equals(key))
            .findFirst()
            .orElseThrow(() -> unknownKey(key, value));
    Section section = sections.removeLast();
    if (!section.context.get(setting).isEmpty()) {
      throw value.error(key + " is set twice");
    }
    sections.add(
        new Section(section.context.with(setting, value.text()), section.first, value.number()));
  }

  private static IllegalArgumentException unknownKey(String key, TextFile.Line line) {
    if (PREAMBLE_KEYS.contains(key)) {
      return line.error(key + " must precede the first [NAME]");
    }
    return line.error(
        Arrays.stream(Setting.values())
            .map(Setting::key)
            .collect(Collectors.joining(", ", "unknown key: expected one of ", "")));
  }

  /** Returns the contexts in the file's order. */
  public List<Context> all() {
    return sections.stream().map(Section::context).toList();
  }

  /** Looks up a context. Case is ignored, as it is in the names of directories on macOS. */
  public Optional<Context> find(String name) {
    return section(name).map(Section::context);
  }

  private Optional<Section> section(String name) {
    return sections.stream().filter(each -> each.context.name().equalsIgnoreCase(name)).findFirst();
  }

  /** Like {@link #find}, but a missing context is an error that lists the others. */
  public Context require(String name) {
    return find(name).orElseThrow(() -> missing(name));
  }

  private IllegalArgumentException missing(String name) {
    String remedy =
        sections.isEmpty()
            ? "create it with 'sandstore context add'"
            : all().stream()
                .map(Context::name)
                .collect(Collectors.joining(", ", "choose one of ", ""));
    return new IllegalArgumentException(
        "there is no context '%s' in %s: %s".formatted(name, origin, remedy));
  }

  /** Returns the name of the current context, or an empty string. */
  public String current() {
    TextFile.Line line = preamble.get(CURRENT_KEY);
    return line == null ? "" : line.text();
  }

  public boolean isCurrent(Context context) {
    return context.name().equalsIgnoreCase(current());
  }

  /**
   * Returns true if the user has chosen the current context, so that it precedes a local cluster.
   */
  public boolean isChosen() {
    TextFile.Line line = preamble.get(CHOSEN_KEY);
    return line != null && line.text().equals("true") && !current().isEmpty();
  }

  /** Sets a current context that the user has not asked for. An empty name selects none. */
  public Contexts withCurrent(String name) {
    Contexts result = withKey(CURRENT_KEY, name.isEmpty() ? "" : require(name).name());
    return preamble.containsKey(CHOSEN_KEY)
        ? result.withKey(CHOSEN_KEY, "").withKey(VERSION_KEY, VERSION)
        : result;
  }

  /** Like {@link #withCurrent}, at the user's request. */
  public Contexts withChosen(String name) {
    return name.isEmpty()
        ? withCurrent(name)
        : withCurrent(name).withKey(VERSION_KEY, VERSION_WITH_CHOICE).withKey(CHOSEN_KEY, "true");
  }

  /** Sets a key of the preamble, after those that precede it. An empty value removes it. */
  private Contexts withKey(String key, String value) {
    List<String> edited = new ArrayList<>(lines);
    int index =
        preamble.entrySet().stream()
            .filter(other -> PREAMBLE_KEYS.indexOf(other.getKey()) < PREAMBLE_KEYS.indexOf(key))
            .mapToInt(earlier -> earlier.getValue().number())
            .max()
            .orElse(0);
    TextFile.Line before = preamble.get(key);
    if (before != null) {
      index = before.number() - 1;
      edited.remove(index);
    }
    if (!value.isEmpty()) {
      edited.add(index, key + " = " + value);
    }
    return new Contexts(origin, edited);
  }

  /** Adds a context, or replaces the one with its name. */
  public Contexts with(Context context) {
    List<String> written = new ArrayList<>(List.of("[" + context.name() + "]"));
    context.settings().forEach((key, value) -> written.add(key.key() + " = " + quote(value)));
    List<String> edited = new ArrayList<>(lines);
    Optional<Section> before = section(context.name());
    if (before.isPresent()) {
      edited.subList(before.get().first - 1, before.get().last).clear();
      edited.addAll(before.get().first - 1, written);
    } else {
      if (!edited.isEmpty() && !edited.getLast().isBlank()) {
        edited.add("");
      }
      edited.addAll(written);
    }
    Contexts result = new Contexts(origin, edited);
    Context stored = result.require(context.name());
    for (Setting setting : Setting.values()) {
      if (!stored.get(setting).equals(context.get(setting))) {
        throw new IllegalArgumentException(
            "cannot store %s of %s: it has a character that the file cannot hold"
                .formatted(setting.key(), context));
      }
    }
    return result;
  }

  private static String quote(String value) {
    if (value.matches("[\\w./:,@+=\\[\\]-]+")) {
      return value;
    }
    return value.contains("'") ? '"' + value + '"' : "'" + value + "'";
  }

  /** Removes a context. If it was the current one, none is current afterwards. */
  public Contexts without(String name) {
    Section section = section(name).orElseThrow(() -> missing(name));
    List<String> edited = new ArrayList<>(lines);
    boolean spaced = section.first > 1 && lines.get(section.first - 2).isBlank();
    edited.subList(section.first - (spaced ? 2 : 1), section.last).clear();
    Contexts result = new Contexts(origin, edited);
    return isCurrent(section.context) ? result.withCurrent("") : result;
  }

  /** Returns the file's text, with line feeds and without a byte order mark. */
  String text() {
    return (String.join("\n", lines) + "\n").replace(Character.toString(0xfeff), "");
  }
}
