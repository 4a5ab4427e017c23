package io.sandstore.host;

/** What the other end of a link has shown of who it is. */
public sealed interface Proof {

  /** Nothing: links are as open as the port, and whoever comes is who it says. */
  record None() implements Proof {}

  /** It has the key of a certificate that an authority of this side's has signed. */
  record Certified(Subject subject) implements Proof {}

  /**
   * It has nothing that counts here. It may be told so, and nothing else.
   *
   * @param why a line that reads the same on both sides, and says what to do
   */
  record Refused(String why) implements Proof {}
}
