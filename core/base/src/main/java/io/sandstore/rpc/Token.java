package io.sandstore.rpc;

import io.sandstore.host.internal.Digests;
import java.security.SecureRandom;
import java.util.HexFormat;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * An access token: whoever has it is its user. The cluster keeps its name and its hash.
 *
 * @param name 64 bits by chance, which may be shown
 * @param secret 256 bits by chance: too many to try, so that a fast hash will do
 */
public record Token(String name, String secret) {

  private static final Pattern FORM = Pattern.compile("sand_([0-9a-f]{16})_([0-9a-f]{64})");

  public static Token create(SecureRandom random) {
    byte[] bytes = new byte[40];
    random.nextBytes(bytes);
    HexFormat hex = HexFormat.of();
    return new Token(hex.formatHex(bytes, 0, 8), hex.formatHex(bytes, 8, bytes.length));
  }

  /** Reads what {@link #text} wrote; empty: it is none. */
  public static Optional<Token> parse(String text) {
    Matcher parts = FORM.matcher(text);
    return parts.matches()
        ? Optional.of(new Token(parts.group(1), parts.group(2)))
        : Optional.empty();
  }

  /** With its secret. */
  public String text() {
    return "sand_" + name + "_" + secret;
  }

  /** SHA-256 of its text. */
  public byte[] hash() {
    return Digests.sha256(text());
  }

  /** Without its secret. */
  @Override
  public String toString() {
    return "token " + name;
  }
}
