package io.sandstore.s3.internal.extension;

import io.sandstore.client.BatchWriter;
import io.sandstore.client.FileStat;
import io.sandstore.client.NewFile;
import io.sandstore.client.TarReader;
import io.sandstore.client.WholeFiles;
import io.sandstore.rpc.PosixException;
import io.sandstore.s3.internal.protocol.Exchange;
import io.sandstore.s3.internal.protocol.S3Error;
import io.sandstore.s3.internal.protocol.S3Exception;
import io.sandstore.s3.internal.protocol.Sum;
import io.sandstore.s3.internal.store.Attributes;
import io.sandstore.s3.internal.store.Errnos;
import io.sandstore.s3.internal.store.KeyNames;
import io.sandstore.s3.internal.store.ObjectName;
import io.sandstore.s3.internal.store.ObjectStore;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/** Stores the members of a tar archive as objects, atomically. Serves one request. */
final class BatchUpload {

  /** The data of a full batch, and its tar headers and padding. */
  static final int BODY_BYTES_MAX = 8 << 20;

  private static final int ATTEMPTS_MAX = 10;

  private static final class Upload {
    final String key;
    final ObjectName name;
    final ByteBuffer data;
    final byte[] sums;

    /** Below the bucket; the object's second path if a directory has its name. */
    List<String> path;

    Upload(String key, byte[] body, int offset, int length) throws S3Exception {
      Sum.Digest md5 = Sum.MD5.begin();
      md5.update(body, offset, length);
      this.key = key;
      this.name = ObjectName.of(key);
      this.data = ByteBuffer.wrap(body, offset, length);
      this.sums = Attributes.value(Attributes.NONE.withSums(Map.of(Sum.MD5, md5.done())).sums());
      this.path = name.path();
    }

    boolean isBeside() {
      return !path.equals(name.path());
    }
  }

  private final ObjectStore store;
  private final String bucket;
  private final Map<String, Upload> uploads = new LinkedHashMap<>();

  BatchUpload(ObjectStore store, String bucket) {
    this.store = store;
    this.bucket = bucket;
  }

  void receive(Exchange exchange) throws IOException {
    for (String header : exchange.message().headers().keySet()) {
      if (header.startsWith("if-")
          || header.startsWith(Attributes.META)
          || header.equals("x-amz-tagging")
          || header.equals(Attributes.ACL)) {
        throw S3Error.NOT_IMPLEMENTED.with(header + " is not supported in a batch: use PutObject");
      }
    }
    try {
      parse(exchange.body().readAll(BODY_BYTES_MAX));
      store.requireBucket(bucket);
      commit();
    } catch (PosixException e) {
      throw switch (e.errno()) {
        case EINVAL -> S3Error.INVALID_ARGUMENT.with(String.valueOf(e.getMessage()));
        case E2BIG -> S3Error.ENTITY_TOO_LARGE.with(String.valueOf(e.getMessage()));
        default -> e;
      };
    }
    exchange.answer(200);
  }

  private void parse(byte[] body) throws IOException {
    TarReader tar =
        new TarReader((into, at) -> into.put(body, (int) at, into.remaining()), body.length);
    int keyBytes = 0;
    for (Optional<TarReader.Entry> next; (next = tar.next()).isPresent(); ) {
      TarReader.Entry entry = next.get();
      if (entry.type() == TarReader.Type.DIRECTORY) {
        continue;
      }
      String key = entry.name().startsWith("./") ? entry.name().substring(2) : entry.name();
      if (entry.type() != TarReader.Type.FILE || key.isEmpty() || uploads.containsKey(key)) {
        throw S3Error.INVALID_ARGUMENT.with(
            "the member '" + key + "' must be a regular file with a unique name");
      }
      keyBytes += KeyNames.bytes(key);
      if (keyBytes > BatchWriter.METADATA_BYTES_MAX) { // Parsed keys take many times their size.
        throw S3Error.ENTITY_TOO_LARGE.with(
            "the keys exceed a batch's limit of " + BatchWriter.METADATA_BYTES_MAX + " bytes");
      }
      uploads.put(key, new Upload(key, body, (int) entry.offset(), (int) entry.size()));
    }
  }

  private void commit() throws IOException {
    for (int attempt = 1; ; attempt++) {
      BatchWriter batch = pack(); // An oversized batch fails before any directory is created.
      try {
        for (List<String> directory : directories()) {
          store.directories().create(store.path(bucket), directory);
        }
        batch.commit();
        for (Upload upload : uploads.values()) {
          if (upload.isBeside()) {
            store.restoreName(bucket, upload.name); // The directory may be gone by now.
          }
        }
        return;
      } catch (BatchWriter.RejectedException e) {
        Errno errno = e.reason().errno();
        boolean wrongName = errno == Errno.EISDIR || errno == Errno.EEXIST;
        if (attempt == ATTEMPTS_MAX || !(wrongName || Errnos.MISSING.has(e.reason()))) {
          pruneDirectories();
          throw rejection(List.copyOf(uploads.values()).get(e.index()), e.reason());
        }
        store.requireBucket(bucket);
        if (wrongName) {
          avoidDirectories();
        }
      } catch (PosixException e) {
        if (e.errno() != Errno.ETIMEDOUT) {
          pruneDirectories();
        }
        throw e;
      }
    }
  }

  private static S3Exception rejection(Upload upload, PosixException reason) {
    S3Error error =
        switch (reason.errno()) {
          case EACCES, EPERM, EROFS -> S3Error.ACCESS_DENIED;
          case EDQUOT -> S3Error.QUOTA_EXCEEDED;
          case EINVAL -> S3Error.INVALID_ARGUMENT;
          default -> S3Error.CONFLICT;
        };
    return error
        .with("cannot store " + upload.key + ": " + reason.getMessage())
        .detail("Key", upload.key);
  }

  private BatchWriter pack() throws IOException {
    BatchWriter batch = new BatchWriter(store.client());
    for (Upload upload : uploads.values()) {
      NewFile file =
          NewFile.of(store.path(bucket, upload.path), upload.data)
              .withXattr(WholeFiles.SUMS, upload.sums)
              .keepingPermissions(0777, upload.name.besideInSameDirectory());
      // An older version that has moved back would hide this one.
      batch.add(
          upload.isBeside() ? file.unlessFileAt(store.path(bucket, upload.name.path())) : file);
    }
    return batch;
  }

  private void avoidDirectories() throws IOException {
    for (Upload upload : uploads.values()) {
      Optional<FileStat> plain = store.directories().lstat(store.path(bucket, upload.name.path()));
      upload.path =
          plain.filter(FileStat::isDirectory).isPresent()
              ? upload.name.beside()
              : upload.name.path();
    }
  }

  private List<List<String>> directories() {
    return uploads.values().stream()
        .map(upload -> upload.path.subList(0, upload.path.size() - 1))
        .distinct()
        .toList();
  }

  private void pruneDirectories() throws IOException {
    for (List<String> directory : directories()) {
      store.directories().prune(store.path(bucket), directory);
    }
  }
}
