package io.sandstore.s3.internal.store;

import io.sandstore.s3.internal.protocol.Checksums;
import io.sandstore.s3.internal.protocol.Sum;
import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.Base64;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/** The checksums of the parts of a completed upload, for one algorithm. */
public final class PartChecksums {

  /** The entry of {@link Attributes#sums}: the algorithm, a space and all checksums in base64. */
  public static final String ATTRIBUTE = "x-part-checksums";

  /** Leaves space for headers, tags and part sizes in the 64 KiB of a file's attributes. */
  static final int BYTES_MAX = 18 << 10;

  private static final PartChecksums UNKNOWN = new PartChecksums(Sum.CRC32, new byte[0]);

  private final Sum sum;
  private final byte[] all;

  private PartChecksums(Sum sum, byte[] all) {
    this.sum = sum;
    this.all = all;
  }

  /** Returns the value of the attribute, or nothing if there are too many parts. */
  public static Optional<String> text(Sum sum, List<byte[]> each) {
    if (each.size() * sum.length() > BYTES_MAX) {
      return Optional.empty();
    }
    ByteBuffer all = ByteBuffer.allocate(each.size() * sum.length());
    each.forEach(all::put);
    return Optional.of(sum + " " + Base64.getEncoder().encodeToString(all.array()));
  }

  /** Treats a malformed attribute, which any client can write, as absent. */
  public static PartChecksums of(Attributes attributes) {
    String[] fields = attributes.sums().getOrDefault(ATTRIBUTE, "").split(" ", -1);
    Optional<Sum> sum = Sum.named(fields[0]);
    try {
      return sum.isPresent() && fields.length == 2
          ? new PartChecksums(sum.get(), Base64.getDecoder().decode(fields[1]))
          : UNKNOWN;
    } catch (IllegalArgumentException e) {
      return UNKNOWN;
    }
  }

  /**
   * Returns the checksum of a part, if it is known.
   *
   * @param number from 1
   */
  public Checksums get(int number) {
    int end = number * sum.length();
    if (end > all.length) {
      return new Checksums(Map.of());
    }
    byte[] value = Arrays.copyOfRange(all, end - sum.length(), end);
    return new Checksums(Map.of(sum, Base64.getEncoder().encodeToString(value)));
  }
}
