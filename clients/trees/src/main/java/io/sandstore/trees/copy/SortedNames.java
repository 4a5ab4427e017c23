package io.sandstore.trees.copy;

import java.io.Closeable;
import java.io.DataInput;
import java.io.DataOutput;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Iterator;
import java.util.List;
import java.util.PriorityQueue;

/** Sorts any number of strings by {@link CopyEntry#compare} in bounded memory. Not thread-safe. */
final class SortedNames implements Closeable {
  /** Each run holds a file descriptor and about 200 KiB. */
  private static final int RUNS_MAX = 128;

  private static final Spool.Codec<String> TEXT =
      new Spool.Codec<>() {
        @Override
        public int weight(String value) {
          return 48 + 2 * value.length();
        }

        @Override
        public void write(String value, DataOutput out) throws IOException {
          out.writeUTF(value);
        }

        @Override
        public String read(DataInput in) throws IOException {
          return in.readUTF();
        }
      };

  private record Head(String value, Spool.Cursor<String> rest) {}

  private final long heapBytesMax;
  private final List<String> unsorted = new ArrayList<>();
  private final List<Spool<String>> runs = new ArrayList<>();
  private long heapBytes;

  SortedNames(long heapBytesMax) {
    this.heapBytesMax = heapBytesMax;
  }

  void add(String name) throws IOException {
    unsorted.add(name);
    heapBytes += TEXT.weight(name);
    if (heapBytes > heapBytesMax) {
      List<Spool<String>> merged = runs.size() == RUNS_MAX ? List.copyOf(runs) : List.of();
      Spool<String> run = new Spool<>(TEXT, 0);
      runs.add(run);
      merge(merged).forEach(run::add);
      for (Spool<String> old : merged) {
        old.close();
      }
      runs.removeAll(merged);
      unsorted.clear();
      heapBytes = 0;
    }
  }

  long heapBytes() {
    return heapBytes;
  }

  Spool.Cursor<String> sorted() throws IOException {
    return merge(runs);
  }

  private Spool.Cursor<String> merge(List<Spool<String>> stored) throws IOException {
    unsorted.sort(CopyEntry::compare);
    Iterator<String> rest = unsorted.iterator();
    Spool.Cursor<String> inHeap = () -> rest.hasNext() ? rest.next() : null;
    if (stored.isEmpty()) {
      return inHeap;
    }
    PriorityQueue<Head> heads = new PriorityQueue<>((a, b) -> CopyEntry.compare(a.value, b.value));
    advance(heads, inHeap);
    for (Spool<String> run : stored) {
      advance(heads, run.cursor());
    }
    return () -> {
      Head first = heads.poll();
      if (first == null) {
        return null;
      }
      advance(heads, first.rest);
      return first.value;
    };
  }

  private static void advance(PriorityQueue<Head> heads, Spool.Cursor<String> run)
      throws IOException {
    String value = run.next();
    if (value != null) {
      heads.add(new Head(value, run));
    }
  }

  @Override
  public void close() throws IOException {
    for (Spool<String> run : runs) {
      run.close();
    }
  }
}
