package io.sandstore.crash;

/** The units in which a power loss keeps or drops changes that were not fsynced. */
public enum Granularity {

  /**
   * Pages of 4 KiB with their newest bytes, and the newest version of a name. A truncation needs an
   * fsync and does not erase, so old bytes can reappear in a hole. Recording a write copies
   * nothing.
   */
  PAGES,

  /**
   * Sectors of 512 bytes with the bytes of each write, each truncation, and every version of a
   * name. A sector that changes nothing is no unit and a run of zeros is one, which keeps the
   * outcomes few enough to enumerate.
   */
  SECTORS
}
