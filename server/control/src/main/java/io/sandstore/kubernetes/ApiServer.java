package io.sandstore.kubernetes;

import io.sandstore.host.jvm.CaBundle;
import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.time.Duration;
import javax.net.ssl.SSLContext;

/** That of the Kubernetes which this node is a pod of, as the pod's service account. */
public final class ApiServer {

  private static final Path ACCOUNT = Path.of("/var/run/secrets/kubernetes.io/serviceaccount");
  private static final Duration LIMIT = Duration.ofSeconds(3);

  private ApiServer() {}

  public static boolean isThere() {
    return System.getenv("KUBERNETES_SERVICE_HOST") != null;
  }

  public static String namespace() throws IOException {
    return Files.readString(ACCOUNT.resolve("namespace")).strip();
  }

  public static HttpResponse<String> send(String method, String path, String type, String body)
      throws IOException, InterruptedException {
    String host = System.getenv("KUBERNETES_SERVICE_HOST");
    String port = System.getenv().getOrDefault("KUBERNETES_SERVICE_PORT", "443");
    String server = (host.indexOf(':') < 0 ? host : "[" + host + "]") + ":" + port;
    HttpRequest request =
        HttpRequest.newBuilder(URI.create("https://" + server + path))
            .timeout(LIMIT)
            // Read each time: the kubelet replaces it before it expires.
            .header("Authorization", "Bearer " + Files.readString(ACCOUNT.resolve("token")).strip())
            .header("Content-Type", type)
            .method(method, HttpRequest.BodyPublishers.ofString(body))
            .build();
    try (HttpClient client =
        HttpClient.newBuilder().sslContext(trusted()).connectTimeout(LIMIT).build()) {
      return client.send(request, HttpResponse.BodyHandlers.ofString());
    } catch (GeneralSecurityException e) {
      throw new IOException(
          "cannot load the CA certificate of the Kubernetes API server: " + e.getMessage(), e);
    }
  }

  /** Trusts the cluster's own authority and nobody else. */
  private static SSLContext trusted() throws IOException, GeneralSecurityException {
    SSLContext context = SSLContext.getInstance("TLS");
    context.init(null, CaBundle.trustManagers(ACCOUNT.resolve("ca.crt")), null);
    return context;
  }
}
