package io.sandstore.s3.internal.store;

import io.sandstore.client.FileStat;
import io.sandstore.client.WholeFiles;
import io.sandstore.host.internal.Digests;
import io.sandstore.s3.internal.protocol.Checksums;
import io.sandstore.s3.internal.protocol.Message;
import io.sandstore.s3.internal.protocol.Sum;
import java.nio.charset.StandardCharsets;
import java.time.Instant;
import java.util.Base64;
import java.util.HexFormat;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.regex.Pattern;

/**
 * What an object has beside its bytes, as extended attributes of its file: lines of a name, a colon
 * and a value, for people as well.
 *
 * @param headers content-type, x-amz-meta-... in lower case, and the lines of the ACL
 * @param sums checksums in base64 by {@link Sum#header}, and other facts about the bytes. The
 *     cluster removes them when the file is written.
 * @param tags by their keys
 * @param overwrites see {@link WholeFiles#overwrites}; only read, never stored
 * @param arrived see {@link WholeFiles#arrived}; only read, never stored
 */
public record Attributes(
    Map<String, String> headers,
    Map<String, String> sums,
    Map<String, String> tags,
    long overwrites,
    Optional<Instant> arrived) {

  public static final String META = Message.META;
  public static final String ACL = "x-amz-acl";
  public static final String PUBLIC_READ = "public-read";

  /** A line in {@link #HEADERS}: identifies the bucket and key that the ACL was set on. */
  private static final String ACL_FOR = "x-acl-for";

  /** The effect of an object's ACL at one key (decision 152). */
  public enum Acl {
    PRIVATE,
    PUBLIC,
    /** Public-read without a key, from release 0.5.0 or earlier. The object may be a copy. */
    UNBOUND
  }

  /** Kept as they come, beside those of users. */
  public static final Set<String> KEPT =
      Set.of(
          "content-type",
          "content-disposition",
          "content-encoding",
          "content-language",
          "cache-control",
          "expires",
          ACL,
          "x-amz-website-redirect-location");

  public static final String HEADERS = "user.s3.headers";
  public static final String TAGS = "user.s3.tags";

  /** Makes a directory an object: its headers, sums and tags in one value . */
  public static final String FOLDER = "user.s3.folder";

  /** The prefixes of the lines in {@link #FOLDER}, and the attribute that a file has them in. */
  private static final Map<String, String> FOLDER_SECTIONS =
      Map.of("header ", HEADERS, "sum ", WholeFiles.SUMS, "tag ", TAGS);

  static final String[] OF_DIRECTORY = {FOLDER, HEADERS, TAGS, WholeFiles.ARRIVED};
  static final String[] ALL = {
    WholeFiles.SUMS, HEADERS, TAGS, WholeFiles.OVERWRITES, WholeFiles.ARRIVED
  };
  private static final String MD5_OF_NOTHING = "d41d8cd98f00b204e9800998ecf8427e";

  /** The entry of {@link #sums} for an ETag that is not the MD5 of the bytes. */
  private static final String ETAG = "x-etag";

  /** An MD5 and a number of parts. The ETag of a file is longer. */
  private static final int S3_ETAG_LENGTH_MAX = 38;

  private static final Pattern ETAG_FORMAT = Pattern.compile("[0-9a-f]{32,60}(-[0-9]{1,5})?");

  /**
   * Finds the names of user metadata in which tools record a checksum, size or modification time,
   * such as rclone's mtime and md5chksum, or s3cmd-attrs.
   */
  private static final Pattern DESCRIBES_BYTES =
      Pattern.compile(
          "md5|sha-?[0-9]|crc[0-9]|blake[0-9]|xxh|checksum|digest|mtime|modtime"
              + "|(hash|size|length)$|modified(?!.?by)|[-_](sha|crc|etag|attrs)$");

  /** A line in {@link #HEADERS}: the object had checksums when such metadata was stored. */
  private static final String HAD_SUMS = "x-had-sums";

  public static final Attributes NONE = new Attributes(Map.of(), Map.of(), Map.of());

  /** Creates the attributes of a new file. */
  public Attributes(
      Map<String, String> headers, Map<String, String> sums, Map<String, String> tags) {
    this(headers, sums, tags, 0, Optional.empty());
  }

  /** Returns the names of all extended attributes that {@link #of} reads. */
  public static String[] xattrNames() {
    return ALL.clone();
  }

  public static Attributes of(Map<String, byte[]> xattrs) {
    Map<String, String> headers = lines(xattrs.get(HEADERS));
    Map<String, String> sums = lines(xattrs.get(WholeFiles.SUMS));
    // Release 0.2.0 stored some objects without checksums, though none with rclone's md5chksum.
    boolean edited =
        sums.isEmpty()
            && (headers.containsKey(HAD_SUMS)
                || headers.containsKey(META + "md5chksum")
                || WholeFiles.overwrites(xattrs) > 0);
    // Whoever has the cluster mounted can write anything there: one file must not spoil a list.
    headers.keySet().removeIf(name -> !isKept(name) && !name.equals(ACL_FOR));
    sums.entrySet().removeIf(sum -> !Sum.isPossible(sum.getKey(), sum.getValue()));
    if (edited) {
      headers.keySet().removeIf(DESCRIBES_BYTES.asPredicate());
    }
    return new Attributes(
        headers,
        sums,
        lines(xattrs.get(TAGS)),
        WholeFiles.overwrites(xattrs),
        WholeFiles.arrived(xattrs));
  }

  /** Like {@link #of}, for a directory that has {@link #FOLDER}. */
  static Attributes ofFolder(Map<String, byte[]> xattrs) {
    Map<String, String> all = lines(xattrs.get(FOLDER));
    Map<String, byte[]> unpacked = new TreeMap<>(xattrs);
    FOLDER_SECTIONS.forEach(
        (prefix, xattr) -> {
          Map<String, String> section = new TreeMap<>();
          all.forEach(
              (name, value) -> {
                if (name.startsWith(prefix)) {
                  section.put(name.substring(prefix.length()), value);
                }
              });
          unpacked.put(xattr, value(section));
        });
    return of(unpacked);
  }

  /** Returns the value of {@link #FOLDER}. */
  byte[] folderValue() {
    Map<String, byte[]> xattrs = xattrs();
    Map<String, String> all = new TreeMap<>(Map.of("version", "1"));
    FOLDER_SECTIONS.forEach(
        (prefix, xattr) ->
            lines(xattrs.get(xattr)).forEach((name, value) -> all.put(prefix + name, value)));
    return value(all);
  }

  /** True of a header, in lower case, that is given back as it came. */
  public static boolean isKept(String header) {
    return KEPT.contains(header) || header.startsWith(META);
  }

  private static Map<String, String> lines(byte @org.jspecify.annotations.Nullable [] value) {
    Map<String, String> found = new TreeMap<>();
    if (value != null) {
      for (String line : new String(value, StandardCharsets.UTF_8).split("\n", -1)) {
        int colon = line.indexOf(": ");
        if (colon > 0) {
          found.put(line.substring(0, colon), line.substring(colon + 2));
        }
      }
    }
    return found;
  }

  /** The value of an attribute; names and values have no ends of lines. */
  public static byte[] value(Map<String, String> lines) {
    StringBuilder text = new StringBuilder();
    lines.forEach((name, value) -> text.append(name).append(": ").append(value).append('\n'));
    return text.toString().getBytes(StandardCharsets.UTF_8);
  }

  /** Returns the headers that responses show: all but those of the ACL. */
  public Map<String, String> headersWithoutAcl() {
    Map<String, String> shown = new TreeMap<>(headers);
    shown.keySet().removeAll(Set.of(ACL, ACL_FOR));
    return shown;
  }

  /** Returns the headers with or without the public-read ACL for a key. */
  public Map<String, String> headersWithAcl(boolean isPublic, String bucket, String key) {
    Map<String, String> changed = headersWithoutAcl();
    if (isPublic) {
      changed.put(ACL, PUBLIC_READ);
      changed.put(ACL_FOR, digestOf(bucket, key));
    }
    return changed;
  }

  public Acl aclAt(String bucket, String key) {
    if (!PUBLIC_READ.equals(headers.get(ACL))) {
      return Acl.PRIVATE;
    }
    String setOn = headers.get(ACL_FOR);
    if (setOn == null) {
      return Acl.UNBOUND;
    }
    return setOn.equals(digestOf(bucket, key)) ? Acl.PUBLIC : Acl.PRIVATE;
  }

  /** A key itself can have 1,024 bytes, and line breaks. */
  private static String digestOf(String bucket, String key) {
    return HexFormat.of().formatHex(Digests.sha256(bucket + "/" + key));
  }

  /** Returns the lines of {@link #HEADERS} that give this object some headers. */
  public Map<String, String> storedHeaders(Map<String, String> wanted) {
    if (sums.isEmpty() || wanted.keySet().stream().noneMatch(DESCRIBES_BYTES.asPredicate())) {
      return wanted;
    }
    Map<String, String> marked = new TreeMap<>(wanted);
    marked.put(HAD_SUMS, "true");
    return marked;
  }

  public Map<String, byte[]> xattrs() {
    Map<String, byte[]> xattrs = new LinkedHashMap<>();
    Map.of(HEADERS, storedHeaders(headers), WholeFiles.SUMS, sums, TAGS, tags)
        .forEach(
            (name, lines) -> {
              if (!lines.isEmpty()) {
                xattrs.put(name, value(lines));
              }
            });
    return xattrs;
  }

  public Attributes withSums(Map<Sum, byte[]> found) {
    Map<String, String> texts = new TreeMap<>();
    found.forEach(
        (sum, value) -> texts.put(sum.header(), Base64.getEncoder().encodeToString(value)));
    return new Attributes(headers, texts, tags);
  }

  /** Returns these attributes with one more entry in {@link #sums}. */
  public Attributes withSum(String name, String value) {
    Map<String, String> more = new TreeMap<>(sums);
    more.put(name, value);
    return new Attributes(headers, more, tags);
  }

  /** Replaces the x-amz-checksum values and keeps the ETag. */
  public Attributes withOnlyChecksums(Map<Sum, byte[]> checksums) {
    Map<String, String> kept = new TreeMap<>(sums);
    Sum.CHECKSUMS.forEach(sum -> kept.remove(sum.header()));
    kept.remove(PartChecksums.ATTRIBUTE);
    kept.putAll(withSums(checksums).sums);
    return new Attributes(headers, kept, tags);
  }

  public Attributes withEtag(String etag) {
    return storedEtag().equals(Optional.of(etag)) ? this : withSum(ETAG, etag);
  }

  public Checksums checksums() {
    return Checksums.of(sums);
  }

  /** Returns the ETag that a gateway recorded, unless the file was written since. */
  public Optional<String> storedEtag() {
    String etag = sums.get(ETAG);
    // An import may have recorded an ETag that looks like the MD5 without being it.
    if (etag != null
        && ETAG_FORMAT.matcher(etag).matches()
        && (etag.length() != MD5_OF_NOTHING.length() || !sums.containsKey(Sum.MD5.header()))) {
      return Optional.of(etag);
    }
    return Optional.ofNullable(sums.get(Sum.MD5.header()))
        .map(md5 -> HexFormat.of().formatHex(Base64.getDecoder().decode(md5)));
  }

  /** Returns true unless the bytes, or those of which they are a copy, came through S3. */
  public boolean isWrittenAsFile() {
    return storedEtag().filter(etag -> etag.length() <= S3_ETAG_LENGTH_MAX).isEmpty();
  }

  /** Returns the stored ETag, or else one that identifies this version of the file. */
  public String etag(FileStat file) {
    return storedEtag().orElseGet(() -> file.size() == 0 ? MD5_OF_NOTHING : versionEtag(file));
  }

  /** The suffix tells clients that it is no MD5. Without overwrites, it is as in release 0.2.0. */
  private String versionEtag(FileStat file) {
    HexFormat hex = HexFormat.of();
    return hex.toHexDigits(file.inode())
        + hex.toHexDigits(file.mtimeMs() * 1_000_000 + file.mtimeNs())
        + hex.toHexDigits(file.size(), 12)
        + (overwrites == 0 ? "" : Long.toHexString(overwrites))
        + "-1";
  }
}
