package io.sandstore.fuzz;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.SplittableRandom;

/**
 * Gives a decoder damaged inputs, the same in every run: it takes each or refuses it with an {@link
 * IOException}, in little memory. {@code make fuzz INPUTS=...} tries more.
 */
public final class Mutants {

  private static final long INPUTS = Long.getLong("fuzz.inputs", 3000);
  private static final int SAY_EVERY = 50_000;
  private static final long ALLOCATED_MAX = 16 << 20;
  private static final byte[] TELLING =
      "\0\1\177\200\377\r\n %&+,-/09:;<=>f\"".getBytes(StandardCharsets.ISO_8859_1);

  /** What is tried. */
  public interface Decoder<T> {
    void take(T input) throws IOException;
  }

  private Mutants() {}

  /** Of a text, in which a byte is a character, as HTTP has it. */
  public static void feed(String what, String whole, Decoder<String> decoder) throws IOException {
    feed(
        what,
        whole.getBytes(StandardCharsets.ISO_8859_1),
        input -> decoder.take(new String(input, StandardCharsets.ISO_8859_1)));
  }

  /**
   * @param whole must be taken
   */
  public static void feed(String what, byte[] whole, Decoder<byte[]> decoder) throws IOException {
    decoder.take(whole);
    SplittableRandom random = new SplittableRandom(1);
    long refused = 0;
    for (long count = 1; count <= INPUTS; count++) {
      byte[] input = whole;
      do {
        input = mutate(input, random);
      } while (input.length > 0 && random.nextInt(3) > 0);
      long before = Bounds.THREADS.getCurrentThreadAllocatedBytes();
      try {
        decoder.take(input);
      } catch (IOException e) {
        refused++;
      } catch (RuntimeException | Error e) {
        throw new AssertionError(e + " for " + HexFormat.of().formatHex(input), e);
      }
      if (Bounds.THREADS.getCurrentThreadAllocatedBytes() - before > ALLOCATED_MAX) {
        throw new AssertionError("too much memory for " + HexFormat.of().formatHex(input));
      }
      if (count % SAY_EVERY == 0 || count == INPUTS) {
        System.out.printf("%s: %d inputs, %d refused%n", what, count, refused);
      }
    }
  }

  private static byte[] mutate(byte[] input, SplittableRandom random) {
    int at = random.nextInt(input.length);
    int from = random.nextInt(input.length);
    int some = 1 + random.nextInt(Math.min(32, input.length - Math.max(at, from)));
    return switch (random.nextInt(10)) {
      case 0 -> Arrays.copyOf(input, at);
      case 1 -> replace(input, at, some);
      case 2 -> replace(input, at, 0, Arrays.copyOfRange(input, from, from + some));
      case 3 -> replace(input, at, some, Arrays.copyOfRange(input, from, from + some));
      case 4, 5 -> replace(input, at, random.nextInt(2), TELLING[random.nextInt(TELLING.length)]);
      case 6 -> replace(input, at, 1, (byte) random.nextInt());
      case 7 -> replace(input, at, 1, (byte) (input[at] + random.nextInt(-4, 5)));
      default -> replace(input, at, 1, (byte) (input[at] ^ (1 << random.nextInt(8))));
    };
  }

  private static byte[] replace(byte[] input, int at, int length, byte... by) {
    return ByteBuffer.allocate(input.length - length + by.length)
        .put(input, 0, at)
        .put(by)
        .put(input, at + length, input.length - at - length)
        .array();
  }
}
