package io.sandstore.mcp;

/** The numbers of lines in a text that end with CRLF, and with LF alone. */
record LineEndings(long crlf, long lf) {
  static LineEndings of(String text) {
    int crlf = text.length() - toLf(text).length();
    return new LineEndings(crlf, text.chars().filter(c -> c == '\n').count() - crlf);
  }

  static String toLf(String text) {
    return text.replace("\r\n", "\n");
  }

  static String toCrlf(String text) {
    return toLf(text).replace("\n", "\r\n");
  }

  boolean isOnlyCrlf() {
    return crlf > 0 && lf == 0;
  }
}
