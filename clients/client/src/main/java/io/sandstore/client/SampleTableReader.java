package io.sandstore.client;

import io.sandstore.client.ShardIndexStore.TableConsumer;
import io.sandstore.client.internal.shard.ShardTables;
import io.sandstore.client.internal.shard.TarParser;
import io.sandstore.rpc.internal.Attempts;
import io.sandstore.wire.Errno;
import java.io.Closeable;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/**
 * Reads the sample tables of many stored indexes in two batches: first the headers, which have the
 * lengths, and then the tables. It skips an index that is missing, corrupt or too large.
 */
final class SampleTableReader implements Closeable {

  private interface Decoder<T> {
    T decode(TarParser.Source file, long size) throws IOException;
  }

  /** The positions in the list of names whose tables {@link #tables} reads. */
  private final List<Integer> positions;

  private final BatchReader tables;

  private SampleTableReader(List<Integer> positions, BatchReader tables) {
    this.positions = positions;
    this.tables = tables;
  }

  static SampleTableReader open(SandstoreClient client, SandDirectory directory, List<String> names)
      throws IOException {
    List<Integer> positions = new ArrayList<>();
    List<BatchItem> ranges = new ArrayList<>();
    List<BatchItem> starts =
        names.stream().map(name -> start(name, ShardTables.HEADER_BYTES)).toList();
    try (BatchReader headers = BatchReader.in(client, directory, starts)) {
      for (int i = 0; i < names.size(); i++) {
        Optional<Integer> end = decode(headers.next(), ShardTables::samplesEnd);
        if (end.isPresent() && end.get() <= BatchWindow.BYTES_MAX) {
          positions.add(i);
          ranges.add(start(names.get(i), end.get()));
        }
      }
    }
    return new SampleTableReader(positions, BatchReader.in(client, directory, ranges));
  }

  private static BatchItem start(String name, int length) {
    return BatchItem.of(name).withRange(0, length);
  }

  void forEach(TableConsumer consumer) throws IOException {
    for (int position : positions) {
      BatchEntry entry = tables.next();
      int bytesMax = (int) entry.size() - ShardTables.HEADER_BYTES;
      var table =
          decode(entry, (file, size) -> ShardTables.decodeSamples(file, size, bytesMax))
              .flatMap(samples -> samples.filter(found -> !found.isError()));
      if (table.isPresent()) {
        consumer.accept(position, table.get().contents());
      }
    }
  }

  /** The decoder must read the entry in order, and not beyond its end. */
  private static <T> Optional<T> decode(BatchEntry entry, Decoder<T> decoder) throws IOException {
    if (entry.version().isEmpty()) {
      return Optional.empty();
    }
    long size = entry.version().get().size();
    return Attempts.get(
        () -> decoder.decode((into, _) -> entry.read(into), size), Errno.EIO, Errno.ESTALE);
  }

  @Override
  public void close() throws IOException {
    tables.close();
  }
}
