package io.sandstore.sim.leases;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.sandstore.client.AttributeChange;
import io.sandstore.client.DirectoryPage;
import io.sandstore.client.Identity;
import io.sandstore.client.InodeCache;
import io.sandstore.client.OpenFlag;
import io.sandstore.client.SandDirectory;
import io.sandstore.client.SandFile;
import io.sandstore.client.SandstoreClient;
import io.sandstore.client.Snapshots;
import io.sandstore.host.Host;
import io.sandstore.rpc.PosixException;
import io.sandstore.sim.CalmCluster;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.EnumSet;
import java.util.List;
import java.util.Map;
import java.util.Random;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** What a client under directory leases sees, which requests it sends, and whom it delays. */
class InodeCacheTest {

  private static final Duration LEASE = Duration.ofMillis(700);
  private static final Duration ROUND_TRIPS = Duration.ofMillis(60);

  private CalmCluster cluster;
  private Host host;
  private SandstoreClient other;
  private SandstoreClient client;
  private InodeCache cache;
  private long directory;

  /** Requests of the caching client, other than renewals. */
  private final List<String> requests = new ArrayList<>();

  /** Invalidations that were sent to it. */
  private int invalidations;

  private interface Steps {
    void run() throws Exception;
  }

  private void run(String profile, int capacity, Steps steps) throws Exception {
    cluster = new CalmCluster(Map.of("SANDSTORE_PROFILE", profile));
    cluster.run(
        test -> {
          host = test;
          cluster.awaitAll(host);
          other = CalmCluster.client(host);
          other.mkdir("/d", 0755);
          write(other, "/d/file", "first");
          directory = other.stat("/d").inode();
          client = CalmCluster.client(cluster.begin("mount"));
          cache = InodeCache.enable(client, InodeCache.Listener.NONE, capacity);
          client.mkdir("/met", 0755);
          host.clock().sleep(Duration.ofSeconds(1));
          cluster.observe(
              sent -> {
                if (sent.from().name.equals("mount")
                    && (sent.header().hasAsk() || sent.header().hasReadBlock())) {
                  requests.add(sent.header().getBodyCase().name());
                }
                invalidations += sent.header().getCacheUpdate().getInvalidationsCount();
              });
          steps.run();
        });
  }

  private void run(Steps steps) throws Exception {
    run("raft", 100_000, steps);
  }

  private static void write(SandstoreClient by, String path, String text) throws IOException {
    try (SandFile file =
        by.open(path, EnumSet.of(OpenFlag.O_WRONLY, OpenFlag.O_CREAT, OpenFlag.O_TRUNC), 0644)) {
      file.write(ByteBuffer.wrap(text.getBytes(UTF_8)));
    }
  }

  private long inode(String name) throws IOException {
    return cache.lookup(client, directory, name).stat().inode();
  }

  private String read(String name) throws IOException {
    try (SandFile file = client.open(inode(name), EnumSet.of(OpenFlag.O_RDONLY))) {
      ByteBuffer into = ByteBuffer.allocate(100);
      return new String(into.array(), 0, Math.max(0, file.read(into, 0)), UTF_8);
    }
  }

  private Duration time(Steps steps) throws Exception {
    long start = host.clock().nanos();
    steps.run();
    return Duration.ofNanos(host.clock().nanos() - start);
  }

  private static void assertFails(Steps steps, Errno errno) {
    assertThatThrownBy(steps::run)
        .isInstanceOfSatisfying(PosixException.class, e -> assertThat(e.errno()).isEqualTo(errno));
  }

  @ParameterizedTest
  @ValueSource(strings = {"raft", "flash", "read", "chain", "relay"})
  void listingAnswersLaterQueriesAndChangesAreSeenAtOnce(String profile) throws Exception {
    run(
        profile,
        1000,
        () -> {
          other.symlink("file", "/d/link");
          cache.list(client, directory, "");
          host.clock().sleep(Duration.ofSeconds(30));
          requests.clear();
          assertThat(cache.lookup(client, directory, "file").stat().size()).isEqualTo(5);
          assertThat(client.inode(inode("link")).readlink()).isEqualTo("file");
          assertFails(() -> inode("missing"), Errno.ENOENT);
          assertFails(
              () -> client.inode(inode("file")).xattrs().get("security.capability"), Errno.ENODATA);
          assertThat(cache.list(client, directory, "").entries()).hasSize(2);
          assertThat(requests).isEmpty();
          assertThat(read("file")).isEqualTo("first");
          assertThat(requests).containsExactly("READ_BLOCK");

          for (int i = 0; i < 5; i++) {
            String text = "text " + i;
            assertThat(time(() -> write(other, "/d/file", text))).isLessThan(ROUND_TRIPS);
            assertThat(read("file")).isEqualTo(text);
          }
          other.rename("/d/file", "/d/missing");
          assertThat(read("missing")).isEqualTo("text 4");
          assertFails(() -> inode("file"), Errno.ENOENT);
        });
  }

  @Test
  void pageOfTheLongestSymbolicLinksFitsIntoAResponse() throws Exception {
    run(
        () -> {
          for (int i = 0; i < 999; i++) {
            other.symlink("t/".repeat(2047), "/d/" + i);
          }
          assertThat(cache.list(client, directory, "").entries()).hasSize(1000);
        });
  }

  @Test
  void ownCommandsKeepTheCacheFilled() throws Exception {
    run(
        () -> {
          SandDirectory made =
              client.directory(client.directory(directory).mkdir("new", 0755).inode());
          for (int i = 0; i < 20; i++) {
            String name = "file" + i;
            assertFails(() -> cache.lookup(client, made.inode(), name), Errno.ENOENT);
            write(client, "/d/new/" + name, "x".repeat(i));
            assertThat(cache.lookup(client, made.inode(), name).stat().size()).isEqualTo(i);
          }
          made.unlink("file0");
          assertThat(cache.list(client, made.inode(), "").entries()).hasSize(19);
          assertThat(requests).isEmpty();
        });
  }

  @ParameterizedTest
  @ValueSource(strings = {"own rmdir", "other rmdir", "other rename"})
  void revivedDirectoryIsNotCachedAsEmpty(String removal) throws Exception {
    run(
        () -> {
          SandstoreClient remover = removal.startsWith("own") ? client : other;
          other.mkdir("/d/sub", 0755);
          write(other, "/d/sub/f", "data");
          long sub = inode("sub");
          new Snapshots(other).create("/d", "s");
          remover.unlink("/d/sub/f");
          assertThat(cache.list(client, sub, "").entries()).isEmpty();
          if (removal.endsWith("rename")) {
            remover.rename("/met", "/d/sub");
          }
          remover.rmdir("/d/sub");

          new Snapshots(other).restore("/d", "s");

          assertThat(inode("sub")).isEqualTo(sub);
          assertThat(cache.lookup(client, sub, "f").stat().size()).isEqualTo(4);
          assertThat(cache.list(client, sub, "").entries()).hasSize(1);
        });
  }

  @Test
  void whatOneUserCachedIsNotShownToAnother() throws Exception {
    run(
        () -> {
          other.setattr("/d", AttributeChange.NONE.withMode(0700).withUid(1000));
          SandstoreClient owner = client.as(new Identity(1000, 1000, List.of(), 0));
          SandstoreClient stranger = client.as(new Identity(2000, 2000, List.of(), 0));
          cache.list(owner, directory, "");
          long file = cache.lookup(owner, directory, "file").stat().inode();
          assertFails(() -> cache.lookup(stranger, directory, "file"), Errno.EACCES);
          assertFails(() -> cache.lookup(stranger, directory, "missing"), Errno.EACCES);
          assertFails(() -> cache.list(stranger, directory, ""), Errno.EACCES);
          assertFails(() -> owner.open(file, EnumSet.of(OpenFlag.O_WRONLY)), Errno.EACCES);
          other.setattr("/d", AttributeChange.NONE.withMode(0));
          assertFails(() -> cache.lookup(owner, directory, "file"), Errno.EACCES);
        });
  }

  @Test
  void deadClientDelaysWritersOnceByAtMostOneLease() throws Exception {
    run(
        () -> {
          read("file");
          cluster.end("mount");
          assertThat(time(() -> write(other, "/d/file", "second"))).isBetween(ROUND_TRIPS, LEASE);
          assertThat(time(() -> write(other, "/d/file", "third"))).isLessThan(ROUND_TRIPS);
        });
  }

  @Test
  void clientThatIsCutOffStopsUsingItsCache() throws Exception {
    run(
        () -> {
          long file = inode("file");
          cluster.cutOff("mount", cluster.names());
          write(other, "/d/file", "the second");
          assertThat(cache.leased(file, Duration.ZERO)).isEmpty();
          cluster.heal();
          assertThat(read("file")).isEqualTo("the second");
        });
  }

  @ParameterizedTest
  @ValueSource(strings = {"raft", "chain"})
  void newPrimaryChangesNothingThatIsStillCached(String profile) throws Exception {
    run(
        profile,
        1000,
        () -> {
          long file = inode("file");
          String primary = cluster.primary(host);
          cluster.cutOff("mount", cluster.names());
          other.askToStepAside(primary + ":9070", "");
          write(other, "/d/file", "the second");
          assertThat(cluster.primary(host)).isNotEqualTo(primary);
          assertThat(cache.leased(file, Duration.ZERO)).isEmpty();
        });
  }

  @Test
  void unusedDirectoryThatOthersKeepChangingIsReleased() throws Exception {
    run(
        () -> {
          read("file");
          for (int i = 0; i < 70; i++) {
            other.mkdir("/d/" + i, 0755);
          }
          invalidations = 0;
          write(other, "/d/file", "second");
          assertThat(invalidations).isZero();
          assertThat(read("file")).isEqualTo("second");
          write(other, "/d/file", "third");
          assertThat(read("file")).isEqualTo("third");
        });
  }

  @ParameterizedTest
  @ValueSource(ints = {1, 12, 1000})
  void randomChangesByTwoClientsLookTheSameWithAndWithoutTheCache(int capacity) throws Exception {
    run(
        "raft",
        capacity,
        () -> {
          Random random = new Random(capacity);
          for (int step = 0; step < 400; step++) {
            try {
              change(random.nextBoolean() ? client : other, random);
            } catch (PosixException e) {
              assertThat(e.errno()).isNotIn(Errno.ETIMEDOUT, Errno.EAGAIN, Errno.EIO);
            }
            compare(directory, "/d", step % 2 == 0);
          }
        });
  }

  private static void change(SandstoreClient by, Random random) throws IOException {
    String one = path(random);
    switch (random.nextInt(10)) {
      case 0, 1 -> write(by, one, "x".repeat(random.nextInt(9)));
      case 2 -> by.mkdir(one, 0755);
      case 3 -> by.unlink(one);
      case 4 -> by.rmdir(one);
      case 5 -> by.rename(one, path(random));
      case 6 -> by.exchange(one, path(random));
      case 7 -> by.link(one, path(random));
      case 8 -> by.xattrs(one).set("user.a", new byte[1]);
      default -> by.setattr(one, AttributeChange.NONE.withMode(random.nextInt(0777)));
    }
  }

  private static String path(Random random) {
    String name = "/d/" + random.nextInt(4);
    return random.nextBoolean() ? name : name + "/" + random.nextInt(2);
  }

  private void compare(long inode, String path, boolean lists) throws IOException {
    List<DirectoryPage.Entry> entries = other.readdir(path);
    if (lists) {
      assertThat(cache.list(client, inode, "").entries())
          .extracting(DirectoryPage.Entry::name)
          .isEqualTo(entries.stream().map(DirectoryPage.Entry::name).toList());
    }
    for (DirectoryPage.Entry entry : entries) {
      String child = path + "/" + entry.name();
      assertThat(cache.lookup(client, inode, entry.name()).stat())
          .as(child)
          .isEqualTo(entry.stat());
      assertThat(client.inode(entry.stat().inode()).xattrs().list())
          .isEqualTo(other.xattrs(child).list());
      if (entry.stat().isDirectory()) {
        compare(entry.stat().inode(), child, lists);
      }
    }
    if (entries.stream().noneMatch(entry -> entry.name().equals("1"))) {
      assertFails(() -> cache.lookup(client, inode, "1"), Errno.ENOENT);
    }
  }
}
