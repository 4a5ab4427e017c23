package io.sandstore.client.internal.shard;

import io.sandstore.client.internal.shard.TarParser.Entry;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.HashSet;
import java.util.Locale;
import java.util.Optional;
import java.util.Set;
import java.util.regex.Pattern;
import org.apache.commons.compress.archivers.tar.TarConstants;

/**
 * Finds where the samples of a shard start, by the rules of the WebDataset library. The table has
 * unsigned 32-bit numbers: the links that were skipped, the samples that look scattered or are
 * hidden files, the block of each sample's first header, and the block after the last sample.
 */
final class SampleTable {

  static final int SAMPLES_MAX = 4_000_000;

  /** Bounds the memory for the extensions of one sample. */
  static final int EXTENSION_BYTES_MAX = 256 << 10;

  private static final int SEEN_BYTES_MAX = 64 << 10;
  private static final long SHARD_BYTES_MAX = 0xFFFF_FFFFL * TarParser.BLOCK_BYTES;
  private static final Pattern META = Pattern.compile("__[^/]*__($|/)", Pattern.UNIX_LINES);

  /** WebDataset uses these names in a sample itself. */
  private static final Set<String> RESERVED =
      Set.of("__key__", "__url__", "__bad__", "__local_path__");

  private final ChunkedBytes table = new ChunkedBytes();
  private Optional<String> error = Optional.empty();
  private int samples;
  private int links;
  private int scattered;
  private long end;

  /** The first keys, each followed by a dot, and again with each of its extensions. */
  private final Set<String> seen = new HashSet<>();

  private int seenBytes;

  // The current sample. No key is empty.
  private String key = "";
  private Set<String> extensions = new HashSet<>();
  private int extensionBytes;

  SampleTable() {
    table.append(new byte[2 * Integer.BYTES]); // The place of the two counts.
  }

  void add(Entry entry) {
    int dot = endOfKey(entry.name());
    if (dot < 0 || error.isPresent()) {
      return;
    }
    if (TarParser.isFile(entry.type())) {
      error = addFile(entry, dot);
    } else if (entry.type() == TarConstants.LF_LINK || entry.type() == TarConstants.LF_SYMLINK) {
      links++;
    }
  }

  private Optional<String> addFile(Entry file, int dot) {
    String name = file.name();
    String extension = lowerCase(name.substring(dot + 1));
    end = file.end();
    if (dot != key.length() || !name.startsWith(key)) {
      key = name.substring(0, dot);
      extensions = new HashSet<>();
      extensionBytes = 0;
      samples++;
      // A key that returns with another extension suggests an archive that is not sorted.
      boolean returns = seen.contains(key + ".") && !seen.contains(key + "./" + extension);
      scattered += returns || key.endsWith("/") ? 1 : 0;
      append(file.start() / TarParser.BLOCK_BYTES);
    }
    // The last key to be remembered needs all its extensions.
    if (seenBytes < SEEN_BYTES_MAX
        || (seenBytes < 2 * SEEN_BYTES_MAX && seen.contains(key + "."))) {
      seen.add(key + ".");
      seen.add(key + "./" + extension);
      seenBytes += name.length();
    }
    if (samples > SAMPLES_MAX || end > SHARD_BYTES_MAX) {
      return Optional.of("the shard exceeds " + SAMPLES_MAX + " samples or 2 TiB: split it");
    }
    extensionBytes += extension.length() + 1;
    if (extensionBytes > EXTENSION_BYTES_MAX) {
      return Optional.of(
          "the extensions of the sample '%s' exceed %d bytes"
              .formatted(TarParser.decode(key), EXTENSION_BYTES_MAX));
    }
    return RESERVED.contains(extension) || !extensions.add(extension)
        ? Optional.of(
            "the extension of '%s' is reserved or repeated in its sample"
                .formatted(TarParser.decode(name)))
        : Optional.empty();
  }

  /** Leaves other text as it is: the reader, which decodes it, detects what then repeats. */
  private static String lowerCase(String extension) {
    return extension.chars().allMatch(c -> c < 0x80)
        ? extension.toLowerCase(Locale.ROOT)
        : extension;
  }

  /**
   * Returns the position of the dot that ends a name's key, or -1 if it belongs to no sample. This
   * equals WebDataset's regular expression, which takes quadratic time on some names.
   */
  static int endOfKey(String name) {
    int dot = name.indexOf('.', name.lastIndexOf('/') + 1);
    if (dot <= 0 || (name.startsWith("__") && META.matcher(name).lookingAt())) {
      return -1;
    }
    // The key must end in text without a dot, after directories without a line feed.
    int earlier = name.lastIndexOf('.', dot - 1);
    int text = earlier < 0 ? 0 : name.indexOf('/', earlier) + 1;
    return text < dot && name.lastIndexOf('\n', text - 1) < 0 ? dot : -1;
  }

  private void append(long number) {
    ByteBuffer bytes = ByteBuffer.allocate(Integer.BYTES).order(ByteOrder.LITTLE_ENDIAN);
    table.append(bytes.putInt((int) number).array());
  }

  boolean hasFailed() {
    return error.isPresent();
  }

  Table finish() {
    if (error.isPresent()) {
      return Table.error(error.get());
    }
    append(end / TarParser.BLOCK_BYTES);
    byte[] bytes = table.take();
    ByteBuffer.wrap(bytes).order(ByteOrder.LITTLE_ENDIAN).putInt(links).putInt(scattered);
    return new Table(bytes, false);
  }
}
