package io.sandstore.chaos;

/**
 * A lock that one has at a time. Who asks does so through an open file of its own, whose number is
 * the operation's value.
 */
final class LockModel implements Model<Integer> {

  /** Somebody else has it. */
  static final String BUSY = "busy";

  private static final int NOBODY = 0;

  @Override
  public Integer initial() {
    return NOBODY;
  }

  @Override
  public Step<Integer> apply(Integer holder, Operation operation) {
    return switch (operation.kind()) {
      case LOCK ->
          holder == NOBODY ? new Step<>(Operation.OK, operation.value()) : new Step<>(BUSY, holder);
      case UNLOCK ->
          holder == operation.value()
              ? new Step<>(Operation.OK, NOBODY)
              : new Step<>("the client held no lock", holder);
      default ->
          throw new IllegalArgumentException("unsupported operation on a lock: " + operation);
    };
  }
}
