package io.sandstore.namespace.internal.effect;

import io.sandstore.namespace.internal.state.NamespaceState;
import io.sandstore.namespace.internal.state.QuotaTable;
import io.sandstore.namespace.internal.table.Inode;
import io.sandstore.wire.Account;
import io.sandstore.wire.Binding;
import io.sandstore.wire.QuotaRecord;
import io.sandstore.wire.TreeRecord;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/**
 * Finds the directories that a grant or a quota is bound to. Both refer to an inode, so they end if
 * the directory is replaced by a copy. An instance serves one command.
 */
public final class Bindings {
  /** The most that one snapshot or clone records: about 13,000 grants or 4,000 quotas. */
  public static final int RECORDED_BYTES_MAX = 256 << 10;

  private final NamespaceState state;
  private @Nullable Set<Long> granted;

  public Bindings(NamespaceState state) {
    this.state = state;
  }

  /** Returns true if a user has a grant on the directory, which may no longer exist. */
  public boolean isGranted(long directory) {
    return granted().contains(directory);
  }

  private Set<Long> granted() {
    if (granted == null) {
      granted = new HashSet<>();
      for (Account account : state.accounts.all.live.values()) {
        for (Account.Grant grant : account.getUser().getTreesList()) {
          granted.add(grant.getDirectory());
        }
      }
    }
    return granted;
  }

  Optional<QuotaRecord> quota(Inode directory) {
    return state.quotas.projectAt(directory).filter(QuotaTable::isLimited);
  }

  public boolean isBound(Inode directory) {
    return isGranted(directory.id()) || quota(directory).isPresent();
  }

  /**
   * Returns the bindings to store with a copy of a tree. The clone of a snapshot inherits them.
   *
   * @param subdirectories the originals, by the inode number of their copy
   */
  public List<Binding> ofCopy(Inode top, Map<Long, Inode> subdirectories) {
    Map<Long, Binding> inherited = new HashMap<>();
    TreeRecord snapshot = top.has(Inode.READ_ONLY) ? state.copies.get(top.id()) : null;
    if (snapshot != null) {
      snapshot.getBindingsList().forEach(binding -> inherited.put(binding.getCopy(), binding));
    }
    List<Binding> found = new ArrayList<>();
    int bytes = 0;
    for (Map.Entry<Long, Inode> each : subdirectories.entrySet()) {
      Inode original = each.getValue();
      Binding binding = original.has(Inode.READ_ONLY) ? inherited.get(original.id()) : of(original);
      if (binding != null && bytes < RECORDED_BYTES_MAX) {
        found.add(binding.toBuilder().setCopy(each.getKey()).build());
        bytes += found.getLast().getSerializedSize();
      }
    }
    return found;
  }

  /** Returns the bindings of the directories below one, each as its own copy. Walks no tree. */
  public List<Binding> below(Inode top) {
    Set<Long> bound = new TreeSet<>(granted());
    state.quotas.records.live.values().forEach(quota -> bound.add(quota.getDirectory()));
    List<Binding> found = new ArrayList<>();
    int bytes = 0;
    for (long id : bound) {
      Inode directory = state.tree.inodes.get(id);
      Binding binding = directory != null && isBelow(top, directory) ? of(directory) : null;
      if (binding != null && bytes < RECORDED_BYTES_MAX) {
        found.add(binding.toBuilder().setCopy(id).build());
        bytes += found.getLast().getSerializedSize();
      }
    }
    return found;
  }

  private boolean isBelow(Inode top, Inode inode) {
    return inode.id() != top.id()
        && inode.isDirectory()
        && !inode.has(Inode.READ_ONLY)
        && state.tree.isAbove(top, inode);
  }

  /** Returns the current binding of a directory, or null if it has none. */
  public @Nullable Binding of(Inode directory) {
    if (!isBound(directory)) {
      return null;
    }
    Binding.Builder binding = Binding.newBuilder().setSource(directory.id());
    quota(directory).ifPresent(binding::setQuota);
    return binding.build();
  }
}
