package io.sandstore.console;

import io.sandstore.client.Undo;
import java.util.List;
import java.util.Optional;

/**
 * The result of a change that a snapshot undoes.
 *
 * @param undos empty if no snapshot was wanted or needed
 */
record WayBack(List<Saved> undos) {
  /** The parts of an {@link Undo} that the page shows. */
  record Saved(String directory, String snapshot, String path, boolean deletion) {}

  static WayBack of(Optional<Undo> undo) {
    return of(undo.stream().toList());
  }

  static WayBack of(List<Undo> undos) {
    return new WayBack(
        undos.stream()
            .map(undo -> new Saved(undo.directory(), undo.snapshot(), undo.path(), undo.deletion()))
            .toList());
  }
}
