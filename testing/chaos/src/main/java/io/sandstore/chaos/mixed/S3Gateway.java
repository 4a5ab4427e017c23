package io.sandstore.chaos.mixed;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.protobuf.ByteString;
import io.sandstore.client.AccountBook;
import io.sandstore.devcluster.LocalCluster;
import io.sandstore.devcluster.LocalServer;
import io.sandstore.rpc.PosixException;
import io.sandstore.rpc.Token;
import io.sandstore.s3.AccessKeys;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.io.InputStream;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.file.Files;
import java.security.GeneralSecurityException;
import java.security.KeyStore;
import java.security.cert.CertificateFactory;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.UUID;
import javax.net.ssl.SSLContext;
import javax.net.ssl.TrustManagerFactory;
import software.amazon.awssdk.http.SdkHttpMethod;
import software.amazon.awssdk.http.SdkHttpRequest;
import software.amazon.awssdk.http.auth.aws.signer.AwsV4HttpSigner;
import software.amazon.awssdk.identity.spi.AwsCredentialsIdentity;

/** The gateway's process, and signed HTTPS requests to it without retries. */
final class S3Gateway {

  private static final String ADDRESS = "127.0.0.1:9000";

  private final Deployment deployment;
  private final LocalServer server;
  private final Map<Actor, AwsCredentialsIdentity> keys = new HashMap<>();
  private HttpClient http;
  private Process process;

  S3Gateway(Deployment deployment) throws Exception {
    this.deployment = deployment;
    String secret = UUID.randomUUID().toString();
    String ownKey = "mixed " + secret;
    server =
        LocalServer.gateway(
            deployment.directory,
            arguments -> {
              ProcessBuilder command = deployment.program(Actor.ADMIN).command(arguments);
              command.environment().put("SANDSTORE_S3_KEYS", ownKey);
              return command;
            });
    keys.put(Actor.ADMIN, AwsCredentialsIdentity.create("mixed", secret));
    for (Actor user : Actor.USERS) {
      AccessKeys.Key key =
          AccessKeys.parse(List.of(ownKey), "the test")
              .issue(new AccountBook(deployment.admin()), user.account);
      keys.put(user, AwsCredentialsIdentity.create(key.name(), key.secret()));
    }
    process = start();
    http = connect();
  }

  private Process start() throws IOException {
    List<String> options = new ArrayList<>(deployment.serverOptions);
    options.add("--listen=" + ADDRESS);
    options.add("--tls-cert=" + LocalCluster.httpsCertificate(deployment.directory));
    return deployment.start(server, options);
  }

  private HttpClient connect() throws IOException, GeneralSecurityException {
    KeyStore trusted = KeyStore.getInstance("PKCS12");
    trusted.load(null, null);
    try (InputStream in =
        Files.newInputStream(
            LocalCluster.httpsCertificate(deployment.directory).resolve("ca.pem"))) {
      trusted.setCertificateEntry(
          "ca", CertificateFactory.getInstance("X.509").generateCertificate(in));
    }
    TrustManagerFactory trust = TrustManagerFactory.getInstance("PKIX");
    trust.init(trusted);
    SSLContext tls = SSLContext.getInstance("TLS");
    tls.init(null, trust.getTrustManagers(), null);
    return HttpClient.newBuilder()
        .version(HttpClient.Version.HTTP_1_1)
        .proxy(HttpClient.Builder.NO_PROXY)
        .sslContext(tls)
        .build();
  }

  void awaitReady() throws Exception {
    deployment.journal.await(
        "the gateway is ready",
        () ->
            server.isReady()
                && send(Actor.ADMIN, "HEAD", Tree.ROOT, ByteString.EMPTY, Map.of()).statusCode()
                    == 200);
  }

  void killAndRestart() throws Exception {
    server.kill();
    http.shutdownNow();
    process = start();
    http = connect();
    awaitReady();
  }

  ProcessHandle process() {
    return process.toHandle();
  }

  /** Returns a response with a status below 400, and throws others as {@code PosixException}. */
  HttpResponse<byte[]> send(
      Actor actor, String method, String target, ByteString body, Map<String, String> headers)
      throws Exception {
    SdkHttpRequest.Builder unsigned =
        SdkHttpRequest.builder()
            .uri(URI.create("https://" + ADDRESS + target))
            .method(SdkHttpMethod.fromValue(method));
    headers.forEach(unsigned::putHeader);
    SdkHttpRequest signed =
        AwsV4HttpSigner.create()
            .sign(
                signing ->
                    signing
                        .identity(keys.get(actor))
                        .request(unsigned.build())
                        .payload(body::newInput)
                        .putProperty(AwsV4HttpSigner.SERVICE_SIGNING_NAME, "s3")
                        .putProperty(AwsV4HttpSigner.REGION_NAME, "us-east-1"))
            .request();
    HttpRequest.Builder request =
        HttpRequest.newBuilder(signed.getUri())
            .method(method, HttpRequest.BodyPublishers.ofByteArray(body.toByteArray()));
    signed.forEachHeader(
        (name, values) -> {
          if (!name.equalsIgnoreCase("host")) {
            request.header(name, values.getFirst());
          }
        });
    return send(request);
  }

  /** Requests a route of the Hub. Returns empty for 404. */
  Optional<ByteString> download(Token token, String target) throws Exception {
    HttpRequest.Builder request =
        HttpRequest.newBuilder(URI.create("https://" + ADDRESS + target))
            .header("Authorization", "Bearer " + token.text());
    try {
      return Optional.of(ByteString.copyFrom(send(request).body()));
    } catch (PosixException e) {
      if (e.errno() != Errno.ENOENT) {
        throw e;
      }
      return Optional.empty();
    }
  }

  private HttpResponse<byte[]> send(HttpRequest.Builder request) throws Exception {
    HttpResponse<byte[]> response;
    try {
      response = http.send(request.build(), HttpResponse.BodyHandlers.ofByteArray());
    } catch (IOException e) {
      throw new PosixException(Errno.EAGAIN, e.toString());
    }
    if (response.statusCode() < 400) {
      return response;
    }
    String text = new String(response.body(), UTF_8);
    throw new PosixException(
        errno(response.statusCode(), text), response.statusCode() + " " + text);
  }

  private static Errno errno(int status, String text) {
    return switch (status) {
      case 400 -> Errno.EINVAL;
      case 403 -> text.contains("QuotaExceeded") ? Errno.EDQUOT : Errno.EACCES;
      case 404 -> Errno.ENOENT;
      case 409 -> Errno.EAGAIN;
      case 412 -> Errno.ESTALE;
      case 503, 504 -> Errno.ETIMEDOUT;
      default -> Errors.parse(text).errno();
    };
  }
}
