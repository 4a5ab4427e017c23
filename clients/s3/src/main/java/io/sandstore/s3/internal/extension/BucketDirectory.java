package io.sandstore.s3.internal.extension;

import io.sandstore.client.FileStat;
import io.sandstore.s3.internal.protocol.S3Error;
import io.sandstore.s3.internal.protocol.S3Exception;
import io.sandstore.s3.internal.protocol.Target;
import io.sandstore.s3.internal.store.KeyNames;
import io.sandstore.s3.internal.store.ObjectName;
import io.sandstore.s3.internal.store.ObjectStore;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;

/**
 * A bucket, or the directory of a key prefix.
 *
 * @param names the path below the bucket
 */
record BucketDirectory(String bucket, List<String> names) {

  /** Parses {@code BUCKET} or {@code BUCKET/PREFIX}, with or without a slash at the end. */
  static BucketDirectory parse(String text) throws S3Exception {
    Target target = Target.of("", "", "/" + text);
    if (!Target.isBucketName(target.bucket())) {
      throw S3Error.INVALID_BUCKET_NAME.with(
          "invalid directory '" + text + "': expected BUCKET or BUCKET/PREFIX");
    }
    String key = target.key();
    return new BucketDirectory(
        target.bucket(),
        ObjectName.of(key.isEmpty() || key.endsWith("/") ? key : key + "/").directories());
  }

  /** Returns the directory at a path of the cluster, or empty if that is in none of the buckets. */
  static Optional<BucketDirectory> at(ObjectStore store, String path) {
    List<String> root = split(store.root());
    List<String> all = split(path);
    int depth = root.size();
    return all.size() > depth
            && all.subList(0, depth).equals(root)
            && Target.isBucketName(all.get(depth))
        ? Optional.of(new BucketDirectory(all.get(depth), all.subList(depth + 1, all.size())))
        : Optional.empty();
  }

  static List<String> split(String path) {
    return Arrays.stream(path.split("/", -1)).filter(name -> !name.isEmpty()).toList();
  }

  /** Returns the directory with only the first names of this one. */
  BucketDirectory ancestor(int depth) {
    return new BucketDirectory(bucket, names.subList(0, depth));
  }

  String path(ObjectStore store) {
    return names.isEmpty() ? store.path(bucket) : store.path(bucket, names);
  }

  /** Returns the path, after checking that it is a directory and passes no symbolic link. */
  String require(ObjectStore store) throws IOException {
    int found = inodes(store).size();
    if (found == 0) {
      throw S3Exception.noSuchBucket(bucket);
    }
    if (found <= names.size()) {
      throw S3Error.NO_SUCH_KEY.with("directory " + this + " does not exist");
    }
    return path(store);
  }

  /**
   * Returns the inodes of the bucket and of the directories down to this one, as far as they exist.
   *
   * @throws S3Exception AccessDenied at a symbolic link, which could leave the gateway's root
   */
  List<Long> inodes(ObjectStore store) throws IOException {
    List<Long> inodes = new ArrayList<>();
    for (int depth = 0; depth <= names.size(); depth++) {
      Optional<FileStat> found = store.directories().lstat(ancestor(depth).path(store));
      if (found.filter(FileStat::isSymlink).isPresent()) {
        throw S3Error.ACCESS_DENIED.with(
            ancestor(depth) + " is a symbolic link: name the directory itself");
      }
      if (found.isEmpty() || !found.get().isDirectory()) {
        break;
      }
      inodes.add(found.get().inode());
    }
    return inodes;
  }

  /** Returns the text for {@link #parse}. */
  @Override
  public String toString() {
    String text = bucket + "/" + KeyNames.keyOf(names, true);
    return text.endsWith("/") && !text.endsWith("//") ? text.substring(0, text.length() - 1) : text;
  }
}
