package io.sandstore.client.internal.writeback;

import io.sandstore.client.internal.session.Fence;
import io.sandstore.client.internal.session.Session;
import io.sandstore.wire.Compound;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** The locks under which a local change is made, and their description for the cluster. */
record StepFence(List<Fence> groups, Compound.Fence locks) {
  static final StepFence NONE = new StepFence(List.of(), Compound.Fence.getDefaultInstance());

  /** Returns null if a change under these fences must go to the cluster. */
  static @Nullable StepFence of(List<Fence> fences) {
    if (fences.isEmpty()) {
      return NONE;
    }
    Compound.Fence.Builder locks = Compound.Fence.newBuilder();
    for (Fence fence : fences) {
      if (!fence.addTo(locks)) {
        return null;
      }
    }
    return locks.getFilesCount() == 0 ? NONE : new StepFence(List.copyOf(fences), locks.build());
  }

  boolean isEmpty() {
    return groups.isEmpty();
  }

  Compound.Step.Builder attachTo(Compound.Step.Builder step) {
    return isEmpty() ? step : step.setFence(locks);
  }

  /** Stops the later changes under these locks, which may rely on one that was rejected. */
  void fail() {
    groups.forEach(group -> group.fail(Session.lost()));
  }
}
