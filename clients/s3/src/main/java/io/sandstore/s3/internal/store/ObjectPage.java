package io.sandstore.s3.internal.store;

import java.time.Instant;
import java.util.List;
import java.util.Optional;

/**
 * A page of a listing as the client sees it, from the cluster or from an origin.
 *
 * @param next where the next page starts, if there is one
 * @param last the last key or prefix of this page
 */
public record ObjectPage(
    List<Entry> objects, List<String> prefixes, Optional<String> next, String last) {

  /**
   * @param attributes as far as the listing has requested them
   */
  public record Entry(
      String key, Instant modified, String etag, long size, Attributes attributes) {}

  public static ObjectPage of(Listing listing) {
    return new ObjectPage(
        listing.objects().stream().map(ObjectPage::entry).toList(),
        listing.prefixes(),
        listing.next(),
        listing.last());
  }

  private static Entry entry(KeyStream.Found found) {
    StoredObject object = StoredObject.of(found.path(), found.file());
    return new Entry(
        found.from(),
        object.listedTime(),
        object.etag(),
        object.file().size(),
        object.attributes());
  }
}
