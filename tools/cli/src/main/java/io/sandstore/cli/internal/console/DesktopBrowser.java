package io.sandstore.cli.internal.console;

import io.sandstore.cli.internal.output.Output;
import io.sandstore.rpc.internal.ErrorText;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;

/** Opens a secret link in the user's browser. */
final class DesktopBrowser {
  private DesktopBrowser() {}

  /** Does nothing without a desktop, and only warns if the browser cannot be started. */
  static void open(String link) {
    boolean mac = System.getProperty("os.name", "").startsWith("Mac");
    if (!mac && System.getenv("DISPLAY") == null && System.getenv("WAYLAND_DISPLAY") == null) {
      return;
    }
    try {
      new ProcessBuilder(mac ? "open" : "xdg-open", redirectTo(link).toString())
          .redirectOutput(ProcessBuilder.Redirect.DISCARD)
          .redirectError(ProcessBuilder.Redirect.DISCARD)
          .start();
    } catch (IOException e) {
      Output.warn("cannot start a browser, so open the link yourself: " + ErrorText.of(e));
    }
  }

  /**
   * Writes a page that leads to the link and that only its owner can read. The link itself must not
   * be an argument, because every local user can list the arguments of a process.
   */
  static Path redirectTo(String link) throws IOException {
    var ownerOnly = PosixFilePermissions.fromString("rw-------");
    Path page =
        Files.createTempFile(
            "sandstore-ui-", ".html", PosixFilePermissions.asFileAttribute(ownerOnly));
    page.toFile().deleteOnExit();
    return Files.writeString(
        page, "<!doctype html><meta http-equiv=\"refresh\" content=\"0; url=" + link + "\">\n");
  }
}
