package io.sandstore.chaos.mixed;

import io.sandstore.rpc.PosixException;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Random;
import java.util.SplittableRandom;
import java.util.function.Predicate;
import java.util.stream.Stream;

/** All clients of one seed, and the choice of the next one. */
final class Clients {

  final JavaClient admin;
  final MountClient mount;
  final MountClient writeBack;
  final S3Gateway gateway;
  final McpClient mcp;

  private final Deployment deployment;
  private final Random random;

  /** Holds each client as often as its weight. */
  private final List<Client> weighted = new ArrayList<>();

  /** These share the turns of the Java clients, by draws that leave a seed's others alone. */
  private final List<Client> substitutes = new ArrayList<>();

  private final SplittableRandom turns;

  private Client last;

  Clients(Deployment deployment, Random random, long seed) throws Exception {
    this.deployment = deployment;
    this.random = random;
    turns = new SplittableRandom(~seed);
    List<Actor> actors = new ArrayList<>(Actor.ALL);
    Collections.shuffle(actors, random);
    admin = new JavaClient(Actor.ADMIN, deployment.admin());
    last = admin;
    mount = new MountClient(actors.get(0), deployment, false);
    writeBack = new MountClient(actors.get(1), deployment, true);
    mcp = McpClient.start(actors.get(2), deployment);
    gateway = new S3Gateway(deployment);
    weighted.addAll(Collections.nCopies(60, mount));
    weighted.addAll(Collections.nCopies(60, writeBack));
    weighted.addAll(Collections.nCopies(40, mcp));
    for (Actor actor : Actor.ALL) {
      weighted.addAll(Collections.nCopies(45, s3(actor)));
      weighted.addAll(Collections.nCopies(20, new JavaClient(actor, deployment.library(actor))));
      weighted.add(new CliClient(actor, deployment));
      substitutes.add(new NfsMountClient(actor, deployment));
      substitutes.add(new ConsoleClient(actor, deployment));
    }
    mount.awaitReady();
    writeBack.awaitReady();
    gateway.awaitReady();
  }

  S3Client s3(Actor actor) {
    return new S3Client(actor, gateway, deployment.journal);
  }

  List<MountClient> mounts() {
    return List.of(mount, writeBack);
  }

  /** Returns all clients but the command line, which is too slow to use often. */
  List<Client> longRunning() {
    return Stream.concat(weighted.stream().distinct(), substitutes.stream())
        .filter(client -> !(client instanceof CliClient))
        .toList();
  }

  /**
   * Draws a client, usually one whose actor is likely to succeed. The write-back mount tends to
   * repeat, so that it accumulates pending operations.
   */
  <T extends Client> T draw(Class<T> type, Predicate<Actor> preferred) {
    boolean anyone = random.nextInt(5) == 0;
    List<Client> able =
        weighted.stream()
            .filter(client -> type.isInstance(client) && (anyone || preferred.test(client.actor())))
            .toList();
    boolean repeat = last == writeBack && able.contains(last) && random.nextInt(5) < 3;
    Client drawn = repeat ? last : able.get(random.nextInt(able.size()));
    return type.cast(drawn instanceof JavaClient ? shareTurn(drawn, type) : drawn);
  }

  private Client shareTurn(Client drawn, Class<? extends Client> type) {
    List<Client> able =
        Stream.concat(Stream.of(drawn), substitutes.stream())
            .filter(client -> client.actor() == drawn.actor() && type.isInstance(client))
            .toList();
    return able.get(turns.nextInt(able.size()));
  }

  /**
   * Syncs the write-back mount before another client acts. On a busy machine the mount can lose its
   * leases at any time, and its pending operations may then appear late.
   */
  void switchTo(Client next) throws Exception {
    if (last == writeBack && next != writeBack) {
      deployment.journal.log("sync the write-back mount");
      try {
        writeBack.sync();
      } catch (PosixException e) {
        deployment.journal.fail(
            "the write-back mount lost acknowledged operations: " + e.getMessage());
        writeBack.killAndRestart();
      }
    }
    last = next;
  }
}
