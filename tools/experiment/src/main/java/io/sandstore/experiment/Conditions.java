package io.sandstore.experiment;

/**
 * The state of the nodes' machine during the load of a run.
 *
 * @param othersPercent of its CPU time that other programs and guests took; negative if unknown
 * @param image the writes of the substrate to its loop device; none without an image
 * @param drive the writes to the drive below that image
 */
record Conditions(double othersPercent, Writes image, Writes drive) {

  static final Conditions UNKNOWN = new Conditions(-1, Writes.NONE, Writes.NONE);

  /** A run above this share supports no claim. An idle Kubernetes node stays below it. */
  static final double OTHERS_PERCENT_MAX = 20;

  /** The counters of a block device. */
  record Writes(long bytes, long flushes) {
    static final Writes NONE = new Writes(0, 0);

    Writes plus(Writes other) {
      return new Writes(bytes + other.bytes, flushes + other.flushes);
    }

    Writes since(Writes before) {
      return new Writes(bytes - before.bytes, flushes - before.flushes);
    }
  }
}
