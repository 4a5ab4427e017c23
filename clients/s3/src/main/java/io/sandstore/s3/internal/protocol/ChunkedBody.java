package io.sandstore.s3.internal.protocol;

import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.util.LinkedHashMap;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;

/**
 * A body in AWS's chunks: a length in hex, perhaps a signature, the bytes; after the last one
 * headers, with a signature of theirs. Its bytes are delivered before the signature of their chunk
 * was looked at: who reads to the end without an exception may believe them.
 */
public final class ChunkedBody extends InputStream {

  private static final int LINE_BYTES_MAX = 8 << 10;
  private static final int TRAILERS_MAX = 16;

  private final InputStream in;
  private final Optional<Seal> seal;
  private final boolean hasTrailers;
  private final Sum.Digest chunkHash = Sum.SHA256.begin();
  private final Map<String, String> trailers = new LinkedHashMap<>();
  private String before;
  private String claimed = "";
  private long left;
  private boolean inChunk;
  private boolean ended;

  /**
   * @param seal of the headers, if the chunks are signed
   */
  public ChunkedBody(InputStream in, Optional<Seal> seal, boolean hasTrailers) {
    this.in = in;
    this.seal = seal;
    this.hasTrailers = hasTrailers;
    this.before = seal.map(Seal::signature).orElse("");
  }

  /** Headers that came after the bytes, in lower case; to be asked for at the end. */
  public Map<String, String> trailers() {
    return trailers;
  }

  @Override
  public int read() throws IOException {
    byte[] one = new byte[1];
    return read(one, 0, 1) < 0 ? -1 : one[0] & 0xFF;
  }

  @Override
  public int read(byte[] bytes, int offset, int length) throws IOException {
    if (length == 0) {
      return 0;
    }
    while (left == 0 && !ended) {
      nextChunk();
    }
    if (ended) {
      return -1;
    }
    int count = in.read(bytes, offset, (int) Math.min(length, left));
    if (count < 0) {
      throw cut();
    }
    if (seal.isPresent()) {
      chunkHash.update(bytes, offset, count);
    }
    left -= count;
    return count;
  }

  private void nextChunk() throws IOException {
    if (inChunk) {
      endChunk();
    }
    String line = line();
    int semicolon = line.indexOf(';');
    String size = semicolon < 0 ? line : line.substring(0, semicolon);
    if (!size.matches("[0-9a-fA-F]{1,15}")) {
      throw S3Error.INVALID_REQUEST.with("invalid chunk header: expected the chunk length");
    }
    String extension = semicolon < 0 ? "" : line.substring(semicolon + 1).strip();
    claimed =
        extension.startsWith("chunk-signature=")
            ? extension.substring("chunk-signature=".length())
            : "";
    left = Long.parseLong(size, 16);
    inChunk = true;
    if (left == 0) {
      end();
    }
  }

  private void endChunk() throws IOException {
    if (!line().isEmpty()) {
      throw S3Error.INVALID_REQUEST.with("a chunk is longer than its declared length");
    }
    verifyChunk();
    inChunk = false;
  }

  private void verifyChunk() throws S3Exception {
    if (seal.isPresent()) {
      String hash = Seal.hex(chunkHash.done()); // Also resets the digest.
      verify("AWS4-HMAC-SHA256-PAYLOAD", claimed, Seal.EMPTY_HASH, hash);
    }
  }

  private void verify(String algorithm, String signature, String... hashes) throws S3Exception {
    String right = seal.orElseThrow().next(algorithm, before, hashes);
    if (!Seal.same(right, signature)) {
      throw S3Error.SIGNATURE_DOES_NOT_MATCH.with("a chunk signature does not match");
    }
    before = right;
  }

  /** After the last chunk, which is empty. */
  private void end() throws IOException {
    verifyChunk();
    StringBuilder signed = new StringBuilder();
    String signature = "";
    int lines = 0;
    for (String line = line(); !line.isEmpty(); line = line()) {
      int colon = line.indexOf(':');
      if (!hasTrailers || colon <= 0 || ++lines > TRAILERS_MAX) {
        throw S3Error.INVALID_REQUEST.with("invalid trailer after the last chunk");
      }
      String name = line.substring(0, colon).strip().toLowerCase(Locale.ROOT);
      String value = line.substring(colon + 1).strip();
      if (name.equals("x-amz-trailer-signature")) {
        signature = value;
      } else {
        if (trailers.put(name, value) != null) {
          throw S3Error.INVALID_REQUEST.with("the trailer " + name + " must occur only once");
        }
        signed.append(name).append(':').append(value).append('\n');
      }
    }
    if (hasTrailers && seal.isPresent()) {
      verify("AWS4-HMAC-SHA256-TRAILER", signature, Seal.hash(signed.toString()));
    }
    ended = true;
  }

  /** Without its end; the end of the body ends the last one, too. */
  private String line() throws IOException {
    ByteArrayOutputStream line = new ByteArrayOutputStream();
    while (true) {
      int next = in.read();
      if (next < 0) {
        if (left == 0 && inChunk && line.size() == 0) {
          return "";
        }
        throw cut();
      }
      if (next == '\n') {
        String text = line.toString(StandardCharsets.UTF_8);
        return text.endsWith("\r") ? text.substring(0, text.length() - 1) : text;
      }
      if (line.size() == LINE_BYTES_MAX) {
        throw S3Error.INVALID_REQUEST.with("a chunk header or trailer line is too long");
      }
      line.write(next);
    }
  }

  private static S3Exception cut() {
    return S3Error.INCOMPLETE_BODY.with("the request body is truncated");
  }
}
