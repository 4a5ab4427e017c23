package io.sandstore.trees.copy;

import java.io.Closeable;
import java.io.IOException;
import java.util.Iterator;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** The entries of a tree in the order of {@link CopyEntry#compare}. Not thread-safe. */
public interface Entries extends Closeable {
  /** Returns null at the end. */
  @Nullable CopyEntry next() throws IOException;

  /** Allows omitting the contents of the entry that was just returned. */
  default void skip() {}

  /** Allows omitting everything before a later path. */
  default void seek(String path) {}

  @Override
  default void close() throws IOException {}

  static Entries of(List<CopyEntry> sorted) {
    Iterator<CopyEntry> rest = sorted.iterator();
    return () -> rest.hasNext() ? rest.next() : null;
  }
}
