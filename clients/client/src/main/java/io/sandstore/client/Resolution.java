package io.sandstore.client;

/** The user's decision for one conflicting path of a merge. Immutable. */
public sealed interface Resolution {

  /** Takes the workspace's version, or removes the path if the workspace has none. */
  static Resolution ours() {
    return new Ours();
  }

  /** Takes the source's version, or leaves the path absent if the source has none. */
  static Resolution theirs() {
    return new Theirs();
  }

  /** Writes a regular file with a copy of these contents. */
  static Resolution edited(byte[] contents) {
    return new Edited(contents);
  }

  /** See {@link Resolution#ours}. */
  record Ours() implements Resolution {}

  /** See {@link Resolution#theirs}. */
  record Theirs() implements Resolution {}

  /** See {@link Resolution#edited}. */
  final class Edited implements Resolution {
    private final byte[] contents;

    private Edited(byte[] contents) {
      this.contents = contents.clone();
    }

    /** Returns a copy of the contents. */
    public byte[] contents() {
      return contents.clone();
    }
  }
}
