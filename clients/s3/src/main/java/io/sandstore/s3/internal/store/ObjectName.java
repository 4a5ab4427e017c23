package io.sandstore.s3.internal.store;

import io.sandstore.s3.internal.protocol.S3Error;
import io.sandstore.s3.internal.protocol.S3Exception;
import java.util.ArrayList;
import java.util.List;

/**
 * Where an object lies below its bucket.
 *
 * @param path names of directories and of its file
 * @param beside where it is if a directory has that name
 */
public record ObjectName(List<String> path, List<String> beside) {

  private static final int KEY_BYTES_MAX = 1024;

  /** The longest path that a cluster takes, less a root and a bucket. */
  private static final int PATH_BYTES_MAX = 3900;

  /**
   * @throws S3Exception if no object can have this key
   */
  public static ObjectName of(String key) throws S3Exception {
    if (KeyNames.bytes(key) > KEY_BYTES_MAX) {
      throw S3Error.KEY_TOO_LONG.with(
          "the object key exceeds the limit of " + KEY_BYTES_MAX + " bytes");
    }
    if (key.indexOf('\0') >= 0) {
      throw S3Error.INVALID_ARGUMENT.with("an object key must not contain NUL");
    }
    String[] parts = key.split("/", -1);
    List<String> directories = new ArrayList<>();
    for (int i = 0; i < parts.length - 1; i++) {
      directories.addAll(KeyNames.ofDirectory(parts[i]));
    }
    String last = parts[parts.length - 1];
    List<String> path = joined(directories, KeyNames.ofObject(last));
    if (KeyNames.bytes(String.join("/", path)) > PATH_BYTES_MAX) {
      throw S3Error.KEY_TOO_LONG.with("the object key has too many consecutive slashes");
    }
    return new ObjectName(path, joined(directories, KeyNames.besideDirectory(last)));
  }

  /** The places where the object can be, in the order in which to look. */
  List<List<String>> candidates() {
    return path.equals(beside) ? List.of(path) : List.of(path, beside);
  }

  /** The directories above the object's file. */
  public List<String> directories() {
    return path.subList(0, path.size() - 1);
  }

  /** The object's other name; empty if that is too long for the same directory. */
  public String besideInSameDirectory() {
    return beside.size() == path.size() ? beside.getLast() : "";
  }

  private static List<String> joined(List<String> directories, List<String> names) {
    List<String> all = new ArrayList<>(directories);
    all.addAll(names);
    return all;
  }
}
