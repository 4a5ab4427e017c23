package io.sandstore.client;

/** The user's decision for one conflicting path of a merge. Immutable. */
public sealed interface Resolution {

  /** Takes the workspace's version, or removes the path if the workspace has none. */
  static Resolution workspace() {
    return new Workspace();
  }

  /** Takes the source's version, or leaves the path absent if the source has none. */
  static Resolution source() {
    return new Source();
  }

  /** Writes a regular file with a copy of these contents. */
  static Resolution edited(byte[] contents) {
    return new Edited(contents);
  }

  /** See {@link Resolution#workspace}. */
  record Workspace() implements Resolution {}

  /** See {@link Resolution#source}. */
  record Source() implements Resolution {}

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
