package io.sandstore.cli.internal.console;

import ch.qos.logback.classic.Level;
import ch.qos.logback.classic.Logger;
import io.sandstore.cli.internal.connection.Context;
import io.sandstore.cli.internal.connection.FileCommand;
import io.sandstore.cli.internal.serve.S3Command;
import io.sandstore.cli.internal.workspace.LocalWorkspace;
import io.sandstore.client.SandstoreClient;
import io.sandstore.console.ConsoleServer;
import io.sandstore.console.GatewayKeys;
import io.sandstore.control.StatusJson;
import io.sandstore.s3.AccessKeys;
import io.sandstore.s3.internal.auth.KeyRing;
import io.sandstore.wire.ClusterStatus;
import java.io.IOException;
import java.util.Optional;
import org.slf4j.LoggerFactory;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/** The command {@code ui}. */
@Command(
    description =
        "Serve the web console on 127.0.0.1 until interrupted, and open it in a browser. It has"
            + " the rights of the caller's certificate, and so has anyone with its link. See"
            + " docs/guides/console.md.")
public final class UiCommand extends FileCommand {
  private static final int PORT_MIN = 1024;
  private static final int PORT_MAX = 65_535;

  @Option(names = "--port", paramLabel = "PORT", description = "port (default: a free one)")
  int port;

  @Option(names = "--no-open", description = "only print the link")
  boolean noOpen;

  @Option(
      names = "--buckets",
      paramLabel = "DIR",
      description = "cluster directory that contains the buckets (default: /)")
  String buckets = "/";

  @Mixin final S3Command.OwnKeys keys = new S3Command.OwnKeys();

  @Override
  protected void run(SandstoreClient client) throws IOException, InterruptedException {
    if (port != 0 && (port < PORT_MIN || port > PORT_MAX)) {
      throw new IllegalArgumentException(
          "--port must be %d to %d, not %d".formatted(PORT_MIN, PORT_MAX, port));
    }
    requireAnyNode(client);
    silenceJetty();
    String cluster = target.where.contextName().orElseGet(target::seeds);
    var options = new ConsoleServer.Options(cluster, absolute(buckets), gatewayKeys(), port);
    try (ConsoleServer console = serve(client, options)) {
      System.out.println("Console at " + console.link());
      System.out.flush();
      System.err.println("Keep this link private. Press Ctrl-C to stop.");
      if (!noOpen) {
        DesktopBrowser.open(console.link());
      }
      console.awaitEnd();
    }
  }

  /** Starts the console's server as this command does. */
  public static ConsoleServer serve(SandstoreClient client, ConsoleServer.Options options)
      throws IOException {
    return ConsoleServer.start(
        client, options, LocalWorkspace.service(client), StatusJson::overview);
  }

  private GatewayKeys gatewayKeys() throws IOException {
    if (!keys.areGiven()) {
      return keysOf(target.where.context());
    }
    AccessKeys given = keys.read();
    return () -> given;
  }

  /** Supplies a context's key, unless it is a user's: no gateway accepts keys derived from that. */
  static GatewayKeys keysOf(Optional<Context> context) {
    String name = context.map(each -> each.get(Context.Setting.S3_ACCESS_KEY)).orElse("");
    String secret = context.map(each -> each.get(Context.Setting.S3_SECRET_KEY)).orElse("");
    return () -> {
      if (name.isEmpty() || KeyRing.USER_KEY.matcher(name).matches()) {
        throw new IllegalArgumentException(
            "cannot create a key without the gateways' own key: run 'sandstore ui --keys FILE'");
      }
      return AccessKeys.of(name, secret);
    };
  }

  /** Its messages at startup would bury the link. */
  private static void silenceJetty() {
    if (LoggerFactory.getLogger("org.eclipse.jetty") instanceof Logger jetty) {
      jetty.setLevel(Level.WARN);
    }
  }

  /** A cluster without a primary is accepted: the console shows what is wrong with it. */
  private static void requireAnyNode(SandstoreClient client) throws IOException {
    if (client.status().getNodesList().stream().noneMatch(ClusterStatus.Entry::hasStatus)) {
      var _ = client.statfs(); // Fails with the error that every command reports.
    }
  }
}
