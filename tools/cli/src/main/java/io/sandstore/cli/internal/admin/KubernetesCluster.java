package io.sandstore.cli.internal.admin;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import io.sandstore.cli.internal.connection.Context;
import io.sandstore.cli.internal.connection.Context.Setting;
import io.sandstore.cli.internal.connection.ContextFile;
import io.sandstore.host.jvm.Authority;
import io.sandstore.host.jvm.Certificates;
import io.sandstore.rpc.PosixException;
import io.sandstore.s3.AccessKeys;
import io.sandstore.text.TextFile;
import io.sandstore.wire.Errno;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.security.cert.CertificateException;
import java.security.cert.CertificateFactory;
import java.security.cert.X509Certificate;
import java.util.Base64;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/**
 * Reads the addresses and credentials of a deployment on Kubernetes, whether make, Helm or {@code
 * kubectl apply} created it. It changes nothing there, and every query names its kubectl context.
 */
final class KubernetesCluster {

  private static final String GATEWAY = "sandstore-s3";
  private static final String CLIENT_SECRET = "sandstore-client-tls";

  private final Kubectl kubectl;
  private final String kubeContext;
  private final String namespace;

  /**
   * Selects a namespace.
   *
   * @param kubeContext empty for kubectl's current context, which is looked up once
   */
  KubernetesCluster(Kubectl kubectl, String kubeContext, String namespace)
      throws IOException, InterruptedException {
    this.kubectl = kubectl;
    this.namespace = namespace;
    this.kubeContext =
        kubeContext.isEmpty()
            ? kubectl.run(List.of("config", "current-context")).strip()
            : kubeContext;
  }

  /** Returns the value of {@link Setting#SOURCE}. */
  String source() {
    return "kubernetes:" + kubeContext + "/" + namespace;
  }

  String defaultName() {
    return Context.nameFor(
        namespace.equals("default") ? kubeContext : kubeContext + "-" + namespace);
  }

  /** Returns the address of the client Service: a load balancer's, or else a NodePort. */
  String target() throws IOException, InterruptedException {
    JsonNode service = require("service", "sandstore-client");
    if (!service.at("/spec/type").asText().equals("LoadBalancer")) {
      return address(machine(), service.at("/spec/ports/0/nodePort"));
    }
    JsonNode ingress = service.at("/status/loadBalancer/ingress/0");
    String host = ingress.path(ingress.has("ip") ? "ip" : "hostname").asText();
    if (host.isEmpty()) {
      throw new PosixException(
          Errno.EAGAIN, "the load balancer has no address yet: try again, or pass --target");
    }
    return address(host, service.at("/spec/ports/0/port"));
  }

  private String machine() throws IOException, InterruptedException {
    String path = "{.items[*].status.addresses[?(@.type==\"InternalIP\")].address}";
    return query("nodes", "--output=jsonpath=" + path).strip().split(" ", -1)[0];
  }

  private static String address(String host, JsonNode port) {
    return (host.contains(":") ? "[" + host + "]" : host) + ":" + port.asInt();
  }

  /** Returns an admin's certificate, and the CAs of a gateway with HTTPS, by file name. */
  Map<String, byte[]> certificates() throws IOException, InterruptedException {
    JsonNode secret = require("secret", CLIENT_SECRET);
    Map<String, byte[]> files = new HashMap<>();
    files.put(Certificates.AUTHORITIES, data(secret, "ca.crt"));
    files.put(Certificates.CERTIFICATE, data(secret, "tls.crt"));
    files.put(Certificates.KEY, data(secret, "tls.key"));
    if (files.values().stream().anyMatch(bytes -> bytes.length == 0)) {
      throw new PosixException(
          Errno.EINVAL,
          "the Secret %s must have ca.crt, tls.crt and tls.key".formatted(CLIENT_SECRET));
    }
    files.put(Certificates.REVOKED, data(secret, "crl.pem"));
    String https = secretOfVolume(get("deployment", GATEWAY), "https");
    if (!https.isEmpty()) {
      files.put(ContextFile.S3_AUTHORITIES, data(get("secret", https), "ca.crt"));
    }
    files.values().removeIf(bytes -> bytes.length == 0);
    return files;
  }

  /** Adds the endpoint and first key of the gateway, if any, unless the context has its own. */
  Context withGateway(Context context) throws IOException, InterruptedException {
    JsonNode deployment = get("deployment", GATEWAY);
    if (deployment.isMissingNode()) {
      return context;
    }
    Context result = context;
    JsonNode service = require("service", GATEWAY);
    if (context.get(Setting.S3_ENDPOINT).isEmpty()
        && service.at("/spec/type").asText().equals("NodePort")) {
      String node = context.addresses().getFirst();
      String host = node.substring(0, node.lastIndexOf(':')).replaceAll("[\\[\\]]", "");
      String https = secretOfVolume(deployment, "https");
      JsonNode port = service.at("/spec/ports/0/nodePort");
      result =
          result.with(
              Setting.S3_ENDPOINT,
              https.isEmpty()
                  ? "http://" + address(host, port)
                  : "https://" + address(certifiedHost(https, host), port));
    }
    String keys = secretOfVolume(deployment, "keys");
    // The gateway's own key has full access, so it does not go with the certificate of a user.
    if (!keys.isEmpty()
        && context.get(Setting.S3_ACCESS_KEY).isEmpty()
        && context.get(Setting.CERTS).isEmpty()) {
      byte[] bytes = data(require("secret", keys), "keys");
      String origin = "the Secret " + keys;
      AccessKeys.Key key =
          AccessKeys.parse(TextFile.decode(origin, bytes, bytes.length), origin).first();
      result =
          result.with(Setting.S3_ACCESS_KEY, key.name()).with(Setting.S3_SECRET_KEY, key.secret());
    }
    return result;
  }

  /** Every machine has the NodePort, but the certificate may name only another than this one. */
  private String certifiedHost(String secret, String preferred)
      throws IOException, InterruptedException {
    List<String> hosts;
    try {
      var pem = new ByteArrayInputStream(data(get("secret", secret), "tls.crt"));
      var factory = CertificateFactory.getInstance("X.509");
      hosts = Authority.hosts((X509Certificate) factory.generateCertificate(pem));
    } catch (CertificateException notIssuedYet) {
      return preferred;
    }
    return hosts.contains(preferred)
        ? preferred
        : hosts.stream()
            .filter(host -> Authority.isAddress(host) && !host.equals("127.0.0.1"))
            .findFirst()
            .orElse(preferred);
  }

  /** Returns a Secret's values in Base64. */
  Map<String, String> secret(String name) throws IOException, InterruptedException {
    Map<String, String> values = new HashMap<>();
    require("secret", name)
        .path("data")
        .properties()
        .forEach(entry -> values.put(entry.getKey(), entry.getValue().asText()));
    return values;
  }

  private static String secretOfVolume(JsonNode deployment, String name) {
    for (JsonNode volume : deployment.at("/spec/template/spec/volumes")) {
      if (volume.path("name").asText().equals(name)) {
        return volume.at("/secret/secretName").asText();
      }
    }
    return "";
  }

  private static byte[] data(JsonNode secret, String key) {
    return Base64.getMimeDecoder().decode(secret.path("data").path(key).asText().getBytes(UTF_8));
  }

  private JsonNode require(String kind, String name) throws IOException, InterruptedException {
    JsonNode object = get(kind, name);
    if (object.isMissingNode()) {
      throw new PosixException(
          Errno.ENOENT,
          "there is no %s %s in namespace %s of kubectl's context %s: check --namespace and --kube-context"
              .formatted(kind, name, namespace, kubeContext));
    }
    return object;
  }

  /** Returns a missing node if there is no such object. */
  private JsonNode get(String kind, String name) throws IOException, InterruptedException {
    return new ObjectMapper().readTree(query(kind + "/" + name, "--output=json").strip());
  }

  private String query(String object, String output) throws IOException, InterruptedException {
    return kubectl.run(
        List.of(
            "--context=" + kubeContext,
            "--namespace=" + namespace,
            "--request-timeout=15s",
            "get",
            object,
            "--ignore-not-found",
            output));
  }
}
