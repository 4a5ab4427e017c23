package io.sandstore.client.internal.merge;

import java.io.ByteArrayInputStream;
import java.io.DataInputStream;
import java.io.IOException;
import java.util.ArrayDeque;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.zip.InflaterInputStream;
import org.eclipse.jgit.internal.storage.pack.BinaryDelta;
import org.eclipse.jgit.lib.AnyObjectId;
import org.eclipse.jgit.lib.Constants;
import org.eclipse.jgit.lib.ObjectId;

/**
 * Reads single objects of a pack with an index of version 2. Unlike JGit's readers it loads neither
 * file as a whole, and starts no cache for the process. Not thread-safe.
 */
final class PackReader {
  private static final long INDEX_HEADER = 0xff744f63_00000002L;
  private static final int FANOUT_START = 8;
  private static final int IDS_START = FANOUT_START + 256 * 4;
  private static final int ID_BYTES = Constants.OBJECT_ID_LENGTH;

  /** The largest depth that git writes. */
  private static final int DELTAS_MAX = 4095;

  /** Approves the memory for an array, or throws. */
  interface Budget {
    void allocate(long bytes) throws TransferException;
  }

  /**
   * @param base the offset of the object that a delta applies to, else -1
   * @param deflated positioned after the header
   */
  private record Entry(int type, long size, long base, DataInputStream deflated) {}

  private final FilePages pages;
  private final FilePages.File index;
  private final FilePages.File pack;

  PackReader(FilePages pages, FilePages.File index, FilePages.File pack) {
    this.pages = pages;
    this.index = index;
    this.pack = pack;
  }

  /** Returns the offset of an object in the pack. */
  OptionalLong find(AnyObjectId id) throws IOException {
    if (pages.open(index, 0).readLong() != INDEX_HEADER) {
      throw new TransferException(index.path() + " is not a pack index of version 2");
    }
    long count = fanout(255);
    long low = id.getFirstByte() == 0 ? 0 : fanout(id.getFirstByte() - 1);
    long high = fanout(id.getFirstByte());
    while (low < high) {
      long middle = (low + high) / 2;
      int order = id.compareTo(readId(pages.open(index, IDS_START + middle * ID_BYTES)));
      if (order == 0) {
        long offsets = IDS_START + count * (ID_BYTES + 4);
        int offset = pages.open(index, offsets + middle * 4).readInt();
        return OptionalLong.of(
            offset >= 0
                ? offset
                : pages.open(index, offsets + count * 4 + (offset & 0x7fffffffL) * 8).readLong());
      } else if (order < 0) {
        high = middle;
      } else {
        low = middle + 1;
      }
    }
    return OptionalLong.empty();
  }

  private long fanout(int firstByte) throws IOException {
    return Integer.toUnsignedLong(pages.open(index, FANOUT_START + firstByte * 4L).readInt());
  }

  private static ObjectId readId(DataInputStream in) throws IOException {
    byte[] raw = new byte[ID_BYTES];
    in.readFully(raw);
    return ObjectId.fromRaw(raw);
  }

  /** Streams an object, unless it is stored as a delta. */
  Optional<StoredObject> open(AnyObjectId id, Budget budget) throws IOException {
    OptionalLong offset = find(id);
    if (offset.isEmpty()) {
      return Optional.empty();
    }
    Entry entry = entryAt(offset.getAsLong());
    ArrayDeque<Entry> deltas = new ArrayDeque<>();
    while (entry.type == Constants.OBJ_OFS_DELTA || entry.type == Constants.OBJ_REF_DELTA) {
      deltas.push(entry);
      TransferLimits.require("deltas of object " + id.name(), deltas.size(), DELTAS_MAX);
      entry = entryAt(entry.base);
    }
    if (deltas.isEmpty()) {
      return Optional.of(
          new StoredObject(entry.type, entry.size, new InflaterInputStream(entry.deflated)));
    }
    byte[] data = inflate(entry, budget);
    for (Entry next : deltas) {
      byte[] delta = inflate(next, budget);
      budget.allocate(BinaryDelta.getResultSize(delta));
      data = BinaryDelta.apply(data, delta);
    }
    return Optional.of(new StoredObject(entry.type, data.length, new ByteArrayInputStream(data)));
  }

  private Entry entryAt(long offset) throws IOException {
    DataInputStream in = pages.open(pack, offset);
    int next = in.readByte();
    int type = (next >> 4) & 7;
    long size = next & 15;
    for (int shift = 4; next < 0 && shift < Long.SIZE; shift += 7) {
      next = in.readByte();
      size |= (next & 0x7fL) << shift;
    }
    long base = -1;
    if (type == Constants.OBJ_REF_DELTA) {
      base = find(readId(in)).orElse(-1);
    } else if (type == Constants.OBJ_OFS_DELTA) {
      long distance = -1;
      do {
        next = in.readByte();
        distance = ((distance + 1) << 7) | (next & 0x7f);
      } while (next < 0 && distance >= 0 && distance < offset);
      base = offset - distance;
    }
    return new Entry(type, size, base, in);
  }

  private static byte[] inflate(Entry entry, Budget budget) throws IOException {
    budget.allocate(entry.size);
    byte[] data = new byte[(int) entry.size];
    try (DataInputStream in = new DataInputStream(new InflaterInputStream(entry.deflated))) {
      in.readFully(data);
    }
    return data;
  }
}
