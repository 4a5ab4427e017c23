package io.sandstore.mount.internal.nfs;

import io.sandstore.client.ExtendedAttributes;
import io.sandstore.client.FileStat;
import io.sandstore.client.SandstoreClient;
import io.sandstore.collection.internal.LruMap;
import io.sandstore.rpc.PosixException;
import io.sandstore.rpc.internal.Attempts;
import io.sandstore.wire.Errno;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.time.Instant;
import java.util.Optional;
import java.util.Set;
import java.util.zip.DeflaterOutputStream;
import java.util.zip.InflaterInputStream;

/**
 * Reads and writes the extended attributes that hold {@link Sidecar}s. A value has a version byte,
 * the modification time in nanoseconds and a zlib stream. Callers serialize the calls for one
 * inode.
 */
final class SidecarStore {

  static final int CONTENT_BYTES_MAX = 1 << 20;

  /** Leaves 4 KiB of an inode's limit for other attributes. */
  private static final int VALUE_BYTES_MAX = 60 << 10;

  private static final byte VERSION = 1;
  private static final int HEADER_BYTES = 1 + Long.BYTES;
  private static final int CACHED_MAX = 256;

  /** The inode cannot have the attribute, or the caller may not set it. */
  private static final Set<Errno> REJECTIONS = Set.of(Errno.EACCES, Errno.EPERM, Errno.ENOSPC);

  @SuppressWarnings("ArrayRecordComponent") // Never compared, and copied before a change.
  record Contents(byte[] bytes, Instant mtime) {}

  /** Valid while the inode's attributes are the same, since an xattr changes its ctime. */
  private record Cached(FileStat described, Optional<byte[]> value) {}

  private record Key(long inode, Sidecar.Kind kind) {
    Key(Sidecar sidecar) {
      this(sidecar.inode(), sidecar.kind());
    }
  }

  private final Export export;
  private final LruMap<Key, Cached> cache = new LruMap<>(CACHED_MAX);

  SidecarStore(Export export) {
    this.export = export;
  }

  /** Returns the contents, if they exist and the caller may read the described inode. */
  Optional<Contents> load(Sidecar sidecar) throws IOException {
    FileStat described = export.stat(sidecar.inode());
    Cached known = cache.get(new Key(sidecar)).orElse(null);
    if (known == null || !known.described().equals(described)) {
      String name = sidecar.kind().xattr;
      known =
          new Cached(
              described,
              Attempts.get(() -> xattrs(sidecar).get(name), Errno.ENODATA, Errno.EACCES));
      cache.put(new Key(sidecar), known);
    }
    return known.value().isEmpty() ? Optional.empty() : Optional.of(decode(known.value().get()));
  }

  /** Returns false, and changes nothing, if the inode cannot take these contents. */
  boolean trySave(Sidecar sidecar, Contents contents) throws IOException {
    byte[] value = encode(contents);
    if (value.length > VALUE_BYTES_MAX) {
      return false;
    }
    cache.remove(new Key(sidecar));
    try {
      // A caller who may only write would replace contents that seem absent.
      export.caller().inode(sidecar.inode()).access(SandstoreClient.READ);
      xattrs(sidecar).set(sidecar.kind().xattr, value);
      return true;
    } catch (PosixException e) {
      if (!REJECTIONS.contains(e.errno())) {
        throw e;
      }
      return false;
    }
  }

  void remove(Sidecar sidecar) throws IOException {
    cache.remove(new Key(sidecar));
    Attempts.run(() -> xattrs(sidecar).remove(sidecar.kind().xattr), Errno.ENODATA);
  }

  /** Returns a sidecar's attributes. Its owner and permissions are those of the described inode. */
  FileStat stat(Sidecar sidecar, Contents contents) throws IOException {
    FileStat described = export.stat(sidecar.inode());
    long millis = contents.mtime().toEpochMilli();
    int nanos = (int) Duration.between(Instant.ofEpochMilli(millis), contents.mtime()).toNanos();
    return new FileStat(
        sidecar.number(),
        FileStat.Type.FILE,
        described.mode() & 0666,
        described.uid(),
        described.gid(),
        contents.bytes().length,
        1,
        millis,
        millis,
        described.ctimeMs(),
        nanos,
        nanos,
        described.ctimeNs(),
        0);
  }

  private ExtendedAttributes xattrs(Sidecar sidecar) {
    return export.caller().inode(sidecar.inode()).xattrs();
  }

  private static byte[] encode(Contents contents) throws IOException {
    long nanos = Duration.between(Instant.EPOCH, contents.mtime()).toNanos();
    ByteArrayOutputStream value = new ByteArrayOutputStream();
    value.write(ByteBuffer.allocate(HEADER_BYTES).put(VERSION).putLong(nanos).array());
    try (var compressed = new DeflaterOutputStream(value)) {
      compressed.write(contents.bytes());
    }
    return value.toByteArray();
  }

  private static Contents decode(byte[] value) throws IOException {
    if (value.length < HEADER_BYTES || value[0] != VERSION) {
      throw new NfsException(Status.IO, "an attribute user.macos.* has an unknown format");
    }
    var compressed = new ByteArrayInputStream(value, HEADER_BYTES, value.length - HEADER_BYTES);
    try (var in = new InflaterInputStream(compressed)) {
      byte[] bytes = in.readNBytes(CONTENT_BYTES_MAX);
      if (in.read() >= 0) {
        throw new NfsException(Status.IO, "an attribute user.macos.* expands to more than 1 MiB");
      }
      return new Contents(bytes, Instant.EPOCH.plusNanos(ByteBuffer.wrap(value).getLong(1)));
    }
  }
}
