package io.sandstore.s3.internal.origin;

import java.io.IOException;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import software.amazon.awssdk.http.ExecutableHttpRequest;
import software.amazon.awssdk.http.HttpExecuteRequest;
import software.amazon.awssdk.http.HttpExecuteResponse;
import software.amazon.awssdk.http.SdkHttpClient;
import software.amazon.awssdk.http.SdkHttpMethod;
import software.amazon.awssdk.http.SdkHttpRequest;

/**
 * Adapts signed requests to the store. It reads objects as they are stored, also from stores that
 * decompress them unless the client accepts gzip.
 *
 * <p>Only a second request accepts gzip, since a proxy would otherwise compress plain objects. The
 * header is added after signing, because Google's front end changes it.
 *
 * @param proxyPath the endpoint's path; added after signing too, since a reverse proxy removes it
 */
record OriginTransport(SdkHttpClient http, String proxyPath) implements SdkHttpClient {

  @Override
  public ExecutableHttpRequest prepareRequest(HttpExecuteRequest request) {
    String path = proxyPath + request.httpRequest().encodedPath();
    SdkHttpRequest signed = request.httpRequest().toBuilder().encodedPath(path).build();
    boolean readsObject =
        (signed.method() == SdkHttpMethod.GET || signed.method() == SdkHttpMethod.HEAD)
            && signed.firstMatchingRawQueryParameter("list-type").isEmpty();
    HttpExecuteRequest.Builder direct = HttpExecuteRequest.builder().request(signed);
    request.contentStreamProvider().ifPresent(direct::contentStreamProvider);
    return readsObject ? new Read(signed) : http.prepareRequest(direct.build());
  }

  @Override
  public void close() {
    http.close();
  }

  private final class Read implements ExecutableHttpRequest {
    private final SdkHttpRequest signed;
    private final List<ExecutableHttpRequest> sent = new CopyOnWriteArrayList<>();

    Read(SdkHttpRequest signed) {
      this.signed = signed;
    }

    @Override
    public HttpExecuteResponse call() throws IOException {
      HttpExecuteResponse first = send(signed);
      OriginVersion plain = new OriginVersion(first.httpResponse());
      if (!first.httpResponse().isSuccessful()
          || (plain.length() >= 0 && !plain.isDecompressed())) {
        return first;
      }
      HttpExecuteResponse second;
      try {
        second = send(signed.toBuilder().putHeader("Accept-Encoding", "gzip").build());
      } catch (IOException | RuntimeException e) {
        abort();
        throw e;
      }
      OriginVersion encoded = new OriginVersion(second.httpResponse());
      boolean compressedByProxy =
          encoded.isGzip() && encoded.length() < 0 && !plain.isDecompressed();
      sent.get(compressedByProxy ? 1 : 0).abort();
      return compressedByProxy ? first : second;
    }

    private HttpExecuteResponse send(SdkHttpRequest request) throws IOException {
      sent.add(http.prepareRequest(HttpExecuteRequest.builder().request(request).build()));
      return sent.getLast().call();
    }

    @Override
    public void abort() {
      sent.forEach(ExecutableHttpRequest::abort);
    }
  }
}
