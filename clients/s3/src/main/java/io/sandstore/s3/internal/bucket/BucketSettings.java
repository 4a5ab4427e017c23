package io.sandstore.s3.internal.bucket;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_8;

import io.sandstore.client.ExtendedAttributes;
import io.sandstore.client.FileStat;
import io.sandstore.client.SandstoreClient;
import io.sandstore.rpc.PosixException;
import io.sandstore.s3.internal.protocol.S3Error;
import io.sandstore.s3.internal.protocol.S3Exception;
import io.sandstore.s3.internal.store.Errnos;
import io.sandstore.s3.internal.store.ObjectStore;
import io.sandstore.s3.internal.store.UserStores;
import io.sandstore.wire.Account;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.time.Duration;
import java.util.Arrays;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.LongSupplier;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Stores the documents that configure a bucket in extended attributes of its directory, so they are
 * backed up and deleted with it. Thread-safe.
 *
 * <p>The attributes are in the {@code trusted} namespace, which only root can access. The gateway
 * writes them for the bucket's owner or an admin and records that author, so a user with a mount
 * cannot forge one. Work that a document causes must run in the view of {@link #asAuthor}.
 *
 * <p>A value is the line {@code 1 UID USER} (version and author) followed by the document. A {@code
 * user} parameter is a user of the cluster, or empty for one of the gateway's own keys.
 */
public final class BucketSettings {

  /** How long a gateway may still apply a document that another gateway has changed. */
  static final Duration CACHED_FOR = Duration.ofSeconds(1);

  static final int CACHED_BUCKETS_MAX = 256;

  private static final Pattern HEADER = Pattern.compile("1 ([0-9]{1,10}) ([^\n]*)\n");

  /** The size limits add up to less than the 64 KiB of attributes that a directory can have. */
  public enum Kind {
    POLICY("policy", 20 << 10),
    LIFECYCLE("lifecycle", 20 << 10),
    CORS("cors", 10 << 10),
    TAGS("tags", 10 << 10),
    ACL("acl", 128),
    PUBLIC_ACCESS_BLOCK("public-access-block", 512);

    private final String label;
    final int bytesMax;

    Kind(String label, int bytesMax) {
      this.label = label;
      this.bytesMax = bytesMax;
    }

    void requireFits(byte[] document) throws S3Exception {
      if (document.length > bytesMax) {
        throw S3Error.ENTITY_TOO_LARGE.with(
            "the bucket's %s configuration has %d bytes: the limit is %d"
                .formatted(label, document.length, bytesMax));
      }
    }

    String attribute() {
      return "trusted.s3." + label;
    }
  }

  /** A stored document, the inode of its bucket, and the name and uid of its author. */
  @SuppressWarnings("ArrayRecordComponent") // Documents are never compared.
  public record Document(byte[] bytes, long directory, String author, long uid) {}

  /** Computes a value from the documents of a bucket. */
  public interface Loader<T> {
    T load(String bucket) throws IOException;
  }

  private record Entry<T>(T value, long loadedAt, long generation) {}

  private final ObjectStore own;
  private final UserStores users;
  private final LongSupplier nanos;
  private final AtomicLong generation = new AtomicLong();

  /**
   * @param own the store with the gateway's own permissions
   */
  public BucketSettings(ObjectStore own) {
    this(own, System::nanoTime);
  }

  BucketSettings(ObjectStore own, LongSupplier nanos) {
    this.own = own;
    this.users = new UserStores(own);
    this.nanos = nanos;
  }

  /** Reads a document for the gateway's own use. Empty if it or the bucket does not exist. */
  public Optional<Document> read(String bucket, Kind kind) throws IOException {
    Optional<FileStat> directory = directory(bucket);
    return directory.isEmpty() ? Optional.empty() : read(directory.get(), kind);
  }

  /**
   * Reads a document for a client.
   *
   * @throws S3Exception NoSuchBucket; AccessDenied unless the user is the owner or an admin
   */
  public Optional<Document> get(String bucket, Kind kind, String user) throws IOException {
    FileStat directory = requireDirectory(bucket);
    requireOwner(directory, user);
    return read(directory, kind);
  }

  /** Fails as {@link #get}. */
  void requireOwner(String bucket, String user) throws IOException {
    requireOwner(requireDirectory(bucket), user);
  }

  /**
   * Stores a document that the caller has validated.
   *
   * @throws S3Exception EntityTooLarge, and as {@link #get}
   */
  public void put(String bucket, Kind kind, String user, byte[] document) throws IOException {
    FileStat directory = requireDirectory(bucket);
    int uid = requireOwner(directory, user);
    kind.requireFits(document);
    byte[] header = ("1 " + Integer.toUnsignedString(uid) + " " + user + "\n").getBytes(UTF_8);
    byte[] value = Arrays.copyOf(header, header.length + document.length);
    System.arraycopy(document, 0, value, header.length, document.length);
    try {
      xattrs(directory).set(kind.attribute(), value);
    } catch (PosixException e) {
      throw e.errno() == Errno.EPERM
          ? S3Error.ACCESS_DENIED.with("cannot configure buckets: the gateway lacks the admin role")
          : e;
    } finally {
      invalidate();
    }
  }

  /** Removes a document if it exists. Fails as {@link #get}. */
  public void delete(String bucket, Kind kind, String user) throws IOException {
    FileStat directory = requireDirectory(bucket);
    requireOwner(directory, user);
    try {
      Errnos.of(Errno.ENODATA).tolerate(() -> xattrs(directory).remove(kind.attribute()));
    } finally {
      invalidate();
    }
  }

  /**
   * Returns the store with the permissions of a document's author. Empty if that account was
   * revoked, even if its name now belongs to another uid.
   */
  public Optional<ObjectStore> asAuthor(Document document) throws IOException {
    if (document.author.isEmpty()) {
      return Optional.of(own);
    }
    return users
        .find(document.author)
        .filter(account -> Integer.toUnsignedLong(account.getUid()) == document.uid)
        .map(_ -> users.of(document.author));
  }

  /** Wraps a loader in a cache. A change through this object takes effect immediately. */
  public <T> Loader<T> cached(Loader<T> loader) {
    Map<String, Entry<T>> entries = new ConcurrentHashMap<>();
    return bucket -> {
      long now = nanos.getAsLong();
      long current = generation.get();
      Entry<T> entry = entries.get(bucket);
      if (entry == null
          || entry.generation != current
          || now - entry.loadedAt >= CACHED_FOR.toNanos()) {
        entry = new Entry<>(loader.load(bucket), now, current);
        if (entries.size() >= CACHED_BUCKETS_MAX) {
          entries.clear();
        }
        entries.put(bucket, entry);
      }
      return entry.value;
    };
  }

  /** Expires all cached values. */
  public void invalidate() {
    generation.incrementAndGet();
  }

  private Optional<Document> read(FileStat directory, Kind kind) throws IOException {
    Optional<byte[]> stored =
        Errnos.of(Errno.ENODATA, Errno.ESTALE).get(() -> xattrs(directory).get(kind.attribute()));
    if (stored.isEmpty()) {
      return Optional.empty();
    }
    byte[] value = stored.get();
    Matcher header = HEADER.matcher(new String(value, ISO_8859_1));
    if (!header.lookingAt()) {
      throw S3Error.INTERNAL.with(
          "the bucket's %s configuration has an unknown format: set it again or delete it"
              .formatted(kind.label));
    }
    return Optional.of(
        new Document(
            Arrays.copyOfRange(value, header.end(), value.length),
            directory.inode(),
            new String(header.group(2).getBytes(ISO_8859_1), UTF_8),
            Long.parseLong(header.group(1))));
  }

  /** Returns the user's uid. An owner also needs a role and a tree that allow writing. */
  private int requireOwner(FileStat directory, String user) throws IOException {
    if (user.isEmpty()) {
      return 0;
    }
    Account.User account = users.require(user);
    if (!account.getRole().equals("admin")) {
      if (account.getUid() != directory.uid()) {
        throw S3Error.ACCESS_DENIED.with(
            "only the bucket's owner or an admin can access its configuration");
      }
      users.of(user).client().inode(directory.inode()).access(SandstoreClient.WRITE);
    }
    return account.getUid();
  }

  private Optional<FileStat> directory(String bucket) throws IOException {
    return own.files()
        .findNoFollow(own.path(bucket)) // A link must not revive a moved bucket's policy.
        .map(found -> found.stat())
        .filter(FileStat::isDirectory);
  }

  private FileStat requireDirectory(String bucket) throws IOException {
    return directory(bucket).orElseThrow(() -> S3Exception.noSuchBucket(bucket));
  }

  private ExtendedAttributes xattrs(FileStat directory) {
    return own.client().inode(directory.inode()).xattrs();
  }
}
