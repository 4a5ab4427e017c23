package io.sandstore.cli;

import io.sandstore.text.Units;
import picocli.CommandLine.ITypeConverter;
import picocli.CommandLine.TypeConversionException;

/** Parses an option that is a number in a default unit, or has a unit such as 2min or 1GiB. */
abstract class Quantity implements ITypeConverter<Integer> {

  static final class Seconds extends Quantity {
    Seconds() {
      super(Units.SECONDS);
    }
  }

  static final class Milliseconds extends Quantity {
    Milliseconds() {
      super(Units.MILLISECONDS);
    }
  }

  static final class Bytes extends Quantity {
    Bytes() {
      super(Units.BYTES);
    }
  }

  static final class Mebibytes extends Quantity {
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
}
