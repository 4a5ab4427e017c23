package io.sandstore.client.internal.merge;

import io.sandstore.client.FileStat;
import io.sandstore.client.internal.merge.PathVersions.Attributes;
import org.jspecify.annotations.Nullable;

/** One of the two trees that a merge combines. */
enum MergeSide {
  OURS,
  THEIRS;

  MergeSide other() {
    return this == OURS ? THEIRS : OURS;
  }

  /** Returns the side's name in messages. */
  String label() {
    return this == OURS ? "the workspace" : "the source";
  }

  @Nullable FileStat file(PathVersions versions) {
    return this == OURS ? versions.ours() : versions.theirs();
  }

  boolean changed(PathVersions versions) {
    return this == OURS ? versions.oursChanged() : versions.theirsChanged();
  }

  boolean changedAttributes(PathVersions versions) {
    return versions.attributes() != Attributes.UNCHANGED
        && versions.attributes() != (this == OURS ? Attributes.THEIRS : Attributes.OURS);
  }
}
