package io.sandstore.s3.internal.object;

import io.sandstore.client.FileStat;
import io.sandstore.client.OpenFlag;
import io.sandstore.client.SandFile;
import io.sandstore.client.SandstoreClient;
import io.sandstore.client.WholeFiles;
import io.sandstore.rpc.PosixException;
import io.sandstore.s3.internal.protocol.Exchange;
import io.sandstore.s3.internal.protocol.S3Error;
import io.sandstore.s3.internal.protocol.S3Exception;
import io.sandstore.s3.internal.protocol.Sum;
import io.sandstore.s3.internal.protocol.Target;
import io.sandstore.s3.internal.protocol.Uris;
import io.sandstore.s3.internal.protocol.Xml;
import io.sandstore.s3.internal.store.Attributes;
import io.sandstore.s3.internal.store.Conditions;
import io.sandstore.s3.internal.store.ObjectStore;
import io.sandstore.s3.internal.store.PrivateCopies;
import io.sandstore.s3.internal.store.Staging;
import io.sandstore.s3.internal.store.StoredObject;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Stream;

/** Handles CopyObject, and provides the source of UploadPartCopy. A copy shares blocks. */
public record ObjectCopies(ObjectStore store, PublicSources publicSources) {

  /** How often a copy onto itself is tried while other clients replace the object. */
  private static final int ATTEMPTS_MAX = 5;

  private static final int READ_BYTES = 256 << 10;

  /**
   * An object to copy.
   *
   * @param publisher the view to read it in, if the caller may read it only because it is public
   */
  public record Source(StoredObject object, Optional<ObjectStore> publisher) {

    /** Returns the tags that the caller may read: tags are never public. */
    Map<String, String> tags() {
      return publisher.isPresent() ? Map.of() : object.attributes().tags();
    }
  }

  /** Finds objects that everyone may read. */
  public interface PublicSources {
    Optional<Source> find(String bucket, String key) throws IOException;
  }

  public static Target sourceName(Exchange exchange) throws S3Exception {
    String source = exchange.header("x-amz-copy-source").replaceFirst("^/", "");
    int version = source.indexOf("?versionId=");
    if (version >= 0 && !source.endsWith("?versionId=null")) {
      throw S3Error.NOT_IMPLEMENTED.with("object versions are not supported");
    }
    String path = Uris.decode(version < 0 ? source : source.substring(0, version), false);
    Target name = Target.of("", "", "/" + path);
    if (!path.contains("/") || !Target.isBucketName(name.bucket())) {
      throw S3Error.INVALID_ARGUMENT.with("x-amz-copy-source must be BUCKET/KEY");
    }
    return name;
  }

  /** Returns the source of a copy if it meets the request's conditions. */
  public Source source(Exchange exchange) throws IOException {
    Source source = readable(sourceName(exchange));
    Conditions.of(exchange::header, "x-amz-copy-source-").requireToCopy(source.object);
    return source;
  }

  private Source readable(Target name) throws IOException {
    try {
      StoredObject object = store.require(name.bucket(), name.key());
      if (object.file().isFile() && PrivateCopies.isPrivate(object.file())) {
        store.client().inode(object.file().inode()).access(SandstoreClient.READ);
      }
      return new Source(object, Optional.empty());
    } catch (PosixException e) {
      if (e.errno() != Errno.EACCES) {
        throw e;
      }
      return publicSources.find(name.bucket(), name.key()).orElseThrow(() -> e);
    }
  }

  private static boolean replaces(Exchange exchange, String directive) throws S3Exception {
    return switch (exchange.header(directive)) {
      case "", "COPY" -> false;
      case "REPLACE" -> true;
      default -> throw S3Error.INVALID_ARGUMENT.with(directive + " must be COPY or REPLACE");
    };
  }

  public void copy(Exchange exchange) throws IOException {
    exchange.body().discard();
    boolean same =
        sourceName(exchange).equals(new Target(exchange.bucket(), exchange.key(), false));
    Conditions conditions = Conditions.of(exchange::header, "");
    StoredObject made =
        same ? copyOntoItself(exchange, conditions) : copy(exchange, source(exchange), conditions);
    Xml xml = Xml.document("CopyObjectResult").version(made.file().mtime(), made.etag());
    made.attributes().checksums().addWithType(xml);
    exchange.answer(200, xml);
  }

  /** Replaces only the bytes that were copied: otherwise a slow copy would undo a newer write. */
  private StoredObject copyOntoItself(Exchange exchange, Conditions conditions) throws IOException {
    for (int attempt = 0; attempt < ATTEMPTS_MAX; attempt++) {
      Source source = source(exchange);
      if (!replaces(exchange, "x-amz-metadata-directive")
          && !replaces(exchange, "x-amz-tagging-directive")
          && exchange.header("x-amz-storage-class").isEmpty()
          && exchange.header(Sum.ALGORITHM).isEmpty()) {
        throw S3Error.INVALID_REQUEST.with(
            "cannot copy an object to itself without changing its metadata");
      }
      conditions.requireToWrite(Optional.of(source.object));
      try {
        return copy(exchange, source, new Conditions(source.object.etag(), "", "", ""));
      } catch (S3Exception e) {
        if (e.error() != S3Error.PRECONDITION_FAILED) {
          throw e;
        }
      }
    }
    throw S3Error.CONFLICT.with("the object is being modified concurrently: retry the request");
  }

  private StoredObject copy(Exchange exchange, Source from, Conditions conditions)
      throws IOException {

    StoredObject source = from.object;
    Attributes given = Objects.attributes(exchange);
    Attributes old = source.attributes();
    Attributes attributes =
        new Attributes(
                replaces(exchange, "x-amz-metadata-directive")
                    ? given.headers()
                    : old.headersWithAcl(
                        given.headers().containsKey(Attributes.ACL),
                        exchange.bucket(),
                        exchange.key()),
                old.sums(),
                replaces(exchange, "x-amz-tagging-directive") ? given.tags() : from.tags())
            .withEtag(source.etag());
    Optional<Sum> added =
        Sum.ofAlgorithm(exchange.header(Sum.ALGORITHM))
            .filter(sum -> !old.sums().containsKey(sum.header()));
    // Shared blocks take no space, so the directory quota is checked when the copy gets its name.
    try (SandFile file =
        from.publisher.isEmpty()
            ? store.unnamed()
            : new Staging(store, exchange.bucket(), exchange.key()).privateFile()) {
      copyRange(from, 0, source.file().size(), file, 0);
      if (added.isPresent()) {
        attributes = attributes.withOnlyChecksums(digests(file, Set.of(added.get())));
      }
      return store.put(
          exchange.bucket(), exchange.key(), file, attributes, conditions, limits(from, exchange));
    }
  }

  /** Returns the entries that limit who may read a copy at the request's key. */
  public List<FileStat> limits(Source from, Exchange exchange) throws IOException {
    return from.publisher.isPresent()
        ? Stream.of(from.object.file()).filter(FileStat::isFile).toList()
        : PrivateCopies.sources(store, from.object, exchange.bucket(), exchange.key());
  }

  /**
   * Copies a range to an offset of a file. It shares the blocks, but rewrites those of a public
   * source: sharing needs the caller's permission.
   *
   * @throws S3Exception OperationAborted if the source has changed since it was found
   */
  public void copyRange(Source source, long start, long length, SandFile to, long offset)
      throws IOException {
    FileStat found = source.object.file();
    boolean shares = source.publisher.isEmpty() || found.isDirectory();
    if (shares && length == 0) {
      return;
    }
    ObjectStore view = shares ? store : source.publisher.orElseThrow();
    try (SandFile file = view.client().open(found.inode(), Set.of(OpenFlag.O_RDONLY))) {
      long copied =
          shares
              ? to.copyFrom(file, start, offset, length)
              : rewrite(file, start, length, to, offset);
      WholeFiles.Described now = view.files().describe(file, WholeFiles.OVERWRITES);
      if (copied != length
          || now.stat().size() != found.size()
          || WholeFiles.overwrites(now.xattrs()) != source.object.attributes().overwrites()
          || !now.stat().mtime().equals(found.mtime())) {
        throw S3Error.CONFLICT.with("the source object changed during the copy: retry the request");
      }
    }
  }

  private static long rewrite(SandFile from, long start, long size, SandFile to, long offset)
      throws IOException {
    ByteBuffer buffer = ByteBuffer.allocate(READ_BYTES);
    long copied = 0;
    while (copied < size) {
      buffer.clear().limit((int) Math.min(READ_BYTES, size - copied));
      if (from.read(buffer, start + copied) <= 0) {
        break;
      }
      copied += to.write(buffer.flip(), offset + copied);
    }
    return copied;
  }

  /** Computes checksums by reading a file once, or not at all if none is wanted. */
  public static Map<Sum, byte[]> digests(SandFile file, Set<Sum> wanted) throws IOException {
    Map<Sum, Sum.Digest> digests = new EnumMap<>(Sum.class);
    wanted.forEach(sum -> digests.put(sum, sum.begin()));
    if (!digests.isEmpty()) {
      ByteBuffer buffer = ByteBuffer.allocate(READ_BYTES);
      for (long at = 0; file.read(buffer.clear(), at) > 0; at += buffer.position()) {
        digests.values().forEach(digest -> digest.update(buffer.array(), 0, buffer.position()));
      }
    }
    Map<Sum, byte[]> sums = new EnumMap<>(Sum.class);
    digests.forEach((sum, digest) -> sums.put(sum, digest.done()));
    return sums;
  }
}
