package io.sandstore.text.internal;

import io.sandstore.text.Escapes;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Optional;
import java.util.regex.Pattern;

/** Recognizes text that a shell would interpret, in files that no shell reads. */
public final class ShellSyntax {

  private record Rule(String name, Pattern pattern) {
    Rule(String name, String regex) {
      this(name, Pattern.compile(regex));
    }

    boolean occursIn(String text) {
      return pattern.matcher(text).find();
    }
  }

  private static final Rule SUBSTITUTION =
      new Rule("a variable or command substitution", "\\$[\\w{($'@*?!#]|`|%[A-Z_]{3,}%");

  /** Found inside double quotes too. A shell leaves "~/x" alone, but no user means that. */
  private static final List<Rule> EXPANSIONS =
      List.of(SUBSTITUTION, new Rule("a leading ~", "^~"), new Rule("a backslash", "\\\\"));

  private static final List<Rule> UNQUOTED =
      List.of(
          new Rule("quotes that do not enclose the whole value", "[\"'“”‘’„]"),
          new Rule("an operator", "[&|<>]|^\\("),
          // Semicolons also separate the entries of lists.
          new Rule("a semicolon", ";(?<!:\\d{1,5}\\s{0,8};)(?!\\s*[\\w.-]+\\s*=)"),
          new Rule("a brace expansion", "\\{[^{}]*(,|\\.\\.)[^{}]*}"),
          new Rule("a second assignment", "[\\s;]SANDSTORE_\\w+="));

  private ShellSyntax() {}

  /** Names the first shell construct in a value without quotes, if there is one. */
  public static Optional<String> inUnquoted(String value) {
    return inDoubleQuoted(value).or(() -> first(UNQUOTED, value));
  }

  /** Names the first shell construct in the text between double quotes, if there is one. */
  public static Optional<String> inDoubleQuoted(String value) {
    return first(EXPANSIONS, value);
  }

  public static boolean hasSubstitution(String text) {
    return SUBSTITUTION.occursIn(text);
  }

  /** Returns true if the whole text is one substitution, which a random secret is not. */
  public static boolean isSubstitution(String text) {
    return text.matches("\\$([A-Z_][A-Z0-9_]*|[a-z_]+|\\{.*}|\\(.*\\))|`.*`|%[A-Z_]+%");
  }

  /** Quotes text if a shell would not read it as one literal word. */
  public static String word(String text) {
    return text.matches("[\\w/.,:=@%+-]+") ? text : "'" + text.replace("'", "'\\''") + "'";
  }

  /** As {@link #word}, but writes text with control characters as {@code $'...'}, in ASCII. */
  public static String printableWord(String text) {
    if (Escapes.value(text).equals(text)) {
      return word(text);
    }
    StringBuilder quoted = new StringBuilder("$'");
    for (byte each : text.getBytes(StandardCharsets.UTF_8)) {
      if (each >= ' ' && each <= '~' && "'\\!".indexOf(each) < 0) {
        quoted.append((char) each);
      } else {
        quoted.append("\\%03o".formatted(Byte.toUnsignedInt(each)));
      }
    }
    return quoted.append('\'').toString();
  }

  /** Quotes a value if a settings file would not return it unchanged. */
  public static String quote(String value) {
    if (inUnquoted(value).isEmpty() && !value.contains("#") && value.equals(value.strip())) {
      return value;
    }
    return value.contains("'") ? '"' + value + '"' : "'" + value + "'";
  }

  private static Optional<String> first(List<Rule> rules, String value) {
    return rules.stream().filter(rule -> rule.occursIn(value)).map(Rule::name).findFirst();
  }
}
