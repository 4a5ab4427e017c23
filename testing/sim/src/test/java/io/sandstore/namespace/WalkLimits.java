package io.sandstore.namespace;

/** Lets a test treat small trees as large ones. */
public final class WalkLimits {
  private WalkLimits() {}

  /** Sets the most entries that one command visits. All nodes need the same limit. */
  public static void set(Namespace namespace, int entries) {
    namespace.state.tree.walkLimit = entries;
  }
}
