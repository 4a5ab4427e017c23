package io.sandstore.client;

/** Measures the live objects of this JVM. */
public final class RetainedHeap {

  private RetainedHeap() {}

  public static long bytes() {
    System.gc();
    return Runtime.getRuntime().totalMemory() - Runtime.getRuntime().freeMemory();
  }
}
