package io.sandstore.sim;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.sandstore.client.AccountBook;
import io.sandstore.client.DirectoryPage;
import io.sandstore.client.Identity;
import io.sandstore.client.InodeCache;
import io.sandstore.client.OpenFlag;
import io.sandstore.client.SandFile;
import io.sandstore.client.SandstoreClient;
import io.sandstore.client.WriteBack;
import io.sandstore.host.Host;
import io.sandstore.host.Proof;
import io.sandstore.host.Subject;
import io.sandstore.rpc.PosixException;
import io.sandstore.wire.Account;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.Set;

/** A simulated cluster with a client that writes back in /d, and another client. */
public abstract class WriteBackFixture {

  public static final Duration LEASE = Duration.ofMillis(700);
  public static final Duration ROUND_TRIPS = Duration.ofMillis(100);
  public static final Identity ROOT = Identity.of(0, 0).withUmask(0);

  public final SimDisk disk = new SimDisk(new Random(1));
  public WriteBack.Storage storage = WriteBack.Storage.of(Optional.of(disk));
  public final List<String> warnings = new ArrayList<>();

  public CalmCluster cluster;
  public Host host;
  public SandstoreClient other;
  public SandstoreClient client;
  public WriteBack writeBack;
  public KernelCalls mount;

  // What the client that writes back has sent.
  public int commands;
  public int blocks;
  public int steps;

  public interface Action {
    void run() throws Exception;
  }

  public void run(String profile, Action action) throws Exception {
    run(new CalmCluster(Map.of("SANDSTORE_PROFILE", profile)), action);
  }

  public void run(CalmCluster started, Action action) throws Exception {
    cluster = started;
    cluster.run(
        test -> {
          host = test;
          cluster.awaitAll(host);
          other = CalmCluster.client(host);
          other.mkdir("/d", 0777);
          start("mount");
          host.clock().sleep(Duration.ofSeconds(1));
          mount.cache().lookup(mount.caller(), 1, "d");
          mount.list("");
          cluster.observe(
              sent -> {
                if (sent.from().name.equals("mount")) {
                  commands += sent.header().hasMutate() ? 1 : 0;
                  blocks += sent.header().hasWriteBlock() ? 1 : 0;
                  steps += sent.header().getMutate().getCommand().getCompound().getStepsCount();
                }
              });
          action.run();
        });
  }

  public void run(Action action) throws Exception {
    run("raft", action);
  }

  public void start(String process) throws IOException {
    start(cluster.begin(process));
  }

  /** Replaces the client by one with the certificate of the user ann, whose uid is 501. */
  public void startAsUser() throws Exception {
    client.close();
    new AccountBook(other).addUser("ann", Account.User.newBuilder().setRole("user").setUid(501));
    start(
        cluster.begin("mount", new Proof.Certified(new Subject("sand", Subject.Role.USER, "ann"))));
    mount.list("");
  }

  void start(Host process) throws IOException {
    client = CalmCluster.client(process);
    InodeCache cache = InodeCache.enable(client, InodeCache.Listener.NONE);
    enable();
    mount = new KernelCalls(cache, client.as(ROOT), other.stat("/d").inode());
  }

  /** Makes the new client write back. */
  protected void enable() throws IOException {
    writeBack = WriteBack.enable(client, storage, warnings::add);
  }

  public void sync() throws IOException {
    writeBack.sync(mount.root(), true);
  }

  public void sleep(int seconds) throws InterruptedException {
    host.clock().sleep(Duration.ofSeconds(seconds));
  }

  public void overwrite(String path, String text) throws IOException {
    try (SandFile file = other.open(path, Set.of(OpenFlag.O_WRONLY, OpenFlag.O_CREAT), 0644)) {
      file.write(ByteBuffer.wrap(text.getBytes(UTF_8)));
    }
  }

  /** Runs another client's action before the mount can commit its pending changes. */
  public void overtake(Action action) throws Exception {
    cluster.cutOff("mount", cluster.names());
    action.run();
    cluster.heal();
    sleep(10);
  }

  /** Returns the path of the only conflicting version of a name in /d. */
  public String conflictOf(String name) throws IOException {
    List<String> found =
        other.readdir("/d").stream()
            .map(DirectoryPage.Entry::name)
            .filter(any -> any.startsWith(name) && any.contains(".conflict-"))
            .toList();
    assertThat(found).hasSize(1);
    return "/d/" + found.getFirst();
  }

  public String rescued(String path) {
    return UTF_8.decode(disk.contentOf("rescued/" + path)).toString();
  }

  public String text(String path) throws IOException {
    return new String(other.readAll(path), UTF_8);
  }

  public Duration time(Action action) throws Exception {
    long start = host.clock().nanos();
    action.run();
    return Duration.ofNanos(host.clock().nanos() - start);
  }

  public static void assertFails(Action action, Errno errno) {
    assertThatThrownBy(action::run)
        .isInstanceOfSatisfying(PosixException.class, e -> assertThat(e.errno()).isEqualTo(errno));
  }
}
