package io.sandstore.s3.internal.hub;

import static java.util.Objects.requireNonNullElse;

import io.sandstore.host.jvm.CaBundle;
import io.sandstore.rpc.PosixException;
import io.sandstore.wire.Errno;
import java.io.Closeable;
import java.io.IOException;
import java.io.InputStream;
import java.net.HttpURLConnection;
import java.net.URI;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.time.Duration;
import java.util.Locale;
import java.util.Set;
import javax.net.ssl.HttpsURLConnection;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLHandshakeException;
import javax.net.ssl.SSLSocketFactory;
import org.jspecify.annotations.Nullable;

/**
 * Sends GET requests to a hub, and follows its redirects. The token goes only to the endpoint's own
 * scheme, host and port. No message has a redirect's query, which may be a signature. Thread-safe.
 */
public final class HubClient {

  private static final int REDIRECTS_MAX = 10;
  private static final int SKIPPED_BYTES = 256 << 10;
  private static final Set<Integer> REDIRECTS = Set.of(301, 302, 303, 307, 308);
  private static final Set<Integer> TEMPORARY = Set.of(408, 429, 500, 502, 503, 504);

  /** A failure that a later attempt may not have. */
  public static final class UnavailableException extends IOException {
    private static final long serialVersionUID = 1;

    UnavailableException(URI url, String reason) {
      super(host(url) + ": " + reason);
    }
  }

  /** A successful response. */
  public record Reply(URI url, HttpURLConnection connection, InputStream body)
      implements Closeable {
    public String header(String name) {
      return requireNonNullElse(connection.getHeaderField(name), "");
    }

    /** Reads a document of limited size. */
    public byte[] readAll(int most) throws IOException {
      byte[] bytes = readUpTo(most + 1);
      if (bytes.length > most) {
        throw HubListing.invalid("a document of more than " + most + " bytes");
      } else if (bytes.length < connection.getContentLengthLong()) {
        throw endedEarly();
      }
      return bytes;
    }

    /** Moves to the offset that was requested, if the hub has ignored it. */
    public void skipTo(long offset) throws IOException {
      String range = header("Content-Range");
      if (!range.isEmpty() && !range.startsWith("bytes " + offset + "-")) {
        throw HubListing.invalid("another range than the one that was requested");
      }
      for (long left = range.isEmpty() ? offset : 0; left > 0; ) {
        left -= read((int) Math.min(left, SKIPPED_BYTES)).length;
      }
    }

    private UnavailableException endedEarly() {
      return new UnavailableException(url, "the response ended early");
    }

    private byte[] readUpTo(int count) throws UnavailableException {
      try {
        return body.readNBytes(count);
      } catch (IOException e) {
        throw new UnavailableException(url, e.toString());
      }
    }

    /** Reads exactly a number of bytes. */
    public byte[] read(int count) throws UnavailableException {
      byte[] bytes = readUpTo(count);
      if (bytes.length < count) {
        throw endedEarly();
      }
      return bytes;
    }

    @Override
    public void close() throws IOException {
      body.close();
    }
  }

  private final URI endpoint;
  private final String token;
  private final int timeoutMs;
  private final @Nullable SSLSocketFactory tls;

  /**
   * @param endpoint ends with a slash
   * @param token may be empty
   * @param caBundle PEM file of the CAs to trust; empty for those of the Java runtime
   * @param timeout for connecting, and for each read
   */
  public HubClient(URI endpoint, String token, String caBundle, Duration timeout)
      throws IOException {
    this.endpoint = endpoint;
    this.token = token;
    this.timeoutMs = (int) Math.min(timeout.toMillis(), Integer.MAX_VALUE);
    this.tls = caBundle.isEmpty() || !isHttps(endpoint) ? null : trusting(Path.of(caBundle));
  }

  private static SSLSocketFactory trusting(Path bundle) throws IOException {
    try {
      SSLContext context = SSLContext.getInstance("TLS");
      context.init(null, CaBundle.trustManagers(bundle), null);
      return context.getSocketFactory();
    } catch (GeneralSecurityException | IOException e) {
      throw new IOException("SSL_CERT_FILE: " + e.getMessage(), e);
    }
  }

  /** Returns the URL of an encoded path below the endpoint. */
  public URI url(String path) {
    return URI.create(endpoint + path);
  }

  /** Returns the URL that a response refers to. It is never less secure. */
  public static URI follow(URI from, String reference) throws PosixException {
    try {
      URI next = from.resolve(reference);
      if (isWeb(next) && (isHttps(next) || !isHttps(from))) {
        return next;
      }
    } catch (IllegalArgumentException e) {
      // Reported below, without the text.
    }
    throw HubListing.invalid("a link that is invalid, or leads from HTTPS to HTTP");
  }

  /** Returns true for an HTTP or HTTPS URL without a user name. */
  public static boolean isWeb(URI url) {
    return url.getHost() != null
        && url.getPort() <= 0xffff
        && url.getUserInfo() == null
        && (isHttps(url) || "http".equalsIgnoreCase(url.getScheme()));
  }

  /**
   * Requests a URL.
   *
   * @param offset the first byte that is wanted. See {@link Reply#skipTo}
   */
  public Reply get(URI first, long offset) throws IOException {
    URI url = first;
    for (int i = 0; i <= REDIRECTS_MAX; i++) {
      HttpURLConnection connection = open(url, offset);
      int status;
      try {
        status = connection.getResponseCode();
        if (status == 200 || status == 206) {
          return new Reply(url, connection, connection.getInputStream());
        }
      } catch (SSLHandshakeException e) {
        throw new IOException(
            "%s: %s; to trust a private CA, set SSL_CERT_FILE to its PEM file"
                .formatted(host(url), e.getMessage()),
            e);
      } catch (IOException e) {
        throw new UnavailableException(url, e.toString());
      }
      String location = connection.getHeaderField("Location");
      String message = requireNonNullElse(connection.getHeaderField("X-Error-Message"), "");
      connection.disconnect();
      if (!REDIRECTS.contains(status) || location == null) {
        throw error(url, status, message);
      }
      url = follow(url, location);
    }
    throw HubListing.invalid("more than " + REDIRECTS_MAX + " redirects");
  }

  private HttpURLConnection open(URI url, long offset) throws IOException {
    HttpURLConnection connection = (HttpURLConnection) url.toURL().openConnection();
    connection.setInstanceFollowRedirects(false);
    connection.setConnectTimeout(timeoutMs);
    connection.setReadTimeout(timeoutMs);
    connection.setRequestProperty("User-Agent", "sandstore");
    connection.setRequestProperty("Accept", "*/*");
    connection.setRequestProperty("Accept-Encoding", "identity");
    if (offset > 0) {
      connection.setRequestProperty("Range", "bytes=" + offset + "-");
    }
    if (!token.isEmpty() && host(url).equals(host(endpoint))) {
      connection.setRequestProperty("Authorization", "Bearer " + token);
    }
    if (tls != null && connection instanceof HttpsURLConnection secure) {
      secure.setSSLSocketFactory(tls);
    }
    return connection;
  }

  private static IOException error(URI url, int status, String message) {
    String reason = "HTTP " + status + (message.isEmpty() ? "" : ": " + message);
    if (TEMPORARY.contains(status)) {
      return new UnavailableException(url, reason);
    }
    String text = host(url) + url.getRawPath() + ": " + reason;
    return switch (status) {
      case 401, 403 -> new PosixException(Errno.EACCES, text + "; check the name and HF_TOKEN");
      case 404 -> new PosixException(Errno.ENOENT, text);
      default -> new PosixException(Errno.EPROTO, text);
    };
  }

  private static boolean isHttps(URI url) {
    return "https".equalsIgnoreCase(url.getScheme());
  }

  /** Returns the scheme, host and port. */
  private static String host(URI url) {
    int port = url.getPort() >= 0 ? url.getPort() : isHttps(url) ? 443 : 80;
    return (url.getScheme() + "://" + url.getHost() + ":" + port).toLowerCase(Locale.ROOT);
  }
}
