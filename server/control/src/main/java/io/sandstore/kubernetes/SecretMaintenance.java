package io.sandstore.kubernetes;

import io.sandstore.host.jvm.Authority;
import io.sandstore.host.jvm.Certificates;
import io.sandstore.kubernetes.Secrets.Secret;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.SecureRandom;
import java.time.Instant;
import java.util.Base64;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Consumer;
import java.util.stream.Stream;

/**
 * Creates the Secrets of a deployment and renews their certificates (decision 51).
 *
 * <p>The CAs and everything they issued are written first, in one Secret and only if nobody changed
 * it in the meantime. The other Secrets are copies from it, so a run that fails halfway is
 * completed by the next. Secrets of another issuer are checked and never changed.
 */
public final class SecretMaintenance {

  private static final String S3_SECRET = "sandstore-s3";
  private static final Map<String, String> FILES_BY_KEY =
      Map.of(
          "tls.crt",
          Certificates.CERTIFICATE,
          "tls.key",
          Certificates.KEY,
          "ca.crt",
          Certificates.AUTHORITIES,
          Certificates.REVOKED,
          Certificates.REVOKED);

  private final Secrets secrets;
  private final int nodes;
  private final int prepared;
  private final Consumer<String> report;

  SecretMaintenance(Secrets secrets, int nodes, int prepared, Consumer<String> report) {
    this.prepared = prepared;
    this.secrets = secrets;
    this.nodes = nodes;
    this.report = report;
  }

  /**
   * Returns the maintenance of this pod's namespace.
   *
   * @param instance the label {@code sandstore.io/instance} of new Secrets
   * @param report gets a line for each change
   */
  public static SecretMaintenance inPod(String instance, int nodes, Consumer<String> report) {
    if (!ApiServer.isThere()) {
      throw new IllegalArgumentException(
          "this command runs only in a Kubernetes pod; see docs/operations/kubernetes.md");
    }
    return new SecretMaintenance(new ApiSecrets(instance), nodes, nodes, report);
  }

  /** Returns a maintenance that issues certificates for this many nodes. Other issuers need not. */
  public SecretMaintenance preparing(int maxNodes) {
    return new SecretMaintenance(secrets, nodes, Math.max(nodes, maxNodes), report);
  }

  /**
   * Creates missing certificates, and renews all of them if one expires before {@code due}.
   *
   * @param work an empty private directory
   * @return the directory of etcd's root certificate
   */
  public Path provide(Path work, Instant due) throws IOException, InterruptedException {
    return provide(work, due, List.of());
  }

  /**
   * Like {@link #provide(Path, Instant)}, and also maintains a server certificate for HTTPS.
   *
   * @param httpsHosts its host names and IP addresses; if there are none, it is not created
   */
  public Path provide(Path work, Instant due, List<String> httpsHosts)
      throws IOException, InterruptedException {
    Optional<Secret> stored = secrets.get(AuthorityArchive.SECRET);
    if (stored.isPresent()) {
      AuthorityArchive.unpack(stored.get().data(), work);
    } else {
      for (TlsSecret secret : TlsSecret.all(nodes)) {
        if (secrets.get(secret.name()).isPresent()) {
          if (!httpsHosts.isEmpty() && secrets.get(TlsSecret.HTTPS.name()).isEmpty()) {
            throw new IllegalArgumentException(
                "cannot issue a certificate for HTTPS without the Secret %s: create %s"
                    .formatted(AuthorityArchive.SECRET, TlsSecret.HTTPS.name()));
          }
          report.accept(
              "%s exists without %s: using your own certificates"
                  .formatted(secret.name(), AuthorityArchive.SECRET));
          return checkExisting(work);
        }
      }
      Authority.create(work.resolve(TlsSecret.STORE), "");
      Authority.create(work.resolve(TlsSecret.ETCD), "");
    }
    boolean renewed = renewIfDue(work, due);
    boolean issued = issueMissing(work);
    issued |= !httpsHosts.isEmpty() && issueHttps(work, Authority.normalize(httpsHosts));
    if (renewed || issued) {
      write(AuthorityArchive.SECRET, stored, AuthorityArchive.pack(work));
    }
    // Pods wait for the first node's Secret, but not for the optional ones after it.
    for (TlsSecret secret : TlsSecret.all(prepared).reversed()) {
      publish(secret, work);
    }
    if (!httpsHosts.isEmpty()) {
      publish(TlsSecret.HTTPS, work);
    }
    return directory(work, TlsSecret.ETCD_ROOT);
  }

  private static Path directory(Path work, TlsSecret secret) {
    return work.resolve(secret.authority()).resolve(secret.holder());
  }

  private static boolean renewIfDue(Path work, Instant due) throws IOException {
    boolean renewed = false;
    for (String name : List.of(TlsSecret.STORE, TlsSecret.ETCD)) {
      Authority authority = Authority.in(work.resolve(name));
      for (Path member : authority.members()) {
        Instant expiry =
            Certificates.read(member.resolve(Certificates.CERTIFICATE))
                .getFirst()
                .getNotAfter()
                .toInstant();
        if (expiry.isBefore(due)) {
          authority.renewKeepingNodeKeys();
          renewed = true;
          break;
        }
      }
    }
    return renewed;
  }

  private boolean issueMissing(Path work) throws IOException {
    boolean issued = false;
    for (TlsSecret secret : TlsSecret.all(prepared)) {
      if (!Files.exists(directory(work, secret))) {
        Authority.in(work.resolve(secret.authority()))
            .naming(secret.hosts())
            .issue(secret.role(), secret.holder());
        issued = true;
      }
    }
    return issued;
  }

  /**
   * Issues the HTTPS certificate unless it exists with these hosts. It keeps its IP addresses: each
   * run adds that of its own machine, and clients use those of earlier runs.
   */
  private static boolean issueHttps(Path work, List<String> wanted) throws IOException {
    Path file = directory(work, TlsSecret.HTTPS).resolve(Certificates.CERTIFICATE);
    List<String> before =
        Files.exists(file) ? Authority.hosts(Certificates.read(file).getFirst()) : List.of();
    List<String> hosts =
        Stream.concat(wanted.stream(), before.stream().filter(Authority::isAddress))
            .distinct()
            .toList();
    if (Set.copyOf(before).equals(Set.copyOf(hosts))) {
      return false;
    }
    Authority.in(work.resolve(TlsSecret.STORE))
        .naming(hosts)
        .issue(TlsSecret.HTTPS.role(), TlsSecret.HTTPS.holder());
    return true;
  }

  private void publish(TlsSecret secret, Path work) throws IOException, InterruptedException {
    Map<String, String> data = new TreeMap<>();
    for (Map.Entry<String, String> key : FILES_BY_KEY.entrySet()) {
      Path file = directory(work, secret).resolve(key.getValue());
      if (Files.exists(file)) {
        data.put(key.getKey(), Base64.getEncoder().encodeToString(Files.readAllBytes(file)));
      }
    }
    Optional<Secret> before = secrets.get(secret.name());
    if (before.isEmpty() || !before.get().data().entrySet().containsAll(data.entrySet())) {
      write(secret.name(), before, data);
    }
  }

  /**
   * Checks the Secrets of another issuer.
   *
   * @param work an empty private directory
   * @return the directory of etcd's root certificate
   * @throws IOException listing those that are missing or unusable
   */
  public Path checkExisting(Path work) throws IOException, InterruptedException {
    for (TlsSecret secret : TlsSecret.all(nodes)) {
      Optional<Secret> found = secrets.get(secret.name());
      if (found.isPresent()) {
        Path own = Files.createDirectory(work.resolve(secret.name()));
        for (String key : FILES_BY_KEY.keySet()) {
          Files.write(
              own.resolve(key),
              Base64.getDecoder().decode(found.get().data().getOrDefault(key, "")));
        }
      }
    }
    List<String> problems = SecretCheck.problems(work, nodes);
    if (!problems.isEmpty()) {
      throw new IOException(String.join("; ", problems));
    }
    return work.resolve(TlsSecret.ETCD_ROOT.name());
  }

  /** Creates the gateways' Secret with a random access key, unless it exists. */
  public void provideS3Key() throws IOException, InterruptedException {
    if (secrets.get(S3_SECRET).isEmpty()) {
      byte[] random = new byte[20];
      new SecureRandom().nextBytes(random);
      byte[] line =
          ("sandstore " + HexFormat.of().formatHex(random) + "\n").getBytes(StandardCharsets.UTF_8);
      write(S3_SECRET, Optional.empty(), Map.of("keys", Base64.getEncoder().encodeToString(line)));
    }
  }

  private void write(String name, Optional<Secret> before, Map<String, String> data)
      throws IOException, InterruptedException {
    secrets.write(name, before, data);
    report.accept("secret/%s %s".formatted(name, before.isPresent() ? "updated" : "created"));
  }
}
