package io.sandstore.namespace.internal.command;

import io.sandstore.namespace.internal.effect.CacheEviction;
import io.sandstore.namespace.internal.effect.Contents;
import io.sandstore.namespace.internal.effect.LockCommands;
import io.sandstore.namespace.internal.effect.Names;
import io.sandstore.namespace.internal.effect.OrphanReaper;
import io.sandstore.namespace.internal.snapshot.CloneCommands;
import io.sandstore.namespace.internal.snapshot.SnapshotCommands;
import io.sandstore.namespace.internal.snapshot.TreeCapture;
import io.sandstore.namespace.internal.state.NamespaceState;

/** The state, and the classes through which commands change it. For the applying thread only. */
public record Effects(
    NamespaceState state,
    Names names,
    Contents contents,
    CacheEviction cache,
    LockCommands locks,
    OrphanReaper reaper,
    SnapshotCommands snapshots,
    CloneCommands clones,
    CompoundCommands compounds) {

  TreeCapture capture() {
    return TreeCapture.of(state, names);
  }
}
