package io.sandstore.cli.internal.admin;

import io.sandstore.cli.internal.connection.Target;
import io.sandstore.client.SandstoreClient;
import io.sandstore.host.Disk;
import io.sandstore.host.jvm.FileDisk;
import io.sandstore.node.Identities;
import io.sandstore.replication.Profile;
import io.sandstore.wire.ClusterStatus;
import io.sandstore.wire.Identity;
import java.io.IOException;
import java.nio.file.FileSystemException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.SecureRandom;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.Callable;
import java.util.stream.Stream;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** What is left when more nodes lost their disks than a cluster survives. */
@Command(
    description = {
      "Without options, show the contents of the data directories of stopped nodes and "
          + "change nothing.",
      "With --alone, make one node the only member of its cluster. Writes that were "
          + "acknowledged without that node are lost. Nodes that lost their logs join it when "
          + "they start. Use --rejoin on any other node that still has its log first, or there "
          + "will be two clusters.",
      "With --anew, for a profile with an in-memory log, tell the waiting nodes that the "
          + "missing nodes and all data are permanently lost, and bootstrap an empty cluster."
    })
public final class RecoverCommand implements Callable<Integer> {

  @Parameters(arity = "0..*", paramLabel = "DIR", description = "data directories of stopped nodes")
  List<Path> directories = List.of();

  @Option(names = "--alone", description = "make the node in DIR the only member of its cluster")
  boolean alone;

  @Option(
      names = "--rejoin",
      description =
          "set the log in each DIR aside and keep its blocks, so that it joins as a new member")
  boolean rejoin;

  @Option(
      names = "--anew",
      description =
          "bootstrap an empty cluster from the running nodes at --target that wait for "
              + "lost members")
  boolean anew;

  @Mixin final Target target = new Target();

  @Option(
      names = "--yes",
      description = "apply the change; without it, only print what would happen")
  boolean yes;

  @Option(names = "--profile", description = "profile of the nodes (default: ${DEFAULT-VALUE})")
  String profileName = "raft";

  @Override
  public Integer call() throws IOException {
    if (anew == !directories.isEmpty()) {
      throw new IllegalArgumentException(
          "give either the data directories of stopped nodes, or --anew without a directory");
    }
    if (rejoin && (alone || anew)) {
      throw new IllegalArgumentException("--rejoin cannot be combined with --alone or --anew");
    }
    if (anew) {
      beginAnew();
      return 0;
    }
    Profile profile = Profile.named(profileName);
    if (alone && directories.size() != 1) {
      throw new IllegalArgumentException("--alone takes one directory, not " + directories.size());
    }
    for (Path directory : directories) {
      show(profile, directory);
    }
    if (alone) {
      standAlone(profile, directories.getFirst());
    }
    if (rejoin) {
      rejoin(profile);
    }
    return 0;
  }

  private void rejoin(Profile profile) throws IOException {
    for (Path directory : directories) {
      Disk disk = stopped(directory);
      if (Identities.read(disk).isEmpty()) {
        System.out.printf("%s has no identity; skipped%n", directory);
      } else if (yes) {
        Identities.rejoin(disk, profile, new SecureRandom());
        System.out.printf("%s will join as a new member, with its blocks%n", directory);
      } else {
        System.out.printf(
            "%s would lose its log; nothing was changed: add --yes to proceed%n", directory);
      }
    }
  }

  /** One of those that wait is enough: the others join it. */
  private void beginAnew() throws IOException {
    target.where.announce();
    try (SandstoreClient client = target.connect()) {
      List<ClusterStatus.Entry> nodes = client.status().getNodesList();
      for (ClusterStatus.Entry node : nodes) {
        if (!node.getStatus().getClusterId().isEmpty()) {
          throw new IllegalArgumentException(
              "cannot use --anew: %s is still a member of cluster %s, so its data is not lost"
                  .formatted(node.getName(), node.getStatus().getClusterId()));
        }
      }
      ClusterStatus.Entry waiting =
          nodes.stream()
              .filter(ClusterStatus.Entry::hasStatus)
              .findFirst()
              .orElseThrow(() -> new IOException("no node responds at " + target.seeds()));
      if (!yes) {
        System.out.printf(
            "%s would bootstrap an empty cluster with the reachable nodes; nothing was "
                + "changed: add --yes to proceed%n",
            waiting.getName());
        return;
      }
      client.askToBeginAnew(waiting.getAddress());
      System.out.printf(
          "%s is bootstrapping an empty cluster; the other nodes will join it%n",
          waiting.getName());
    }
  }

  private static void show(Profile profile, Path directory) throws IOException {
    Disk disk = stopped(directory);
    Optional<Identity> identity = Identities.read(disk);
    System.out.println(directory);
    System.out.printf(
        "  node          %s%n", identity.map(Identity::getName).orElse("no identity"));
    identity.ifPresent(
        id -> {
          System.out.printf("  member        %016x%n", id.getMemberId());
          System.out.printf("  cluster       %s%n", orNone(id.getClusterId()));
          if (!id.getFormerCluster().isEmpty()) {
            System.out.printf("  belonged to   %s, and lost its log%n", id.getFormerCluster());
          }
        });
    System.out.printf("  log           %s%n", profile.holdings(disk).orElse("none"));
    Optional<String> aside = profile.holdingsAside(disk);
    aside.ifPresent(text -> System.out.printf("  log set aside %s%n", text));
    System.out.printf("  blocks        %d%n", blocks(directory));
  }

  private static String orNone(String text) {
    return text.isEmpty() ? "none" : text;
  }

  private static long blocks(Path directory) throws IOException {
    Path blocks = directory.resolve("blocks");
    if (!Files.isDirectory(blocks)) {
      return 0;
    }
    try (Stream<Path> all = Files.walk(blocks)) {
      return all.filter(Files::isRegularFile).count();
    }
  }

  private static Disk stopped(Path directory) throws IOException {
    if (!Files.isDirectory(directory)) {
      throw new FileSystemException(directory.toString(), null, "no such directory");
    }
    if (DataDirectory.isInUse(directory)) {
      throw new FileSystemException(
          directory.toString(), null, "in use by a running node; stop it first");
    }
    return new FileDisk(directory);
  }

  private void standAlone(Profile profile, Path directory) throws IOException {
    Disk disk = stopped(directory);
    Identity identity =
        Identities.read(disk)
            .filter(id -> !id.getClusterId().isEmpty())
            .orElseThrow(
                () ->
                    new FileSystemException(
                        directory.toString(),
                        null,
                        "belongs to no cluster, so there is nothing to recover"));
    if (!yes) {
      System.out.printf(
          "%s would become the only member of cluster %s; nothing was changed: add --yes "
              + "to proceed%n",
          identity.getName(), identity.getClusterId());
      return;
    }
    profile.standAlone(disk, new SecureRandom(), identity);
    System.out.printf(
        "%s is now the only member of cluster %s: start it, then the other nodes. Restart "
            + "all mounts, gateways and clients: their open handles may now refer to different "
            + "files%n",
        identity.getName(), identity.getClusterId());
  }
}
