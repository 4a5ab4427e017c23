package io.sandstore.cli.internal.admin;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.sandstore.cli.CommandLines;
import io.sandstore.cli.internal.connection.Context;
import io.sandstore.cli.internal.connection.Context.Setting;
import io.sandstore.cli.internal.connection.ContextFile;
import io.sandstore.cli.internal.connection.Contexts;
import io.sandstore.cli.internal.connection.DefaultCluster;
import io.sandstore.host.Subject;
import io.sandstore.host.jvm.Authority;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.PrintStream;
import java.io.PrintWriter;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.Base64;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import picocli.CommandLine;

class ContextCommandsTest {

  private static final String NODE_PORT =
      "{'spec': {'type': 'NodePort', 'ports': [{'port': 9070, 'nodePort': %d}]}}";

  @TempDir Path directory;

  private final Map<String, String> environment = new HashMap<>();

  /** The output of 'kubectl get' by object, in JSON with single quotes. */
  private final Map<String, String> objects = new HashMap<>();

  @BeforeEach
  void deploy() {
    environment.put(ContextFile.VARIABLE, directory.resolve("contexts").toString());
    objects.put("nodes", "192.0.2.7 192.0.2.8");
    objects.put("service/sandstore-client", NODE_PORT.formatted(30080));
    issue("first key");
  }

  private void issue(String key) {
    objects.put(
        "secret/sandstore-client-tls",
        "{'data': {'ca.crt': '%s', 'tls.crt': '%s', 'tls.key': '%s'}}"
            .formatted(base64("ca"), base64("certificate"), base64(key)));
  }

  private static String base64(String text) {
    return Base64.getEncoder().encodeToString(text.getBytes(UTF_8));
  }

  private String kubectl(List<String> arguments) {
    if (arguments.equals(List.of("config", "current-context"))) {
      return "me@box\n";
    }
    assertThat(arguments).startsWith("--context=me@box").element(3).isEqualTo("get");
    return objects.getOrDefault(arguments.get(4), "").replace('\'', '"');
  }

  /** Returns the standard output and error of a subcommand that must exit with this code. */
  private String run(int code, String words) {
    String[] args = ("context " + words).split(" ", -1);
    ByteArrayOutputStream output = new ByteArrayOutputStream();
    PrintStream out = System.out;
    PrintStream err = System.err;
    System.setOut(new PrintStream(output, true, UTF_8));
    System.setErr(System.out);
    try {
      CommandLine line = CommandLines.of(args);
      ContextCommands commands = line.getSubcommands().get("context").getCommand();
      commands.defaults =
          new DefaultCluster(environment, List.of(directory.resolve(".cluster")), List.of());
      commands.kubectl = this::kubectl;
      int actual = line.setErr(new PrintWriter(output, true, UTF_8)).execute(args);
      assertThat(actual).as(output.toString(UTF_8)).isEqualTo(code);
    } finally {
      System.setOut(out);
      System.setErr(err);
    }
    return output.toString(UTF_8);
  }

  private Contexts contexts() throws IOException {
    return ContextFile.require(environment).read();
  }

  @Test
  void listWarnsOfAMistypedCurrentContext() throws IOException {
    run(0, "add laptop -t a1");
    Path file = directory.resolve("contexts");
    Files.writeString(file, Files.readString(file).replace("current = laptop", "current = labtop"));
    assertThat(run(0, "list")).contains("current context 'labtop' does not exist", "a1:9070");
  }

  @Test
  void onlyTheFirstContextBecomesCurrentUnasked() throws IOException {
    run(0, "add a -t a1,a2:1");
    assertThat(run(0, "add b -t b1")).contains("sandstore context use b");
    assertThat(run(0, "list")).containsPattern("(?m)^\\* a +a1:9070,a2:1 ").contains("b1:9070");
    run(0, "use b");
    assertThat(contexts().current()).isEqualTo("b");
    assertThat(run(0, "remove b")).contains("no context is current");
    assertThat(contexts().current()).isEmpty();
    run(0, "add c -t c1");
    run(0, "use --none");
    assertThat(contexts().current()).isEmpty();
  }

  @Test
  void jsonListHasNoSecrets() throws IOException {
    assertThat(run(0, "list --json")).isEqualToIgnoringWhitespace("[]");
    Path keys = Files.writeString(directory.resolve("keys"), "ann a-secret-of-enough-length\n");
    Files.setPosixFilePermissions(keys, PosixFilePermissions.fromString("rw-------"));
    run(0, "add a -t a1 --s3-endpoint http://a1:9000 --s3-keys " + keys);
    assertThat(run(0, "list --json"))
        .isEqualToIgnoringWhitespace(
            """
            [{"name": "a", "current": true, "target": "a1:9070",
              "s3_endpoint": "http://a1:9000", "certs": ""}]
            """);
  }

  @Test
  void invalidInputChangesNothing() throws IOException {
    run(0, "add a -t a1");
    String before = Files.readString(directory.resolve("contexts"));
    assertThat(run(73, "add A -t other")).contains("--replace");
    assertThat(run(64, "add b")).contains("--target");
    assertThat(run(64, "add ../b -t b1")).contains("invalid context name");
    assertThat(run(64, "add b -t b1:0")).contains("invalid address");
    assertThat(run(64, "add b -t b1 --certs " + directory)).contains("is missing");
    assertThat(run(64, "add b -t b1 --s3-endpoint b1:9000")).contains("http://");
    assertThat(run(64, "use b")).contains("choose one of a");
    assertThat(run(64, "remove")).contains("NAME");
    objects.remove("secret/sandstore-client-tls");
    assertThat(run(66, "add --namespace x")).contains("namespace x");
    assertThat(directory.resolve("contexts")).hasContent(before);
  }

  @Test
  void keyIsCopiedButNeverPrinted() throws IOException {
    Path keys = Files.writeString(directory.resolve("keys"), "ann Zq7hunter2\r\nbob Zq7other\r\n");
    Files.setPosixFilePermissions(keys, PosixFilePermissions.fromString("rw-------"));
    String added = run(0, "add a -t a1 --s3-endpoint http://a1:9000 --s3-keys " + keys);
    assertThat(added + run(0, "list")).contains("http://a1:9000").doesNotContain("hunter2");
    assertThat(contexts().require("a").get(Setting.S3_SECRET_KEY)).isEqualTo("Zq7hunter2");
  }

  @Test
  void localClusterThatHidesTheContextIsReported() throws IOException {
    Files.createDirectory(directory.resolve(".cluster"));
    assertThat(run(0, "add a -t a1")).contains("takes precedence", "--context a");
    assertThat(run(0, "use a")).doesNotContain("takes precedence");
    assertThat(contexts().isChosen()).isTrue();
  }

  @Test
  void deploymentIsAddedRenewedAndRemovedWithItsCertificates() throws IOException {
    run(0, "add mine -t h");
    run(0, "add --kubernetes");
    Context added = contexts().require("me-box");
    assertThat(added.addresses()).containsExactly("192.0.2.7:30080");
    Path key = Path.of(added.get(Setting.CERTS), "key.pem");
    assertThat(key).hasContent("first key");
    assertThat(PosixFilePermissions.toString(Files.getPosixFilePermissions(key)))
        .isEqualTo("rw-------");

    run(0, "add --kube-context me@box --target proxy:1");
    issue("second key");
    run(0, "renew");
    assertThat(key).hasContent("second key");
    assertThat(contexts().require("me-box").addresses()).containsExactly("proxy:1");

    run(73, "add mine --kubernetes");
    run(0, "remove --namespace other");
    assertThat(key).exists();
    run(0, "remove --kubernetes");
    assertThat(contexts().all()).extracting(Context::name).containsExactly("mine");
    assertThat(key.getParent()).doesNotExist();
  }

  @Test
  void gatewayOfAHelmReleaseSuppliesEndpointKeyAndCa() throws IOException {
    objects.put("service/sandstore-s3", NODE_PORT.formatted(30900));
    objects.put(
        "deployment/sandstore-s3",
        """
        {'spec': {'template': {'spec': {'volumes': [
          {'name': 'https', 'secret': {'secretName': 'web'}},
          {'name': 'keys', 'secret': {'secretName': 'own'}}]}}}}
        """);
    objects.put("secret/web", "{'data': {'ca.crt': '%s'}}".formatted(base64("web ca")));
    objects.put("secret/own", "{'data': {'keys': '%s'}}".formatted(base64("k1 Zq7hunter2\n")));
    run(0, "add store --namespace storage");
    Context context = contexts().require("store");
    assertThat(context.get(Setting.S3_ENDPOINT)).isEqualTo("https://192.0.2.7:30900");
    assertThat(context.get(Setting.S3_SECRET_KEY)).isEqualTo("Zq7hunter2");
    assertThat(Path.of(context.get(Setting.S3_CA_BUNDLE))).hasContent("web ca");

    Authority.create(directory.resolve("ca"), "")
        .naming(List.of("localhost", "127.0.0.1", "192.0.2.8"))
        .issue(Subject.Role.GUEST, "web");
    String certificate = Files.readString(directory.resolve("ca/web/cert.pem"));
    objects.put("secret/web", "{'data': {'tls.crt': '%s'}}".formatted(base64(certificate)));
    run(0, "add other --namespace storage");
    assertThat(contexts().require("other").get(Setting.S3_ENDPOINT))
        .as("the machine that the certificate names")
        .isEqualTo("https://192.0.2.8:30900");
  }

  @Test
  void loadBalancerIsUsedOnceItHasAnAddress() throws IOException {
    String service = "{'spec': {'type': 'LoadBalancer', 'ports': [{'port': 9070}]}, 'status': %s}";
    objects.put("service/sandstore-client", service.formatted("{}"));
    run(75, "add a --kubernetes");
    objects.put(
        "service/sandstore-client",
        service.formatted("{'loadBalancer': {'ingress': [{'hostname': 'lb.invalid'}]}}"));
    run(0, "add a --kubernetes");
    assertThat(contexts().require("a").addresses()).containsExactly("lb.invalid:9070");
  }
}
