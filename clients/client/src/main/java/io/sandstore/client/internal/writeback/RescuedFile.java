package io.sandstore.client.internal.writeback;

import com.google.protobuf.ByteString;
import io.sandstore.wire.Compound;
import io.sandstore.wire.JournalEntry;
import io.sandstore.wire.Write;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Optional;
import java.util.TreeMap;

/**
 * The changes of one regular file that cannot be committed.
 *
 * @param last the newest change, which has the file's last path
 * @param ranges the written bytes by offset, merged
 * @param size of the file after the writes
 */
record RescuedFile(JournalEntry last, NavigableMap<Long, ByteString> ranges, long size) {

  /** Returns the files that the changes create or write. */
  static List<RescuedFile> of(List<JournalEntry> changes) {
    Map<Long, RescuedFile> files = new LinkedHashMap<>();
    for (JournalEntry change : changes) {
      Compound.Step step = change.getStep();
      if (step.hasCreate() || step.hasWrite()) {
        files.putIfAbsent(change.getAffected(0), new RescuedFile(change, new TreeMap<>(), 0));
      }
      files.computeIfPresent(change.getAffected(0), (_, file) -> file.after(change));
    }
    return List.copyOf(files.values());
  }

  private RescuedFile after(JournalEntry change) {
    Write write = change.getStep().getWrite();
    if (change.getStep().getSetAttributes().hasSize()) {
      long end = change.getStep().getSetAttributes().getSize();
      ranges.tailMap(end, true).clear();
      ranges.replaceAll((at, data) -> data.substring(0, (int) Math.min(data.size(), end - at)));
      return new RescuedFile(change, ranges, end);
    }
    if (!change.getStep().hasWrite()) {
      return new RescuedFile(change, ranges, size);
    }
    long before = change.getStep().getPrecondition().getSize();
    long offset = write.getAppend() ? before : write.getInlineOffset();
    merge(offset, write.getInlineData());
    return new RescuedFile(change, ranges, Math.max(before, offset + write.getInlineData().size()));
  }

  private void merge(long offset, ByteString data) {
    long start = offset;
    long end = offset + data.size();
    ByteString merged = data;
    Map.Entry<Long, ByteString> head = ranges.floorEntry(offset);
    Map.Entry<Long, ByteString> tail = ranges.floorEntry(end);
    if (head != null && head.getKey() + head.getValue().size() >= offset) {
      start = head.getKey();
      merged = head.getValue().substring(0, (int) (offset - start)).concat(merged);
    }
    if (tail != null && tail.getKey() + tail.getValue().size() > end) {
      merged = merged.concat(tail.getValue().substring((int) (end - tail.getKey())));
    }
    ranges.subMap(start, true, end, true).clear();
    ranges.put(start, merged);
  }

  /** Returns the file's contents, if the writes cover all of them. */
  Optional<ByteString> contents() {
    return Optional.of(ranges.getOrDefault(0L, ByteString.EMPTY)).filter(all -> all.size() == size);
  }
}
