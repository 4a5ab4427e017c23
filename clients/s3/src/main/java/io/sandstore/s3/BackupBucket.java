package io.sandstore.s3;

import io.sandstore.backup.BackupPlace;
import io.sandstore.backup.DamagedBackupException;
import io.sandstore.backup.RepositoryUnavailableException;
import io.sandstore.collection.internal.LruMap;
import io.sandstore.host.internal.IoCall;
import io.sandstore.host.internal.IoTask;
import io.sandstore.s3.internal.origin.BucketClient;
import java.io.IOException;
import java.net.URI;
import java.time.Duration;
import java.util.Arrays;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import software.amazon.awssdk.auth.credentials.AnonymousCredentialsProvider;
import software.amazon.awssdk.auth.credentials.AwsBasicCredentials;
import software.amazon.awssdk.auth.credentials.AwsCredentialsProvider;
import software.amazon.awssdk.auth.credentials.AwsSessionCredentials;
import software.amazon.awssdk.auth.credentials.StaticCredentialsProvider;
import software.amazon.awssdk.core.exception.SdkException;
import software.amazon.awssdk.core.exception.SdkServiceException;

/** A backup repository in a bucket of any S3-compatible store. */
public final class BackupBucket implements BackupPlace {

  /** Long enough for a pack on a slow connection. */
  private static final Duration REQUEST_LIMIT = Duration.ofMinutes(5);

  /** Small parts are read with what is around them: mostly that is asked for next. */
  private static final int CHUNK_BYTES = 4 << 20;

  private static final int SMALL_BYTES = CHUNK_BYTES / 8;
  private static final int CHUNKS_KEPT = 16;

  /** An index takes up to this many reads, which must not fetch the data around it. */
  private static final int EXACT_READS = 3;

  private static final int COUNTED_CHUNKS_MAX = 256;
  private static final Set<Integer> TEMPORARY_STATUSES = Set.of(429, 500, 502, 503, 504);

  /**
   * Where it is and who asks.
   *
   * @param endpoint as {@code https://host[:port]}; the bucket's name goes into the path
   * @param token of a session; empty: none
   */
  public record Access(URI endpoint, String region, String key, String secret, String token) {

    /** Of the variables that all tools of S3 read. */
    public static Access of(Map<String, String> environment) {
      String key = environment.getOrDefault("AWS_ACCESS_KEY_ID", "");
      String secret = environment.getOrDefault("AWS_SECRET_ACCESS_KEY", "");
      if (key.isEmpty() || secret.isEmpty()) {
        throw new IllegalArgumentException(
            "s3:// needs AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY in the environment;"
                + " for a store other than Amazon S3, also set AWS_ENDPOINT_URL");
      }
      Access store = withoutKey(environment);
      return new Access(
          store.endpoint,
          store.region,
          key,
          secret,
          environment.getOrDefault("AWS_SESSION_TOKEN", ""));
    }

    /** Returns the same store as {@link #of}, for unsigned requests. */
    static Access withoutKey(Map<String, String> environment) {
      String region =
          environment.getOrDefault(
              "AWS_REGION", environment.getOrDefault("AWS_DEFAULT_REGION", "us-east-1"));
      String endpoint =
          environment.getOrDefault(
              "AWS_ENDPOINT_URL_S3",
              environment.getOrDefault(
                  "AWS_ENDPOINT_URL", "https://s3." + region + ".amazonaws.com"));
      return new Access(URI.create(endpoint.replaceAll("/+$", "")), region, "", "", "");
    }

    BucketClient connect(String bucket, Duration timeout, String caBundle) {
      return new BucketClient(endpoint, region, credentials(), bucket, timeout, caBundle);
    }

    private AwsCredentialsProvider credentials() {
      if (key.isEmpty()) {
        return AnonymousCredentialsProvider.create();
      }
      return StaticCredentialsProvider.create(
          token.isEmpty()
              ? AwsBasicCredentials.create(key, secret)
              : AwsSessionCredentials.create(key, secret, token));
    }

    @Override
    public String toString() {
      return endpoint + " as " + key;
    }
  }

  private record Chunk(String name, long number) {}

  private final BucketClient client;

  /** Empty, or ends with a slash. */
  private final String prefix;

  private final LruMap<Chunk, Long> smallReads = new LruMap<>(COUNTED_CHUNKS_MAX);
  private final LruMap<Chunk, CompletableFuture<byte[]>> chunks = new LruMap<>(CHUNKS_KEPT);

  /**
   * @param place {@code BUCKET} or {@code BUCKET/PREFIX}
   */
  public BackupBucket(Access access, String place) {
    this(access, place, REQUEST_LIMIT, "");
  }

  /**
   * Opens the place that the variables of {@link Access#of} describe. If AWS_CA_BUNDLE names a PEM
   * file, HTTPS trusts its CAs instead of those of the Java runtime.
   *
   * @param place {@code BUCKET} or {@code BUCKET/PREFIX}
   */
  public static BackupBucket of(Map<String, String> environment, String place) {
    return new BackupBucket(
        Access.of(environment),
        place,
        REQUEST_LIMIT,
        environment.getOrDefault("AWS_CA_BUNDLE", ""));
  }

  /** The limit is for a request and its response. */
  BackupBucket(Access access, String place, Duration limit, String caBundle) {
    int slash = place.indexOf('/');
    String bucket = slash < 0 ? place : place.substring(0, slash);
    String rest = slash < 0 ? "" : place.substring(slash).replaceAll("^/+|/+$", "");
    this.prefix = rest.isEmpty() ? "" : rest + "/";
    if (bucket.isEmpty()) {
      throw new IllegalArgumentException(
          "the backup location has no bucket: use s3://BUCKET/PREFIX");
    }
    this.client = access.connect(bucket, limit, caBundle);
  }

  @Override
  public NavigableMap<String, Long> list(String folder) throws IOException {
    NavigableMap<String, Long> files = new TreeMap<>();
    request(() -> client.list(prefix + folder + "/"))
        .forEach((key, size) -> files.put(key.substring(prefix.length()), size));
    return files;
  }

  @Override
  public void put(String name, byte[] bytes, int length) throws IOException {
    change(() -> client.put(prefix + name, bytes, length));
  }

  @Override
  public boolean supportsDelete() {
    return true;
  }

  @Override
  public void delete(String name) throws IOException {
    change(() -> client.delete(prefix + name));
    chunks.removeIf((chunk, _) -> chunk.name.equals(name));
  }

  @Override
  public byte[] read(String name, long offset, int length) throws IOException {
    Chunk key = new Chunk(name, offset / CHUNK_BYTES);
    if (length > SMALL_BYTES
        || key.number != (offset + length) / CHUNK_BYTES
        || countSmallRead(key) <= EXACT_READS) {
      byte[] bytes = get(name, offset, length);
      if (bytes.length != length) {
        throw new DamagedBackupException(name, "is truncated");
      }
      return bytes;
    }
    byte[] chunk = chunk(key);
    int from = (int) (offset % CHUNK_BYTES);
    if (from + length > chunk.length) {
      throw new DamagedBackupException(name, "is truncated");
    }
    return Arrays.copyOfRange(chunk, from, from + length);
  }

  /** Returns the number of recent small reads of a chunk, including this one. */
  private long countSmallRead(Chunk chunk) {
    synchronized (smallReads) {
      long count = smallReads.get(chunk).orElse(0L) + 1;
      smallReads.put(chunk, count);
      return count;
    }
  }

  /** Whoever needs it first gets it for all. */
  private byte[] chunk(Chunk chunk) throws IOException {
    CompletableFuture<byte[]> mine = new CompletableFuture<>();
    CompletableFuture<byte[]> known = chunks.getOrPut(chunk, mine);
    if (known == mine) {
      try {
        mine.complete(get(chunk.name, chunk.number * CHUNK_BYTES, CHUNK_BYTES));
      } catch (IOException | RuntimeException e) {
        chunks.removeIf((_, read) -> read == mine);
        mine.completeExceptionally(e);
        throw e;
      }
      return mine.join();
    }
    try {
      return known.join();
    } catch (CompletionException e) {
      throw e.getCause() instanceof IOException io ? io : new IOException(e.getCause());
    }
  }

  /** Fewer bytes at the end of the file. */
  private byte[] get(String name, long offset, int length) throws IOException {
    if (length == 0) {
      return new byte[0];
    }
    return request(() -> client.get(prefix + name, offset, length))
        .orElseThrow(() -> new DamagedBackupException(name, "is missing"));
  }

  private static void change(IoTask task) throws IOException {
    request(task.asCall());
  }

  private static <T> T request(IoCall<T> action) throws IOException {
    try {
      return action.run();
    } catch (IOException e) {
      throw isTemporary(e) ? new RepositoryUnavailableException(e) : e;
    }
  }

  static boolean isTemporary(IOException error) {
    return error.getCause() instanceof SdkServiceException response
        ? TEMPORARY_STATUSES.contains(response.statusCode())
        : error.getCause() instanceof SdkException;
  }
}
