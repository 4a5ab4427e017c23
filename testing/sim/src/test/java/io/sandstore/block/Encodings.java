package io.sandstore.block;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.sandstore.component.BlockCodec;
import io.sandstore.zstd.ZstdProvider;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.Arrays;
import java.util.Map;
import java.util.Optional;
import java.util.Random;

/** A codec and compressible data for tests. */
final class Encodings {

  private Encodings() {}

  static Optional<BlockCodec> zstd(int level) {
    try {
      return Optional.of(new ZstdProvider().open(Map.of("level", Integer.toString(level))));
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  /** Returns JSONL. The fixtures depend on these bytes. */
  static byte[] text(long seed, int size) {
    Random random = new Random(seed);
    StringBuilder text = new StringBuilder();
    while (text.length() < size) {
      text.append("{\"id\": ").append(random.nextInt(1000)).append(", \"label\": \"class-");
      text.append(random.nextInt(10)).append("\"}\n");
    }
    return Arrays.copyOf(text.toString().getBytes(UTF_8), size);
  }

  /** Returns text in which random stretches, up to all of it, are incompressible. */
  static byte[] mixed(long seed, int size) {
    byte[] bytes = text(seed, size);
    Random random = new Random(seed * 7919);
    for (int stretch = random.nextInt(3); stretch > 0; stretch--) {
      byte[] noise = BlockStoreContract.content(seed, 1 + random.nextInt(size));
      System.arraycopy(noise, 0, bytes, random.nextInt(size - noise.length + 1), noise.length);
    }
    return bytes;
  }
}
