package io.sandstore.s3;

import io.sandstore.client.WholeFiles;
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
record Listing(
    List<KeyStream.Found> objects, List<String> prefixes, Optional<String> next, String last) {

  /**
   * @param start the first key that may come
   * @param delimiter empty: keys as they are
   * @param most keys and prefixes together
   */
  record Query(String prefix, String start, String delimiter, int most) {

    /** The first key behind another; behind all of a prefix if that is one of this list. */
    Query behind(String key) {
      String commonPrefix = common(key).orElse("");
      return from(
          commonPrefix.equals(key) && !key.isEmpty()
              ? KeyNames.after(key)
              : key + Character.MIN_VALUE);
    }

    Query from(String key) {
      return new Query(prefix, key, delimiter, most);
    }

    /** The part of a key up to the delimiter that comes after the prefix. */
    private Optional<String> common(String key) {
      if (delimiter.isEmpty() || !key.startsWith(prefix)) {
        return Optional.empty();
      }
      int at = key.indexOf(delimiter, prefix.length());
      return at < 0 ? Optional.empty() : Optional.of(key.substring(0, at + delimiter.length()));
    }
  }

  static Listing of(WholeFiles files, String bucket, Query query, String... xattrs)
      throws IOException {
    List<KeyStream.Found> objects = new ArrayList<>();
    List<String> prefixes = new ArrayList<>();
    String last = "";
    String from =
        KeyNames.ORDER.compare(query.prefix, query.start) > 0 ? query.prefix : query.start;
    KeyStream keys = new KeyStream(files, bucket, from, query.most + 1, xattrs);
    while (query.most > 0) {
      Optional<KeyStream.Node> node = keys.next();
      String key = node.map(KeyStream.Node::from).orElse("");
      if (node.isPresent()
          && node.get() instanceof KeyStream.Below below
          && (query.prefix.startsWith(key)
              || (query.common(key).isEmpty() && key.startsWith(query.prefix)))) {
        keys.open(below);
        continue;
      }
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
          if (behind.isEmpty()) {
            break;
          }
          int left = query.most - objects.size() - prefixes.size();
          keys = new KeyStream(files, bucket, behind, left + 1, xattrs);
        }
      } else if (node.get() instanceof KeyStream.Found found) {
        objects.add(found);
      }
    }
    return new Listing(objects, prefixes, Optional.empty(), last);
  }
}
