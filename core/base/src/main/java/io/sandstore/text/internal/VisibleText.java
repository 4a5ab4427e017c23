package io.sandstore.text.internal;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.ByteArrayOutputStream;
import java.nio.ByteBuffer;
import java.nio.CharBuffer;
import java.nio.charset.CharsetDecoder;
import java.util.HexFormat;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Spells out everything in untrusted text that a reader could not see: a character as {@code
 * <U+200B>}, and a byte that is not UTF-8 as {@code <0xE9>}.
 *
 * <p>Literal text of that form has its {@code <} spelled out, so different inputs never have the
 * same output, and {@link #parse} restores the bytes. Backslashes, which source code is full of,
 * stay as they are.
 */
public final class VisibleText {
  private static final Pattern ESCAPE =
      Pattern.compile("<(?:U\\+(\\p{XDigit}{4,6})|0x(\\p{XDigit}{2}))>");

  /** Letters, marks and symbols that are drawn as nothing or as a blank. */
  private static final Pattern BLANK =
      Pattern.compile(
          "[\\x{34F}\\x{115F}\\x{1160}\\x{17B4}\\x{17B5}\\x{180B}-\\x{180F}\\x{2800}\\x{3164}"
              + "\\x{FE00}-\\x{FE0F}\\x{FFA0}\\x{FFFC}\\x{13441}\\x{13442}\\x{16FE4}\\x{1D159}"
              + "\\x{E0100}-\\x{E01EF}]");

  private static final Pattern OUTER_SPACE = Pattern.compile("(?<![^/]) | (?![^/])");
  private static final HexFormat HEX = HexFormat.of().withUpperCase();

  private VisibleText() {}

  /** Escapes a file's contents. Line feeds and tabs stay. */
  public static String text(byte[] bytes) {
    StringBuilder shown = new StringBuilder(bytes.length);
    CharsetDecoder decoder = UTF_8.newDecoder();
    ByteBuffer rest = ByteBuffer.wrap(bytes);
    CharBuffer valid = CharBuffer.allocate(bytes.length);
    while (rest.hasRemaining()) {
      boolean stray = decoder.decode(rest, valid.clear(), true).isError();
      append(valid.flip().toString(), shown);
      if (stray) {
        shown.append("<0x").append(HEX.toHexDigits(rest.get())).append('>');
      }
    }
    return shown.toString();
  }

  /** Escapes text that must stay on one line, such as the subject of a commit. */
  public static String line(String text) {
    StringBuilder shown = new StringBuilder(text.length());
    append(text, shown);
    return onOneLine(shown.toString());
  }

  /** Escapes a path: as {@link #line}, and also a space at the start or end of a name. */
  public static String name(String path) {
    return withOuterSpaces(line(path));
  }

  /** Escapes a link's target, which need not be UTF-8. */
  public static String name(byte[] path) {
    return withOuterSpaces(onOneLine(text(path)));
  }

  /**
   * Returns the bytes that a text with escapes stands for.
   *
   * @throws IllegalArgumentException if an escape is not a Unicode character
   */
  public static byte[] parse(String shown) {
    ByteArrayOutputStream bytes = new ByteArrayOutputStream(shown.length());
    Matcher escape = ESCAPE.matcher(shown);
    int done = 0;
    while (escape.find()) {
      bytes.writeBytes(shown.substring(done, escape.start()).getBytes(UTF_8));
      if (escape.group(1) == null) {
        bytes.write(HexFormat.fromHexDigits(escape.group(2)));
      } else {
        bytes.writeBytes(character(HexFormat.fromHexDigits(escape.group(1))).getBytes(UTF_8));
      }
      done = escape.end();
    }
    bytes.writeBytes(shown.substring(done).getBytes(UTF_8));
    return bytes.toByteArray();
  }

  private static String character(int codePoint) {
    if (!Character.isValidCodePoint(codePoint)
        || Character.getType(codePoint) == Character.SURROGATE) {
      throw new IllegalArgumentException(
          "%s is not a Unicode character; for that text itself, write %s in place of the <"
              .formatted(escape(codePoint), escape('<')));
    }
    return Character.toString(codePoint);
  }

  private static void append(String text, StringBuilder shown) {
    Matcher literal = ESCAPE.matcher(text);
    for (int at = 0; at < text.length(); ) {
      int codePoint = text.codePointAt(at);
      boolean imitates = codePoint == '<' && literal.region(at, text.length()).lookingAt();
      if (imitates || isInvisible(codePoint)) {
        shown.append(escape(codePoint));
      } else {
        shown.appendCodePoint(codePoint);
      }
      at += Character.charCount(codePoint);
    }
  }

  private static boolean isInvisible(int codePoint) {
    if ((codePoint >= ' ' && codePoint <= '~') || codePoint == '\n' || codePoint == '\t') {
      return false;
    }
    return switch (Character.getType(codePoint)) {
      case Character.CONTROL,
          Character.FORMAT,
          Character.SPACE_SEPARATOR,
          Character.LINE_SEPARATOR,
          Character.PARAGRAPH_SEPARATOR,
          Character.PRIVATE_USE,
          Character.SURROGATE,
          Character.UNASSIGNED ->
          true;
      default -> BLANK.matcher(Character.toString(codePoint)).matches();
    };
  }

  private static String onOneLine(String shown) {
    return shown.replace("\n", escape('\n')).replace("\t", escape('\t'));
  }

  private static String withOuterSpaces(String shown) {
    return OUTER_SPACE.matcher(shown).replaceAll(escape(' '));
  }

  private static String escape(int codePoint) {
    String digits = HEX.toHexDigits(codePoint);
    return "<U+" + digits.substring(codePoint > 0xfffff ? 2 : codePoint > 0xffff ? 3 : 4) + ">";
  }
}
