package io.sandstore.cli.internal.workspace;

import static java.nio.charset.StandardCharsets.US_ASCII;

import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.sandstore.cli.internal.connection.ContextFile;
import io.sandstore.cli.internal.connection.Seeds;
import io.sandstore.client.AccountBook;
import io.sandstore.client.ClientConfig;
import io.sandstore.client.SandstoreClient;
import io.sandstore.host.Telemetry;
import io.sandstore.host.jvm.Certificates;
import io.sandstore.host.jvm.JvmHost;
import io.sandstore.rpc.Token;
import io.sandstore.wire.Account;
import io.sandstore.workspaces.WorkspaceLifecycle.Workspace;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;

/**
 * How an agent on this machine reaches its workspace.
 *
 * @param seeds the nodes' addresses
 * @param certificates a directory with a guest certificate and the token of the workspace's user
 * @param workspace the path in the cluster
 */
public record AgentAccess(String seeds, Path certificates, String workspace) {

  private static final Duration TOKEN_LIFETIME = Duration.ofDays(90);
  private static final Duration RENEW_BEFORE = Duration.ofDays(30);

  /** The default of {@code sandstore mount}. */
  private static final int TIMEOUT_SECONDS_MIN = 60;

  private static final Set<String> HARMLESS_VARIABLES =
      Set.of("SANDSTORE_LOG_LEVEL", "SANDSTORE_SOCKET_DIR");

  /** A gateway's key, which usually has full access, cannot be told from a key of AWS. */
  private static final Set<String> KEY_VARIABLES =
      Set.of("AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY", "AWS_SESSION_TOKEN");

  /** Issues credentials. Thread-safe. */
  public static final class Issuer {
    private final SandstoreClient client;
    private final String seeds;
    private final Path guest;

    /**
     * Finds a guest certificate, so that a caller can fail before it creates anything.
     *
     * @param client an admin's, connected through {@code seeds}
     * @param guest the directory of a guest certificate, if the user has named one
     */
    public Issuer(SandstoreClient client, Seeds seeds, Optional<Path> guest)
        throws IOException, InterruptedException {
      this.client = client;
      this.seeds = seeds.text();
      this.guest = new GuestCertificate(seeds, LocalWorkspace.clusterDirectory(client)).find(guest);
    }

    /** Returns the workspace's credentials on this machine, after creating or renewing them. */
    public AgentAccess issue(Workspace workspace) throws IOException {
      LocalWorkspace local = LocalWorkspace.of(client, workspace.path());
      local.create();
      Path certificates = local.certificates(workspace.uid());
      GuestCertificate.copy(guest, certificates);
      Path file = certificates.resolve("token");
      if (!isCurrent(file, workspace.user())) {
        Token token =
            new AccountBook(client).addToken(workspace.user(), Instant.now().plus(TOKEN_LIFETIME));
        GuestCertificate.replace(file, (token.text() + "\n").getBytes(US_ASCII));
      }
      return new AgentAccess(seeds, certificates, workspace.path());
    }

    private boolean isCurrent(Path file, String user) throws IOException {
      Optional<Token> token =
          Files.exists(file)
              ? Token.parse(new String(Files.readAllBytes(file), US_ASCII).strip())
              : Optional.empty();
      long needed = Instant.now().plus(RENEW_BEFORE).toEpochMilli();
      return token.isPresent()
          && new AccountBook(client)
              .find(Account.KindCase.TOKEN, token.get().name())
              .filter(found -> found.getOwner().equals(user))
              .filter(found -> found.getToken().getUntilMs() > needed)
              .isPresent();
    }
  }

  /** Connects as the agent, whatever this process's variables name. */
  SandstoreClient connect(int timeoutSeconds) {
    Duration timeout = Duration.ofSeconds(Math.max(timeoutSeconds, TIMEOUT_SECONDS_MIN));
    Optional<Certificates> own = Optional.of(Certificates.withTokenFile(certificates));
    return new SandstoreClient(
        JvmHost.create(32, Telemetry.NONE, own), ClientConfig.of(seeds).withTimeout(timeout));
  }

  /** Replaces the caller's cluster and credentials in a child's variables by the agent's. */
  void applyTo(Map<String, String> environment) {
    environment
        .keySet()
        .removeIf(
            name ->
                KEY_VARIABLES.contains(name)
                    || (name.startsWith("SANDSTORE_") && !HARMLESS_VARIABLES.contains(name)));
    environment.put(ContextFile.VARIABLE, "off");
    environment.put("SANDSTORE_SEEDS", seeds);
    environment.put(Certificates.VARIABLE, certificates.toString());
    environment.put("SANDSTORE_WORKSPACE", workspace);
  }

  /** Returns the JSON for an MCP client's configuration file. It contains no secret. */
  public String mcpConfiguration() {
    ObjectNode root = new ObjectMapper().createObjectNode();
    ObjectNode server = root.putObject("mcpServers").putObject("sandstore");
    String checkout = System.getProperty("sandstore.checkout");
    server.put("command", checkout == null ? "sandstore" : checkout + "/bin/sandstore");
    List.of("mcp", "--target", seeds, "--certs", "" + certificates, "--root", workspace)
        .forEach(server.putArray("args")::add);
    server.withArray("args").add("--allow-write");
    server.putObject("env").put("SANDSTORE_TOKEN", ""); // An inherited one would replace the file.
    return root.toPrettyString();
  }
}
