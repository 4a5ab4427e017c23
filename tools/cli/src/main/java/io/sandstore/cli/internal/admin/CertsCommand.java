package io.sandstore.cli.internal.admin;

import io.sandstore.cli.internal.output.ExitCode;
import io.sandstore.cli.internal.output.Output;
import io.sandstore.cli.internal.output.Table;
import io.sandstore.host.Subject;
import io.sandstore.host.Subject.Role;
import io.sandstore.host.jvm.Authority;
import io.sandstore.host.jvm.Certificates;
import java.io.IOException;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** Certificates of nodes and clients, a directory for each. */
@Command(
    description =
        "Manage the cluster's certificate authority (CA) and TLS certificates. A node or "
            + "client with a certificate accepts only peers of the same cluster. Set "
            + "SANDSTORE_CERTS to its certificate directory. See docs/operations/security.md.",
    subcommands = {SecretsCommands.Maintain.class, SecretsCommands.Check.class},
    synopsisSubcommandLabel = "COMMAND")
public final class CertsCommand {

  /** The names that deployments give the certificate that creates the first accounts. */
  private static final List<String> FIRST_ADMINS = List.of("admin", "client");

  private static final String HOME =
      "CA directory, with the CA key and one subdirectory per certificate";

  @Command(
      description =
          "Create a CA if DIR has none, and issue node and client certificates. Give each "
              + "node and client only its own subdirectory. Keep authority.p12 secret: it can "
              + "issue more certificates.")
  void create(
      @Parameters(paramLabel = "DIR", description = HOME) Path home,
      @Option(
              names = "--cluster",
              paramLabel = "NAME",
              description = "cluster name in the certificates (default: random)",
              defaultValue = "")
          String cluster,
      @Option(
              names = "--node",
              paramLabel = "NAME",
              split = ",",
              description = "issue a node certificate for this SANDSTORE_NAME")
          List<String> nodes,
      @Option(
              names = "--client",
              paramLabel = "NAME",
              split = ",",
              description = "issue a client certificate with this name")
          List<String> clients,
      @Option(
              names = "--host",
              paramLabel = "NAME",
              split = ",",
              description =
                  "host name, *.DOMAIN or IP address in the certificates; only HTTPS and etcd need one")
          List<String> hosts,
      @Option(
              names = "--role",
              paramLabel = "ROLE",
              description =
                  "role of the clients: user (the rights of the account of that name; the default), reader (the same, but read-only), "
                      + "operator (manage the cluster, no file access), guest (what its token "
                      + "allows) or admin (everything). With a new CA, the name admin or client is an admin by default")
          Optional<String> named)
      throws IOException {
    String role = named.orElse("user");
    boolean bootstraps = named.isEmpty() && !Authority.isIn(home);
    Role ofClients =
        Role.of(role)
            .filter(known -> known != Role.NODE)
            .orElseThrow(
                () ->
                    new IllegalArgumentException(
                        "--role must be reader, user, operator, guest or admin, not '"
                            + role
                            + "'"));
    Map<String, Role> wanted = new LinkedHashMap<>();
    for (String node : nodes == null ? List.<String>of() : nodes) {
      wanted.put(node, Role.NODE);
    }
    for (String client : clients == null ? List.<String>of() : clients) {
      Role its = bootstraps && FIRST_ADMINS.contains(client) ? Role.ADMIN : ofClients;
      if (wanted.put(client, its) != null) {
        throw new IllegalArgumentException("'" + client + "' cannot be both a node and a client");
      }
    }
    if (wanted.isEmpty()) {
      throw new IllegalArgumentException("no certificate requested: give --node, --client or both");
    }
    for (String name : wanted.keySet()) {
      new Subject("any", ofClients, name); // refused before anything is made
      if (Files.exists(home.resolve(name))) {
        throw new FileAlreadyExistsException(
            home.resolve(name).toString(),
            null,
            "certificate already exists; replace it with 'sandstore certs rotate'");
      }
    }
    List<String> names = Authority.normalize(hosts == null ? List.of() : hosts);
    Authority authority =
        Authority.isIn(home) ? Authority.in(home) : Authority.create(home, cluster);
    if (!cluster.isEmpty() && !cluster.equals(authority.cluster())) {
      throw new IllegalArgumentException(
          "%s belongs to cluster '%s', not '%s'; omit --cluster or use another directory"
              .formatted(home, authority.cluster(), cluster));
    }
    for (Map.Entry<String, Role> each : wanted.entrySet()) {
      authority.naming(names).issue(each.getValue(), each.getKey());
      System.out.println(home.resolve(each.getKey()));
      if (named.isEmpty() && each.getValue() == Role.USER && names.isEmpty()) {
        System.err.printf(
            "%s has the rights of its account ('sandstore user add %<s'); an admin needs --role admin%n",
            each.getKey());
      }
    }
  }

  @Command(
      description =
          "Show the name, role, cluster, expiry time and any problem of each certificate. "
              + "Exits with 65 if one is invalid.")
  int show(
      @Parameters(paramLabel = "DIR", description = HOME + ", or one such subdirectory") Path home,
      @Option(names = "--json", description = "print JSON") boolean json)
      throws IOException {
    List<Path> members = Authority.isIn(home) ? Authority.in(home).members() : List.of(home);
    List<Map<String, Object>> all = new ArrayList<>();
    boolean faulty = false;
    for (Path member : members) {
      Map<String, Object> one = new LinkedHashMap<>();
      one.put("directory", member.toString());
      try {
        Certificates certificates = new Certificates(member);
        Subject subject = certificates.subject();
        one.put("name", subject.name());
        one.put("role", subject.role().word());
        one.put("cluster", subject.cluster());
        one.put("until", certificates.until().toString());
        one.put("fault", certificates.fault().orElse(""));
        one.put("warning", certificates.warning().orElse(""));
      } catch (IllegalArgumentException e) {
        one.put("fault", String.valueOf(e.getMessage()));
      }
      faulty |= !"".equals(one.get("fault"));
      all.add(one);
    }
    if (json) {
      Output.json(all);
    } else {
      Table table = new Table().left("", 20).left("", 8).left("", 22).left("", 30).left("");
      for (Map<String, Object> one : all) {
        table.row(
            String.valueOf(one.getOrDefault("name", one.get("directory"))),
            one.getOrDefault("role", "?"),
            "cluster " + one.getOrDefault("cluster", "?"),
            "expires " + one.getOrDefault("until", "?"),
            String.valueOf("".equals(one.get("fault")) ? one.get("warning") : one.get("fault")));
      }
      table.print();
    }
    return (faulty ? ExitCode.DATA : ExitCode.DONE).number();
  }

  @Command(
      description =
          "Reissue all certificates in DIR. Then copy them to the nodes and clients, which "
              + "reload them without a restart. To replace the CA, run three steps and "
              + "distribute the files after each: --new-authority, no option, "
              + "--drop-old-authority.")
  void rotate(
      @Parameters(paramLabel = "DIR", description = HOME) Path home,
      @Option(
              names = "--new-authority",
              description = "create a new CA that is trusted in addition to the old one")
          boolean more,
      @Option(
              names = "--drop-old-authority",
              description =
                  "trust only the newest CA; fails while a certificate depends on an older one")
          boolean fewer,
      @Option(
              names = "--keep-node-keys",
              description = "reissue the nodes' certificates for their existing private keys")
          boolean keepNodeKeys)
      throws IOException {
    if (more && fewer) {
      throw new IllegalArgumentException(
          "--new-authority and --drop-old-authority are separate steps; see 'sandstore "
              + "certs rotate --help'");
    }
    Authority authority = Authority.in(home);
    if (more) {
      authority.addAuthority();
      System.out.println(
          "added a CA; copy ca.pem to every node and client, then run: sandstore certs rotate "
              + home);
    } else if (fewer) {
      authority.dropOldAuthorities();
      System.out.println("only the newest CA is trusted now");
    } else {
      if (keepNodeKeys) {
        authority.renewKeepingNodeKeys();
      } else {
        authority.renew();
      }
      System.out.println(authority.members().size() + " new certificates");
    }
  }

  @Command(
      description =
          "Revoke certificates and delete their directories. Then copy crl.pem to the "
              + "certificate directory of every node and client. Nodes close revoked connections "
              + "within a second. 'certs create' can reissue the same names.")
  void revoke(
      @Parameters(paramLabel = "DIR", description = HOME) Path home,
      @Parameters(
              paramLabel = "NAME",
              arity = "1..*",
              description = "names of the certificates to revoke")
          List<String> names)
      throws IOException {
    Authority.in(home).revoke(names);
    System.out.println(home.resolve(Certificates.REVOKED));
  }
}
