package io.sandstore.s3.internal.store;

import io.sandstore.s3.internal.protocol.S3Exception;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/**
 * A page of a bucket's keys.
 *
 * @param prefixes what keys have in common up to a delimiter, in place of them
 * @param next the first key that is not looked at yet, if there may be more
 * @param last the last key or prefix here
 */
public record Listing(
    List<KeyStream.Found> objects, List<String> prefixes, Optional<String> next, String last) {

  /**
   * @param start the first key that may come
   * @param delimiter empty: keys as they are
   * @param most keys and prefixes together
   * @param links whether symbolic links to files are objects, and the prefix may lead into
   *     snapshots
   */
  public record Query(String prefix, String start, String delimiter, int most, boolean links) {

    public Query(String prefix, String start, String delimiter, int most) {
      this(prefix, start, delimiter, most, true);
    }

    /** Starts after a key, and after all of the common prefix that it belongs to. */
    public Query behind(String key) {
      return from(
          common(key)
              .map(KeyNames::after)
              .filter(next -> !next.isEmpty())
              .orElse(key + Character.MIN_VALUE));
    }

    public Query from(String key) {
      return new Query(prefix, key, delimiter, most, links);
    }

    /** The part of a key up to the delimiter that comes after the prefix. */
    public Optional<String> common(String key) {
      if (delimiter.isEmpty() || !key.startsWith(prefix)) {
        return Optional.empty();
      }
      int at = key.indexOf(delimiter, prefix.length());
      return at < 0 ? Optional.empty() : Optional.of(key.substring(0, at + delimiter.length()));
    }
  }

  /**
   * Returns a page that omits no key, because a client may delete its copies of missing ones. It
   * ends before a directory that the caller cannot read, and the next page fails.
   *
   * @throws S3Exception NoSuchBucket, AccessDenied
   */
  public static Listing of(ObjectStore store, String bucket, Query query, String... xattrs)
      throws IOException {
    return inBucket(store, bucket, read(store, bucket, query, true, xattrs));
  }

  /** As {@link #of}, but skips unreadable directories unless the prefix leads into one. */
  public static Listing ofReadable(ObjectStore store, String bucket, Query query, String... xattrs)
      throws IOException {
    return inBucket(store, bucket, read(store, bucket, query, false, xattrs));
  }

  private static Listing inBucket(ObjectStore store, String bucket, Listing page)
      throws IOException {
    if (page.objects.isEmpty() && page.prefixes.isEmpty()) {
      store.requireBucket(bucket);
    }
    return page;
  }

  private static Listing read(
      ObjectStore store, String bucket, Query query, boolean complete, String[] xattrs)
      throws IOException {
    List<KeyStream.Found> objects = new ArrayList<>();
    List<String> prefixes = new ArrayList<>();
    String last = "";
    String from =
        KeyNames.ORDER.compare(query.prefix, query.start) > 0 ? query.prefix : query.start;
    if (!from.startsWith(query.prefix)) {
      return new Listing(objects, prefixes, Optional.empty(), last);
    }
    KeyStream keys =
        new KeyStream(store, bucket, query.from(from), complete, query.most + 1, xattrs);
    while (query.most > 0) {
      Optional<KeyStream.Node> node;
      try {
        node = nextToShow(keys, query);
      } catch (S3Exception unreadable) {
        if (last.isEmpty()) {
          throw unreadable;
        }
        return new Listing(objects, prefixes, Optional.of(query.behind(last).start), last);
      }
      String key = node.map(KeyStream.Node::from).orElse("");
      if (node.isEmpty() || !key.startsWith(query.prefix)) {
        break;
      }
      Optional<String> common = query.common(key);
      String shown = common.orElse(key);
      if (shown.equals(last) && !last.isEmpty()) {
        continue; // the same object or prefix, by another name
      }
      if (objects.size() + prefixes.size() == query.most) {
        return new Listing(objects, prefixes, Optional.of(key), last);
      }
      last = shown;
      if (common.isPresent()) {
        prefixes.add(shown);
        if (!shown.equals(key)) { // others may begin like it: past all of them at once
          String behind = KeyNames.after(shown);
          if (behind.isEmpty() || !behind.startsWith(query.prefix)) {
            break;
          }
          int left = query.most - objects.size() - prefixes.size();
          keys = new KeyStream(store, bucket, query.from(behind), complete, left + 1, xattrs);
        }
      } else if (node.get() instanceof KeyStream.Found found) {
        objects.add(found);
      }
    }
    return new Listing(objects, prefixes, Optional.empty(), last);
  }

  /** Opens directories until an object, a common prefix or the end of the prefix comes. */
  private static Optional<KeyStream.Node> nextToShow(KeyStream keys, Query query)
      throws IOException {
    Optional<KeyStream.Node> node = keys.next();
    while (node.orElse(null) instanceof KeyStream.Below below
        && (query.prefix.startsWith(below.from())
            || (query.common(below.from()).isEmpty() && below.from().startsWith(query.prefix)))) {
      keys.open(below);
      node = keys.next();
    }
    return node;
  }
}
