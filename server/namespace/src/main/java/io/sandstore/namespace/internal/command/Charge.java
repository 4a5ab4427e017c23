package io.sandstore.namespace.internal.command;

/** A command's worst-case heap and disk use in bytes, which the API reports as a {@code Cost}. */
public record Charge(Growth growth, long heapBytes, long diskBytes) {
  /** The values of {@code Cost.Kind}, in the order in which a full node rejects them. */
  public enum Growth {
    GROWS,
    ADJUSTS,
    FREES
  }
}
