package io.sandstore.mount.internal.nfs;

import io.sandstore.client.FileStat;
import io.sandstore.mount.internal.rpc.XdrReader;
import io.sandstore.rpc.PosixException;
import io.sandstore.rpc.internal.Attempts;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.charset.CharacterCodingException;
import java.nio.charset.StandardCharsets;
import java.text.Normalizer;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;

/** Decodes the names in calls, and finds their directory entries. Thread-safe. */
final class Names {

  static final int NAME_BYTES_MAX = 255;

  private static final int PATH_BYTES_MAX = 4096;

  /** A name in a directory, diropargs3. */
  record Entry(long directory, String name) {}

  private final Export export;
  private final boolean matchesUnicodeForms;

  Names(Export export, boolean matchesUnicodeForms) {
    this.export = export;
    this.matchesUnicodeForms = matchesUnicodeForms;
  }

  /** Reads a directory and one name. If the entry exists, the result has its stored name. */
  Entry read(XdrReader in) throws IOException {
    long directory = export.readHandle(in);
    String name = text(in, NAME_BYTES_MAX);
    if (name.isEmpty() || name.contains("/")) {
      throw new NfsException(Status.INVAL, "a name must not be empty or contain a slash");
    }
    return stored(new Entry(directory, name));
  }

  static boolean fits(String name) {
    return name.getBytes(StandardCharsets.UTF_8).length <= NAME_BYTES_MAX;
  }

  static String readLinkTarget(XdrReader in) throws IOException {
    return text(in, PATH_BYTES_MAX);
  }

  /** Returns an entry's attributes if it exists. */
  Optional<FileStat> find(Entry entry) throws IOException {
    try {
      return Optional.of(
          export.inodes().lookup(export.caller(), entry.directory(), entry.name()).stat());
    } catch (PosixException e) {
      if (e.errno() != Errno.ENOENT) {
        throw e;
      }
      return Optional.empty();
    }
  }

  /** macOS composes every name that it sends, also one that it was shown decomposed. */
  Entry stored(Entry given) throws IOException {
    if (!matchesUnicodeForms) {
      return given;
    }
    List<String> forms =
        Stream.of(
                given.name(),
                Normalizer.normalize(given.name(), Normalizer.Form.NFC),
                Normalizer.normalize(given.name(), Normalizer.Form.NFD))
            .distinct()
            .toList();
    if (forms.size() > 1) {
      for (String form : forms) {
        Entry entry = new Entry(given.directory(), form);
        if (fits(form) && find(entry).isPresent()) {
          return entry;
        }
      }
      return Attempts.get(() -> search(given), Errno.EACCES).orElse(given);
    }
    return given;
  }

  /** Searches the directory for a name that is partly composed and partly decomposed. */
  private Entry search(Entry given) throws IOException {
    EquivalentNames wanted = new EquivalentNames(given.name());
    return export
        .tree()
        .search(given.directory(), entry -> wanted.includes(entry.name()), wanted::skipFrom)
        .map(name -> new Entry(given.directory(), name))
        .orElse(given);
  }

  private static String text(XdrReader in, int bytesMax) throws IOException {
    ByteBuffer bytes = in.opaque(NfsService.RECORD_BYTES_MAX);
    if (bytes.remaining() > bytesMax) {
      throw new NfsException(
          Status.NAMETOOLONG,
          "a name has %d bytes; the limit is %d".formatted(bytes.remaining(), bytesMax));
    }
    try {
      return StandardCharsets.UTF_8.newDecoder().decode(bytes).toString();
    } catch (CharacterCodingException e) {
      throw new NfsException(Status.INVAL, "a name is not valid UTF-8");
    }
  }
}
