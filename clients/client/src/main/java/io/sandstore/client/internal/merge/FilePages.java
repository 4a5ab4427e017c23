package io.sandstore.client.internal.merge;

import io.sandstore.client.BatchItem;
import io.sandstore.client.BatchReader;
import io.sandstore.client.SandstoreClient;
import io.sandstore.collection.internal.LruMap;
import java.io.DataInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.List;

/** Reads parts of immutable files through a cache of 48 MiB. Not thread-safe. */
final class FilePages {
  private static final int PAGE_BYTES = 256 << 10;
  private static final int CACHE_BYTES = 48 << 20;
  private static final int PREFETCH_BYTES = 16 << 20;

  /** A file with the size that its listing had. */
  record File(String path, long size) {}

  private final SandstoreClient client;
  private final LruMap<BatchItem, byte[]> cache = new LruMap<>(CACHE_BYTES, page -> page.length);

  FilePages(SandstoreClient client) {
    this.client = client;
  }

  /** Reads the start of the first files with one batch. */
  void prefetch(Collection<File> files) throws IOException {
    LinkedHashMap<BatchItem, File> pages = new LinkedHashMap<>();
    long bytes = 0;
    for (File file : files) {
      BatchItem page = pageAt(file, 0);
      if (!cache.contains(page) && bytes + page.length() <= PREFETCH_BYTES) {
        pages.put(page, file);
        bytes += page.length();
      }
    }
    fetch(pages.keySet());
  }

  /** Returns a stream from an offset to the end of the file. It need not be closed. */
  DataInputStream open(File file, long offset) throws TransferException {
    if (offset < 0 || offset >= file.size()) {
      throw new TransferException(file.path() + " is corrupt: it has no offset " + offset);
    }
    return new DataInputStream(
        new InputStream() {
          private long position = offset;

          @Override
          public int read() throws IOException {
            byte[] one = new byte[1];
            return read(one, 0, 1) < 0 ? -1 : one[0] & 0xff;
          }

          @Override
          public int read(byte[] into, int at, int length) throws IOException {
            if (position == file.size()) {
              return -1;
            }
            byte[] page = page(pageAt(file, position));
            int start = (int) (position % PAGE_BYTES);
            int count = Math.min(length, page.length - start);
            System.arraycopy(page, start, into, at, count);
            position += count;
            return count;
          }
        });
  }

  private static BatchItem pageAt(File file, long position) {
    long start = position - position % PAGE_BYTES;
    return BatchItem.of(file.path()).withRange(start, Math.min(PAGE_BYTES, file.size() - start));
  }

  private byte[] page(BatchItem page) throws IOException {
    if (!cache.contains(page)) {
      fetch(List.of(page));
    }
    return cache.get(page).orElseThrow();
  }

  private void fetch(Collection<BatchItem> pages) throws IOException {
    try (BatchReader reader = new BatchReader(client, pages)) {
      for (BatchItem page : pages) {
        cache.put(page, reader.next().readAll());
      }
    }
  }
}
