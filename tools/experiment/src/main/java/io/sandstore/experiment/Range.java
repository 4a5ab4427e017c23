package io.sandstore.experiment;

import java.util.List;

/** A figure over the turns: the one in the middle, the least and the greatest. */
record Range(double median, double least, double greatest, int turns) {

  static final Range NONE = new Range(0, 0, 0, 0);

  static Range of(List<Double> values) {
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

  boolean isEmpty() {
    return turns == 0;
  }
}
