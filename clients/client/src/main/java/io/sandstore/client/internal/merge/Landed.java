package io.sandstore.client.internal.merge;

import io.sandstore.client.MergePlan;
import io.sandstore.client.Undo;
import java.util.List;
import java.util.Optional;

/**
 * The result of a merge.
 *
 * @param snapshot the name of the source's snapshot
 * @param workspace brings back the clone, if some of its files did not land
 */
public record Landed(
    Optional<String> snapshot,
    List<MergePlan.Branch> branches,
    Optional<Undo> workspace,
    List<String> notes) {
  public Landed(Optional<String> snapshot) {
    this(snapshot, List.of(), Optional.empty(), List.of());
  }
}
