package io.sandstore.node.internal.maintenance;

import io.sandstore.namespace.Namespace;
import io.sandstore.wire.DeleteSnapshot;
import java.util.List;

/** The part of the {@link Namespace} that {@link Housekeeping} reads. Thread-safe. */
public final class ExpiryView {

  private final Namespace namespace;

  public ExpiryView(Namespace namespace) {
    this.namespace = namespace;
  }

  long ageMs() {
    return namespace.ageMs();
  }

  long blockFloor() {
    return namespace.blockFloor();
  }

  List<DeleteSnapshot> expiredSnapshots(long ageMs) {
    return namespace.expiredSnapshots(ageMs);
  }

  boolean anyOrphanUnusedSince(long ageMs) {
    return namespace.anyOrphanUnusedSince(ageMs);
  }

  boolean anySessionUnusedSince(long ageMs) {
    return namespace.anySessionUnusedSince(ageMs);
  }

  boolean anyLockUnusedSince(long ageMs) {
    return namespace.anyLockUnusedSince(ageMs);
  }
}
