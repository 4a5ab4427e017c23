package io.sandstore.s3;

import io.sandstore.backup.BackupPlace;
import io.sandstore.backup.DamagedBackupException;
import io.sandstore.host.Failures;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpRequest.BodyPublishers;
import java.net.http.HttpResponse;
import java.net.http.HttpResponse.BodyHandlers;
import java.net.http.HttpTimeoutException;
import java.time.Duration;
import java.time.Instant;
import java.util.Arrays;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;

/** A bucket of any store that speaks S3 as a place of backups. */
public final class BackupBucket implements BackupPlace {

  private static final Duration DIAL_LIMIT = Duration.ofSeconds(10);

  /** For a pack over a slow line. */
  private static final Duration REQUEST_LIMIT = Duration.ofMinutes(5);

  private static final int ATTEMPTS = 6;
  private static final Duration PAUSE = Duration.ofMillis(200);

  /** Small parts are read with what is around them: mostly that is asked for next. */
  private static final int CHUNK_BYTES = 4 << 20;

  private static final int SMALL_BYTES = CHUNK_BYTES / 8;
  private static final int CHUNKS_KEPT = 16;

  /**
   * Where it is and who asks.
   *
   * @param endpoint as {@code https://host[:port]}; the bucket's name goes into the path
   * @param token of a session; empty: none
   */
  public record Access(URI endpoint, String region, String key, String secret, String token) {

    /** Of the variables that all tools of S3 read. */
    public static Access of(Map<String, String> environment) {
      String region =
          environment.getOrDefault(
              "AWS_REGION", environment.getOrDefault("AWS_DEFAULT_REGION", "us-east-1"));
      String endpoint =
          environment.getOrDefault(
              "AWS_ENDPOINT_URL_S3",
              environment.getOrDefault(
                  "AWS_ENDPOINT_URL", "https://s3." + region + ".amazonaws.com"));
      String key = environment.getOrDefault("AWS_ACCESS_KEY_ID", "");
      String secret = environment.getOrDefault("AWS_SECRET_ACCESS_KEY", "");
      if (key.isEmpty() || secret.isEmpty()) {
        throw new IllegalArgumentException(
            "s3:// needs AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY in the environment;"
                + " for a store other than Amazon S3, also set AWS_ENDPOINT_URL");
      }
      return new Access(
          URI.create(endpoint.replaceAll("/+$", "")),
          region,
          key,
          secret,
          environment.getOrDefault("AWS_SESSION_TOKEN", ""));
    }

    @Override
    public String toString() {
      return endpoint + " as " + key;
    }
  }

  private record Chunk(String name, long number) {}

  private final Access access;
  private final Duration limit;
  private final String bucket;

  /** Empty, or ends with a slash. */
  private final String prefix;

  private final HttpClient http =
      HttpClient.newBuilder()
          .version(HttpClient.Version.HTTP_1_1)
          .connectTimeout(DIAL_LIMIT)
          .build();

  @SuppressWarnings("serial")
  private final Map<Chunk, CompletableFuture<byte[]>> chunks =
      new LinkedHashMap<>(CHUNKS_KEPT, 0.75f, true) {
        @Override
        protected boolean removeEldestEntry(Map.Entry<Chunk, CompletableFuture<byte[]>> eldest) {
          return size() > CHUNKS_KEPT;
        }
      };

  /**
   * @param place {@code BUCKET} or {@code BUCKET/PREFIX}
   */
  public BackupBucket(Access access, String place) {
    this(access, place, REQUEST_LIMIT);
  }

  /**
   * @param limit for a request with its answer
   */
  BackupBucket(Access access, String place, Duration limit) {
    this.access = access;
    this.limit = limit;
    int slash = place.indexOf('/');
    this.bucket = slash < 0 ? place : place.substring(0, slash);
    String rest = slash < 0 ? "" : place.substring(slash).replaceAll("^/+|/+$", "");
    this.prefix = rest.isEmpty() ? "" : rest + "/";
    if (bucket.isEmpty()) {
      throw new IllegalArgumentException(
          "the backup location has no bucket: use s3://BUCKET/PREFIX");
    }
  }

  @Override
  public NavigableMap<String, Long> list(String folder) throws IOException {
    NavigableMap<String, Long> files = new TreeMap<>();
    String next = "";
    do {
      String query =
          (next.isEmpty() ? "" : "continuation-token=" + Uris.encode(next, false) + "&")
              + "list-type=2&prefix="
              + Uris.encode(prefix + folder + "/", false);
      HttpResponse<byte[]> answer = send("GET", "", query, Map.of(), new byte[0], 0);
      require(answer, "the bucket " + bucket);
      try {
        next = read(answer.body(), files);
      } catch (S3Exception e) {
        throw new IOException("cannot parse the bucket listing: " + e.getMessage(), e);
      }
    } while (!next.isEmpty());
    return files;
  }

  /** Adds what a list names; where the next one begins, or nothing. */
  private String read(byte[] list, Map<String, Long> files) throws S3Exception {
    StringBuilder next = new StringBuilder();
    Xml.parse(
        list,
        "ListBucketResult",
        child -> {
          switch (child.name()) {
            case "NextContinuationToken" -> next.append(child.text());
            case "Contents" ->
                files.put(
                    child.child("Key").substring(prefix.length()),
                    Long.parseLong(child.child("Size")));
            default -> {}
          }
        });
    return next.toString();
  }

  @Override
  public void put(String name, byte[] bytes, int length) throws IOException {
    require(send("PUT", name, "", Map.of(), bytes, length), name);
  }

  @Override
  public byte[] read(String name, long offset, int length) throws IOException {
    if (length > SMALL_BYTES || offset / CHUNK_BYTES != (offset + length) / CHUNK_BYTES) {
      byte[] bytes = get(name, offset, length);
      if (bytes.length != length) {
        throw new DamagedBackupException(name, "is truncated");
      }
      return bytes;
    }
    byte[] chunk = chunk(new Chunk(name, offset / CHUNK_BYTES));
    int from = (int) (offset % CHUNK_BYTES);
    if (from + length > chunk.length) {
      throw new DamagedBackupException(name, "is truncated");
    }
    return Arrays.copyOfRange(chunk, from, from + length);
  }

  /** Whoever needs it first gets it for all. */
  private byte[] chunk(Chunk chunk) throws IOException {
    CompletableFuture<byte[]> mine = new CompletableFuture<>();
    CompletableFuture<byte[]> known;
    synchronized (chunks) {
      known = chunks.putIfAbsent(chunk, mine);
    }
    if (known == null) {
      try {
        mine.complete(get(chunk.name, chunk.number * CHUNK_BYTES, CHUNK_BYTES));
      } catch (IOException | RuntimeException e) {
        synchronized (chunks) {
          chunks.remove(chunk, mine);
        }
        mine.completeExceptionally(e);
        throw e;
      }
      return mine.join();
    }
    try {
      return known.join();
    } catch (CompletionException e) {
      throw new IOException(e.getCause());
    }
  }

  /** Fewer bytes at the end of the file. */
  private byte[] get(String name, long offset, int length) throws IOException {
    if (length == 0) {
      return new byte[0];
    }
    String range = "bytes=%d-%d".formatted(offset, offset + length - 1);
    HttpResponse<byte[]> answer = send("GET", name, "", Map.of("range", range), new byte[0], 0);
    if (answer.statusCode() == 404) {
      throw new DamagedBackupException(name, "is missing");
    }
    if (answer.statusCode() == 416) {
      return new byte[0];
    }
    require(answer, name);
    return answer.body();
  }

  private static void require(HttpResponse<byte[]> answer, String what) throws IOException {
    if (answer.statusCode() / 100 != 2) {
      String code = new String(answer.body(), java.nio.charset.StandardCharsets.UTF_8);
      throw new IOException(
          "%s: the backup store returned HTTP %d %s"
              .formatted(
                  what,
                  answer.statusCode(),
                  code.contains("<Code>")
                      ? code.replaceFirst("(?s).*<Code>(.*)</Code>.*", "$1")
                      : ""));
    }
  }

  /** Tries again what may go well the next time; all of these requests do no harm when repeated. */
  private HttpResponse<byte[]> send(
      String method, String name, String query, Map<String, String> more, byte[] body, int length)
      throws IOException {
    Duration pause = PAUSE;
    for (int attempt = 1; ; attempt++) {
      try {
        HttpResponse<byte[]> answer = answer(request(method, name, query, more, body, length));
        if (answer.statusCode() < 500 || attempt == ATTEMPTS) {
          return answer;
        }
      } catch (S3Exception e) {
        throw new IOException(e);
      } catch (IOException e) {
        if (attempt == ATTEMPTS) {
          throw new IOException(access.endpoint + ": " + Failures.describe(e), e);
        }
      } catch (InterruptedException e) {
        throw interrupted();
      }
      try {
        Thread.sleep(pause);
      } catch (InterruptedException e) {
        throw interrupted();
      }
      pause = pause.multipliedBy(2);
    }
  }

  /** All of it in time: the JDK's own limit ends where the answer's body begins. */
  private HttpResponse<byte[]> answer(HttpRequest request)
      throws IOException, InterruptedException {
    CompletableFuture<HttpResponse<byte[]>> answer =
        http.sendAsync(request, BodyHandlers.ofByteArray());
    try {
      return answer.get(limit.toNanos(), TimeUnit.NANOSECONDS);
    } catch (ExecutionException e) {
      throw e.getCause() instanceof IOException io ? io : new IOException(e.getCause());
    } catch (TimeoutException e) {
      throw new HttpTimeoutException("no complete response within " + limit.toSeconds() + " s");
    } finally {
      answer.cancel(true);
    }
  }

  private static IOException interrupted() {
    Thread.currentThread().interrupt();
    return new InterruptedIOException("interrupted");
  }

  private HttpRequest request(
      String method, String name, String query, Map<String, String> more, byte[] body, int length)
      throws S3Exception {
    String path =
        Uris.encode("/" + bucket, true)
            + (name.isEmpty() ? "" : "/" + Uris.encode(prefix + name, true));
    Map<String, String> headers = new TreeMap<>(more);
    headers.put("host", access.endpoint.getRawAuthority());
    headers.put("x-amz-date", Signatures.TIME.format(Instant.now()));
    var hash = Seal.sha256();
    hash.update(body, 0, length);
    headers.put("x-amz-content-sha256", Seal.hex(hash.digest()));
    if (!access.token.isEmpty()) {
      headers.put("x-amz-security-token", access.token);
    }
    Signatures.Headers signed =
        new Signatures.Headers() {
          @Override
          public List<String> values(String header) {
            return headers.containsKey(header) ? List.of(headers.get(header)) : List.of();
          }

          @Override
          public Set<String> names() {
            return headers.keySet();
          }
        };
    HttpRequest.Builder request =
        HttpRequest.newBuilder(
                URI.create(access.endpoint + path + (query.isEmpty() ? "" : "?" + query)))
            .method(
                method,
                method.equals("PUT")
                    ? BodyPublishers.ofByteArray(body, 0, length)
                    : BodyPublishers.noBody())
            .header(
                "authorization",
                Signatures.authorization(
                    new Signatures.Message(method, path, query, signed),
                    access.key,
                    access.secret,
                    access.region));
    headers.forEach(
        (header, value) -> {
          if (!header.equals("host")) { // which the client says by itself
            request.header(header, value);
          }
        });
    return request.build();
  }
}
