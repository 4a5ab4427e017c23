package io.sandstore.text;

import java.math.BigDecimal;
import java.util.HashMap;
import java.util.Locale;
import java.util.Map;
import java.util.OptionalLong;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Parses numbers, sizes and durations. Each constant is the unit of the result, and of a number
 * without a suffix. Size suffixes are binary in every spelling: 1G, 1GB and 1GiB are 1024 MiB.
 */
public enum Units {
  COUNT(1, Map.of(), ""),
  BYTES(1, sizes(), " (bytes, or with a unit such as 64KiB or 2GiB)"),
  MEBIBYTES(1 << 20, sizes(), " (MiB, or with a unit such as 512MiB or 2GiB)"),
  MILLISECONDS(1, durations(), " (milliseconds, or with a unit such as 500ms or 2s)"),
  SECONDS(1000, durations(), " (seconds, or with a unit such as 90s, 10min or 1h)");

  /** At most two decimals, because 1.000 is a thousand in many countries. */
  private static final Pattern QUANTITY =
      Pattern.compile("([+-]?\\d{1,19})(?:(\\.\\d{1,2})?\\h*([a-z]+))?");

  private final long factor;

  @SuppressWarnings("ImmutableEnumChecker") // unmodifiable
  private final Map<String, Long> suffixes;

  private final String hint;

  Units(long factor, Map<String, Long> suffixes, String hint) {
    this.factor = factor;
    this.suffixes = Map.copyOf(suffixes);
    this.hint = hint;
  }

  private static Map<String, Long> sizes() {
    Map<String, Long> sizes = new HashMap<>(Map.of("b", 1L));
    long factor = 1;
    for (char prefix : new char[] {'k', 'm', 'g', 't'}) {
      factor <<= 10;
      for (String ending : new String[] {"", "b", "i", "ib"}) {
        sizes.put(prefix + ending, factor);
      }
    }
    return sizes;
  }

  private static Map<String, Long> durations() {
    return Map.of(
        "ms",
        1L,
        "s",
        1000L,
        "sec",
        1000L,
        "m",
        60_000L,
        "min",
        60_000L,
        "h",
        3_600_000L,
        "d",
        86_400_000L);
  }

  /** Returns the unit that a setting's name ends with: {@code _MB}, {@code _MS} or {@code _S}. */
  public static Units ofSetting(String name) {
    return switch (name.substring(name.lastIndexOf('_') + 1)) {
      case "MB" -> MEBIBYTES;
      case "MS" -> MILLISECONDS;
      case "S" -> SECONDS;
      default -> COUNT;
    };
  }

  /**
   * Parses a value. Nothing is rounded: it must be a whole number of this unit.
   *
   * @param name the setting or option, for the error
   * @throws IllegalArgumentException if the text is malformed or out of range
   */
  public long parse(String name, String text, long min, long max) {
    OptionalLong value = convert(text);
    if (value.isEmpty() || value.getAsLong() < min || value.getAsLong() > max) {
      throw new IllegalArgumentException(
          "%s must be a number from %d to %d%s, not '%s'".formatted(name, min, max, hint, text));
    }
    return value.getAsLong();
  }

  private OptionalLong convert(String text) {
    Matcher parts = QUANTITY.matcher(text.strip().toLowerCase(Locale.ROOT));
    if (!parts.matches()) {
      return OptionalLong.empty();
    }
    long scale = parts.group(3) == null ? factor : suffixes.getOrDefault(parts.group(3), 0L);
    if (scale == 0) {
      return OptionalLong.empty();
    }
    BigDecimal number =
        new BigDecimal(parts.group(1) + (parts.group(2) == null ? "" : parts.group(2)));
    try {
      return OptionalLong.of(
          number
              .multiply(BigDecimal.valueOf(scale))
              .divide(BigDecimal.valueOf(factor))
              .longValueExact());
    } catch (ArithmeticException e) {
      return OptionalLong.empty();
    }
  }
}
