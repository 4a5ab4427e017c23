package io.sandstore.web;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.sandstore.host.internal.Digests;
import java.io.IOException;
import java.io.InputStream;
import java.util.Base64;
import java.util.Map;
import java.util.Optional;
import java.util.regex.Pattern;

/**
 * Finds the files of a node's dashboard on the class path, for any HTTP server. The console shares
 * its libraries, styles and overview. Thread-safe.
 */
public final class WebAssets {
  /** The start of the URL path of every script and style sheet. */
  public static final String PREFIX = "/ui/assets/";

  private static final String PREACT = "/io/sandstore/web/preact/";
  private static final Map<String, String> LIBRARIES =
      Map.of(
          "vendor/preact.js", PREACT + "dist/preact.mjs",
          "vendor/hooks.js", PREACT + "hooks/dist/hooks.mjs");

  /** No dots before the extension, so that a name cannot leave the directory. */
  private static final Pattern NAME = Pattern.compile("[a-z]+/[a-z-]+\\.(js|css)");

  private static final String IMPORT_MAP =
      """
      {"imports": {"preact": "/ui/assets/vendor/preact.js", \
      "preact/hooks": "/ui/assets/vendor/hooks.js"}}\
      """;

  /**
   * The Content-Security-Policy of the pages. It allows only the front end's own scripts, no
   * conversion of strings to markup, no frames, and no connection to another server.
   */
  public static final String POLICY =
      String.join(
          "; ",
          "default-src 'none'",
          "script-src 'self' 'sha256-%s'"
              .formatted(Base64.getEncoder().encodeToString(Digests.sha256(IMPORT_MAP))),
          "style-src 'self'",
          "connect-src 'self'",
          "img-src data:",
          "base-uri 'none'",
          "form-action 'none'",
          "frame-ancestors 'none'",
          "require-trusted-types-for 'script'");

  /** A file of the front end, with its media type. */
  public record Asset(String type, String text) {}

  private WebAssets() {}

  /** Returns the page of a node, which shows only the overview of the cluster. */
  public static Asset dashboard() throws IOException {
    return page("dashboard");
  }

  /** Returns the page that runs {@code PROGRAM/main.js}, with {@code style/PROGRAM.css}. */
  public static Asset page(String program) throws IOException {
    String template = read(WebAssets.class, "page.html").orElseThrow();
    return new Asset(
        "text/html; charset=utf-8",
        template.replace("IMPORT_MAP", IMPORT_MAP).replace("PROGRAM", program));
  }

  /** Returns this module's script or style sheet at a URL path, or empty if there is none. */
  public static Optional<Asset> find(String path) throws IOException {
    return find(WebAssets.class, path);
  }

  /** As {@link #find(String)}, in the directory {@code assets} of another class's package. */
  public static Optional<Asset> find(Class<?> owner, String path) throws IOException {
    String name = path.startsWith(PREFIX) ? path.substring(PREFIX.length()) : "";
    if (!NAME.matcher(name).matches()) {
      return Optional.empty();
    }
    String type = name.endsWith(".js") ? "text/javascript" : "text/css";
    return read(owner, LIBRARIES.getOrDefault(name, "assets/" + name))
        .map(text -> new Asset(type + "; charset=utf-8", text));
  }

  private static Optional<String> read(Class<?> owner, String resource) throws IOException {
    try (InputStream in = owner.getResourceAsStream(resource)) {
      return in == null ? Optional.empty() : Optional.of(new String(in.readAllBytes(), UTF_8));
    }
  }
}
