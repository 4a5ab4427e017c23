package io.sandstore.sim.leases;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.sandstore.client.ClientConfig;
import io.sandstore.client.DirectoryPage;
import io.sandstore.client.Identity;
import io.sandstore.client.InodeCache;
import io.sandstore.client.OpenFlag;
import io.sandstore.client.SandDirectory;
import io.sandstore.client.SandFile;
import io.sandstore.client.SandstoreClient;
import io.sandstore.host.Deadline;
import io.sandstore.host.Frame;
import io.sandstore.host.Host;
import io.sandstore.rpc.PosixException;
import io.sandstore.rpc.RpcClient;
import io.sandstore.sim.CalmCluster;
import io.sandstore.wire.Ask;
import io.sandstore.wire.CacheRequest;
import io.sandstore.wire.Errno;
import io.sandstore.wire.Header;
import io.sandstore.wire.Hello;
import io.sandstore.wire.Location;
import io.sandstore.wire.Lookup;
import io.sandstore.wire.Query;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.EnumSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** What a client keeps, whom it then asks, and how others get to change it. */
class LeasesTest {

  private static final EnumSet<OpenFlag> READ = EnumSet.of(OpenFlag.O_RDONLY);
  private static final EnumSet<OpenFlag> WRITE =
      EnumSet.of(OpenFlag.O_WRONLY, OpenFlag.O_CREAT, OpenFlag.O_TRUNC);

  private CalmCluster cluster = cluster("read");

  /** Requests of clients since somebody looked, by kind. */
  private final Map<String, Integer> asked = new TreeMap<>();

  private static CalmCluster cluster(String profile) {
    return new CalmCluster(
        Map.of(
            "SANDSTORE_PROFILE", profile,
            "SANDSTORE_SCRUB_MS", "1000000",
            "SANDSTORE_COLLECT_S", "100000"));
  }

  private void count() {
    count(header -> true);
  }

  private void count(Predicate<Header> interesting) {
    asked.clear();
    cluster.observe(
        sent -> {
          boolean request = sent.from().name.equals("client") && sent.header().getId() != 0;
          if (request
              && !sent.header().getPing().getListNodes()
              && interesting.test(sent.header())) {
            asked.merge(sent.header().getBodyCase().name(), 1, Integer::sum);
          }
        });
  }

  private static void write(SandstoreClient client, String path, String text) throws IOException {
    try (SandFile file = client.open(path, WRITE, 0644)) {
      file.write(ByteBuffer.wrap(text.getBytes(StandardCharsets.UTF_8)));
    }
  }

  private static String read(SandFile file) throws IOException {
    ByteBuffer into = ByteBuffer.allocate(1000);
    int count = file.read(into, 0);
    return new String(into.array(), 0, Math.max(0, count), StandardCharsets.UTF_8);
  }

  private interface Clients {
    void run(Host host, SandstoreClient reader, SandstoreClient writer) throws Exception;
  }

  private void with(Clients clients) throws Exception {
    cluster.run(
        host -> {
          cluster.awaitAll(host);
          try (SandstoreClient reader = CalmCluster.client(host);
              SandstoreClient writer = CalmCluster.client(host)) {
            write(writer, "/f", "first");
            reader.stat("/f");
            host.clock().sleep(Duration.ofSeconds(1)); // they have met all nodes by then
            reader.mkdir("/met", 0755); // and know who orders commands
            clients.run(host, reader, writer);
          }
        });
  }

  @Test
  void openingAndReadingASmallFileIsOneQuestionAndReadingOnIsNone() throws Exception {
    with(
        (host, reader, writer) -> {
          count();
          try (SandFile file = reader.open("/f", READ, 0)) {
            assertThat(read(file)).isEqualTo("first");
            assertThat(file.stat().size()).isEqualTo(5);
          }
          assertThat(asked).containsEntry("ASK", 1).doesNotContainKey("READ_BLOCK");
          try (SandFile file = reader.open("/f", READ, 0)) {
            count(header -> !header.hasKeepLeases());
            for (int i = 0; i < 100; i++) {
              assertThat(read(file)).isEqualTo("first");
              host.clock().sleep(Duration.ofMillis(50));
            }
            assertThat(asked).isEmpty();
          }
        });
  }

  @Test
  void whatAnotherClientWroteIsSeenAtOnceAndCostsItNoLease() throws Exception {
    with(
        (host, reader, writer) -> {
          try (SandFile file = reader.open("/f", READ, 0)) {
            for (int i = 0; i < 50; i++) {
              read(file);
              long begin = host.clock().nanos();
              write(writer, "/f", "text " + i);
              Duration took = Duration.ofNanos(host.clock().nanos() - begin);
              assertThat(took)
                  .as("nobody's lease had to run out")
                  .isLessThan(Duration.ofMillis(60));
              assertThat(read(file)).isEqualTo("text " + i);
              assertThat(file.stat().size()).isEqualTo(("text " + i).length());
            }
          }
        });
  }

  /** Where nobody said that there are many readers, one that reads a few times gets no lease. */
  @Test
  void inProfileRaftWhoReadsInSmallPartsAsksNobodyAfterAWhile() throws Exception {
    cluster = cluster("raft");
    with(
        (host, reader, writer) -> {
          try (SandFile file = reader.open("/f", READ, 0)) {
            count(header -> header.getAsk().hasCache());
            for (int i = 0; i < 7; i++) {
              assertThat(read(file)).isEqualTo("first");
            }
            assertThat(asked).isEmpty();
            read(file);
            count(Header::hasAsk);
            for (int i = 0; i < 100; i++) {
              assertThat(read(file)).isEqualTo("first");
            }
            assertThat(asked).isEmpty();
            write(writer, "/f", "again");
            assertThat(read(file)).isEqualTo("again");
          }
        });
  }

  /** Nor does a client have to call back itself. */
  @Test
  void whoWritesWhatItKeepsWaitsForNobody() throws Exception {
    with(
        (host, reader, writer) -> {
          try (SandFile file = writer.open("/f", EnumSet.of(OpenFlag.O_RDWR), 0)) {
            for (int i = 0; i < 10; i++) {
              assertThat(read(file)).hasSize(5);
              count(Header::hasKeepLeases);
              file.write(ByteBuffer.wrap(("text" + i).getBytes(StandardCharsets.UTF_8)), 0);
              file.fsync();
              assertThat(asked).as("nothing was called back").isEmpty();
              assertThat(read(file)).isEqualTo("text" + i);
            }
          }
        });
  }

  /** From the third time on: whoever lists one only once is answered by any node. */
  @Test
  void listingADirectoryAgainAsksNobodyAndShowsEveryChangeAtOnce() throws Exception {
    with(
        (host, reader, writer) -> {
          writer.mkdir("/d", 0755);
          write(writer, "/d/a", "a");
          write(writer, "/d/b", "b");
          SandDirectory directory = reader.openDirectory("/d");
          directory.readdir("", 1000);
          directory.readdir("", 1000);
          count(header -> !header.hasKeepLeases());
          for (int i = 0; i < 100; i++) {
            assertThat(names(directory.readdir("", 1000))).isEqualTo("a1 b1");
            assertThat(names(directory.readdir("", 1))).isEqualTo("a1 ...");
            assertThat(names(directory.readdir("a", 1))).isEqualTo("b1");
            host.clock().sleep(Duration.ofMillis(50));
          }
          assertThat(asked).isEmpty();
          write(writer, "/d/b", "changed");
          assertThat(names(directory.readdir("", 1000))).isEqualTo("a1 b7");
          directory.readdir("", 1000);
          writer.unlink("/d/a");
          assertThat(names(directory.readdir("", 1000))).isEqualTo("b7");
          directory.readdir("", 1000);
          writer.rename("/d/b", "/d/c");
          assertThat(names(directory.readdir("", 1000))).isEqualTo("c7");
        });
  }

  private static String names(DirectoryPage page) {
    return page.entries().stream()
            .map(entry -> entry.name() + entry.stat().size())
            .collect(Collectors.joining(" "))
        + (page.more() ? " ..." : "");
  }

  /** What one may see another may not. */
  @Test
  void whatADirectoryHasIsKeptForThoseOnlyWhoAskedForIt() throws Exception {
    with(
        (host, reader, writer) -> {
          writer.mkdir("/d", 0700);
          SandDirectory directory = reader.openDirectory("/d");
          for (int i = 0; i < 3; i++) {
            assertThat(directory.readdir("", 1000).entries()).isEmpty();
          }
          SandstoreClient stranger = reader.as(new Identity(1000, 1000, List.of(), Identity.UMASK));
          assertThatThrownBy(() -> stranger.directory(directory.inode()).readdir("", 1000))
              .isInstanceOfSatisfying(
                  PosixException.class, e -> assertThat(e.errno()).isEqualTo(Errno.EACCES));
        });
  }

  /** As one that was killed, or cut off. */
  @Test
  void whoKeepsAFileAndSaysNothingDelaysItsChangeForLessThanASecondAndNoOther() throws Exception {
    with(
        (host, reader, writer) -> {
          String address = cluster.primary(host) + ":9070";
          try (RpcClient silent = new RpcClient(host, address, Hello::getDefaultInstance)) {
            Lookup.Builder op =
                Lookup.newBuilder()
                    .setLocation(Location.newBuilder().setPath("/f"))
                    .setMask(SandstoreClient.READ);
            Ask ask =
                Ask.newBuilder()
                    .setQuery(Query.newBuilder().setLookup(op))
                    .setFirstBytes(1000)
                    .setCache(CacheRequest.newBuilder().setClient(1).setNarrow(true))
                    .build();
            Header.Builder question = Header.newBuilder().setAsk(ask);
            Deadline deadline = host.clock().deadline(Duration.ofSeconds(10));
            try (Frame answer = silent.call(question, deadline)) {
              assertThat(answer.header().getCacheUpdate().getInodesList()).hasSize(1);
            }
            assertThat(time(host, () -> write(writer, "/other", "text")))
                .isLessThan(Duration.ofMillis(60));
            assertThat(time(host, () -> write(writer, "/f", "text")))
                .isBetween(Duration.ofMillis(300), Duration.ofMillis(800));
          }
        });
  }

  /** Its monotonic clock stood still, and the leases ran out. */
  @Test
  void whoseMachineSleptAsksForWhatItKept() throws Exception {
    with(
        (host, reader, writer) -> {
          try (SandFile file = reader.open("/f", READ, 0)) {
            read(file);
            count(Header::hasAsk);
            read(file);
            assertThat(asked).isEmpty();
            cluster.setWallOffset("client", Duration.ofMinutes(1));
            read(file);
            assertThat(asked).isNotEmpty();
          }
        });
  }

  /** Nobody can call anything back from a client that hears nothing. */
  @Test
  void whatWasKeptRanOutBeforeItChangesThoughTheClientHeardNothingOfThat() throws Exception {
    with(
        (host, reader, writer) -> {
          String primary = cluster.primary(host);
          String other =
              cluster.names().stream().filter(name -> !name.equals(primary)).findFirst().get();
          ClientConfig config = ClientConfig.of(other + ":9070").withSeedsOnly();
          try (SandFile file = reader.open("/f", READ, 0);
              SandstoreClient elsewhere = new SandstoreClient(host, config)) {
            elsewhere.mkdir("/begun", 0755);
            assertThat(read(file)).isEqualTo("first");
            cluster.cutOff(primary);
            write(elsewhere, "/f", "text");
            assertThat(read(file)).isEqualTo("text");
            cluster.heal();
          }
        });
  }

  /** The former primary still answers the reader, and does not know of the other one. */
  @Test
  void whatWasKeptRanOutBeforeAnotherPrimaryChangesIt() throws Exception {
    with(
        (host, reader, writer) -> {
          for (int i = 0; i < 6; i++) {
            String text = "text " + i;
            String former = cluster.primary(host);
            try (SandFile file = reader.open("/f", READ, 0)) {
              read(file);
              cluster.isolate(former);
              CompletableFuture<Boolean> written = new CompletableFuture<>();
              host.threads().start("writer", () -> writeWithout(host, former, text, written));
              boolean wasWritten = false;
              while (!wasWritten) {
                host.clock().sleep(Duration.ofMillis(3));
                wasWritten = written.isDone() && written.get();
                String found = read(file);
                assertThat(wasWritten ? found : text).isEqualTo(text);
              }
            }
            cluster.heal();
            cluster.awaitAll(host);
          }
        });
  }

  /** At the next primary, as soon as there is one. */
  private void writeWithout(
      Host host, String former, String text, CompletableFuture<Boolean> written) {
    try {
      Optional<String> next = Optional.empty();
      while (next.isEmpty()) {
        host.clock().sleep(Duration.ofMillis(1));
        next =
            cluster.names().stream()
                .filter(name -> !name.equals(former) && cluster.inspect(name).serves())
                .findFirst();
      }
      ClientConfig config = ClientConfig.of(next.get() + ":9070").withSeedsOnly();
      try (SandstoreClient client = new SandstoreClient(host, config)) {
        write(client, "/f", text);
        written.complete(true);
      }
    } catch (IOException | InterruptedException e) {
      written.completeExceptionally(e);
    }
  }

  /** The one that takes over knows of no lease: there is none any more. */
  @Test
  void whatWasKeptIsTrueWhileThePrimaryStepsAside() throws Exception {
    with(
        (host, reader, writer) -> {
          try (SandFile file = reader.open("/f", READ, 0)) {
            for (int i = 0; i < 5; i++) {
              read(file);
              String before = cluster.primary(host);
              writer.askToStepAside(before + ":9070", "");
              assertThat(cluster.primary(host)).isNotEqualTo(before);
              write(writer, "/f", "text " + i);
              assertThat(read(file)).isEqualTo("text " + i);
            }
          }
        });
  }

  /** Who reads on asks for more time again and again. */
  @Test
  void thePrimaryStepsAsideThoughSomebodyReadsOn() throws Exception {
    with(
        (host, reader, writer) -> {
          CompletableFuture<Boolean> stop = new CompletableFuture<>();
          try (SandFile file = reader.open("/f", READ, 0)) {
            host.threads().start("reader", () -> readOn(host, file, stop));
            String before = cluster.primary(host);
            assertThat(time(host, () -> writer.askToStepAside(before + ":9070", "")))
                .isLessThan(Duration.ofMillis(1200));
            stop.complete(true);
          }
        });
  }

  private static void readOn(Host host, SandFile file, CompletableFuture<Boolean> stop) {
    try {
      while (!stop.isDone()) {
        read(file);
        host.clock().sleep(Duration.ofMillis(5));
      }
    } catch (IOException | InterruptedException e) {
      stop.completeExceptionally(e);
    }
  }

  /** As the files of an index that was merged: nobody is called back when such a file goes. */
  @Test
  void whoReadsAFileThatHasNoNameAnyMoreStillKeepsOthers() throws Exception {
    with(
        (host, reader, writer) -> {
          write(writer, "/g", "gone");
          try (SandFile file = reader.open("/f", READ, 0);
              SandFile gone = reader.open("/g", READ, 0)) {
            read(gone);
            writer.unlink("/g");
            for (int i = 0; i < 50; i++) {
              assertThat(read(gone)).isEqualTo("gone");
              host.clock().sleep(Duration.ofMillis(5));
            }
            write(writer, "/f", "again");
            assertThat(read(gone)).isEqualTo("gone");
            assertThat(read(file)).isEqualTo("again");
            count(Header::hasAsk);
            assertThat(read(file)).isEqualTo("again");
            assertThat(asked).isEmpty();
          }
        });
  }

  private interface Attempt {
    void run() throws IOException;
  }

  private static Duration time(Host host, Attempt attempt) throws IOException {
    long begin = host.clock().nanos();
    attempt.run();
    return Duration.ofNanos(host.clock().nanos() - begin);
  }

  @Test
  void manyReadersGetTheirBytesFromAllMembersAndAreCalledBackAllTheSame() throws Exception {
    with(
        (host, reader, writer) -> {
          List<SandstoreClient> many =
              Stream.generate(() -> CalmCluster.client(host)).limit(30).toList();
          for (int round = 0; round < 5; round++) { // they meet the nodes, and hear of each other
            for (SandstoreClient each : many) {
              each.open("/f", READ, 0).close();
            }
          }
          List<String> senders = new ArrayList<>();
          cluster.observe(
              sent -> {
                if (sent.header().getAnswer().getWhole()) {
                  senders.add(sent.from().name);
                }
              });
          List<SandFile> files = new ArrayList<>();
          for (SandstoreClient each : many) {
            files.add(each.open("/f", READ, 0));
          }
          assertThat(senders).as("bytes cross the network once").hasSameSizeAs(many);
          assertThat(Set.copyOf(senders)).hasSize(3);

          count(header -> header.hasAsk() || header.hasReadBlock());
          for (SandFile file : files) {
            assertThat(read(file)).isEqualTo("first");
          }
          assertThat(asked).isEmpty();
          write(writer, "/f", "again");
          for (SandFile file : files) {
            assertThat(read(file)).isEqualTo("again");
          }
        });
  }

  /** Counts the invalidations that a command waits for. */
  private List<Long> recalls() {
    List<Long> inodes = new ArrayList<>();
    cluster.observe(
        sent ->
            sent.header().getCacheUpdate().getInvalidationsList().stream()
                .filter(invalidation -> !invalidation.getOwn())
                .forEach(invalidation -> inodes.addAll(invalidation.getInodesList())));
    return inodes;
  }

  /** As in an index, whose new segments are written next to those that are searched. */
  @Test
  void changesNextToALeasedFileRecallNothingAndChangesOfItRecallOnce() throws Exception {
    with(
        (host, reader, writer) -> {
          try (SandFile file = reader.open("/f", READ, 0)) {
            long inode = file.stat().inode();
            List<Long> recalled = recalls();
            for (SandstoreClient client : List.of(reader, writer)) {
              write(client, "/new", "text");
              client.rename("/new", "/newer");
              client.unlink("/newer");
            }
            assertThat(recalled).isEmpty();
            for (int i = 0; i < 5; i++) {
              write(writer, "/f", "text");
            }
            assertThat(recalled).containsExactly(inode);
          }
        });
  }

  @Test
  void openLeasesTheWholeLayoutOfAFileWithManyExtents() throws Exception {
    with(
        (host, reader, writer) -> {
          try (SandFile file = writer.open("/large", WRITE, 0644)) {
            for (int i = 0; i < 40; i++) {
              file.write(ByteBuffer.wrap(new byte[] {(byte) i}), (long) i << 20);
              file.fsync();
            }
          }
          count(Header::hasAsk);
          try (SandFile file = reader.open("/large", READ, 0)) {
            for (int i = 39; i > 0; i--) {
              ByteBuffer into = ByteBuffer.allocate(1);
              file.read(into, (long) i << 20);
              assertThat(into.get(0)).isEqualTo((byte) i);
            }
          }
          assertThat(asked).isEqualTo(Map.of("ASK", 1));
        });
  }

  /** These are the calls of the S3 gateway and of most commands. */
  @Test
  void singleReadsTakeOneRequestEachAndNoLease() throws Exception {
    with(
        (host, reader, writer) -> {
          count(header -> header.hasAsk() || header.hasReadBlock() || header.hasKeepLeases());
          reader.stat("/f");
          reader.readAll("/f");
          reader.readdir("/", "", 10);
          try (SandFile file =
              reader.open("/f", EnumSet.of(OpenFlag.O_RDONLY, OpenFlag.O_AS_OPENED), 0)) {
            assertThat(read(file)).isEqualTo("first");
          }
          reader.close();
          assertThat(asked).isEqualTo(Map.of("ASK", 4));
        });
  }

  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void closedOrIdleClientReturnsItsLeasesWithOneRequest(boolean closes) throws Exception {
    with(
        (host, reader, writer) -> {
          reader.open("/f", READ, 0).close();
          count(header -> header.getKeepLeases().getCache().getDone());
          if (closes) {
            reader.close();
          } else {
            host.clock().sleep(Duration.ofMillis(1300));
          }
          assertThat(time(host, () -> write(writer, "/f", "text")))
              .isLessThan(Duration.ofMillis(60));
          assertThat(asked).isEqualTo(Map.of("KEEP_LEASES", 1));
          count(Header::hasKeepLeases);
          host.clock().sleep(Duration.ofSeconds(2));
          assertThat(asked).isEmpty();
        });
  }

  @Test
  void listingWithASubdirectoryIsCachedAndShowsItsChanges() throws Exception {
    with(
        (host, reader, writer) -> {
          SandDirectory root = reader.openDirectory("/");
          SandDirectory below = reader.openDirectory("/met");
          count(Header::hasAsk);
          for (int i = 0; i < 10; i++) {
            root.readdir("", 0);
            below.readdir("", 0);
          }
          assertThat(asked).isEqualTo(Map.of("ASK", 4));
          writer.mkdir("/met/new", 0755);
          assertThat(root.readdir("", 0)).isEqualTo(writer.readdir("/", "", 0));
          assertThat(below.readdir("", 0).entries()).hasSize(1);
        });
  }

  /** The primary does not wait for the writer's own cache, and its response may be late. */
  @Test
  void ownWriteInFlightIsVisibleToOtherThreadsOnceItIsApplied() throws Exception {
    with(
        (host, reader, writer) -> {
          String primary = cluster.primary(host);
          try (SandFile file = reader.open("/f", READ, 0);
              SandFile appended = reader.open("/f", EnumSet.of(OpenFlag.O_WRONLY), 0)) {
            long inode = file.stat().inode();
            CompletableFuture<Boolean> done = new CompletableFuture<>();
            host.threads().start("writer", () -> grow(appended, done));
            while (!done.isDone()) {
              long applied = cluster.inspect(primary).namespace().attributesOf(inode).getSize();
              assertThat(file.stat().size()).isGreaterThanOrEqualTo(applied);
              read(file);
              host.clock().sleep(Duration.ofNanos(20_000));
            }
            assertThat(done.get()).isTrue();
          }
        });
  }

  private static void grow(SandFile file, CompletableFuture<Boolean> done) {
    try {
      for (int size = 6; size < 100; size++) {
        file.truncate(size);
      }
      done.complete(true);
    } catch (IOException e) {
      done.completeExceptionally(e);
    }
  }

  @Test
  void enablingTheInodeCacheUnderNarrowLeasesStaysCoherent() throws Exception {
    with(
        (host, reader, writer) -> {
          try (SandFile file = reader.open("/f", READ, 0)) {
            long inode = file.stat().inode();
            InodeCache cache = InodeCache.enable(reader, InodeCache.Listener.NONE);
            assertThat(cache.leased(inode, Duration.ZERO)).isEmpty();
            assertThat(read(file)).isEqualTo("first");
            assertThat(cache.leased(inode, Duration.ZERO)).isPresent();
            write(writer, "/f", "again");
            assertThat(read(file)).isEqualTo("again");
          }
        });
  }
}
