package io.sandstore.cli.internal.workspace;

import io.sandstore.cli.internal.admin.KubernetesAuthority;
import io.sandstore.cli.internal.connection.Context;
import io.sandstore.cli.internal.connection.Seeds;
import io.sandstore.devcluster.LocalCluster;
import io.sandstore.host.Subject;
import io.sandstore.host.internal.LocalFiles;
import io.sandstore.host.jvm.Authority;
import io.sandstore.host.jvm.Certificates;
import io.sandstore.host.jvm.PrivateFiles;
import io.sandstore.rpc.PosixException;
import io.sandstore.text.internal.Text;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.cert.X509Certificate;
import java.time.Duration;
import java.time.Instant;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import java.util.Optional;

/**
 * Finds or issues the guest certificate with which all agents connect. It has no rights of its own:
 * each agent presents a token, which ends with its user. So the CA is needed once a year, and no
 * certificate is ever revoked.
 */
final class GuestCertificate {

  static final String NAME = "workspace-guest";

  private static final Duration RENEW_BEFORE = Duration.ofDays(30);
  private static final List<String> FILES =
      List.of(
          Certificates.AUTHORITIES,
          Certificates.KEY,
          Certificates.CERTIFICATE,
          Certificates.REVOKED);

  private final Path admin;
  private final Optional<Context> context;
  private final Path cache;

  /**
   * @param cache a private directory for this cluster
   * @throws PosixException EPERM if the cluster is used without certificates
   */
  GuestCertificate(Seeds seeds, Path cache) throws IOException {
    this.admin =
        seeds
            .certificates()
            .orElseThrow(
                () ->
                    new PosixException(
                        Errno.EPERM,
                        "a cluster without certificates cannot confine an agent: start it without"
                            + " --insecure, or use 'sandstore clone' and 'sandstore mount'"))
            .toAbsolutePath()
            .normalize();
    this.context = seeds.context();
    this.cache = cache;
  }

  /**
   * Returns the directory of a valid guest certificate.
   *
   * @param given the user's own, which is remembered for later calls
   */
  Path find(Optional<Path> given) throws IOException, InterruptedException {
    Path cached = cache.resolve("." + NAME);
    if (given.isPresent()) {
      if (!isUsable(given.get(), Duration.ZERO)) {
        throw new IllegalArgumentException(
            "--guest-certs: %s has no unexpired certificate with the role guest from this cluster's CA; see 'sandstore certs show'"
                .formatted(given.get()));
      }
      copy(given.get(), cached);
      return given.get();
    }
    // The layouts of 'make up' and 'make k8s-certs', and that of 'sandstore prepare'.
    List<Path> homes = List.of(admin.resolveSibling(""), admin.resolveSibling("authority"));
    List<Path> candidates =
        List.of(homes.getFirst().resolve(NAME), homes.getLast().resolve(NAME), cached, admin);
    PrivateFiles.createDirectory(cache);
    synchronized (GuestCertificate.class) {
      try (FileChannel file = PrivateFiles.open(cache.resolve(".lock"));
          var _ = file.lock()) {
        Optional<Path> found = firstUsable(candidates, RENEW_BEFORE);
        if (found.isPresent()) {
          return found.get();
        }
        String obstacle = issue(homes, cached);
        return firstUsable(candidates, Duration.ZERO).orElseThrow(() -> unavailable(obstacle));
      }
    }
  }

  /** Returns why there may still be no certificate. */
  private String issue(List<Path> homes, Path cached) throws IOException, InterruptedException {
    for (Path home : homes) {
      if (Authority.isIn(home) && isOurs(Authority.in(home).authorities())) {
        Authority.in(home).issue(Subject.Role.GUEST, NAME);
        return "the one in %s is not valid".formatted(home);
      }
    }
    Optional<KubernetesAuthority> deployment = context.flatMap(KubernetesAuthority::of);
    if (deployment.isEmpty()) {
      return "the CA key is not in " + homes.getFirst();
    }
    Path scratch = cache.resolve(".authority");
    try {
      LocalCluster.wipe(scratch);
      PrivateFiles.createDirectory(scratch);
      Path home = deployment.get().fetch(scratch);
      Authority.in(home).issue(Subject.Role.GUEST, NAME);
      copy(home.resolve(NAME), cached);
      return "the deployment has another CA than this context (see 'sandstore context renew')";
    } catch (IOException e) {
      return String.valueOf(e.getMessage());
    } finally {
      LocalCluster.wipe(scratch);
    }
  }

  private PosixException unavailable(String obstacle) {
    return new PosixException(
        Errno.ENOENT,
        "an agent needs a guest certificate, and %s. Where the CA is, run 'sandstore certs create CA_DIR --client %s --role guest'. Copy CA_DIR/%s to %s, or pass it once as --guest-certs"
            .formatted(obstacle, NAME, NAME, Text.shellWord("" + admin.resolveSibling(NAME))));
  }

  private Optional<Path> firstUsable(List<Path> directories, Duration remaining)
      throws IOException {
    for (Path directory : directories) {
      if (isUsable(directory, remaining)) {
        return Optional.of(directory);
      }
    }
    return Optional.empty();
  }

  /** The role matters most: any other certificate would give the agent its own rights. */
  private boolean isUsable(Path directory, Duration remaining) throws IOException {
    Path file = Certificates.file(directory, Certificates.CERTIFICATE);
    if (!Files.exists(file)) {
      return false;
    }
    X509Certificate certificate = Certificates.read(file).getFirst();
    return Certificates.named(certificate).filter(s -> s.role() == Subject.Role.GUEST).isPresent()
        && certificate.getNotAfter().toInstant().isAfter(Instant.now().plus(remaining))
        && isOurs(authorities(directory));
  }

  private boolean isOurs(List<X509Certificate> authorities) throws IOException {
    return !Collections.disjoint(authorities, authorities(admin));
  }

  private static List<X509Certificate> authorities(Path directory) throws IOException {
    return Certificates.read(Certificates.file(directory, Certificates.AUTHORITIES));
  }

  /** Copies a certificate with its key and CAs, but not a token. */
  static void copy(Path from, Path to) throws IOException {
    PrivateFiles.createDirectory(to);
    for (String name : FILES) {
      Path file = Certificates.file(from, name);
      if (Files.exists(file)) {
        replace(to.resolve(name), Files.readAllBytes(file));
      }
    }
  }

  /** Replaces a private file atomically, because a running agent may be reading it. */
  static void replace(Path file, byte[] contents) throws IOException {
    if (!Files.exists(file) || !Arrays.equals(Files.readAllBytes(file), contents)) {
      LocalFiles.replacePrivate(file, contents);
    }
  }
}
