package io.sandstore.s3.internal.store;

import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;

/**
 * How the parts of a key become names of files, so that whoever looks at the bucket as a directory
 * finds them: key {@code a/b} is file {@code b} in directory {@code a}. Three prefixes mark what no
 * file system has under its own name; what follows them is the part as it is.
 *
 * <ul>
 *   <li>{@value #OBJECT}: an object whose part is empty, {@code .}, {@code ..} or begins like one
 *       of these three, or whose name a directory has ({@link SecondNames})
 *   <li>{@value #DIRECTORY}: a directory of such a part
 *   <li>{@value #CONTINUED}: a directory of what goes on in the same part, since a name has at most
 *       255 bytes
 * </ul>
 */
public final class KeyNames {

  static final String OBJECT = ".s3o-";
  static final String DIRECTORY = ".s3d-";
  static final String CONTINUED = ".s3c-";

  /** That of UTF-8, which {@link String#compareTo} is not beyond U+FFFF. */
  public static final Comparator<String> ORDER = KeyNames::compare;

  static final int NAME_BYTES_MAX = 255;
  static final int CHUNK_BYTES_MAX = NAME_BYTES_MAX - CONTINUED.length();

  private KeyNames() {}

  private static int compare(String one, String other) {
    int length = Math.min(one.length(), other.length());
    for (int i = 0; i < length; i++) {
      char a = one.charAt(i);
      char b = other.charAt(i);
      if (a != b) {
        // Surrogates stand for what comes after all other characters.
        boolean aBeyond = Character.isSurrogate(a);
        boolean bBeyond = Character.isSurrogate(b);
        return aBeyond == bBeyond ? Character.compare(a, b) : Boolean.compare(aBeyond, bBeyond);
      }
    }
    return Integer.compare(one.length(), other.length());
  }

  public static int bytes(String text) {
    return text.getBytes(StandardCharsets.UTF_8).length;
  }

  /** True of a part that no file can have as its name. */
  public static boolean isMarked(String part) {
    return part.isEmpty()
        || part.equals(".")
        || part.equals("..")
        || part.startsWith(OBJECT)
        || part.startsWith(DIRECTORY)
        || part.startsWith(CONTINUED);
  }

  /** Names of the directories of a part that others follow: one, or more for a long one. */
  static List<String> ofDirectory(String part) {
    return names(part, DIRECTORY, false);
  }

  /** Names of directories and of the file of a key's last part. */
  static List<String> ofObject(String part) {
    return names(part, OBJECT, false);
  }

  /** Where the object is if a directory has its name. */
  static List<String> besideDirectory(String part) {
    return names(part, OBJECT, true);
  }

  private static List<String> names(String part, String prefix, boolean always) {
    List<String> names = new ArrayList<>();
    String rest = part;
    while (true) {
      boolean marked = always || isMarked(rest);
      if (bytes(rest) <= (marked ? CHUNK_BYTES_MAX : NAME_BYTES_MAX)) {
        names.add(marked ? prefix + rest : rest);
        return names;
      }
      String chunk = beginning(rest);
      names.add(CONTINUED + chunk);
      rest = rest.substring(chunk.length());
    }
  }

  /**
   * Returns the key of a relative path. That of a directory ends with a slash, unless its part
   * continues.
   */
  public static String keyOf(List<String> names, boolean directory) {
    StringBuilder key = new StringBuilder();
    for (int i = 0; i < names.size(); i++) {
      String name = names.get(i);
      key.append(isMarked(name) ? name.substring(OBJECT.length()) : name);
      if ((directory || i < names.size() - 1) && !name.startsWith(CONTINUED)) {
        key.append('/');
      }
    }
    return key.toString();
  }

  /** As many characters as fit behind a prefix. */
  private static String beginning(String text) {
    int end = 0;
    int bytes = 0;
    while (end < text.length()) {
      int character = text.codePointAt(end);
      bytes += bytes(Character.toString(character));
      if (bytes > CHUNK_BYTES_MAX) {
        break;
      }
      end += Character.charCount(character);
    }
    return text.substring(0, end);
  }

  /** The least text after all that begin with this one; empty if there is none. */
  static String after(String prefix) {
    int end = prefix.length();
    while (end > 0) {
      int last = prefix.codePointBefore(end);
      end -= Character.charCount(last);
      if (last < Character.MAX_CODE_POINT) {
        int next = last + 1 == Character.MIN_SURROGATE ? Character.MAX_SURROGATE + 1 : last + 1;
        return prefix.substring(0, end) + Character.toString(next);
      }
    }
    return "";
  }
}
