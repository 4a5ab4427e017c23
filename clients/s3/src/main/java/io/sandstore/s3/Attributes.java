package io.sandstore.s3;

import io.sandstore.client.FileStat;
import io.sandstore.client.WholeFiles;
import java.nio.charset.StandardCharsets;
import java.util.Base64;
import java.util.HexFormat;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;

/**
 * What an object has beside its bytes, as extended attributes of its file: lines of a name, a colon
 * and a value, for people as well.
 *
 * @param headers as they are given back: content-type, x-amz-meta-... in lower case
 * @param sums of its bytes, in base64, by {@link Sum#header}; gone if somebody wrote to the file
 * @param tags by their keys
 */
record Attributes(Map<String, String> headers, Map<String, String> sums, Map<String, String> tags) {

  static final String META = "x-amz-meta-";

  /** Kept as they come, beside those of users. */
  static final Set<String> KEPT =
      Set.of(
          "content-type",
          "content-disposition",
          "content-encoding",
          "content-language",
          "cache-control",
          "expires",
          Acls.HEADER,
          "x-amz-website-redirect-location");

  static final String HEADERS = "user.s3.headers";
  static final String TAGS = "user.s3.tags";
  static final String[] ALL = {WholeFiles.SUMS, HEADERS, TAGS};
  private static final String MD5_OF_NOTHING = "d41d8cd98f00b204e9800998ecf8427e";
  static final Attributes NONE = new Attributes(Map.of(), Map.of(), Map.of());

  static Attributes of(Map<String, byte[]> xattrs) {
    Map<String, String> headers = lines(xattrs.get(HEADERS));
    Map<String, String> sums = lines(xattrs.get(WholeFiles.SUMS));
    // Whoever has the cluster mounted can write anything there: one file must not spoil a list.
    headers.keySet().removeIf(name -> !isKept(name));
    sums.entrySet().removeIf(sum -> !Sum.isPossible(sum.getKey(), sum.getValue()));
    return new Attributes(headers, sums, lines(xattrs.get(TAGS)));
  }

  /** True of a header, in lower case, that is given back as it came. */
  static boolean isKept(String header) {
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
  static byte[] value(Map<String, String> lines) {
    StringBuilder text = new StringBuilder();
    lines.forEach((name, value) -> text.append(name).append(": ").append(value).append('\n'));
    return text.toString().getBytes(StandardCharsets.UTF_8);
  }

  Map<String, byte[]> xattrs() {
    Map<String, byte[]> xattrs = new LinkedHashMap<>();
    Map.of(HEADERS, headers, WholeFiles.SUMS, sums, TAGS, tags)
        .forEach(
            (name, lines) -> {
              if (!lines.isEmpty()) {
                xattrs.put(name, value(lines));
              }
            });
    return xattrs;
  }

  Attributes withSums(Map<Sum, byte[]> found) {
    Map<String, String> texts = new TreeMap<>();
    found.forEach(
        (sum, value) -> texts.put(sum.header(), Base64.getEncoder().encodeToString(value)));
    return new Attributes(headers, texts, tags);
  }

  Attributes withSumsOf(Attributes other) {
    return new Attributes(headers, other.sums, tags);
  }

  /**
   * The MD5 of the bytes if a client gave it; else what names this file as it is now, with an end
   * that says that it is no MD5. A file that somebody writes to gets another one.
   */
  String etag(FileStat file) {
    if (file.size() == 0) {
      return MD5_OF_NOTHING; // which costs nothing
    }
    String md5 = sums.getOrDefault(Sum.MD5.header(), "");
    if (!md5.isEmpty()) {
      return HexFormat.of().formatHex(Base64.getDecoder().decode(md5));
    }
    HexFormat hex = HexFormat.of();
    return hex.toHexDigits(file.inode())
        + hex.toHexDigits(file.mtimeMs() * 1_000_000 + file.mtimeNs())
        + hex.toHexDigits(file.size(), 12)
        + "-1";
  }
}
