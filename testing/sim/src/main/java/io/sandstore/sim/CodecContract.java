package io.sandstore.sim;

import static io.sandstore.component.BlockCodec.CHUNK_BYTES_MAX;
import static io.sandstore.sim.BrokenRule.require;
import static java.nio.charset.StandardCharsets.UTF_8;

import com.sun.management.ThreadMXBean;
import io.sandstore.component.BlockCodec;
import io.sandstore.host.Threads;
import java.io.IOException;
import java.lang.management.ManagementFactory;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Random;

/** Checks the rules of {@link BlockCodec}. */
final class CodecContract {

  private static final int[] LENGTHS = {
    1, 2, 3, 255, 256, 4096, CHUNK_BYTES_MAX - 1, CHUNK_BYTES_MAX
  };
  private static final int RANDOM_LENGTHS = 8;
  private static final int CORRUPTIONS_PER_CHUNK = 24;
  private static final long ALLOCATED_BYTES_MAX = 4 << 20;
  private static final int THREADS = 4;

  private final BlockCodec.Provider provider;
  private final Map<String, String> options;
  private final Random random;
  private final List<byte[]> chunks = new ArrayList<>();

  CodecContract(BlockCodec.Provider provider, Map<String, String> options, long seed) {
    this.provider = provider;
    this.options = options;
    this.random = new Random(seed);
    Arrays.stream(LENGTHS).forEach(this::addChunks);
    random.ints(RANDOM_LENGTHS, 1, CHUNK_BYTES_MAX).forEach(this::addChunks);
  }

  /** Adds zeros, noise, text, and text that ends in noise. */
  private void addChunks(int length) {
    byte[] noise = new byte[length];
    random.nextBytes(noise);
    StringBuilder lines = new StringBuilder();
    while (lines.length() < length) {
      lines.append("{\"id\": ").append(random.nextInt(1000)).append(", \"text\": \"Größe\"}\n");
    }
    byte[] text = Arrays.copyOf(lines.toString().getBytes(UTF_8), length);
    byte[] mixed = noise.clone();
    System.arraycopy(text, 0, mixed, 0, length / 2);
    chunks.addAll(List.of(new byte[length], noise, text, mixed));
  }

  void check(Threads threads) {
    BrokenRule.check("RoundTrip", () -> roundTrips(provider.open(options), "RoundTrip", chunks));
    BrokenRule.check("IndependentChunks", () -> decodesLater("IndependentChunks", options));
    BrokenRule.check(
        "AnyOptions", () -> decodesLater("AnyOptions", ProviderContract.defaults(provider)));
    BrokenRule.check("CorruptInput", this::survivesCorruptInput);
    BrokenRule.check("ThreadSafe", () -> isThreadSafe(threads));
  }

  private static void roundTrips(BlockCodec codec, String rule, List<byte[]> chunks)
      throws IOException {
    for (byte[] chunk : chunks) {
      byte[] argument = chunk.clone();
      byte[] encoded = codec.encode(argument);
      require(Arrays.equals(argument, chunk), "KeepsArgument", "encode changed its argument");
      requireDecodes(codec, rule, encoded, chunk);
    }
  }

  /** Another instance decodes the chunks in reverse order, after the arguments were reused. */
  private void decodesLater(String rule, Map<String, String> decoderOptions) throws IOException {
    BlockCodec encoder = provider.open(options);
    List<byte[]> encoded = new ArrayList<>();
    for (byte[] chunk : chunks) {
      byte[] argument = chunk.clone();
      byte[] result = encoder.encode(argument);
      encoded.add(result == argument ? result.clone() : result);
      Arrays.fill(argument, (byte) 0x55);
    }
    BlockCodec decoder = provider.open(decoderOptions);
    for (int i = chunks.size() - 1; i >= 0; i--) {
      requireDecodes(decoder, rule, encoded.get(i), chunks.get(i));
    }
  }

  private static void requireDecodes(BlockCodec codec, String rule, byte[] encoded, byte[] chunk)
      throws IOException {
    int difference = Arrays.mismatch(codec.decode(encoded, chunk.length), chunk);
    require(
        difference < 0,
        rule,
        "a decoded chunk of %d bytes differs from the original at byte %d",
        chunk.length,
        difference);
  }

  private void survivesCorruptInput() throws IOException {
    BlockCodec codec = provider.open(options);
    ThreadMXBean memory = ManagementFactory.getPlatformMXBean(ThreadMXBean.class);
    for (byte[] chunk : chunks) {
      byte[] encoded = codec.encode(chunk.clone());
      for (int i = 0; i < CORRUPTIONS_PER_CHUNK; i++) {
        byte[] corrupt = corrupt(encoded);
        long before = memory.getCurrentThreadAllocatedBytes();
        try {
          var _ = codec.decode(corrupt, chunk.length);
        } catch (IOException | RuntimeException e) {
          // The contract allows any exception and any result.
        }
        long allocated = memory.getCurrentThreadAllocatedBytes() - before;
        require(
            allocated <= ALLOCATED_BYTES_MAX,
            "CorruptInput",
            "decoding a corrupt chunk of %d bytes allocated %d bytes; the limit is %d",
            chunk.length,
            allocated,
            ALLOCATED_BYTES_MAX);
      }
      requireDecodes(codec, "CorruptInput", encoded, chunk);
    }
  }

  /** Truncates the bytes, or changes one. Half of the changes hit the header, which has sizes. */
  private byte[] corrupt(byte[] encoded) {
    if (encoded.length == 0 || random.nextInt(4) == 0) {
      return Arrays.copyOf(encoded, random.nextInt(encoded.length + 2));
    }
    byte[] corrupt = encoded.clone();
    int range = random.nextBoolean() ? Math.min(16, corrupt.length) : corrupt.length;
    corrupt[random.nextInt(range)] ^= (byte) (1 + random.nextInt(255));
    return corrupt;
  }

  private void isThreadSafe(Threads threads) throws IOException, InterruptedException {
    BlockCodec codec = provider.open(options);
    List<BrokenRule.Calls> tasks = new ArrayList<>();
    for (int i = 0; i < THREADS; i++) {
      List<byte[]> own = new ArrayList<>();
      Collections.nCopies(8, chunks).forEach(own::addAll);
      Collections.shuffle(own, random);
      tasks.add(() -> roundTrips(codec, "ThreadSafe", own));
    }
    Tasks.run(threads, "ThreadSafe", tasks);
  }
}
