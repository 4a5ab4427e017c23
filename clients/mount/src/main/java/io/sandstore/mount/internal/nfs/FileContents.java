package io.sandstore.mount.internal.nfs;

import io.sandstore.client.AttributeChange;
import io.sandstore.client.FileStat;
import io.sandstore.mount.internal.nfs.SidecarStore.Contents;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Instant;
import java.util.Arrays;
import java.util.Optional;

/** The bytes and attributes behind a handle, of an ordinary file or a sidecar. Thread-safe. */
final class FileContents {

  private interface OnOrdinary<T> {
    T apply(long inode) throws IOException;
  }

  /** Returns empty if the sidecar cannot take the change. */
  private interface OnSidecar<T> {
    Optional<T> apply(Sidecar sidecar, Contents contents) throws IOException;
  }

  private final Export export;
  private final Databases databases;
  private final Sidecars sidecars;
  private final SidecarStore store;

  FileContents(Export export, Databases databases, Sidecars sidecars, SidecarStore store) {
    this.export = export;
    this.databases = databases;
    this.sidecars = sidecars;
    this.store = store;
  }

  FileStat stat(FileId file) throws IOException {
    return run(
        file, export::stat, (sidecar, contents) -> Optional.of(store.stat(sidecar, contents)));
  }

  /** Fails with EACCES unless the cluster grants the permission. */
  void access(FileId file, int permission) throws IOException {
    OnOrdinary<FileStat> check = inode -> export.caller().inode(inode).access(permission);
    run(file, check, (sidecar, _) -> Optional.of(check.apply(sidecar.inode())));
  }

  /** Fills a buffer from its start, up to its end or that of the file. */
  void read(FileId file, ByteBuffer into, long offset) throws IOException {
    run(
        file,
        inode -> {
          databases.read(inode, into, offset);
          return into;
        },
        (_, contents) -> {
          byte[] bytes = contents.bytes();
          int start = (int) Math.min(offset, bytes.length);
          return Optional.of(
              into.rewind().put(bytes, start, Math.min(into.limit(), bytes.length - start)));
        });
  }

  void write(FileId file, ByteBuffer data, long offset) throws IOException {
    long end = offset + data.remaining();
    run(
        file,
        inode -> {
          databases.write(inode, data, offset);
          return data;
        },
        (sidecar, old) -> {
          if (end > SidecarStore.CONTENT_BYTES_MAX) {
            return Optional.empty();
          }
          byte[] bytes = Arrays.copyOf(old.bytes(), Math.max(old.bytes().length, (int) end));
          data.duplicate().get(bytes, (int) offset, data.remaining());
          return store.trySave(sidecar, new Contents(bytes, export.now()))
              ? Optional.of(data)
              : Optional.empty();
        });
  }

  FileStat setAttributes(FileId file, NewAttributes values) throws IOException {
    return run(
        file,
        inode -> databases.setAttributes(inode, values),
        (sidecar, old) -> change(sidecar, old, values));
  }

  /** Only the size and the modification time are a sidecar's own. */
  private Optional<FileStat> change(Sidecar sidecar, Contents old, NewAttributes values)
      throws IOException {
    long size = values.size().orElse(old.bytes().length);
    if (size > SidecarStore.CONTENT_BYTES_MAX) {
      return Optional.empty();
    }
    AttributeChange change = values.change();
    Instant mtime;
    if (change.mtimeMs().isPresent()) {
      mtime =
          Instant.ofEpochMilli(change.mtimeMs().getAsLong()).plusNanos(change.mtimeNs().orElse(0));
    } else if (change.timesNow() || size != old.bytes().length) {
      mtime = export.now();
    } else {
      return Optional.of(store.stat(sidecar, old));
    }
    Contents changed = new Contents(Arrays.copyOf(old.bytes(), (int) size), mtime);
    return store.trySave(sidecar, changed)
        ? Optional.of(store.stat(sidecar, changed))
        : Optional.empty();
  }

  /** Runs a repeatable step where the contents are now. */
  private <T> T run(FileId file, OnOrdinary<T> ordinary, OnSidecar<T> hidden) throws IOException {
    long inode = file.inode();
    if (file instanceof Sidecar sidecar) {
      try (var _ = sidecars.lock(sidecar)) {
        Optional<Contents> contents =
            sidecars.isSpilled(sidecar) ? Optional.empty() : store.load(sidecar);
        if (contents.isEmpty()) {
          inode = sidecars.spilledInto(sidecar);
        } else {
          Optional<T> result = hidden.apply(sidecar, contents.get());
          if (result.isPresent()) {
            return result.get();
          }
          inode = sidecars.spill(sidecar, contents.get());
        }
      }
    }
    Optional<Sidecar> successor = sidecars.absorbedInto(inode);
    if (successor.isEmpty()) {
      T result = ordinary.apply(inode);
      successor = sidecars.absorbedInto(inode);
      if (successor.isEmpty()) {
        return result;
      }
    }
    return run(successor.get(), ordinary, hidden);
  }
}
