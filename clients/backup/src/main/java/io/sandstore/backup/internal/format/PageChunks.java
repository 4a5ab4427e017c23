package io.sandstore.backup.internal.format;

import io.sandstore.backup.BackupPlace;
import io.sandstore.backup.DamagedBackupException;
import io.sandstore.collection.internal.LruMap;
import io.sandstore.wire.BackupFile;
import java.io.IOException;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/**
 * Reads page files in chunks and caches up to 16 MiB of them. The pages of a subtree are adjacent,
 * so a walk needs no request for each directory. Thread-safe.
 */
final class PageChunks {

  private static final int CHUNK_BYTES = 64 << 10;
  private static final int CHUNKS_MAX = 256;

  private record Key(String file, long start) {}

  private final BackupPlace place;
  private final Map<String, Long> sizes = new HashMap<>();
  private final LruMap<Key, byte[]> chunks = new LruMap<>(CHUNKS_MAX);

  PageChunks(BackupPlace place) {
    this.place = place;
  }

  /** Records the sizes of a manifest's page files, at which their last chunks end. */
  synchronized void expect(List<BackupFile> files) {
    for (BackupFile file : files) {
      if (BackupFiles.isIn(BackupFiles.PAGES, file.getName())) {
        sizes.put(file.getName(), file.getSize());
      }
    }
  }

  /** Returns a verified page, or nothing if the caller must read it alone. */
  synchronized Optional<byte[]> find(StoredRange page) throws IOException {
    int at = (int) (page.offset() % CHUNK_BYTES);
    long start = page.offset() - at;
    long end = Math.min(start + CHUNK_BYTES, sizes.getOrDefault(page.pack(), -1L));
    if (page.packEnd() > end) {
      return Optional.empty();
    }
    byte[] chunk = chunk(new Key(page.pack(), start), (int) (end - start));
    return Bounds.fits(at, page.length(), chunk.length)
            && BackupFiles.crc(chunk, at, page.length()) == page.crc()
        ? Optional.of(Arrays.copyOfRange(chunk, at, at + page.length()))
        : Optional.empty();
  }

  private byte[] chunk(Key key, int length) throws IOException {
    byte[] chunk = chunks.get(key).orElse(null);
    if (chunk == null) {
      try {
        chunk = place.read(key.file, key.start, length);
      } catch (DamagedBackupException e) {
        chunk = new byte[0]; // Some of its pages may be intact.
      }
      chunks.put(key, chunk);
    }
    return chunk;
  }
}
