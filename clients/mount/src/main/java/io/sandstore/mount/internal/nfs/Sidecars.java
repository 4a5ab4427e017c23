package io.sandstore.mount.internal.nfs;

import io.sandstore.client.AttributeChange;
import io.sandstore.client.FileStat;
import io.sandstore.client.SandDirectory;
import io.sandstore.client.SandFile;
import io.sandstore.client.WholeFiles;
import io.sandstore.collection.internal.LruMap;
import io.sandstore.host.internal.ScopedLock;
import io.sandstore.mount.internal.nfs.SidecarStore.Contents;
import io.sandstore.rpc.internal.Attempts;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Instant;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * Decides which names are {@link Sidecar}s, and moves contents between these and ordinary files. An
 * ordinary file of the same name always takes precedence. Thread-safe.
 *
 * <p>A sidecar is <em>spilled</em> into an ordinary file if it outgrows its attribute or is
 * renamed. A file that this mount has created is <em>absorbed</em> once its name stands for a
 * sidecar: tar writes {@code ._NAME} before {@code NAME}, and rsync writes under a temporary name.
 */
final class Sidecars {

  private static final int LOCKS = 64;
  private static final int REMEMBERED_MAX = 1 << 15;

  private final Export export;
  private final Names names;
  private final SidecarNames sidecarNames;
  private final SidecarStore store;
  private final boolean enabled;
  private final List<ScopedLock> locks = Stream.generate(ScopedLock::new).limit(LOCKS).toList();

  /** The inodes of the dot files that this mount has created, by their current names. */
  private final LruMap<Names.Entry, Long> candidates = new LruMap<>(REMEMBERED_MAX);

  // These keep the client's handles valid after contents have moved.
  private final LruMap<Long, Sidecar> absorbed = new LruMap<>(REMEMBERED_MAX);
  private final LruMap<Sidecar, Long> spilled = new LruMap<>(REMEMBERED_MAX);

  Sidecars(Export export, Names names, SidecarStore store, boolean enabled) {
    this.export = export;
    this.names = names;
    this.sidecarNames = new SidecarNames(export, names);
    this.store = store;
    this.enabled = enabled;
  }

  ScopedLock lock(Sidecar sidecar) {
    return locks.get(Math.floorMod(sidecar.inode(), LOCKS)).hold();
  }

  // --- Names ---

  /** Returns the stored sidecar that has this name. */
  Optional<Sidecar> find(Names.Entry entry) throws IOException {
    Optional<Sidecar> sidecar = unshadowed(entry);
    return sidecar.isPresent() && isStored(sidecar.get()) ? sidecar : Optional.empty();
  }

  /**
   * Creates an empty sidecar unless it exists. Returns empty if the name needs an ordinary file.
   */
  Optional<Sidecar> create(Names.Entry entry, Instant mtime) throws IOException {
    Optional<Sidecar> sidecar = unshadowed(entry);
    if (sidecar.isEmpty()) {
      return sidecar;
    }
    try (var _ = lock(sidecar.get())) {
      return isStored(sidecar.get())
              || store.trySave(sidecar.get(), new Contents(new byte[0], mtime))
          ? sidecar
          : Optional.empty();
    }
  }

  /** Removes the sidecar of this name. Returns false if there is none. */
  boolean remove(Names.Entry entry) throws IOException {
    Optional<Sidecar> sidecar = find(entry);
    if (sidecar.isPresent()) {
      try (var _ = lock(sidecar.get())) {
        store.remove(sidecar.get());
      }
    }
    return sidecar.isPresent();
  }

  /** Removes the sidecar that an ordinary file has replaced, if the caller may do so. */
  void removeShadowed(Names.Entry entry) throws IOException {
    Optional<Sidecar> sidecar = at(entry);
    if (sidecar.isPresent() && isStored(sidecar.get())) {
      try (var _ = lock(sidecar.get())) {
        Attempts.run(() -> store.remove(sidecar.get()), Errno.EACCES, Errno.EPERM);
      }
    }
  }

  /** Records a new ordinary file or directory. */
  void created(Names.Entry entry, FileStat file) throws IOException {
    if (enabled && file.isFile() && entry.name().startsWith(".")) {
      candidates.put(entry, file.inode());
    }
    absorb(SidecarNames.beside(entry));
  }

  /**
   * Prepares the rename of a name that may be a sidecar. Returns false if nothing is left to do.
   */
  boolean beforeRename(Names.Entry from, Names.Entry to) throws IOException {
    Optional<Sidecar> source = find(from);
    if (source.isPresent()) {
      try (var _ = lock(source.get())) {
        Optional<Contents> contents = store.load(source.get());
        if (contents.isPresent()) {
          spill(source.get(), contents.get());
        }
      }
      return true;
    }
    // After a file, macOS renames its ._ file. The attribute has already moved with the inode.
    Optional<Sidecar> target = from.name().startsWith(Sidecar.PREFIX) ? at(to) : Optional.empty();
    if (target.isEmpty() || names.find(from).isPresent() || !isStored(target.get())) {
      return true;
    }
    if (names.find(to).isPresent()) { // It described the file that was replaced.
      export.caller().directory(to.directory()).unlink(to.name());
    }
    return false;
  }

  void afterRename(Names.Entry from, Names.Entry to) throws IOException {
    Optional<Long> candidate = candidates.get(from);
    candidates.remove(from);
    candidate.filter(_ -> to.name().startsWith(".")).ifPresent(inode -> candidates.put(to, inode));
    removeShadowed(to);
    absorb(to);
    // A sidecar that came with the inode must not give way to that of a replaced file.
    Names.Entry beside = SidecarNames.beside(to);
    Optional<Sidecar> own = candidates.get(beside).isPresent() ? at(beside) : Optional.empty();
    if (own.isPresent() && !isStored(own.get())) {
      absorb(beside);
    }
  }

  private Optional<Sidecar> at(Names.Entry entry) throws IOException {
    return enabled ? sidecarNames.sidecarAt(entry).map(this::current) : Optional.empty();
  }

  /** Skips the generations whose handles now stand for ordinary files. */
  private Sidecar current(Sidecar first) {
    Sidecar sidecar = first;
    while (isSpilled(sidecar)) {
      sidecar = sidecar.withGeneration(sidecar.generation() + 1);
    }
    return sidecar;
  }

  private Optional<Sidecar> unshadowed(Names.Entry entry) throws IOException {
    Optional<Sidecar> sidecar = at(entry);
    return sidecar.isPresent() && names.find(entry).isEmpty() ? sidecar : Optional.empty();
  }

  private boolean isStored(Sidecar sidecar) throws IOException {
    try (var _ = lock(sidecar)) {
      return store.load(sidecar).isPresent();
    }
  }

  // --- Moving contents. The new copy is durable before the old one is removed. ---

  /** Turns a sidecar into an ordinary file, and returns its inode. The caller holds the lock. */
  long spill(Sidecar sidecar, Contents contents) throws IOException {
    Names.Entry entry = sidecarNames.entryOf(sidecar);
    if (!store.trySave(sidecar, contents)) { // Otherwise the copy would stay beside the attribute.
      throw new NfsException(Status.ACCES, "the sidecar belongs to another user");
    }
    Optional<FileStat> existing = names.find(entry);
    if (existing.isPresent() && !isCopy(existing.get(), contents)) {
      throw new NfsException(Status.STALE, "another file has replaced the sidecar");
    }
    long inode = existing.isPresent() ? existing.get().inode() : publish(entry, sidecar, contents);
    store.remove(sidecar);
    spilled.put(sidecar, inode);
    candidates.put(entry, inode);
    return inode;
  }

  private long publish(Names.Entry entry, Sidecar sidecar, Contents contents) throws IOException {
    SandDirectory directory = export.caller().directory(entry.directory());
    try (SandFile file = directory.createUnnamed(store.stat(sidecar, contents).mode())) {
      file.write(ByteBuffer.wrap(contents.bytes()));
      file.setattr(AttributeChange.NONE.withMtime(contents.mtime()));
      return directory.publish(entry.name(), file, WholeFiles.NOTHING).inode();
    }
  }

  /** Recognizes the file that an interrupted spill has left. */
  private boolean isCopy(FileStat file, Contents contents) throws IOException {
    return file.isFile()
        && export.owners().owns(file)
        && file.size() == contents.bytes().length
        && Arrays.equals(read(file), contents.bytes());
  }

  private byte[] read(FileStat file) throws IOException {
    byte[] bytes = new byte[(int) file.size()];
    export.read(file.inode(), ByteBuffer.wrap(bytes), 0);
    return bytes;
  }

  boolean isSpilled(Sidecar sidecar) {
    return spilled.get(sidecar).isPresent();
  }

  /** Returns the ordinary file that has replaced a sidecar, or fails with STALE. */
  long spilledInto(Sidecar sidecar) throws IOException {
    Optional<Long> known = spilled.get(sidecar);
    return known.isPresent()
        ? known.get()
        : names
            .find(sidecarNames.entryOf(sidecar))
            .map(FileStat::inode)
            .orElseThrow(() -> new NfsException(Status.STALE, "the sidecar was removed"));
  }

  /** Returns the sidecar that has replaced an ordinary file. Waits for a move in progress. */
  Optional<Sidecar> absorbedInto(long inode) {
    Optional<Sidecar> sidecar = absorbed.get(inode);
    if (sidecar.isEmpty()) {
      return sidecar;
    }
    try (var _ = lock(sidecar.get())) {
      return absorbed.get(inode);
    }
  }

  private void absorb(Names.Entry entry) throws IOException {
    Optional<Long> candidate = candidates.get(entry);
    Optional<Sidecar> sidecar = candidate.isPresent() ? at(entry) : Optional.empty();
    if (sidecar.isEmpty()) {
      return;
    }
    long inode = candidate.orElseThrow();
    try (var _ = lock(sidecar.get())) {
      if (absorbed.get(inode).isPresent()) {
        return;
      }
      absorbed.put(inode, sidecar.get()); // First, so that a concurrent write is repeated there.
      boolean moved = false;
      try {
        moved = tryMove(entry, inode, sidecar.get());
      } finally {
        if (!moved) {
          absorbed.remove(inode);
        }
      }
    }
  }

  private boolean tryMove(Names.Entry entry, long inode, Sidecar sidecar) throws IOException {
    FileStat file = names.find(entry).orElse(null);
    if (file == null
        || file.inode() != inode
        || file.links() != 1
        || file.size() > SidecarStore.CONTENT_BYTES_MAX) {
      return false;
    }
    if (!store.trySave(sidecar, new Contents(read(file), file.mtime()))) {
      return false;
    }
    export.caller().directory(entry.directory()).unlink(entry.name());
    candidates.remove(entry);
    spilled.remove(sidecar);
    return true;
  }
}
