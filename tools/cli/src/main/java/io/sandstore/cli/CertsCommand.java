package io.sandstore.cli;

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
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** Certificates of nodes and clients, a directory for each. */
@Command(
    name = "certs",
    description = {
      "Nodes and clients that are given a certificate speak TLS with those of the same cluster, and",
      "with nobody else: SANDSTORE_CERTS names the directory of each. docs/security.md tells more."
    },
    mixinStandardHelpOptions = true,
    synopsisSubcommandLabel = "(create | show | rotate | revoke)")
final class CertsCommand {

  private static final String HOME = "where the authority's key is, and a directory for each";

  @Command(
      description = {
        "Makes an authority, if there is none, and certificates for nodes and clients. Give each its",
        "own directory, and keep authority.p12: whoever has it can make more."
      },
      mixinStandardHelpOptions = true)
  int create(
      @Parameters(paramLabel = "DIR", description = HOME) Path home,
      @Option(
              names = "--cluster",
              paramLabel = "NAME",
              description = "what the cluster is called in certificates (default: by chance)",
              defaultValue = "")
          String cluster,
      @Option(
              names = "--node",
              paramLabel = "NAME",
              split = ",",
              description = "a node of this SANDSTORE_NAME")
          List<String> nodes,
      @Option(names = "--client", paramLabel = "NAME", split = ",", description = "a client")
          List<String> clients,
      @Option(
              names = "--host",
              paramLabel = "NAME",
              split = ",",
              description = "a host that they name too: etcd needs that, no node")
          List<String> hosts,
      @Option(
              names = "--role",
              paramLabel = "ROLE",
              description =
                  "what the clients may do: read files (reader), change them (user), see and move what"
                      + " runs, but no file (operator), what a token allows (guest), or all (admin; the default);"
                      + " readers and users need 'sandstore user add', too",
              defaultValue = "admin")
          String role)
      throws IOException {
    Role ofClients =
        Role.of(role)
            .filter(known -> known != Role.NODE)
            .orElseThrow(
                () ->
                    new IllegalArgumentException(
                        "a client is a reader, user, operator, guest or admin, not '"
                            + role
                            + "'"));
    Map<String, Role> wanted = new LinkedHashMap<>();
    for (String node : nodes == null ? List.<String>of() : nodes) {
      wanted.put(node, Role.NODE);
    }
    for (String client : clients == null ? List.<String>of() : clients) {
      if (wanted.put(client, ofClients) != null) {
        throw new IllegalArgumentException("'" + client + "' cannot be both a node and a client");
      }
    }
    if (wanted.isEmpty()) {
      throw new IllegalArgumentException("nobody is named: give --node, --client or both");
    }
    for (String name : wanted.keySet()) {
      new Subject("any", ofClients, name); // refused before anything is made
      if (Files.exists(home.resolve(name))) {
        throw new FileAlreadyExistsException(
            home.resolve(name).toString(), null, "is there already; 'certs rotate' replaces it");
      }
    }
    Authority authority =
        Authority.isIn(home) ? Authority.in(home) : Authority.create(home, cluster);
    if (!cluster.isEmpty() && !cluster.equals(authority.cluster())) {
      throw new IllegalArgumentException(
          "%s is of cluster '%s', not '%s'".formatted(home, authority.cluster(), cluster));
    }
    for (Map.Entry<String, Role> each : wanted.entrySet()) {
      authority.naming(hosts == null ? List.of() : hosts).issue(each.getValue(), each.getKey());
      System.out.println(home.resolve(each.getKey()));
    }
    return ExitCode.DONE.number();
  }

  @Command(
      description = {
        "Shows whom certificates name, until when, and what is wrong with them. Ends with 65 if",
        "something is."
      },
      mixinStandardHelpOptions = true)
  int show(
      @Parameters(paramLabel = "DIR", description = HOME + "; or the directory of one") Path home,
      @Option(names = "--json", description = "for programs") boolean json)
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
      FileCommand.print(all);
    } else {
      for (Map<String, Object> one : all) {
        System.out.printf(
            "%-20s %-8s of %-14s until %-22s %s%n",
            one.getOrDefault("name", one.get("directory")),
            one.getOrDefault("role", "?"),
            one.getOrDefault("cluster", "?"),
            one.getOrDefault("until", "?"),
            "".equals(one.get("fault")) ? one.get("warning") : one.get("fault"));
      }
    }
    return (faulty ? ExitCode.DATA : ExitCode.DONE).number();
  }

  @Command(
      description = {
        "Replaces all certificates below a directory by new ones. Nodes and clients look at their",
        "files again by themselves: copy them to where they are read, nothing needs to be started",
        "anew.",
        "An authority is replaced in three steps, each of which has to reach everybody before the",
        "next: --new-authority, then without an option, then --drop-old-authority."
      },
      mixinStandardHelpOptions = true)
  int rotate(
      @Parameters(paramLabel = "DIR", description = HOME) Path home,
      @Option(
              names = "--new-authority",
              description = "make another authority, in which all believe beside the one before")
          boolean more,
      @Option(
              names = "--drop-old-authority",
              description = "believe in the newest only; refused while a certificate needs another")
          boolean fewer)
      throws IOException {
    if (more && fewer) {
      throw new IllegalArgumentException("one step after the other: see --help");
    }
    Authority authority = Authority.in(home);
    if (more) {
      authority.addAuthority();
      System.out.println(
          "two authorities; once everybody has ca.pem: sandstore certs rotate " + home);
    } else if (fewer) {
      authority.dropOldAuthorities();
      System.out.println("one authority");
    } else {
      authority.renew();
      System.out.println(authority.members().size() + " new certificates");
    }
    return ExitCode.DONE.number();
  }

  @Command(
      description = {
        "Ends the belief in certificates before their time, and removes their",
        "directories: 'create' makes new ones of the same names. Copy crl.pem to where",
        "each node and client has its certificate: nodes end the links of whoever is",
        "listed there within a second."
      },
      mixinStandardHelpOptions = true)
  int revoke(
      @Parameters(paramLabel = "DIR", description = HOME) Path home,
      @Parameters(paramLabel = "NAME", arity = "1..*", description = "whose certificate")
          List<String> names)
      throws IOException {
    Authority.in(home).revoke(names);
    System.out.println(home.resolve(Certificates.REVOKED));
    return ExitCode.DONE.number();
  }
}
