package io.sandstore.s3.internal.store;

import io.sandstore.client.AttributeChange;
import io.sandstore.client.FileStat;
import io.sandstore.client.SandFile;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.util.List;
import java.util.Optional;

/** Keeps a copy of a file that not everyone may read from being readable by more users. */
public final class PrivateCopies {

  private PrivateCopies() {}

  public static boolean isPrivate(FileStat file) {
    return file.isFile() && (file.mode() & 044) != 044;
  }

  /**
   * Gives an unnamed copy the owner, group and mode of its private sources. If these differ, or the
   * caller may not set them, only the caller can read the copy.
   */
  public static void restrict(SandFile copy, List<FileStat> sources) throws IOException {
    List<AttributeChange> models =
        sources.stream()
            .filter(PrivateCopies::isPrivate)
            .map(f -> AttributeChange.NONE.withMode(f.mode() & 0664).withOwner(f.uid(), f.gid()))
            .distinct()
            .toList();
    if (models.isEmpty()) {
      return;
    }
    if (models.size() > 1 || !Errnos.of(Errno.EPERM).tolerate(() -> copy.setattr(models.get(0)))) {
      copy.setattr(AttributeChange.NONE.withMode(0600));
    }
  }

  /** Returns the permission bits that a copy may take from the file that it replaces. */
  static int keptBits(List<FileStat> sources, Optional<FileStat> replaced) {
    int bits = 0777;
    for (FileStat source : sources) {
      if (isPrivate(source)) {
        boolean sameGroup = replaced.filter(file -> file.gid() == source.gid()).isPresent();
        bits &= sameGroup ? 0700 | source.mode() : 0700;
      }
    }
    return bits;
  }
}
