package io.sandstore.client.internal.merge;

/** Bounds the steps of a search whose worst case is quadratic. */
final class WorkLimit {

  /** The search needs more steps than are left. */
  static final class Exceeded extends RuntimeException {
    private static final long serialVersionUID = 1;

    private Exceeded() {
      super(null, null, false, false);
    }
  }

  private long left;

  WorkLimit(long steps) {
    this.left = steps;
  }

  void spend(int steps) {
    left -= steps;
    if (left < 0) {
      throw new Exceeded();
    }
  }
}
