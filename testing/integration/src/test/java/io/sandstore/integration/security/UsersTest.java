package io.sandstore.integration.security;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.catchThrowable;

import io.sandstore.cli.InProcess;
import io.sandstore.client.ClientConfig;
import io.sandstore.client.SandstoreClient;
import io.sandstore.devcluster.LocalCluster;
import io.sandstore.host.Subject.Role;
import io.sandstore.host.Telemetry;
import io.sandstore.host.jvm.Authority;
import io.sandstore.host.jvm.Certificates;
import io.sandstore.host.jvm.JvmHost;
import io.sandstore.integration.Browser;
import io.sandstore.integration.TestCluster;
import io.sandstore.integration.s3.S3Door;
import io.sandstore.rpc.Token;
import io.sandstore.s3.AccessKeys;
import io.sandstore.s3.Gateway;
import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.assertj.core.api.ThrowableAssert.ThrowingCallable;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import software.amazon.awssdk.core.sync.RequestBody;
import software.amazon.awssdk.services.s3.S3Client;
import software.amazon.awssdk.services.s3.model.CompletedPart;
import software.amazon.awssdk.services.s3.model.S3Exception;

/** Three real nodes by TLS, and users that the commands made: by tokens, by keys, in a browser. */
@Timeout(600)
class UsersTest {

  private static final String NODE = "sandstore-0";

  @TempDir static Path directory;

  private static TestCluster cluster;
  private static Path certificates;

  /** All that were handed out: in the end they are looked for. */
  private static final List<String> secrets = new ArrayList<>();

  @BeforeAll
  static void start() throws Exception {
    TestCluster.certify(directory);
    certificates = LocalCluster.certificates(directory);
    Authority.in(certificates).issue(Role.GUEST, "guest");
    secrets.add(Files.readAllLines(certificates.resolve(NODE + "/key.pem")).get(2));
    cluster = new TestCluster(directory, Map.of("SANDSTORE_LOG_LEVEL", "DEBUG"), true);
  }

  @AfterAll
  static void noSecretIsOnADiskInALogOrInAnAnswer() throws Exception {
    String said;
    try {
      said =
          run("status --json")
              + run("token list --json")
              + run("key list")
              + http("GET", "/metrics", "").body();
    } finally {
      cluster.close();
    }
    assertThat(said).doesNotContain(secrets);
    List<Path> files = TestCluster.files(cluster.nodes.data(NODE));
    cluster.nodes.names().forEach(name -> files.add(cluster.nodes.log(name)));
    for (Path file : files) {
      assertThat(secrets).as("in " + file).noneMatch(Files.readString(file, ISO_8859_1)::contains);
    }
  }

  private static String run(String line) {
    TestCluster.Run run = cluster.run(line.split(" "));
    assertThat(run.code()).as(line + ": " + run.err()).isZero();
    return run.out().strip();
  }

  private static Token token(String user) {
    Token token = Token.parse(run("token add " + user)).orElseThrow();
    secrets.add(token.secret());
    return token;
  }

  private static HttpResponse<String> http(String method, String path, String token)
      throws Exception {
    URI page = URI.create(cluster.nodes.dashboard(NODE).replace("/ui", path));
    try (HttpClient http = HttpClient.newHttpClient()) {
      return http.send(
          HttpRequest.newBuilder(page)
              .header("Authorization", "Bearer " + token)
              .method(method, HttpRequest.BodyPublishers.ofString("DEBUG"))
              .build(),
          HttpResponse.BodyHandlers.ofString());
    }
  }

  private static String audit() throws IOException {
    StringBuilder all = new StringBuilder();
    for (String name : cluster.nodes.names()) {
      all.append(Files.readString(cluster.nodes.data(name).resolve("audit.log")));
    }
    return all.toString();
  }

  @Test
  void certificatesAreRotatedAndAUserIsRevokedUnderLoadAndNothingIsLost() throws Exception {
    run("group add lab --gid 50");
    assertThat(run("user add ann --group lab")).contains("role user", "groups [lab]");
    run("mkdir /lab");
    run("chown 0:50 /lab");
    run("chmod 770 /lab");
    Path guest = certificates.resolve("guest");
    Files.writeString(guest.resolve("token"), token("ann").text());
    try (TestCluster.Writer load = cluster.new Writer("/load");
        SandstoreClient admin = cluster.client();
        SandstoreClient ann =
            new SandstoreClient(
                JvmHost.create(4, Telemetry.NONE, Optional.of(new Certificates(guest))),
                ClientConfig.of(cluster.nodes.seeds()))) {
      byte[] bytes = TestCluster.content(1, 9 << 20);
      TestCluster.write(ann, "/lab/result", bytes);
      Authority.in(certificates).renew();
      TestCluster.await(
          () -> Files.readString(cluster.nodes.log(NODE)).contains("new certificates"));
      assertThat(TestCluster.read(ann, "/lab/result")).isEqualTo(bytes);
      assertThatThrownBy(() -> ann.mkdir("/load/hers", 0755)).hasMessageContaining("no permission");

      run("user revoke ann");

      assertThatThrownBy(() -> ann.unlink("/lab/result")).hasMessageContaining("revoked");
      assertThat(run("token list")).doesNotContain("ann");
      assertThat(TestCluster.read(admin, "/lab/result")).isEqualTo(bytes);
      load.awaitMore(20);
      load.verify();
    }
    assertThat(audit()).contains("\"who\":\"ann\",\"role\":\"user\"", "\"user revoke ann\"");
  }

  @Test
  void certificateHasTheRightsOfItsAccountAndAnUpdateKeepsThem() throws Exception {
    run("mkdir -p /people/cy /people/dee /plans");
    run("touch /people/cy/a /people/dee/a /plans/a");
    run("chmod 755 /plans");
    run("group add staff");
    run("user add cy --role reader --tree /people/cy=reader");
    String[] issue = {"certs", "create", certificates.toString(), "--client", "cy"};
    assertThat(InProcess.commandLine(issue).execute(issue)).isZero();
    assertThat(run("user add cy --replace --group staff"))
        .contains("role reader", "staff", "/people/cy=reader");
    try (SandstoreClient cy =
        new SandstoreClient(
            JvmHost.create(
                4, Telemetry.NONE, Optional.of(new Certificates(certificates.resolve("cy")))),
            ClientConfig.of(cluster.nodes.seeds()))) {
      assertThat(cy.readAll("/people/cy/a")).isEmpty();
      assertThatThrownBy(() -> cy.readAll("/people/dee/a")).hasMessageContaining("no permission");
      assertThatThrownBy(() -> cy.readAll("/plans/a")).hasMessageContaining("no permission");
      assertThatThrownBy(() -> cy.mkdirs("/people/cy/b")).hasMessageContaining("reader");
      run("share /people/dee cy");
      assertThat(cy.readAll("/people/dee/a")).isEmpty();
      run("user revoke cy");
      TestCluster.await(() -> catchThrowable(() -> cy.readAll("/people/cy/a")) != null);
      assertThatThrownBy(() -> cy.readAll("/people/cy/a")).hasMessageContaining("revoked");
    }
  }

  @Test
  void aKeyMayDoAtAGatewayWhatItsUserMay(@TempDir Path apart) throws Exception {
    Path own = Files.createTempFile(apart, "keys", "");
    Files.writeString(own, "gateway a-secret-that-is-long-enough");
    run("mkdir /bobs /shown /hidden");
    run("touch /shown/a /hidden/a");
    run("chmod -R 777 /bobs /shown /hidden");
    run("ln -s /hidden/a /bobs/link");
    run("user add bob --uid 502 --tree /bobs=user --tree /shown=reader");
    String[] key = run("key add bob --keys " + own).split(" ");
    secrets.add(key[1]);
    Gateway.Options options = new Gateway.Options("127.0.0.1:0", "/", "", 8, Duration.ofDays(1));
    try (SandstoreClient admin = cluster.client();
        Gateway gateway = Gateway.start(admin, AccessKeys.read(own), options);
        S3Client s3 = S3Door.sdk(gateway, key[0], key[1])) {
      byte[] bytes = TestCluster.content(2, 1 << 20);
      RequestBody body = RequestBody.fromBytes(bytes);
      s3.putObject(r -> r.bucket("bobs").key("a/whole"), body);
      s3.copyObject(
          r ->
              r.sourceBucket("bobs")
                  .sourceKey("a/whole")
                  .destinationBucket("bobs")
                  .destinationKey("copy"));
      String id = s3.createMultipartUpload(r -> r.bucket("bobs").key("parts")).uploadId();
      String tag =
          s3.uploadPart(r -> r.bucket("bobs").key("parts").uploadId(id).partNumber(1), body).eTag();
      CompletedPart part = CompletedPart.builder().partNumber(1).eTag(tag).build();
      s3.completeMultipartUpload(
          r -> r.bucket("bobs").key("parts").uploadId(id).multipartUpload(u -> u.parts(part)));
      for (String name : List.of("a/whole", "copy", "parts")) {
        assertThat(s3.getObjectAsBytes(r -> r.bucket("bobs").key(name)).asByteArray())
            .isEqualTo(bytes);
        assertThat(admin.stat("/bobs/" + name).uid()).isEqualTo(502);
      }
      assertThat(s3.listObjectsV2(r -> r.bucket("shown")).contents()).hasSize(1);

      assertForbidden(() -> s3.putObject(r -> r.bucket("shown").key("b"), body));
      assertForbidden(() -> s3.deleteObject(r -> r.bucket("shown").key("a")));
      assertForbidden(() -> s3.listObjectsV2(r -> r.bucket("hidden")));
      assertForbidden(() -> s3.getObjectAsBytes(r -> r.bucket("hidden").key("a")));
      assertForbidden(() -> s3.getObjectAsBytes(r -> r.bucket("bobs").key("link")));
      run("key revoke " + key[0]);
      assertForbidden(() -> s3.getObjectAsBytes(r -> r.bucket("bobs").key("copy")));
    }
    assertThat(audit()).contains("\"for\":\"bob\"");
  }

  private static void assertForbidden(ThrowingCallable call) {
    assertThatThrownBy(call)
        .isInstanceOfSatisfying(S3Exception.class, e -> assertThat(e.statusCode()).isEqualTo(403));
  }

  @Test
  void onlyAnOperatorChangesSomethingOverHttp() throws Exception {
    run("user add rob --role reader");
    run("user add olga --role operator");
    String reader = token("rob").text();
    String operator = token("olga").text();
    TestCluster.await(() -> http("PUT", "/log-level", operator).statusCode() == 200);
    assertThat(http("PUT", "/log-level", reader).statusCode()).isEqualTo(403);
    assertThat(http("PUT", "/log-level", "").statusCode()).isEqualTo(401);
    assertThat(audit())
        .containsPattern("olga.*log_level.*ok")
        .containsPattern("rob.*log_level.*EACCES");
  }

  @Test
  @Tag("long")
  @Tag("browser")
  void theDashboardAsksForATokenAndAgainWhenThatIsRevoked(@TempDir Path apart) throws Exception {
    run("user add vera --role reader");
    Token token = token("vera");
    TestCluster.await(() -> http("PUT", "/log-level", token.text()).statusCode() == 403); // known
    try (Browser browser = new Browser(apart)) {
      // By another name than the machine's own, as a hostile site would come.
      browser.open(cluster.nodes.dashboard(NODE).replace("127.0.0.1", "elsewhere.localhost"));
      assertThat(awaitShown(browser, "authentication required")).doesNotContain(NODE);
      browser.screenshot(Path.of("target/screenshots/login.png"));
      browser.evaluate(
          "(document.forms[0].token.value = '%s', document.forms[0].requestSubmit())"
              .formatted(token.text()));
      assertThat(awaitShown(browser, "seen from " + NODE)).doesNotContain(secrets);
      run("token revoke " + token.name());
      assertThat(awaitShown(browser, "was revoked")).doesNotContain(NODE);
    }
  }

  private static String awaitShown(Browser browser, String text) throws Exception {
    TestCluster.await(() -> browser.evaluate("document.body.innerText").asText().contains(text));
    return browser.evaluate("document.body.innerText").asText();
  }
}
