package io.sandstore.mount;

/** The bytes of a lock from {@code start} to {@code last}, inclusive, as the kernel gives them. */
record LockRange(long start, long last) {
  static final LockRange ALL = new LockRange(0, Long.MAX_VALUE);

  /** Returns 0 if the range has no end. */
  long length() {
    return last == Long.MAX_VALUE ? 0 : last - start + 1;
  }

  boolean covers(LockRange other) {
    return start <= other.start && other.last <= last;
  }

  boolean overlaps(LockRange other) {
    return start <= other.last && other.start <= last;
  }
}
