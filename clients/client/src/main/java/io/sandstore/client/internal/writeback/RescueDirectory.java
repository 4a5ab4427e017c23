package io.sandstore.client.internal.writeback;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.protobuf.ByteString;
import io.sandstore.host.Disk;
import io.sandstore.host.DiskFile;
import io.sandstore.wire.Compound;
import io.sandstore.wire.JournalEntry;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.InvalidPathException;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.stream.Stream;

/**
 * Stores changes that cannot be committed as ordinary local files. {@code rescued/files} has their
 * data under their paths, and {@code rescued/changes.txt} lists them. Nothing here deletes either.
 */
public final class RescueDirectory {

  private static final String NAME = JournalFile.RESCUED;

  private static final String LIST = NAME + "/changes.txt";
  private static final int COPY_BYTES = 1 << 20;

  private final Disk disk;

  RescueDirectory(Disk disk) {
    this.disk = disk;
  }

  /** Returns the directory's path, for messages. */
  String location() {
    return disk.directory().map(root -> root.resolve(NAME).toString()).orElse(NAME);
  }

  /**
   * Stores files and the list of changes durably.
   *
   * @param id distinguishes the files from others with the same path
   */
  void store(String id, List<RescuedFile> files, List<JournalEntry> changes, String reason)
      throws IOException {
    StringBuilder list = new StringBuilder(line("Rescued: " + reason));
    changes.forEach(change -> list.append(line("  " + describe(change))));
    disk.forgetDirectories(); // The user deletes what has been copied.
    List<String> written = new ArrayList<>();
    try {
      for (RescuedFile file : files) {
        for (Map.Entry<String, ByteString> part : parts(file).entrySet()) {
          String path = create(file.last(), part.getKey(), id);
          written.add(path);
          append(path, part.getValue());
          list.append(line("  the data of " + file.last().getPath() + " is in " + path));
        }
      }
      append(LIST, ByteString.copyFrom(list.toString(), UTF_8));
      disk.forceAll();
    } catch (IOException e) {
      for (String path : written) {
        disk.delete(path); // The caller tries again.
      }
      throw e;
    }
  }

  /** Returns a file's data by the suffix of its local name. */
  private static Map<String, ByteString> parts(RescuedFile file) {
    Map<String, ByteString> parts = new LinkedHashMap<>();
    file.contents()
        .ifPresentOrElse(
            all -> parts.put("", all),
            () -> file.ranges().forEach((offset, data) -> parts.put(".part-at-" + offset, data)));
    return parts;
  }

  /**
   * Creates an empty file under the change's path or, if that is taken or invalid here, its inode.
   */
  private String create(JournalEntry change, String suffix, String id) throws IOException {
    List<String> names =
        Stream.of(change.getPath().split("/", -1))
            .filter(name -> !name.matches("\\.{0,2}"))
            .toList();
    String path = NAME + "/files/" + String.join("/", names) + suffix;
    try {
      if (!names.isEmpty() && !disk.exists(path)) {
        disk.open(path, true).close();
        return path;
      }
    } catch (IOException | InvalidPathException e) {
      // A full disk fails below too.
    }
    path = "%s/%s-inode-%d%s".formatted(NAME, id, change.getAffected(0), suffix);
    disk.delete(path);
    return path;
  }

  private void append(String path, ByteString data) throws IOException {
    try (DiskFile file = disk.open(path, true)) {
      for (int at = 0; at < data.size(); at += COPY_BYTES) {
        file.write(
            data.substring(at, Math.min(data.size(), at + COPY_BYTES)).asReadOnlyByteBuffer(),
            file.size());
      }
    }
  }

  /** Copies a corrupt journal, whose unreadable part may still contain data. */
  void storeJournal(String id) throws IOException {
    try (DiskFile journal = disk.open(JournalFile.NAME, false);
        DiskFile copy = disk.open(NAME + "/corrupt-journal-" + id, true)) {
      ByteBuffer chunk = ByteBuffer.allocate(COPY_BYTES);
      while (journal.read(chunk.clear(), copy.size()) > 0) {
        copy.write(chunk.flip(), copy.size());
      }
      copy.force();
    }
    disk.forceDirectory(NAME);
  }

  /** Describes a change for users. The result may contain control characters. */
  public static String describe(JournalEntry change) {
    Compound.Step step = change.getStep();
    String details =
        switch (step.getOpCase()) {
          case SYMLINK -> " -> " + step.getSymlink().getTarget();
          case RENAME -> " from " + step.getRename().getFrom().getPath();
          default -> "";
        };
    return "%s %s%s by uid %s"
        .formatted(
            step.getOpCase().name().toLowerCase(Locale.ROOT),
            change.getPath(),
            details,
            Integer.toUnsignedString(change.getCaller().getUid()));
  }

  private static String line(String text) {
    return text.replaceAll("\\p{Cc}", "?") + "\n";
  }
}
