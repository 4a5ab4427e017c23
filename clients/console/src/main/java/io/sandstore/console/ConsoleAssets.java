package io.sandstore.console;

import io.sandstore.web.WebAssets;
import java.io.IOException;
import java.util.Optional;

/** Finds the console's own pages, and the files that it shares with the dashboard. Thread-safe. */
final class ConsoleAssets {

  private ConsoleAssets() {}

  static WebAssets.Asset page() throws IOException {
    return WebAssets.page("console");
  }

  /** Returns the script or style sheet at a URL path, or empty if there is none. */
  static Optional<WebAssets.Asset> find(String path) throws IOException {
    Optional<WebAssets.Asset> own = WebAssets.find(ConsoleAssets.class, path);
    return own.isPresent() ? own : WebAssets.find(path);
  }
}
