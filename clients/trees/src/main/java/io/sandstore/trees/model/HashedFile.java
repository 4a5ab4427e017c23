package io.sandstore.trees.model;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.sandstore.client.Snapshots;
import io.sandstore.client.WholeFiles;
import io.sandstore.host.internal.Digests;
import io.sandstore.host.internal.FileBytes;
import io.sandstore.rpc.PosixException;
import io.sandstore.tree.internal.ClusterPaths;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.security.MessageDigest;
import java.util.Arrays;
import java.util.HashSet;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * A file of a version, identified as the Hub does it.
 *
 * @param path relative to the top of the version
 * @param hash in hexadecimal: the SHA-256 of a large ("LFS") file, or the SHA-1 of a git blob
 */
public record HashedFile(String path, long size, String hash) {

  public static final int FILES_MAX = 100_000;

  /** The start of the names of unfinished copies. */
  public static final String PARTIAL = ".sandstore-";

  /** The key of a file's hash among the lines of {@link WholeFiles#SUMS}. */
  public static final String SUM = "x-hub-hash";

  public static final Pattern HASH = Pattern.compile("[0-9a-f]{64}|[0-9a-f]{40}");

  private static final Pattern SUM_LINE = Pattern.compile("(?m)^" + SUM + ": (" + HASH + ")\n");
  private static final long BLOB_BYTES_MAX = 10 << 20;
  private static final int SHA256_DIGITS = 64;
  private static final int PATH_BYTES_MAX = 1024;
  private static final int NAME_BYTES_MAX = 255;
  private static final int BUFFER_BYTES = 1 << 20;

  /** Reads a file, and chooses the algorithm by its size. */
  static HashedFile read(String path, long size, FileBytes.Input contents) throws IOException {
    return new HashedFile(path, size, hash(size > BLOB_BYTES_MAX, size, contents));
  }

  public static long bytes(List<HashedFile> files) {
    return files.stream().mapToLong(HashedFile::size).sum();
  }

  public boolean isLfs() {
    return hash.length() == SHA256_DIGITS;
  }

  public boolean matches(FileBytes.Input contents) throws IOException {
    return hash.equals(hash(isLfs(), size, contents));
  }

  public boolean matches(byte[] contents) {
    return contents.length == size && hash.equals(hash(isLfs(), contents));
  }

  /** Returns the ID that git gives to a file with these contents. */
  public static String blobId(byte[] contents) {
    return hash(false, contents);
  }

  private static String hash(boolean lfs, byte[] contents) {
    return HexFormat.of().formatHex(digest(lfs, contents.length).digest(contents));
  }

  private static String hash(boolean lfs, long size, FileBytes.Input contents) throws IOException {
    MessageDigest digest = digest(lfs, size);
    ByteBuffer buffer = ByteBuffer.allocate((int) Math.min(size, BUFFER_BYTES - 1) + 1);
    long offset = 0;
    int count;
    do {
      count = FileBytes.fill(contents, buffer.clear(), offset);
      offset += count;
      digest.update(buffer);
    } while (count == buffer.capacity() && offset <= size);
    return HexFormat.of().formatHex(digest.digest());
  }

  private static MessageDigest digest(boolean lfs, long size) {
    MessageDigest digest = Digests.create(lfs ? "SHA-256" : "SHA-1");
    if (!lfs) {
      digest.update(("blob " + size + "\0").getBytes(UTF_8));
    }
    return digest;
  }

  /** Returns the attribute that records the hash until the file's bytes change. */
  public Map<String, byte[]> xattrs() {
    return Map.of(WholeFiles.SUMS, addedTo(new byte[0]));
  }

  /** Returns a value of {@link WholeFiles#SUMS} with this hash instead of any other. */
  byte[] addedTo(byte[] sums) {
    String others = SUM_LINE.matcher(new String(sums, UTF_8)).replaceAll("");
    return (SUM + ": " + hash + "\n" + others).getBytes(UTF_8);
  }

  /** Returns the hash that a file's attributes record, or "". */
  public static String recordedIn(Map<String, byte[]> xattrs) {
    byte[] sums = xattrs.getOrDefault(WholeFiles.SUMS, new byte[0]);
    Matcher line = SUM_LINE.matcher(new String(sums, UTF_8));
    return line.find() ? line.group(1) : "";
  }

  /** Returns true for a relative path that stays inside its directory, on any client's system. */
  public static boolean isValidPath(String path) {
    return UTF_8.newEncoder().canEncode(path)
        && path.getBytes(UTF_8).length <= PATH_BYTES_MAX
        && path.chars().noneMatch(c -> c == '\\' || Character.isISOControl(c))
        && Arrays.stream(path.split("/", -1)).allMatch(HashedFile::isValidName);
  }

  private static boolean isValidName(String name) {
    return !List.of("", ".", "..", Snapshots.DIRECTORY).contains(name)
        && !name.equalsIgnoreCase(".git")
        && !name.startsWith(PARTIAL)
        && name.getBytes(UTF_8).length <= NAME_BYTES_MAX;
  }

  /** Fails with EINVAL unless the paths are valid and form a tree, within the limit of files. */
  public static void requireTree(List<String> paths) throws PosixException {
    requireCount(paths.size());
    Set<String> files = new HashSet<>();
    for (String path : paths) {
      if (!isValidPath(path)) {
        throw new PosixException(
            Errno.EINVAL,
            ("invalid file name '%s': it must be a relative path of up to %d bytes, without"
                    + " backslashes, control characters and the names .., .git, .snapshots and %s*")
                .formatted(path, PATH_BYTES_MAX, PARTIAL));
      } else if (!files.add(path)) {
        throw new PosixException(Errno.EINVAL, "the file " + path + " is listed twice");
      }
    }
    for (String path : paths) {
      if (ClusterPaths.ancestors(path).stream().anyMatch(files::contains)) {
        throw new PosixException(Errno.EINVAL, "a directory of " + path + " is also a file");
      }
    }
  }

  /** Fails with E2BIG above {@link #FILES_MAX}. */
  public static void requireCount(int files) throws PosixException {
    if (files > FILES_MAX) {
      throw new PosixException(
          Errno.E2BIG,
          "a version has at most %,d files: pack them into shards".formatted(FILES_MAX));
    }
  }
}
