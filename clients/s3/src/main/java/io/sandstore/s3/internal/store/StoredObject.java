package io.sandstore.s3.internal.store;

import io.sandstore.client.FileStat;
import io.sandstore.client.WholeFiles.Described;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.Map;
import java.util.Optional;

/**
 * An object that is there.
 *
 * @param path of its file
 * @param folder whether that is a directory with a folder marker
 */
public record StoredObject(String path, FileStat file, Attributes attributes, boolean folder) {

  // Entries of Attributes.sums in the copy of an object from another store.
  public static final String ORIGIN_ETAG = "x-origin-etag";
  public static final String ORIGIN_CACHE = "x-origin-cache";
  public static final String ORIGIN_MODIFIED = "x-origin-modified";
  public static final String ORIGIN_ENCRYPTION = "x-origin-encryption";

  public StoredObject(String path, FileStat file, Attributes attributes) {
    this(path, file, attributes, false);
  }

  public static StoredObject of(String path, Described file) {
    return KeyDirectories.hasMarker(file)
        ? new StoredObject(path, file.stat(), Attributes.ofFolder(file.xattrs()), true)
        : new StoredObject(path, file.stat(), Attributes.of(file.xattrs()));
  }

  /** Returns an object of plain bytes with an ETag that S3 has not assigned. */
  public static StoredObject withEtag(String path, FileStat file, String etag) {
    Map<String, String> headers = Map.of("content-type", "application/octet-stream");
    Map<String, String> sums = Map.of(ORIGIN_CACHE, path, ORIGIN_ETAG, etag);
    return new StoredObject(path, file, new Attributes(headers, sums, Map.of()));
  }

  public String etag() {
    return fromOrigin(ORIGIN_ETAG)
        .filter(etag -> etag.matches("[!#-~]{1,256}"))
        .orElseGet(() -> attributes.etag(file));
  }

  /** Returns the time since which the key has had these contents. */
  public Instant arrived() {
    return attributes.arrived().orElseGet(file::mtime);
  }

  /** Returns the time that listings report. */
  Instant listedTime() {
    return fromOrigin(ORIGIN_MODIFIED)
        .filter(seconds -> seconds.matches("[0-9]{1,11}"))
        .map(seconds -> Instant.ofEpochSecond(Long.parseLong(seconds)))
        .orElseGet(this::arrived);
  }

  /** To the second, as headers say it. */
  public Instant modified() {
    return listedTime().truncatedTo(ChronoUnit.SECONDS);
  }

  /** Returns a fact that the origin reported, if the object is still in its attached bucket. */
  public Optional<String> fromOrigin(String name) {
    String cache = attributes.sums().get(ORIGIN_CACHE);
    return cache != null && path.replace("//", "/").startsWith(cache) // A root may end with "/".
        ? Optional.ofNullable(attributes.sums().get(name))
        : Optional.empty();
  }
}
