package io.sandstore.client;

import static java.util.Objects.requireNonNull;

import io.sandstore.client.internal.metadata.MetadataClient;
import io.sandstore.rpc.PosixException;
import io.sandstore.rpc.internal.Responses;
import io.sandstore.wire.Answer;
import io.sandstore.wire.Errno;
import io.sandstore.wire.Extent;
import io.sandstore.wire.LookupRanges;
import io.sandstore.wire.Query;
import java.io.IOException;
import java.util.Collection;
import java.util.EnumSet;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;

/** Finds the extents of a batch's items with one query, or two if some are in shards. */
final class BatchLookup {

  /** The most items in one call. */
  static final int ITEMS_MAX = 256;

  private static final int PATH_LENGTH_MAX = 4096;

  /** Errors that concern one item. Any other, such as a timeout, fails the batch. */
  private static final Set<Errno> ITEM_ERRORS =
      EnumSet.of(
          Errno.ENOENT,
          Errno.ENOTDIR,
          Errno.EISDIR,
          Errno.ENXIO,
          Errno.ELOOP,
          Errno.EACCES,
          Errno.ENAMETOOLONG,
          Errno.EINVAL,
          Errno.ERANGE);

  /** How to read an item. */
  sealed interface Plan {
    BatchItem item();

    /** Returns the space that the item takes in a {@link BatchWindow}. */
    default int length() {
      return 0;
    }
  }

  /** Fetch this range of the file together with other items. */
  record Shared(BatchItem item, FileVersion version, long offset, int length, List<Extent> extents)
      implements Plan {}

  /** Open the file: the item is large or fragmented, or its shard has just changed. */
  record Alone(BatchItem item) implements Plan {}

  record Failed(BatchItem item, PosixException error) implements Plan {}

  private final SandstoreClient client;
  private final long base;

  /**
   * @param base the inode of the directory where paths start, or 0 for the root
   */
  BatchLookup(SandstoreClient client, long base) {
    this.client = client;
    this.base = base;
  }

  /** Returns an error if it concerns only one item, and throws it otherwise. */
  static PosixException itemError(PosixException e) throws PosixException {
    if (!ITEM_ERRORS.contains(e.errno())) {
      throw e;
    }
    return e;
  }

  /** Returns a plan for each item, in order. */
  List<Plan> plan(List<BatchItem> items) throws IOException {
    Map<BatchItem, Answer> shards =
        query(
            items.stream()
                .filter(item -> !item.member().isEmpty())
                .map(BatchLookup::shard)
                .toList());
    Map<BatchItem, Plan> plans = new HashMap<>();
    Map<BatchItem, BatchItem> ranges = new LinkedHashMap<>();
    for (BatchItem item : items) {
      try {
        Optional<BatchItem> range =
            item.member().isEmpty() ? Optional.of(item) : locate(item, found(shards, shard(item)));
        range.ifPresentOrElse(
            exact -> ranges.put(item, exact), () -> plans.put(item, new Alone(item)));
      } catch (PosixException e) {
        plans.put(item, new Failed(item, itemError(e)));
      }
    }
    Map<BatchItem, Answer> files = query(ranges.values());
    ranges.forEach(
        (item, range) -> {
          try {
            Answer file = found(files, range);
            boolean changed =
                !item.member().isEmpty()
                    && !version(file).equals(version(found(shards, shard(item))));
            plans.put(item, changed ? new Alone(item) : plan(item, range, file));
          } catch (PosixException e) {
            plans.put(item, new Failed(item, e));
          }
        });
    return items.stream().map(item -> requireNonNull(plans.get(item))).toList();
  }

  private static Plan plan(BatchItem item, BatchItem range, Answer file) throws PosixException {
    BatchItem exact = range.within(0, file.getAttributes().getSize());
    return file.getMore() || exact.length() > BatchWindow.BYTES_MAX
        ? new Alone(item)
        : new Shared(
            item, version(file), exact.offset(), (int) exact.length(), file.getExtentsList());
  }

  /** Returns a member's range in this version of its shard, or empty if that version is gone. */
  private Optional<BatchItem> locate(BatchItem item, Answer shard) throws IOException {
    ShardIndexes indexes = client.shardIndexes;
    if (indexes.find(version(shard)).isEmpty()) {
      ShardIndex.of(client, item.path());
    }
    Optional<ShardIndex> index = indexes.find(version(shard));
    return index.isPresent() ? Optional.of(index.get().locate(item)) : Optional.empty();
  }

  private static BatchItem shard(BatchItem item) {
    return new BatchItem(item.path(), "", 0, 0);
  }

  private static FileVersion version(Answer file) {
    return FileVersion.of(file.getAttributes());
  }

  private static Answer found(Map<BatchItem, Answer> answers, BatchItem range)
      throws PosixException {
    Answer file = answers.get(range);
    if (file == null) {
      throw new PosixException(Errno.ENAMETOOLONG, "path over " + PATH_LENGTH_MAX + " bytes");
    }
    return Responses.check(file);
  }

  /** Omits overlong paths, which could make the request exceed the size of a frame. */
  private Map<BatchItem, Answer> query(Collection<BatchItem> ranges) throws IOException {
    List<BatchItem> sent =
        ranges.stream()
            .filter(range -> range.path().length() <= PATH_LENGTH_MAX)
            .distinct()
            .toList();
    if (sent.isEmpty()) {
      return Map.of();
    }
    LookupRanges.Builder op = LookupRanges.newBuilder();
    for (BatchItem range : sent) {
      op.addRanges(
          LookupRanges.Range.newBuilder()
              .setLocation(MetadataClient.location(base, range.path()))
              .setOffset(range.offset())
              .setLength(range.length() == BatchItem.TO_END ? Long.MAX_VALUE : range.length()));
    }
    Answer answer = client.metadata().query(Query.newBuilder().setLookupRanges(op));
    Map<BatchItem, Answer> answers = new HashMap<>();
    for (int i = 0; i < sent.size(); i++) {
      answers.put(sent.get(i), answer.getFiles(i));
    }
    return answers;
  }
}
