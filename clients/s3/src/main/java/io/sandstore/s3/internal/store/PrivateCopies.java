package io.sandstore.s3.internal.store;

import io.sandstore.client.AttributeChange;
import io.sandstore.client.FileStat;
import io.sandstore.client.SandFile;
import io.sandstore.client.SandstoreClient;
import io.sandstore.s3.internal.protocol.S3Error;
import io.sandstore.s3.internal.protocol.S3Exception;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.stream.IntStream;

/** Keeps a copy of a file that not everyone may read from being readable by more users. */
public final class PrivateCopies {

  private PrivateCopies() {}

  /** Returns true for a file that not everyone may read, or a directory that not all may enter. */
  public static boolean isPrivate(FileStat entry) {
    return (readMode(entry) & 044) != 044;
  }

  /**
   * Returns the mode of a file, or that of one whose readers are those who may enter a directory.
   */
  private static int readMode(FileStat entry) {
    return entry.isDirectory() ? 0600 | (entry.mode() & 011) << 2 : entry.mode();
  }

  /**
   * Returns what limits the readers of an object's copy: its file, and each private directory above
   * it in its bucket, unless the copy is below one that admits no more users.
   */
  public static List<FileStat> sources(
      ObjectStore store, StoredObject source, String bucket, String key) throws IOException {
    if (!source.file().isFile()) {
      return List.of();
    }
    String target = store.path(bucket, ObjectName.of(key).path());
    List<String> above = directoriesAbove(store, source.path());
    List<FileStat> sources = new ArrayList<>();
    for (String directory : above.subList(1, above.size())) {
      if (!target.startsWith(directory + "/")) {
        find(store, directory).filter(PrivateCopies::isPrivate).ifPresent(sources::add);
      }
    }
    for (String directory : directoriesAbove(store, target)) {
      if (!sources.isEmpty()) {
        find(store, directory).ifPresent(gate -> sources.removeIf(s -> admitsNoMore(gate, s)));
      }
    }
    sources.add(source.file());
    return sources;
  }

  /** Returns the paths from the bucket down to a file's directory. */
  private static List<String> directoriesAbove(ObjectStore store, String path) {
    return IntStream.range(store.path("").length(), path.length())
        .filter(i -> path.charAt(i) == '/')
        .mapToObj(i -> path.substring(0, i))
        .toList();
  }

  private static Optional<FileStat> find(ObjectStore store, String directory) throws IOException {
    return Errnos.MISSING.find(() -> store.directories().find(directory));
  }

  private static boolean admitsNoMore(FileStat gate, FileStat source) {
    return (readMode(gate) & ~sharedBits(source, gate) & 044) == 0 && ownerMayRead(gate, source);
  }

  /**
   * Returns the bits that an entry can have without giving a group or others more than a source.
   */
  private static int sharedBits(FileStat source, FileStat entry) {
    return entry.gid() == source.gid() ? 0700 | readMode(source) : 0700;
  }

  /** Assumes that an entry's owner is in its group. */
  private static boolean ownerMayRead(FileStat entry, FileStat source) {
    return entry.uid() == 0
        || entry.uid() == source.uid()
        || (sharedBits(source, entry) & 040) != 0;
  }

  /**
   * Gives an unnamed copy the owner, group and mode of its private sources. If these differ, or the
   * caller may not set them, only the caller can read the copy.
   */
  public static void restrict(SandFile copy, List<FileStat> sources) throws IOException {
    List<AttributeChange> models =
        sources.stream()
            .filter(PrivateCopies::isPrivate)
            .map(f -> AttributeChange.NONE.withMode(readMode(f) & 0664).withOwner(f.uid(), f.gid()))
            .distinct()
            .toList();
    if (models.isEmpty()) {
      return;
    }
    if (models.size() > 1 || !Errnos.of(Errno.EPERM).tolerate(() -> copy.setattr(models.get(0)))) {
      copy.setattr(AttributeChange.NONE.withMode(0600));
    }
  }

  /**
   * Returns the permission bits that a copy may take from the file that it replaces.
   *
   * @throws S3Exception AccessDenied if the copy would belong to a user who may not read a source
   */
  static int keptBits(ObjectStore store, List<FileStat> sources, FileStat replaced, int callerUid)
      throws IOException {
    int bits = 0777;
    for (FileStat source : sources.stream().filter(PrivateCopies::isPrivate).toList()) {
      // Only a caller that may write the old file passes its owner on.
      if (replaced.uid() != callerUid
          && !ownerMayRead(replaced, source)
          && Errnos.of(Errno.EACCES, Errno.ESTALE)
              .tolerate(
                  () -> store.client().inode(replaced.inode()).access(SandstoreClient.WRITE))) {
        throw S3Error.ACCESS_DENIED.with(
            "cannot replace the object: its owner may not read the source;"
                + " delete it first, or copy to another key");
      }
      bits &= sharedBits(source, replaced);
    }
    return bits;
  }
}
