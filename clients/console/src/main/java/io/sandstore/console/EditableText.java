package io.sandstore.console;

import io.sandstore.text.internal.VisibleText;
import io.sandstore.workspaces.FilePatch;

/**
 * Converts a conflicting file to and from the text of a browser's editor, which holds only Unicode
 * and only line feeds. Lines that the user does not touch keep their bytes.
 *
 * @param crlf both sides end all lines with CRLF, so the result does too, and the editor hides them
 */
record EditableText(boolean crlf) {
  private static final String CR = "<U+000D>";

  /** Chooses the line endings by the source's and the workspace's file. */
  static EditableText of(FilePatch sides) {
    return new EditableText(sides.hasOnlyCrlf());
  }

  String text(byte[] bytes) {
    String text = VisibleText.text(bytes);
    return crlf ? text.replace(CR + "\n", "\n") : text;
  }

  /**
   * Returns the file that a text stands for.
   *
   * @throws IllegalArgumentException if it has an invalid escape
   */
  byte[] bytes(String text) {
    return VisibleText.parse(crlf ? text.replace("\n", "\r\n") : text);
  }
}
