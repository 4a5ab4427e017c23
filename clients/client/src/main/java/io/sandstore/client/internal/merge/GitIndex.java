package io.sandstore.client.internal.merge;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.sandstore.host.internal.Digests;
import java.nio.BufferUnderflowException;
import java.nio.ByteBuffer;
import java.security.MessageDigest;
import java.util.Arrays;
import java.util.Optional;
import java.util.TreeSet;

/**
 * The paths in a git index of version 2, 3 or 4, with SHA-1 or SHA-256. JGit's {@code DirCache}
 * reads only local files. Immutable.
 */
final class GitIndex {
  static final GitIndex EMPTY = new GitIndex();

  /** Bounds the file, and its paths after the compression of version 4 is undone. */
  static final int BYTES_MAX = 64 << 20;

  private static final int SIGNATURE = 0x44495243; // DIRC
  private static final int SPARSE_EXTENSION = 0x73646972; // sdir
  private static final int STAT_BYTES = 40;
  private static final int EXTENDED_FLAG = 0x4000;

  /** A sparse index lists a directory that is not checked out with a final slash. */
  private final TreeSet<String> paths = new TreeSet<>();

  private GitIndex() {}

  /** Returns empty for a corrupt index, and for a split one, which does not list every path. */
  static Optional<GitIndex> parse(byte[] file) {
    return parse(file, "SHA-1").or(() -> parse(file, "SHA-256"));
  }

  private static Optional<GitIndex> parse(byte[] file, String algorithm) {
    MessageDigest digest = Digests.create(algorithm);
    int idBytes = digest.getDigestLength();
    int end = file.length - idBytes;
    if (end < 0) {
      return Optional.empty();
    }
    digest.update(file, 0, end);
    byte[] checksum = Arrays.copyOfRange(file, end, file.length);
    // With index.skipHash, git writes zeros.
    if (!Arrays.equals(checksum, digest.digest()) && !Arrays.equals(checksum, new byte[idBytes])) {
      return Optional.empty();
    }
    GitIndex index = new GitIndex();
    ByteBuffer in = ByteBuffer.wrap(file, 0, end);
    try {
      return index.readEntries(in, idBytes) && skipExtensions(in)
          ? Optional.of(index)
          : Optional.empty();
    } catch (BufferUnderflowException | IllegalArgumentException | IndexOutOfBoundsException _) {
      return Optional.empty();
    }
  }

  private boolean readEntries(ByteBuffer in, int idBytes) {
    int version = in.getInt() == SIGNATURE ? in.getInt() : 0;
    if (version < 2 || version > 4) {
      return false;
    }
    byte[] path = new byte[0];
    long pathBytes = 0;
    for (long left = Integer.toUnsignedLong(in.getInt()); left > 0; left--) {
      int start = in.position();
      if ((in.position(start + STAT_BYTES + idBytes).getShort() & EXTENDED_FLAG) != 0) {
        in.getShort();
      }
      int shared = version == 4 ? path.length - varint(in) : 0;
      int suffix = 0;
      while (in.get(in.position() + suffix) != 0) {
        suffix++;
      }
      pathBytes += shared + suffix;
      if (shared < 0 || shared > path.length || pathBytes > BYTES_MAX) {
        return false;
      }
      path = Arrays.copyOf(path, shared + suffix);
      in.get(path, shared, suffix);
      in.position(version == 4 ? in.position() + 1 : start + ((in.position() - start + 8) & ~7));
      paths.add(new String(path, UTF_8));
    }
    return true;
  }

  private static int varint(ByteBuffer in) {
    int next = in.get();
    int value = next & 0x7f;
    while (next < 0) {
      next = in.get();
      value = ((value + 1) << 7) | (next & 0x7f);
    }
    return value;
  }

  /** An extension is optional if its name starts with a capital letter. */
  private static boolean skipExtensions(ByteBuffer in) {
    while (in.hasRemaining()) {
      int name = in.getInt();
      int length = in.getInt();
      if (length < 0 || (name != SPARSE_EXTENSION && (name >> 24 < 'A' || name >> 24 > 'Z'))) {
        return false;
      }
      in.position(in.position() + length);
    }
    return true;
  }

  /** Returns true if the path, or anything below it, may be tracked. */
  boolean tracks(String path) {
    String below = paths.ceiling(path + "/");
    String above = paths.floor(path);
    return (below != null && below.startsWith(path + "/"))
        || (above != null
            && (above.equals(path) || (above.endsWith("/") && path.startsWith(above))));
  }
}
