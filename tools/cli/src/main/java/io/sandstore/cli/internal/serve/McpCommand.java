package io.sandstore.cli.internal.serve;

import io.sandstore.cli.internal.connection.Location;
import io.sandstore.cli.internal.connection.Seeds;
import io.sandstore.cli.internal.connection.Target;
import io.sandstore.cli.internal.output.Output;
import io.sandstore.cli.internal.output.Version;
import io.sandstore.host.Subject.Role;
import io.sandstore.host.jvm.Certificates;
import io.sandstore.host.jvm.ServerCertificate;
import io.sandstore.mcp.HttpTransport;
import io.sandstore.mcp.McpService;
import io.sandstore.mcp.StdioTransport;
import io.sandstore.text.TextFile;
import io.sandstore.text.Units;
import io.sandstore.text.internal.ShellSyntax;
import java.io.FileDescriptor;
import java.io.FileOutputStream;
import java.io.IOException;
import java.net.URISyntaxException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.concurrent.atomic.AtomicBoolean;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

@Command(
    description =
        "Serve the Model Context Protocol on standard input and output, or over HTTP. The agent"
            + " acts as the user of --certs, and can only read unless --allow-write is given. See"
            + " docs/guides/mcp.md.")
public final class McpCommand implements Callable<Integer> {
  private static final String TOKEN_VARIABLE = "SANDSTORE_MCP_TOKEN";
  private static final int TOKEN_FILE_BYTES_MAX = 4096;

  @Mixin final Target target = new Target();

  @Option(names = "--allow-write", description = "also offer the tools that change files")
  boolean allowWrite;

  @Option(
      names = "--root",
      paramLabel = "DIR",
      description =
          "directory that the agent cannot leave, and base of relative paths (default: /)")
  String root = "/";

  @Option(
      names = "--plan-ttl",
      paramLabel = "SECONDS",
      description = "lifetime of a plan's token (default: 300, at most 86400)")
  String planTtl = "300";

  @Option(
      names = "--snapshot-ttl",
      paramLabel = "SECONDS",
      description = "lifetime of automatic snapshots (default: 3600, 60 to 604800)")
  String snapshotTtl = "3600";

  @Option(
      names = "--http",
      paramLabel = "[HOST:]PORT",
      description = "serve streamable HTTP at /mcp (default host: 127.0.0.1)")
  Optional<String> http = Optional.empty();

  @Option(
      names = "--token-file",
      paramLabel = "FILE",
      description =
          "file with the bearer token for --http, readable only by its owner (default: $"
              + TOKEN_VARIABLE
              + ")")
  String tokenFile = "";

  @Option(
      names = "--allow-origin",
      paramLabel = "ORIGIN",
      description = "accept requests with this Origin header; can be repeated (default: none)")
  List<String> origins = new ArrayList<>();

  @Option(
      names = "--tls-cert",
      paramLabel = "PATH",
      description =
          "serve HTTPS with this PEM certificate chain or certificate directory; required unless"
              + " --http is on loopback")
  Optional<String> tlsCert = Optional.empty();

  @Option(
      names = "--tls-key",
      paramLabel = "FILE",
      description = "its PEM private key (default: key.pem or tls.key next to the certificate)")
  String tlsKey = "";

  private final AtomicBoolean warned = new AtomicBoolean();

  @Override
  public Integer call() throws IOException, InterruptedException, URISyntaxException {
    checkHttpOptions();
    var _ = target.seeds(); // Rejects a malformed address now, not at the first tool call.
    var options =
        new McpService.Options(
            new Version().getVersion()[0].replaceFirst("^\\D+", ""),
            Location.withoutUrl(root),
            allowWrite,
            Duration.ofSeconds(Units.SECONDS.parse("--plan-ttl", planTtl, 1, 86_400)),
            Duration.ofSeconds(Units.SECONDS.parse("--snapshot-ttl", snapshotTtl, 60, 604_800)));
    if (http.isEmpty() && Seeds.environment("SANDSTORE_LOG_LEVEL").isEmpty()) {
      // Configuring Logback would delay the first response, and errors reach the client anyway.
      System.setProperty("slf4j.provider", "org.slf4j.helpers.NOP_FallbackServiceProvider");
      System.setProperty("slf4j.internal.verbosity", "WARN");
    }
    if (options.root().matches("/+") && hasAdminCertificate()) {
      warnOfAdmin();
    }
    try (McpService service = new McpService(options, target::connect, this::warnOfAdmin)) {
      if (http.isPresent()) {
        serveHttp(service, http.get());
      } else {
        StdioTransport.serve(service, System.in, new FileOutputStream(FileDescriptor.out));
      }
    }
    return 0;
  }

  private void checkHttpOptions() {
    if (http.isEmpty() && (tlsCert.isPresent() || !tokenFile.isEmpty() || !origins.isEmpty())) {
      throw new IllegalArgumentException("--tls-cert, --token-file and --allow-origin need --http");
    }
    Doors.checkTls(tlsCert, tlsKey);
  }

  private void serveHttp(McpService service, String address)
      throws IOException, InterruptedException {
    Optional<ServerCertificate> certificate =
        tlsCert.map(path -> ServerCertificate.load(path, tlsKey, "--tls-cert"));
    try (HttpTransport server =
        HttpTransport.start(service, address, token(), Set.copyOf(origins), certificate)) {
      System.out.println("MCP at " + server.url() + (allowWrite ? "" : " (read-only)"));
      server.awaitEnd();
    }
  }

  private String token() throws IOException {
    if (tokenFile.isEmpty()) {
      return Seeds.environment(TOKEN_VARIABLE);
    }
    Path file = Path.of(tokenFile);
    if (!PosixFilePermissions.toString(Files.getPosixFilePermissions(file)).endsWith("------")) {
      throw new IllegalArgumentException(
          "token file " + file + " is accessible to other users: run chmod 600 " + file);
    }
    String token = String.join("\n", TextFile.read(file, TOKEN_FILE_BYTES_MAX)).strip();
    if (ShellSyntax.isSubstitution(token) || token.contains(TOKEN_VARIABLE + "=")) {
      throw new IllegalArgumentException(
          "token file " + file + " is not read by a shell: write only the token itself");
    }
    if (ShellSyntax.hasSubstitution(token) || token.matches("[\"'].*")) {
      Output.warn("quotes, $ and ` in " + file + " are part of the token");
    }
    return token;
  }

  /** Checks without connecting. An admin's token or an insecure cluster shows at the first call. */
  private boolean hasAdminCertificate() throws IOException {
    Optional<Path> directory = target.where.certificates();
    return directory.isPresent()
        && Certificates.read(Certificates.file(directory.get(), Certificates.CERTIFICATE)).stream()
            .findFirst()
            .flatMap(Certificates::named)
            .filter(subject -> subject.role() == Role.ADMIN)
            .isPresent();
  }

  private void warnOfAdmin() {
    if (!warned.getAndSet(true)) {
      Output.warn(
          "running as an admin, so the agent can reach every file: give --root, or the --certs of a user");
    }
  }
}
