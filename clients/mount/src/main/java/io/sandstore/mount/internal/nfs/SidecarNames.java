package io.sandstore.mount.internal.nfs;

import io.sandstore.client.FileStat;
import io.sandstore.collection.internal.LruMap;
import java.io.IOException;
import java.util.Optional;

/** Maps between {@link Sidecar}s and the names that macOS uses for them. Thread-safe. */
final class SidecarNames {

  private static final int NAMES_MAX = 4096;

  private final Export export;
  private final Names names;
  private final LruMap<Sidecar, Names.Entry> recent = new LruMap<>(NAMES_MAX);

  SidecarNames(Export export, Names names) {
    this.export = export;
    this.names = names;
  }

  /** Returns the entry {@code ._NAME} for an entry {@code NAME}. */
  static Names.Entry beside(Names.Entry described) {
    return new Names.Entry(described.directory(), Sidecar.PREFIX + described.name());
  }

  /** Returns the sidecar that a name stands for, stored or not, if what it describes exists. */
  Optional<Sidecar> sidecarAt(Names.Entry entry) throws IOException {
    long directory = entry.directory();
    Optional<Sidecar> sidecar =
        switch (entry.name()) {
          case Sidecar.DS_STORE ->
              Optional.of(new Sidecar(Sidecar.Kind.VIEW, directory, directory));
          case Sidecar.PREFIX + Sidecar.DS_STORE ->
              Optional.of(new Sidecar(Sidecar.Kind.VIEW_ATTRIBUTES, directory, directory));
          default ->
              describedBy(entry)
                  .map(inode -> new Sidecar(Sidecar.Kind.ATTRIBUTES, inode, directory));
        };
    sidecar.ifPresent(found -> recent.put(found, entry));
    return sidecar;
  }

  private Optional<Long> describedBy(Names.Entry entry) throws IOException {
    if (!entry.name().startsWith(Sidecar.PREFIX)) {
      return Optional.empty();
    }
    String name = entry.name().substring(Sidecar.PREFIX.length());
    return switch (name) {
      case "", ".." -> Optional.empty();
      // Only a volume's root has its sidecar inside.
      case "." -> Optional.of(entry.directory()).filter(export::isRoot);
      default ->
          names.find(names.stored(new Names.Entry(entry.directory(), name))).map(FileStat::inode);
    };
  }

  /**
   * Returns a sidecar's current name.
   *
   * @throws NfsException STALE if the described file has left the directory
   */
  Names.Entry entryOf(Sidecar ofAnyGeneration) throws IOException {
    Sidecar sidecar = ofAnyGeneration.withGeneration(0);
    Optional<Names.Entry> known = recent.get(sidecar);
    if (known.isPresent() && sidecarAt(known.get()).equals(Optional.of(sidecar))) {
      return known.get();
    }
    String name =
        switch (sidecar.kind()) {
          case VIEW -> Sidecar.DS_STORE;
          case VIEW_ATTRIBUTES -> Sidecar.PREFIX + Sidecar.DS_STORE;
          case ATTRIBUTES ->
              Sidecar.PREFIX + (export.isRoot(sidecar.inode()) ? "." : search(sidecar));
        };
    Names.Entry entry = names.stored(new Names.Entry(sidecar.directory(), name));
    recent.put(sidecar, entry);
    return entry;
  }

  private String search(Sidecar sidecar) throws IOException {
    return export
        .tree()
        .search(sidecar.directory(), entry -> entry.stat().inode() == sidecar.inode(), last -> last)
        .orElseThrow(
            () -> new NfsException(Status.STALE, "inode " + sidecar.inode() + " has moved"));
  }
}
