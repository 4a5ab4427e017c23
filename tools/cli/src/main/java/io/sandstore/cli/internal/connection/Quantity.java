package io.sandstore.cli.internal.connection;

import io.sandstore.text.Units;
import picocli.CommandLine.ITypeConverter;
import picocli.CommandLine.TypeConversionException;

/** Parses an option that is a number in a default unit, or has a unit such as 2min or 1GiB. */
public abstract class Quantity implements ITypeConverter<Integer> {

  public static final class Seconds extends Quantity {
    Seconds() {
      super(Units.SECONDS);
    }
  }

  public static final class Milliseconds extends Quantity {
    Milliseconds() {
      super(Units.MILLISECONDS);
    }
  }

  public static final class Bytes extends Quantity {
    Bytes() {
      super(Units.BYTES);
    }
  }

  public static final class Mebibytes extends Quantity {
    Mebibytes() {
      super(Units.MEBIBYTES);
    }
  }

  private final Units units;

  private Quantity(Units units) {
    this.units = units;
  }

  @Override
  public Integer convert(String text) {
    try {
      return (int) units.parse("it", text, 0, Integer.MAX_VALUE);
    } catch (IllegalArgumentException e) {
      throw new TypeConversionException(e.getMessage());
    }
  }

  public static int inRange(String option, int value, int min, int max) {
    if (value < min || value > max) {
      throw new IllegalArgumentException(
          "%s must be from %d to %d, not %d".formatted(option, min, max, value));
    }
    return value;
  }
}
