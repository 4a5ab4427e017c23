package io.sandstore.cli;

import io.sandstore.text.Units;
import picocli.CommandLine.ITypeConverter;
import picocli.CommandLine.TypeConversionException;

/** Parses an option that is a number of seconds, or a duration with a unit such as 2min. */
final class SecondsConverter implements ITypeConverter<Integer> {

  @Override
  public Integer convert(String text) {
    try {
      return (int) Units.SECONDS.parse("it", text, 0, Integer.MAX_VALUE);
    } catch (IllegalArgumentException e) {
      throw new TypeConversionException(e.getMessage());
    }
  }
}
