package io.sandstore.backup.internal.format;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.crypto.tink.subtle.AesGcmHkdfStreaming;
import com.google.crypto.tink.subtle.StreamSegmentDecrypter;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.ByteBuffer;
import java.security.GeneralSecurityException;
import java.util.Arrays;

/**
 * Encrypts files with Tink's streaming AEAD, AES256_GCM_HKDF_4KB, and decrypts ranges of them. A
 * file is {@code SANDENC}, the version 1, Tink's header and the segments, which end at multiples of
 * 4 KiB. Its name is the associated data. Thread-safe.
 */
public final class FileCipher {

  public static final int KEY_BYTES = 32;

  /** The magic number and version, and Tink's header: its length, a salt and a nonce prefix. */
  public static final int HEADER_BYTES = 8 + 1 + KEY_BYTES + 7;

  private static final byte[] MAGIC = "SANDENC\1".getBytes(ISO_8859_1);
  private static final int SEGMENT_BYTES = 4096;
  private static final int TAG_BYTES = 16;
  private static final int PLAIN_BYTES = SEGMENT_BYTES - TAG_BYTES;

  /** A part of an encrypted file that consists of whole segments. */
  public record Span(long start, long end) {
    public int length() {
      return Math.toIntExact(end - start);
    }
  }

  private final AesGcmHkdfStreaming aead;

  public FileCipher(byte[] key) {
    if (key.length != KEY_BYTES) {
      throw new IllegalArgumentException(
          "a backup key has %d bytes, not %d".formatted(KEY_BYTES, key.length));
    }
    try {
      aead = new AesGcmHkdfStreaming(key, "HmacSha256", KEY_BYTES, SEGMENT_BYTES, MAGIC.length);
    } catch (GeneralSecurityException e) {
      throw new IllegalStateException("this Java runtime lacks AES-GCM", e);
    }
  }

  /** Returns the size of a file's plaintext. */
  public static long plainSize(long size) {
    long inLast = size % SEGMENT_BYTES;
    long withHeader = size / SEGMENT_BYTES * PLAIN_BYTES + Math.max(0, inLast - TAG_BYTES);
    return Math.max(0, withHeader - HEADER_BYTES);
  }

  /** Returns the segments that contain a range of the plaintext that is not empty. */
  public static Span span(long size, long offset, int length) {
    long first = (HEADER_BYTES + offset) / PLAIN_BYTES;
    long last = (HEADER_BYTES + offset + length - 1) / PLAIN_BYTES;
    return new Span(
        Math.max(HEADER_BYTES, first * SEGMENT_BYTES), Math.min(size, (last + 1) * SEGMENT_BYTES));
  }

  public byte[] encrypt(String name, byte[] bytes, int length) throws IOException {
    Buffer file = new Buffer(Math.toIntExact(aead.expectedCiphertextSize(length)));
    file.writeBytes(MAGIC);
    try (OutputStream out = aead.newEncryptingStream(file, name.getBytes(UTF_8))) {
      out.write(bytes, 0, length);
    } catch (GeneralSecurityException e) {
      throw new IOException("cannot encrypt " + name, e);
    }
    return file.contents();
  }

  /** Avoids a further copy of a pack. */
  private static final class Buffer extends ByteArrayOutputStream {
    Buffer(int size) {
      super(size);
    }

    byte[] contents() {
      return count == buf.length ? buf : toByteArray();
    }
  }

  /**
   * Authenticates and decrypts a range.
   *
   * @param size the size of the encrypted file
   * @param header its first {@link #HEADER_BYTES}
   * @param segments the bytes of the range's {@link #span}
   * @throws GeneralSecurityException if the key, the name or any of those is wrong
   */
  public byte[] decrypt(
      String name, long size, byte[] header, byte[] segments, long offset, int length)
      throws GeneralSecurityException {
    if (!Arrays.equals(header, 0, MAGIC.length, MAGIC, 0, MAGIC.length)) {
      throw new GeneralSecurityException("unknown format");
    }
    StreamSegmentDecrypter decrypter = aead.newStreamSegmentDecrypter();
    decrypter.init(
        ByteBuffer.wrap(header, MAGIC.length, HEADER_BYTES - MAGIC.length), name.getBytes(UTF_8));
    Span span = span(size, offset, length);
    if (size > span.end && size - span.end <= TAG_BYTES) {
      // The plaintext seems to end with this span, but its last segment does not prove that.
      throw new GeneralSecurityException("truncated");
    }
    ByteBuffer plain = ByteBuffer.allocate(segments.length);
    for (long at = span.start; at < span.end; ) {
      int number = Math.toIntExact(at / SEGMENT_BYTES);
      long end = Math.min(span.end, (number + 1L) * SEGMENT_BYTES);
      ByteBuffer segment = ByteBuffer.wrap(segments, (int) (at - span.start), (int) (end - at));
      decrypter.decryptSegment(segment, number, end == size, plain);
      at = end;
    }
    int skipped = (int) (offset - plainSize(span.start));
    return Arrays.copyOfRange(plain.array(), skipped, skipped + length);
  }
}
