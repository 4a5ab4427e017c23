package io.sandstore.sim;

/** A rule of a component's contract that does not hold. The message starts with its name. */
final class BrokenRule extends AssertionError {
  private static final long serialVersionUID = 1;

  /** Code that calls a component. */
  @FunctionalInterface
  interface Calls {
    void run() throws Exception;
  }

  BrokenRule(String rule, String detail) {
    super(rule + ": " + detail);
  }

  private BrokenRule(String rule, Throwable thrown) {
    super(rule + ": the component threw " + thrown, thrown);
  }

  /** Throws unless the condition holds. The detail is a format string. */
  static void require(boolean holds, String rule, String detail, Object... arguments) {
    if (!holds) {
      throw new BrokenRule(rule, detail.formatted(arguments));
    }
  }

  /** Runs the calls, and reports anything unexpected that they throw as a breach of this rule. */
  static void check(String rule, Calls calls) {
    try {
      calls.run();
    } catch (Throwable thrown) {
      throw of(rule, thrown);
    }
  }

  static BrokenRule of(String rule, Throwable thrown) {
    return thrown instanceof BrokenRule broken ? broken : new BrokenRule(rule, thrown);
  }
}
