package io.sandstore.client;

/** Measures the live objects of this JVM. */
final class RetainedHeap {

  private RetainedHeap() {}

  static long bytes() {
    System.gc();
    return Runtime.getRuntime().totalMemory() - Runtime.getRuntime().freeMemory();
  }
}
