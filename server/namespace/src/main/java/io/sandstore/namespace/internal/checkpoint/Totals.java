package io.sandstore.namespace.internal.checkpoint;

import io.sandstore.namespace.internal.state.NamespaceState;
import io.sandstore.namespace.internal.state.Usage;
import io.sandstore.namespace.internal.table.Packed;
import io.sandstore.replication.BlockUsage;
import java.io.IOException;

/**
 * Stores what the heap engine recounts while it loads a snapshot, so that a node with metadata on
 * disk starts without reading its tables.
 */
final class Totals {
  private Totals() {}

  static Packed.Out write(NamespaceState state, DiskTables disk, int version) {
    Packed.Out out = new Packed.Out();
    disk.inVersion(version).forEach(table -> out.unsigned(table.size()));
    out.unsigned(state.tree.directories);
    out.unsigned(state.xattrs.marked.size());
    state.xattrs.marked.forEach(out::unsigned);
    out.unsigned(state.quotas.usage.size());
    state.quotas.usage.forEach(
        (id, usage) -> {
          out.unsigned(id);
          out.signed(usage.bytes());
          out.signed(usage.files());
          out.signed(usage.heldBytes());
          out.signed(usage.heldFiles());
        });
    out.unsigned(state.blocks.masks.size());
    state
        .blocks
        .masks
        .all()
        .forEach(
            (where, usage) -> {
              out.unsigned(where);
              out.unsigned(usage.blocks());
              out.unsigned(usage.bytes());
              out.unsigned(usage.smallBytes());
            });
    return out;
  }

  static void read(NamespaceState state, DiskTables disk, int version, Packed.In in)
      throws IOException {
    for (DiskTable<?, ?> table : disk.inVersion(version)) {
      table.attach(in.unsigned());
    }
    state.tree.directories = in.unsigned();
    for (int left = in.count(); left > 0; left--) {
      state.xattrs.marked.add(in.unsigned());
    }
    for (int left = in.count(); left > 0; left--) {
      state.quotas.usage.put(
          in.unsigned(), new Usage(in.signed(), in.signed(), in.signed(), in.signed()));
    }
    for (int left = in.count(); left > 0; left--) {
      state.blocks.masks.put(
          in.unsigned(), new BlockUsage(in.unsigned(), in.unsigned(), in.unsigned()));
    }
    state.blocks.recount();
  }
}
