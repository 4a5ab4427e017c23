package io.sandstore.trees.copy;

import io.sandstore.client.BatchEntry;
import io.sandstore.client.BatchItem;
import io.sandstore.client.BatchReader;
import io.sandstore.client.SandstoreClient;
import io.sandstore.client.internal.io.RangeReader;
import io.sandstore.client.internal.transport.ClusterClient;
import io.sandstore.client.internal.tree.Outages;
import io.sandstore.wire.Extent;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/**
 * Reads small files by the layouts of their listing. Files that are adjacent in a block share one
 * range. A file without a current layout is looked up again, in a batch too.
 */
final class SmallReads {
  private static final int RANGES_MAX = 2048;

  /** A part of an extent, at an offset in the file with that index. */
  private record Piece(int file, int offset, int length, Extent extent) {
    int blockOffset() {
      return extent.getBlockOffset() + (int) (offset - extent.getOffset());
    }

    boolean follows(Piece previous) {
      return extent.getBlock() == previous.extent.getBlock()
          && blockOffset() == previous.blockOffset() + previous.length
          && extent.getCapability().equals(previous.extent.getCapability());
    }
  }

  private final ClusterClient cluster;
  private final List<Optional<byte[]>> contents = new ArrayList<>();
  private final List<List<Piece>> ranges = new ArrayList<>();
  private int bytes;

  private SmallReads(ClusterClient cluster) {
    this.cluster = cluster;
  }

  /** See {@link CopySource#read}. */
  static List<Optional<byte[]>> read(SandstoreClient client, List<CopySource.SmallFile> files)
      throws IOException {
    SmallReads reads = new SmallReads(client.parts().cluster());
    for (CopySource.SmallFile file : files) {
      reads.add(file);
    }
    reads.fetch();
    reads.readMissing(client, files);
    return reads.contents;
  }

  private void add(CopySource.SmallFile file) throws IOException {
    List<Extent> layout = file.layout();
    contents.add(layout == null ? Optional.empty() : Optional.of(new byte[file.size()]));
    for (Extent extent : layout == null ? List.<Extent>of() : layout) {
      int end = (int) Math.min(file.size(), extent.getOffset() + extent.getLength());
      for (int at = (int) extent.getOffset(); at < end; at += RangeReader.BYTES_MAX) {
        add(new Piece(contents.size() - 1, at, Math.min(end - at, RangeReader.BYTES_MAX), extent));
      }
    }
  }

  private void add(Piece piece) throws IOException {
    if (bytes + piece.length > RangeReader.BYTES_MAX || ranges.size() == RANGES_MAX) {
      fetch();
    }
    // A disk cache finds a file only by its own range.
    if (ranges.isEmpty()
        || !piece.follows(ranges.getLast().getLast())
        || cluster.cachedReads().isPresent()) {
      ranges.add(new ArrayList<>());
    }
    ranges.getLast().add(piece);
    bytes += piece.length;
  }

  private void fetch() throws IOException {
    List<RangeReader.Part> parts = ranges.stream().map(this::part).toList();
    if (!Outages.succeeds(() -> RangeReader.fetch(cluster, parts))) {
      parts.forEach(part -> part.missing().run());
    }
    ranges.clear();
    bytes = 0;
  }

  private RangeReader.Part part(List<Piece> pieces) {
    Piece first = pieces.getFirst();
    Extent extent = first.extent;
    long length =
        (long) pieces.getLast().blockOffset() + pieces.getLast().length - first.blockOffset();
    return new RangeReader.Part(
        RangeReader.range(extent, first.offset, first.offset + length),
        extent.getHoldersList(),
        cluster.preferredReplicas(extent.getBlock(), extent.getHoldersList()),
        data -> {
          for (Piece piece : pieces) {
            int at = data.position() + piece.blockOffset() - first.blockOffset();
            contents
                .get(piece.file)
                .ifPresent(file -> data.get(at, file, piece.offset, piece.length));
          }
        },
        () -> pieces.forEach(piece -> contents.set(piece.file, Optional.empty())));
  }

  private void readMissing(SandstoreClient client, List<CopySource.SmallFile> files)
      throws IOException {
    List<Integer> missing = new ArrayList<>();
    for (int i = 0; i < files.size(); i++) {
      if (contents.get(i).isEmpty()) {
        missing.add(i);
      }
    }
    if (missing.isEmpty()) {
      return;
    }
    List<BatchItem> items = missing.stream().map(i -> BatchItem.of(files.get(i).path())).toList();
    try (BatchReader reader = new BatchReader(client, items)) {
      for (int index : missing) {
        Outages.succeeds(
            () -> {
              BatchEntry entry = reader.next();
              if (entry.error().isEmpty() && entry.size() == files.get(index).size()) {
                contents.set(index, Optional.of(entry.readAll()));
              }
            });
      }
    }
  }
}
