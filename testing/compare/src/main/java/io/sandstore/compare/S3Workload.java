package io.sandstore.compare;

import java.util.Locale;

/** The workloads of {@link CompareS3}, in the order in which they run. */
enum S3Workload implements Comparison.Metric {
  S3_PUT_4K("PUT", 4_000, 16, 5000),
  S3_PUT_110K("PUT", 110_000, 16, 2000),
  S3_GET_110K("GET", 110_000, 16, 300),
  S3_PUT_8M("PUT", 8 << 20, 4, 20),
  S3_GET_32M("GET", 32 << 20, 4, 2);

  private static final double MIB = 1 << 20;

  final String method;
  final int objectBytes;
  final int connections;
  private final int keys;

  S3Workload(String method, int objectBytes, int connections, int keys) {
    this.method = method;
    this.objectBytes = objectBytes;
    this.connections = connections;
    this.keys = keys;
  }

  boolean reads() {
    return method.equals("GET");
  }

  /** Returns the number of keys that the requests cycle through. */
  int keys(double scale) {
    return Math.max(reads() ? 1 : 2 * connections, (int) Math.round(keys * scale));
  }

  /** Converts requests per second to {@link #unit}. */
  double rate(double requestsPerSecond) {
    return objectBytes < MIB ? requestsPerSecond : requestsPerSecond * objectBytes / MIB;
  }

  @Override
  public String unit() {
    return objectBytes < MIB ? "requests/s" : "MiB/s";
  }

  @Override
  public String toString() {
    return name().toLowerCase(Locale.ROOT);
  }
}
