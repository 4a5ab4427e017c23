package io.sandstore.experiment.internal.runner;

import java.util.List;
import java.util.function.DoubleFunction;

/** A figure over the turns: the one in the middle, the least and the greatest. */
public record Range(double median, double least, double greatest, int turns) {

  public static final Range NONE = new Range(0, 0, 0, 0);

  public static Range of(List<Double> values) {
    if (values.isEmpty()) {
      return NONE;
    }
    List<Double> sorted = values.stream().sorted().toList();
    int middle = sorted.size() / 2;
    double median =
        sorted.size() % 2 == 1
            ? sorted.get(middle)
            : (sorted.get(middle - 1) + sorted.get(middle)) / 2;
    return new Range(median, sorted.getFirst(), sorted.getLast(), sorted.size());
  }

  /** Formats the median, followed by the extremes if there are several values. */
  public String text(DoubleFunction<String> number) {
    return switch (turns) {
      case 0 -> "";
      case 1 -> number.apply(median);
      default ->
          "%s (%s to %s)"
              .formatted(number.apply(median), number.apply(least), number.apply(greatest));
    };
  }

  public boolean isEmpty() {
    return turns == 0;
  }
}
