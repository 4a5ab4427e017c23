package io.sandstore.zstd;

import com.github.luben.zstd.util.Native;
import io.sandstore.component.BlockCodec;
import java.io.IOException;
import java.util.List;
import java.util.Map;

/** Provides {@code codec = zstd}, which stores each chunk as one Zstandard frame (RFC 8878). */
public final class ZstdProvider implements BlockCodec.Provider {

  /** Higher levels would take about a second for one block, and delay every write behind it. */
  private static final int LEVEL_MAX = 12;

  @Override
  public String name() {
    return "zstd";
  }

  @Override
  public String description() {
    return "blocks are compressed with Zstandard";
  }

  @Override
  public int formatVersion() {
    return 1;
  }

  @Override
  public List<Option> options() {
    return List.of(new Option("level", "1", "from 1 (fastest) to " + LEVEL_MAX + " (smallest)"));
  }

  @Override
  public void check(Map<String, String> options) {
    var _ = level(options);
  }

  private static int level(Map<String, String> options) {
    String level = options.getOrDefault("level", "");
    if (!level.matches("[1-9][0-9]?") || Integer.parseInt(level) > LEVEL_MAX) {
      throw new IllegalArgumentException(
          "level must be a number from 1 to %d, not '%s'".formatted(LEVEL_MAX, level));
    }
    return Integer.parseInt(level);
  }

  @Override
  public BlockCodec open(Map<String, String> options) throws IOException {
    try {
      Native.load();
    } catch (LinkageError e) {
      throw new IOException(
          "cannot load Zstandard's library from the Java runtime, or from the temporary directory,"
              + " which must allow programs: "
              + e.getMessage(),
          e);
    }
    return new ZstdCodec(level(options));
  }
}
