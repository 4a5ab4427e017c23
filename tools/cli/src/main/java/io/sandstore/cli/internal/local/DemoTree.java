package io.sandstore.cli.internal.local;

import io.sandstore.trees.copy.CopyEntry;
import io.sandstore.trees.copy.Entries;
import io.sandstore.trees.copy.LocalWalk;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;

/**
 * The local tree that the demo copies.
 *
 * @param files the regular files and links
 * @param bytes the size of the regular files
 */
record DemoTree(List<CopyEntry> files, long bytes) {

  static DemoTree of(Path root) throws IOException {
    List<CopyEntry> files = new ArrayList<>();
    long bytes = 0;
    try (Entries entries = LocalWalk.of(root)) {
      for (CopyEntry entry = entries.next(); entry != null; entry = entries.next()) {
        if (entry.error() != null) {
          throw entry.error();
        }
        if (!entry.isSpecial() && !entry.stat().isDirectory()) {
          files.add(entry);
          bytes += entry.stat().isFile() ? entry.stat().size() : 0;
        }
      }
    }
    return new DemoTree(files, bytes);
  }
}
