package io.sandstore.s3.internal.object;

import io.sandstore.s3.internal.protocol.Exchange;
import io.sandstore.s3.internal.store.Attributes;
import java.util.Locale;
import java.util.Map;
import org.eclipse.jetty.http.MimeTypes;

/** Chooses the media type of an object that has none stored. */
final class MediaTypes {

  /** The type that S3 gives to an upload without one. */
  private static final String UNKNOWN = "binary/octet-stream";

  /** Additions and corrections to Jetty's table, by extension. */
  private static final Map<String, String> OWN =
      Map.ofEntries(
          Map.entry("flac", "audio/flac"),
          Map.entry("jsonl", "application/x-ndjson"),
          Map.entry("log", "text/plain"),
          Map.entry("m4a", "audio/mp4"),
          Map.entry("md", "text/markdown"),
          Map.entry("mkv", "video/x-matroska"),
          Map.entry("parquet", "application/vnd.apache.parquet"),
          Map.entry("svgz", "application/gzip"),
          Map.entry("webm", "video/webm"),
          Map.entry("yaml", "application/yaml"),
          Map.entry("yml", "application/yaml"));

  private MediaTypes() {}

  /** Returns the type by the key's extension for a file, and S3's default for an upload. */
  static String byDefault(String key, Attributes attributes) {
    int dot = key.lastIndexOf('.');
    if (dot <= key.lastIndexOf('/') || !attributes.isWrittenAsFile()) {
      return UNKNOWN;
    }
    String extension = key.substring(dot + 1).toLowerCase(Locale.ROOT);
    String known = MimeTypes.DEFAULTS.getMimeForExtension(extension);
    return OWN.getOrDefault(extension, known == null ? UNKNOWN : known);
  }

  /**
   * Sets the default type. The author of a file has not asked for it to be a web page, so a browser
   * may display it, but runs no script in it and gives it no origin.
   */
  static void set(Exchange exchange, Attributes attributes) {
    if (attributes.headers().containsKey("content-type")) {
      return;
    }
    String type = byDefault(exchange.key(), attributes);
    exchange.set("Content-Type", type);
    if (!type.equals(UNKNOWN) && !exchange.has("response-content-type")) {
      exchange.set("X-Content-Type-Options", "nosniff");
      if (type.endsWith("html") || type.endsWith("xml")) { // Some PDF viewers fail in a sandbox.
        exchange.set("Content-Security-Policy", "sandbox");
      }
    }
  }
}
