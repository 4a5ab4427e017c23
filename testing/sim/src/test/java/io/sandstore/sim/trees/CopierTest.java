package io.sandstore.sim.trees;

import static io.sandstore.trees.copy.Copier.Direction.DOWNLOAD;
import static io.sandstore.trees.copy.Copier.Direction.UPLOAD;
import static io.sandstore.trees.copy.Copier.Direction.WITHIN;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.sandstore.client.AccountBook;
import io.sandstore.client.AttributeChange;
import io.sandstore.client.ClientConfig;
import io.sandstore.client.DirectoryPage;
import io.sandstore.client.OpenFlag;
import io.sandstore.client.Quotas;
import io.sandstore.client.SandFile;
import io.sandstore.client.SandstoreClient;
import io.sandstore.client.Snapshots;
import io.sandstore.client.internal.tree.AtomicFile;
import io.sandstore.client.internal.tree.EntryName;
import io.sandstore.client.internal.tree.TreeDelete;
import io.sandstore.host.Host;
import io.sandstore.host.Proof;
import io.sandstore.host.Subject;
import io.sandstore.host.internal.IoTask;
import io.sandstore.namespace.FeatureLevel;
import io.sandstore.node.Build;
import io.sandstore.rpc.PosixException;
import io.sandstore.rpc.internal.Waits;
import io.sandstore.sim.BatchCluster;
import io.sandstore.sim.CalmCluster;
import io.sandstore.trees.copy.Copier;
import io.sandstore.trees.copy.CopyOptions;
import io.sandstore.trees.copy.CopyOptions.Way;
import io.sandstore.trees.copy.CopyPlan;
import io.sandstore.trees.copy.EntryFailures;
import io.sandstore.trees.copy.LocalWalk;
import io.sandstore.trees.copy.NamedPartials;
import io.sandstore.trees.write.FileBatches;
import io.sandstore.trees.write.NewEntry;
import io.sandstore.wire.Account;
import io.sandstore.wire.Errno;
import io.sandstore.wire.Header;
import io.sandstore.wire.ReadBlock;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.FileTime;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.EnumSet;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.UUID;
import java.util.function.BooleanSupplier;
import java.util.function.Predicate;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Copies between a real local directory and a simulated cluster. */
class CopierTest {
  private static final int MIB = 1 << 20;
  private static final int LARGE = 12 * MIB;

  @TempDir Path source;
  @TempDir Path back;

  private final List<Header> requests = new ArrayList<>();
  private final List<String> notices = new ArrayList<>();
  private final List<String> reported = new ArrayList<>();
  private EntryFailures failures = new EntryFailures(e -> reported.add(e.getMessage()));
  private Runnable afterRequest = () -> {};
  private CalmCluster cluster;
  private Host host;
  private SandstoreClient admin;
  private SandstoreClient client;
  private String process = "copier";
  private boolean asUser;

  /** The setting is a profile, a feature level, "one node" or "user". */
  private void run(String setting, BatchCluster.Action test) throws Exception {
    asUser = setting.equals("user");
    cluster =
        switch (setting) {
          case "raft", "user" -> new CalmCluster(Map.of());
          case "one node" -> new CalmCluster(Map.of(), 1, 1);
          case "large" ->
              new CalmCluster(
                  Map.of("SANDSTORE_PROFILE", setting, "SANDSTORE_BLOCK_SEGMENT_MB", "8"));
          default ->
              new CalmCluster(
                  Map.of(), new Build(FeatureLevel.valueOf(setting), Duration.ofHours(1)));
        };
    cluster.run(
        own -> {
          host = own;
          cluster.awaitAll(host);
          admin = CalmCluster.client(host);
          admin.mkdir("/d", 0777);
          if (asUser) {
            new AccountBook(admin).addUser("ann", Account.User.newBuilder().setRole("user"));
          }
          connect();
          cluster.observe(
              sent -> {
                if (sent.from().name.equals(process)) {
                  requests.add(sent.header());
                  afterRequest.run();
                }
              });
          test.run();
        });
  }

  private void connect() {
    process += "+";
    Proof ann = new Proof.Certified(new Subject("sand", Subject.Role.USER, "ann"));
    client =
        new SandstoreClient(
            asUser ? cluster.begin(process, ann) : cluster.begin(process),
            ClientConfig.of(CalmCluster.seeds()).withBlockBytes(MIB).withBlocksInFlight(2));
  }

  private void copy(Copier.Direction direction, CopyOptions options, Object from, Object to)
      throws IOException {
    requests.clear();
    reported.clear();
    failures = new EntryFailures(e -> reported.add(e.getMessage()));
    Copier copier = new Copier(client, direction, options, notices::add, failures);
    try (CopyPlan plan = new CopyPlan()) {
      copier.plan(plan, from.toString(), to.toString(), true);
      copier.run(plan);
    }
    failures.requireNone();
  }

  private void up(CopyOptions options) throws IOException {
    copy(UPLOAD, options, source, "/d/t");
  }

  private void down(CopyOptions options) throws IOException {
    copy(DOWNLOAD, options, "/d/t", back);
  }

  private static CopyOptions sync() {
    return new CopyOptions(Way.SYNC);
  }

  private Path file(String path, int size) throws IOException {
    Files.createDirectories(source.resolve(path).getParent());
    return Files.write(source.resolve(path), BatchCluster.content(path.hashCode() + size, size));
  }

  /** Changes the first bytes, but neither the size nor the modification time. */
  private static void changeSilently(Path file) throws IOException {
    FileTime time = Files.getLastModifiedTime(file);
    Files.write(file, new byte[8], StandardOpenOption.WRITE);
    Files.setLastModifiedTime(file, time);
  }

  private void link(String path, String target) throws IOException {
    Files.createSymbolicLink(source.resolve(path), Path.of(target));
  }

  @ParameterizedTest
  @ValueSource(strings = {"raft", "large"})
  void theFilesOfAPatternShareTheirReads(String setting) throws Exception {
    List<String> paths = new ArrayList<>();
    for (int i = 0; i < 200; i++) {
      file("f" + i, 1000 + i);
      paths.add("/d/t/f" + i);
    }
    Files.writeString(back.resolve("f7"), "an older version");
    run(
        setting,
        () -> {
          up(sync());
          Copier copier =
              new Copier(client, DOWNLOAD, new CopyOptions(Way.REPLACE), notices::add, failures);
          var groups = copier.group(paths, (_, _) -> {});
          assertThat(groups).hasSize(1);
          requests.clear();
          try (CopyPlan plan = new CopyPlan()) {
            copier.planFiles(plan, groups.getFirst(), back.toString());
            copier.run(plan);
          }
          assertThat(requests.size()).isLessThan(20);
        });
    for (int i = 0; i < 200; i++) {
      assertThat(back.resolve("f" + i)).hasSameBinaryContentAs(source.resolve("f" + i));
    }
  }

  @Test
  void sourcesThatMayDependOnEarlierOnesStartANewGroup() throws Exception {
    for (String name : List.of("a", "b", "c", "d", "sub/A")) {
      file(name, 10);
    }
    link("link", "a");
    run(
        "raft",
        () -> {
          up(sync());
          List<String> paths =
              Stream.of("a", "b", "sub/A", "c", "sub", "link", "missing", "d", "a")
                  .map(name -> "/d/t/" + name)
                  .toList();
          Copier copier =
              new Copier(client, DOWNLOAD, new CopyOptions(Way.REPLACE), notices::add, failures);
          assertThat(copier.group(paths, (_, _) -> {}))
              .map(List::size)
              .containsExactly(2, 2, 1, 1, 1, 2);
        });
  }

  private static Map<String, String> contents(Path top) throws IOException {
    Map<String, String> all = new TreeMap<>();
    try (Stream<Path> paths = Files.walk(top)) {
      for (Path path : paths.toList()) {
        all.put(
            top.relativize(path).toString(),
            Files.isSymbolicLink(path)
                ? "-> " + Files.readSymbolicLink(path)
                : Files.readAttributes(path, "unix:mode,lastModifiedTime")
                    + " "
                    + (Files.isDirectory(path) ? 0 : Arrays.hashCode(Files.readAllBytes(path))));
      }
    }
    return all;
  }

  private void assertDownloadEqualsSource() throws IOException {
    down(sync().delete(true));
    assertThat(contents(back)).isEqualTo(contents(source));
  }

  private long count(Predicate<Header> kind) {
    return requests.stream().filter(kind).count();
  }

  private long fileRequests() {
    return count(
        h ->
            h.hasAsk()
                || h.hasMutate()
                || h.hasWriteBlock()
                || h.hasReadBlock()
                || h.hasReadRanges());
  }

  private long mebibytesMoved() {
    long read =
        requests.stream()
            .map(Header::getReadBlock)
            .filter(r -> !r.getChecksumOnly())
            .mapToLong(ReadBlock::getLength)
            .sum();
    return read / MIB + count(Header::hasWriteBlock);
  }

  private void once(BooleanSupplier due, Runnable fault) {
    afterRequest =
        () -> {
          if (due.getAsBoolean()) {
            afterRequest = () -> {};
            fault.run();
          }
        };
  }

  private void cutOff() {
    cluster.cutOff(process, cluster.names());
  }

  /** Outlasts the session and the grace period of open files. */
  private void outage(IoTask meanwhile) {
    cutOff();
    var _ =
        Waits.start(
            host,
            "heal",
            () -> {
              host.clock().sleep(Duration.ofSeconds(100));
              meanwhile.run();
              cluster.heal();
              return true;
            });
  }

  /** Ends a copy near its end without a chance to clean up, and starts a new client later. */
  private void interrupt(BatchCluster.Action copy) throws Exception {
    once(() -> mebibytesMoved() >= 11, this::cutOff);
    assertThatThrownBy(copy::run).hasMessageContaining("timed out");
    host.clock().sleep(Duration.ofSeconds(100));
    connect();
  }

  @ParameterizedTest
  @ValueSource(strings = {"raft", "large", "user", "RELEASE_0_5"})
  void treeSurvivesChangesInEveryDirection(String setting) throws Exception {
    for (String path : List.of("a/b/c", "a-b", "a.b/x", "a0", "gone/deep/x", "kind/x", "same")) {
      file(path, 100);
    }
    file("empty", 0);
    Files.write(source.resolve("hole"), new byte[MIB]);
    file("medium", MIB + 5);
    link("a/link", "../a0");
    run(
        setting,
        () -> {
          up(sync());
          assertDownloadEqualsSource();
          Files.move(source.resolve("gone"), source.resolve("new"));
          Files.move(source.resolve("kind"), source.resolve("a/kind"));
          Files.delete(source.resolve("a/link"));
          link("a/link", "b");
          file("kind", 7);
          file("a/b/c", 200);
          Files.setAttribute(source.resolve("a0"), "unix:mode", 0400);
          changeSilently(source.resolve("same"));
          up(sync().delete(true).checksum(true));
          copy(WITHIN, new CopyOptions(Way.REPLACE).preserve(true), "/d/t", "/d/u");
          copy(DOWNLOAD, sync().delete(true).checksum(true), "/d/u", back);
          assertThat(contents(back)).isEqualTo(contents(source));
          assertThat(notices).isEmpty();
        });
  }

  @ParameterizedTest
  @CsvSource({"REPLACE, false", "RESUME, true"})
  void thousandEntriesTakeFewRequests(Way way, boolean preserve) throws Exception {
    for (int i = 0; i < 200; i++) {
      file(i + "/sub/file", i % 10 == 0 ? 110_000 : 500);
      file(i + "/empty", 0);
      link(i + "/link", "empty");
    }
    file("deep/".repeat(60) + "file", MIB);
    run(
        "raft",
        () -> {
          client.stat("/");
          up(new CopyOptions(way).preserve(preserve));
          assertThat(fileRequests()).as("upload").isLessThanOrEqualTo(12);
          assertDownloadEqualsSource();
          assertThat(fileRequests()).as("download").isLessThanOrEqualTo(10);
          assertThat(requests).allMatch(h -> h.getReadRanges().getRangesCount() <= 1);
          up(sync());
          assertThat(fileRequests()).as("no changes").isLessThanOrEqualTo(3);
          up(sync().checksum(true));
          assertThat(fileRequests()).as("checksum").isLessThanOrEqualTo(12);
          assertThat(count(Header::hasMutate)).isZero();
          up(new CopyOptions(way).preserve(preserve));
          assertThat(fileRequests()).as("over the copy").isLessThanOrEqualTo(16);
          copy(WITHIN, new CopyOptions(Way.REPLACE), "/d/t", "/d/u");
          assertThat(mebibytesMoved()).isZero();
          assertThat(
                  requests.stream()
                      .takeWhile(h -> !h.getMutate().getCommand().hasPublish())
                      .filter(h -> h.getMutate().getCommand().hasCreateUnnamed())
                      .count())
              .as("concurrent copies")
              .isGreaterThan(32);
        });
  }

  @Test
  void replacedFilesKeepTheirOwnersAndExtendedAttributes() throws Exception {
    file("owned", 1);
    file("tagged", 1);
    run(
        "raft",
        () -> {
          up(sync());
          admin.setattr("/d/t/owned", AttributeChange.NONE.withOwner(7, 8));
          admin.xattrs("/d/t/tagged").set("user.tag", new byte[] {1});
          file("owned", 2);
          file("tagged", 2);
          up(sync());
          assertThat(admin.stat("/d/t/owned").uid()).isEqualTo(7);
          assertThat(admin.xattrs("/d/t/tagged").list()).containsExactly("user.tag");
          assertDownloadEqualsSource();
        });
  }

  @Test
  void outageAtAnyRequestIsWaitedOutAndReported() throws Exception {
    file("a/b/c", 100_000);
    link("link", "a");
    run(
        "raft",
        () -> {
          CopyOptions waiting = sync().outageLimit(Duration.ofHours(1));
          client.stat("/");
          for (int request = 2; request <= 7; request++) {
            int at = request;
            notices.clear();
            once(() -> fileRequests() == at, () -> outage(() -> {}));
            copy(UPLOAD, waiting, source, "/d/" + at);
            once(() -> fileRequests() == 2 + at % 2, () -> outage(() -> {}));
            copy(DOWNLOAD, waiting, "/d/" + at, back.resolve("" + at));
            assertThat(contents(back.resolve("" + at))).isEqualTo(contents(source));
            assertThat(notices).hasSize(4);
            assertThat(notices.getFirst()).contains("waiting");
            assertThat(notices.getLast()).contains("continuing");
          }
        });
  }

  @Test
  void clusterThatNeverRespondedIsNotWaitedForAndTheWaitEnds() throws Exception {
    run(
        "raft",
        () -> {
          CopyOptions waiting = sync().outageLimit(Duration.ofMinutes(1));
          cutOff();
          assertThatThrownBy(() -> up(waiting)).hasMessageContaining("timed out");
          assertThat(notices).isEmpty();
          connect();
          once(() -> count(Header::hasMutate) > 0, this::cutOff);
          assertThatThrownBy(() -> up(waiting)).hasMessageContaining("timed out");
          assertThat(notices).hasSize(1);
        });
  }

  @ParameterizedTest
  @ValueSource(strings = {"raft", "large", "user"})
  void interruptedSyncContinuesALargeFile(String setting) throws Exception {
    file("large", LARGE);
    run(
        setting,
        () -> {
          interrupt(() -> up(sync()));
          assertThat(admin.readdir("/d/t")).isEmpty();
          up(sync());
          assertThat(mebibytesMoved()).isLessThanOrEqualTo(8);
          assertThat(admin.readdir("/d/t")).hasSize(1);
          assertThat(admin.xattrs("/d/t/large").list()).isEmpty();
          interrupt(() -> down(sync()));
          assertThat(back.resolve("large")).doesNotExist();
          assertDownloadEqualsSource();
          assertThat(mebibytesMoved()).isLessThanOrEqualTo(8);
        });
  }

  @ParameterizedTest
  @ValueSource(strings = {"raft", "large"})
  void deletingItsDirectoryReleasesAPartialUpload(String setting) throws Exception {
    file("large", LARGE);
    run(
        setting,
        () -> {
          new Quotas(admin).setForDirectory("/d", LARGE + MIB, Quotas.UNLIMITED);
          interrupt(() -> up(sync()));
          new TreeDelete(admin).remove("/d/t");
          host.clock().sleep(Duration.ofSeconds(70));
          up(sync());
          assertDownloadEqualsSource();
        });
  }

  @Test
  void laterOfTwoMergingSourcesWins() throws Exception {
    file("a/file", 1);
    file("a/link", 2);
    file("b/file", 4);
    link("b/link", "file");
    Files.setPosixFilePermissions(back, Files.getPosixFilePermissions(source.resolve("b")));
    run(
        "one node",
        () -> {
          copy(UPLOAD, sync(), source.resolve("b"), "/d/t");
          Copier copier =
              new Copier(client, UPLOAD, new CopyOptions(Way.RESUME), notices::add, failures);
          try (CopyPlan plan = new CopyPlan()) {
            copier.plan(plan, source + "/a", "/d/t", false);
            copier.plan(plan, source + "/b", "/d/t", false);
            assertThat(plan.files()).isEqualTo(4);
            assertThat(plan.bytes()).isEqualTo(7);
            copier.run(plan);
          }
          down(sync());
          assertThat(contents(back)).isEqualTo(contents(source.resolve("b")));
        });
  }

  private void assertUploadFails(Errno errno) {
    assertThatThrownBy(() -> up(sync()))
        .isInstanceOfSatisfying(PosixException.class, e -> assertThat(e.errno()).isEqualTo(errno));
  }

  private void leaveOnDisks(long bytes) throws IOException {
    long available = admin.statfs().getAvailableBytes();
    for (String name : cluster.names()) {
      cluster.disk(name).capacityBytes -= available - bytes;
    }
  }

  @ParameterizedTest
  @CsvSource({"user, EDQUOT", "large, EDQUOT", "raft, ENOSPC"})
  void partialUploadIsReleasedWhenItsSpaceIsNeeded(String setting, Errno errno) throws Exception {
    Path large = file("large", LARGE);
    run(
        setting,
        () -> {
          if (errno == Errno.EDQUOT) {
            new Quotas(admin).setForDirectory("/d", LARGE + MIB, Quotas.UNLIMITED);
          } else {
            cluster.names().forEach(name -> cluster.disk(name).capacityBytes = 512 * MIB);
            host.clock().sleep(Duration.ofSeconds(10));
            leaveOnDisks(LARGE + 3 * MIB);
          }
          interrupt(() -> up(sync()));
          Files.move(large, source.resolve("other"));
          host.clock().sleep(Duration.ofMinutes(5));
          assertUploadFails(errno);
          assertThat(admin.readdir("/d/t")).isEmpty();
          // Blocks that the failed upload did not commit have a grace period.
          host.clock().sleep(Duration.ofSeconds(errno == Errno.EDQUOT ? 10 : 900));
          up(sync());
          assertDownloadEqualsSource();
        });
  }

  @Test
  void partialUploadContinuesUnderAQuotaThatFitsItOnce() throws Exception {
    file("large", LARGE);
    run(
        "user",
        () -> {
          admin.mkdir("/other", 0777);
          new Quotas(admin).setForDirectory("/d", LARGE, Quotas.UNLIMITED);
          new Quotas(admin).setForDirectory("/other", MIB, Quotas.UNLIMITED);
          interrupt(() -> up(sync()));
          // Neither an early rejection nor one by another quota releases it.
          for (String target : List.of("/d/early", "/other/late")) {
            assertThatThrownBy(() -> copy(UPLOAD, sync(), source, target))
                .hasMessageContaining("quota");
            host.clock().sleep(Duration.ofMinutes(5));
          }
          up(sync());
          assertThat(mebibytesMoved()).isLessThanOrEqualTo(8);
          assertDownloadEqualsSource();
        });
  }

  @Test
  void partialFileOfAnotherCopyIsKeptForADay() throws Exception {
    Path large = file("large", LARGE);
    run(
        "raft",
        () -> {
          admin.mkdirs("/d/t");
          namedPartial(large, "/d/t/large");
          new AtomicFile(admin, "/d/t/.sandstore-part-" + new UUID(1, 2)).write(new byte[1]);
          up(sync().delete(true).exclude(List.of("large")));
          assertThat(admin.readdir("/d/t")).hasSize(2);
          Files.write(large, new byte[1]);
          up(sync());
          assertThat(admin.readdir("/d/t"))
              .extracting(DirectoryPage.Entry::name)
              .containsExactly(".sandstore-part-" + new UUID(1, 2), "large");
          cluster.setWallOffset(process, Duration.ofHours(25));
          up(sync());
          assertThat(admin.readdir("/d/t")).hasSize(1);
        });
  }

  @ParameterizedTest
  @ValueSource(strings = {"REPLACE", "RESUME", "SYNC"})
  void downloadRemovesEveryPartialFileThatIsNotBeingWritten(Way way) throws Exception {
    file("#sorts-first/#file", 1);
    Path directory = Files.createDirectory(back.resolve("#sorts-first"));
    Files.createFile(directory.resolve(".sandstore-part-" + new UUID(1, 1)));
    Files.createFile(back.resolve(".sandstore-get-" + new UUID(1, 2)));
    Path active = Files.createFile(back.resolve(".sandstore-part-" + new UUID(1, 3)));
    Path unrelated = Files.createFile(back.resolve(".sandstore-part-" + "x".repeat(36)));
    run(
        "one node",
        () -> {
          up(sync());
          try (FileChannel writer = FileChannel.open(active, StandardOpenOption.WRITE)) {
            assertThat(writer.tryLock()).isNotNull();
            down(new CopyOptions(way));
            assertThat(active).exists();
          }
          Files.delete(unrelated);
          down(new CopyOptions(way));
          assertThat(contents(back)).isEqualTo(contents(source));
        });
  }

  @Test
  void downloadOfOneFileRemovesOnlyItsOwnPartialFiles() throws Exception {
    file("large", LARGE);
    String other = ".sandstore-part-" + new UUID(1, 1);
    Files.createFile(back.resolve(other));
    run(
        "raft",
        () -> {
          up(sync());
          Path target = back.resolve("large");
          interrupt(() -> copy(DOWNLOAD, new CopyOptions(Way.RESUME), "/d/t/large", target));
          assertThat(back.toFile().list()).hasSize(2);
          admin.truncate("/d/t/large", 5);
          copy(DOWNLOAD, new CopyOptions(Way.REPLACE), "/d/t/large", target);
          assertThat(back.toFile().list()).containsOnly("large", other);
        });
  }

  @ParameterizedTest
  @ValueSource(strings = {".sandstore-part-", ".sandstore-get-"})
  void partialFileIsUploadedOnlyUnderAnotherName(String prefix) throws Exception {
    Path partial = file(prefix + new UUID(1, 1), 1);
    run(
        "one node",
        () -> {
          up(sync());
          copy(UPLOAD, new CopyOptions(Way.REPLACE), partial, "/d/t/" + partial.getFileName());
          assertThat(admin.readdir("/d/t")).isEmpty();
          copy(UPLOAD, new CopyOptions(Way.REPLACE), partial, "/d/t/rescued");
          assertThat(admin.readAll("/d/t/rescued")).isEqualTo(Files.readAllBytes(partial));
          assertThat(notices).singleElement().asString().contains("unfinished");
        });
  }

  @ParameterizedTest
  @CsvSource({"RESUME, 2, 0", "RESUME, 5, 1", "REPLACE, 5, 0"})
  void signalLeavesOnlyTheResumablePartOfALargeFile(Way way, int mebibytes, int parts)
      throws Exception {
    file("file", mebibytes * MIB);
    Path target = Files.writeString(back.resolve("file"), "old");
    run(
        "one node",
        () -> {
          up(sync());
          Copier copier =
              new Copier(client, DOWNLOAD, new CopyOptions(way), notices::add, failures);
          List<String> atExit = new ArrayList<>();
          once(
              () -> back.toFile().list().length == 2,
              () -> {
                copier.abandon();
                atExit.addAll(List.of(back.toFile().list()));
                cutOff();
              });
          try (CopyPlan plan = new CopyPlan()) {
            copier.plan(plan, "/d/t/file", target.toString(), true);
            assertThatThrownBy(() -> copier.run(plan)).isInstanceOf(IOException.class);
          }
          assertThat(atExit).hasSize(1 + parts);
          assertThat(target).hasContent("old");
        });
  }

  @Test
  void downloadStartsAgainIfAnotherCopyRemovesItsPartialFile() throws Exception {
    file("file", 5 * MIB);
    run(
        "one node",
        () -> {
          up(sync());
          once(
              () -> back.toFile().list().length == 1,
              () -> assertThat(back.toFile().listFiles()[0].delete()).isTrue());
          assertDownloadEqualsSource();
          assertThat(notices).singleElement().asString().contains("retrying");
        });
  }

  @Test
  void partialFileIsPrivateAndIsNotContinuedIfOthersCanReachIt() throws Exception {
    Path large = file("sub/large", LARGE);
    run(
        "raft",
        () -> {
          admin.mkdirs("/d/t/sub");
          String partial = namedPartial(large, "/d/t/sub/large");
          admin.setattr(partial, AttributeChange.NONE.withOwner(7, 8));
          long foreign = admin.stat(partial).inode();
          up(sync());
          assertThat(admin.stat("/d/t/sub/large").inode()).isNotEqualTo(foreign);
          interrupt(() -> down(sync()));
          Path sub = back.resolve("sub");
          Path part = sub.toFile().listFiles()[0].toPath();
          assertThat((int) Files.getAttribute(part, "unix:mode") & 0777).isEqualTo(0600);
          Path alias = Files.createLink(back.resolve("alias"), part);
          down(sync());
          assertThat(Files.isSameFile(alias, sub.resolve("large"))).isFalse();
        });
  }

  @ParameterizedTest
  @ValueSource(ints = {10, 5 * MIB})
  void fileReplacedAfterPlanningGetsItsNewMode(int size) throws Exception {
    Path file = file("file", size);
    Files.setAttribute(file, "unix:mode", 0644);
    run(
        "one node",
        () -> {
          Copier copier = new Copier(client, UPLOAD, sync(), notices::add, failures);
          try (CopyPlan plan = new CopyPlan()) {
            copier.plan(plan, source.toString(), "/d/t", true);
            Files.move(file, source.resolve("old"));
            Files.setAttribute(file("file", size), "unix:mode", 0600);
            copier.run(plan);
          }
          assertThat(admin.stat("/d/t/file").mode()).isEqualTo(0600);
        });
  }

  @Test
  void directorySwappedDuringItsWalkMarksItsFilesAsUnreadable() throws IOException {
    Path directory = file("d/a", 1).getParent();
    file("d/b", 1);
    try (LocalWalk walk = LocalWalk.of(directory)) {
      walk.next();
      walk.next();
      Files.move(directory, source.resolve("old"));
      Files.createDirectory(directory);
      assertThat(walk.next().error()).isInstanceOf(NoSuchFileException.class);
    }
  }

  @Test
  void changedSourceOrCorruptPartialFileIsNotContinued() throws Exception {
    Path large = file("large", LARGE);
    run(
        "raft",
        () -> {
          admin.mkdir("/d/t", 0700);
          new Quotas(admin).setForDirectory("/d/t", LARGE + MIB, Quotas.UNLIMITED);
          interrupt(() -> up(sync()));
          changeSilently(large);
          up(sync());
          interrupt(() -> down(sync()));
          Files.writeString(
              back.toFile().listFiles()[0].toPath(), "corrupt", StandardOpenOption.WRITE);
          assertDownloadEqualsSource();
        });
  }

  @Test
  void sourceThatChangesDuringAnOutageIsCopiedAgain() throws Exception {
    Path large = file("large", LARGE);
    run(
        "raft",
        () -> {
          CopyOptions waiting = new CopyOptions(Way.REPLACE).outageLimit(Duration.ofHours(1));
          once(() -> mebibytesMoved() >= 11, () -> outage(() -> changeSilently(large)));
          up(waiting);
          assertThat(Arrays.mismatch(admin.readAll("/d/t/large"), Files.readAllBytes(large)))
              .isEqualTo(-1);
          IoTask overwrite =
              () -> {
                try (SandFile file = admin.open("/d/t/large", EnumSet.of(OpenFlag.O_WRONLY), 0)) {
                  file.write(ByteBuffer.wrap(new byte[] {1}), 0);
                }
              };
          once(() -> mebibytesMoved() >= 11, () -> outage(overwrite));
          down(waiting);
          assertThat(
                  Arrays.mismatch(
                      admin.readAll("/d/t/large"), Files.readAllBytes(back.resolve("large"))))
              .isEqualTo(-1);
        });
  }

  @Test
  void streamContinuesAfterAnOutageBeyondItsBuffer() throws Exception {
    byte[] bytes = BatchCluster.content(1, 66 * MIB + 1);
    run(
        "one node",
        () -> {
          once(() -> mebibytesMoved() >= 66, () -> outage(() -> {}));
          CopyOptions waiting = new CopyOptions(Way.REPLACE).outageLimit(Duration.ofHours(1));
          new Copier(client, UPLOAD, waiting, notices::add, failures)
              .upload(new ByteArrayInputStream(bytes), "/d/f");
          assertThat(notices).hasSize(2);
          assertThat(admin.stat("/d/f").mode()).isEqualTo(0644);
          assertThat(Arrays.mismatch(admin.readAll("/d/f"), bytes)).isEqualTo(-1);
        });
  }

  @Test
  void growingFileIsSentOnceAndAnOverwrittenOneKeepsItsOldCopy() throws Exception {
    Path log = file("log", 5 * MIB);
    run(
        "raft",
        () -> {
          afterRequest = () -> writeByte(log, StandardOpenOption.APPEND);
          up(sync());
          assertThat(mebibytesMoved()).isLessThan(8);
          long inode = admin.stat("/d/t/log").inode();
          afterRequest = () -> writeByte(log, StandardOpenOption.WRITE);
          assertThatThrownBy(() -> up(sync())).hasMessageContaining("overwritten");
          assertThat(admin.stat("/d/t/log").inode()).isEqualTo(inode);
        });
  }

  private void writeByte(Path file, StandardOpenOption where) {
    try {
      Files.write(file, new byte[] {(byte) requests.size()}, where);
      Files.setLastModifiedTime(file, FileTime.fromMillis(requests.size() * 1000L));
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  @Test
  void directoryThatCannotBeCreatedFailsTheCopyWithItsError() throws Exception {
    file("a/file", 1);
    run(
        "user",
        () ->
            assertThatThrownBy(() -> copy(UPLOAD, sync(), source, "/denied"))
                .isInstanceOfSatisfying(
                    PosixException.class, e -> assertThat(e.errno()).isEqualTo(Errno.EACCES)));
  }

  @Test
  void vanishedFilesAndRejectedDirectoriesDoNotStopTheRest() throws Exception {
    List<Path> vanishing = List.of(file("gone1", 1), file("gone2", 5 * MIB));
    for (String path : List.of("foreign/new/deep/f", "foreign/new/f", "swapped/f", "z/f")) {
      file(path, 1);
    }
    run(
        "user",
        () -> {
          client.mkdirs("/d/t/obsolete");
          admin.mkdir("/d/t/foreign", 0755);
          client.mkdir("/d/elsewhere", 0755);
          Copier copier = new Copier(client, UPLOAD, sync().delete(true), notices::add, failures);
          try (CopyPlan plan = new CopyPlan()) {
            copier.plan(plan, source.toString(), "/d/t", true);
            for (Path path : vanishing) {
              Files.delete(path);
            }
            client.symlink("../elsewhere", "/d/t/swapped");
            copier.run(plan);
          }
          assertThatThrownBy(failures::requireNone).hasMessageContaining("5 paths");
          assertThat(reported)
              .map(message -> message.replaceFirst(":.*", "").replace(source + "/", ""))
              .containsOnly("gone1", "gone2", "/d/t/foreign", "/d/t/foreign/new", "/d/t/swapped");
          assertThat(admin.readdir("/d/t"))
              .extracting(DirectoryPage.Entry::name)
              .containsExactly("foreign", "swapped", "z");
          assertThat(admin.readAll("/d/t/z/f")).hasSize(1);
          assertThat(admin.readdir("/d/elsewhere")).isEmpty();
        });
  }

  @Test
  void privateSourceIsNotCopiedIntoADirectoryThatStaysOpen() throws Exception {
    file("secret", 1);
    Files.setAttribute(source, "unix:mode", 0700);
    run(
        "user",
        () -> {
          assertThatThrownBy(() -> copy(UPLOAD, sync(), source, "/d"))
              .hasMessageContaining("as private as its source");
          assertThat(admin.readdir("/d")).isEmpty();
        });
  }

  @Test
  void uploadContinuesAfterTheMachineHasSlept() throws Exception {
    file("large", LARGE);
    run(
        "raft",
        () -> {
          once(
              () -> mebibytesMoved() >= 11, () -> cluster.suspend(process, Duration.ofMinutes(25)));
          up(new CopyOptions(Way.REPLACE).outageLimit(Duration.ofMinutes(5)));
          assertThat(mebibytesMoved()).isLessThan(23);
          assertDownloadEqualsSource();
        });
  }

  @Test
  void exceededQuotaDeletesNothingAndKeepsNoPartialFile() throws Exception {
    Path old = file("old", 10);
    run(
        "user",
        () -> {
          up(sync());
          new Quotas(admin).setForDirectory("/d/t", 6 * MIB, Quotas.UNLIMITED);
          Files.delete(old);
          Path large = file("large", LARGE);
          assertThatThrownBy(() -> up(sync().delete(true)))
              .isInstanceOfSatisfying(
                  PosixException.class, e -> assertThat(e.errno()).isEqualTo(Errno.EDQUOT));
          assertThat(admin.readdir("/d/t"))
              .extracting(DirectoryPage.Entry::name)
              .containsExactly("old");
          Files.delete(large);
          file("fits", 5 * MIB);
          up(sync().delete(true));
          assertDownloadEqualsSource();
        });
  }

  @Test
  void excludedFilesAreNeitherCopiedNorDeleted() throws Exception {
    for (String path : List.of("old/a/x", "old/b/keep.log", "old/b/x", "old/c/x")) {
      file(path, 1);
    }
    run(
        "raft",
        () -> {
          up(sync());
          down(sync());
          Files.move(source.resolve("old"), source.resolve("build"));
          CopyOptions excluding = sync().delete(true).exclude(List.of("*.log", "/build/"));
          up(excluding);
          assertThat(admin.readAll("/d/t/old/b/keep.log")).hasSize(1);
          down(excluding);
          assertThat(contents(back)).containsOnlyKeys("", "old", "old/b", "old/b/keep.log");
          file("old", 1);
          assertThatThrownBy(() -> up(excluding)).hasMessageContaining("excluded files");
        });
  }

  @Test
  void treeThatCannotBeDeletedStaysIntactAndTheRestIsSynced() throws Exception {
    file("new", 1);
    run(
        "raft",
        () -> {
          admin.mkdirs("/d/t/a");
          admin.mkdirs("/d/t/z");
          new Snapshots(admin).create("/d/t/z", "named");
          assertThatThrownBy(() -> up(sync().delete(true))).hasMessageContaining("snapshot");
          assertThat(admin.readdir("/d/t"))
              .extracting(DirectoryPage.Entry::name)
              .containsExactly("new", "z");
        });
  }

  @Test
  void linksAreFollowedExceptForCyclesAndDanglingOnes() throws Exception {
    file("real/file", 5);
    link("real/cycle", "..");
    link("alias", "real");
    link("dangling", "../nowhere");
    run(
        "raft",
        () -> {
          up(sync());
          assertThat(notices).singleElement().asString().contains("1 symbolic link", "../nowhere");
          assertThatThrownBy(() -> down(sync().followLinks(true))).hasMessageContaining("3 paths");
          assertThat(reported)
              .map(message -> message.replaceFirst(":.*", ""))
              .containsExactly("/d/t/alias/cycle", "/d/t/dangling", "/d/t/real/cycle");
          assertThat(contents(back))
              .containsOnlyKeys("", "alias", "alias/file", "real", "real/file");
          assertThatThrownBy(() -> up(sync().followLinks(true).delete(true)))
              .hasMessageContaining("3 paths");
          assertThat(admin.lstat("/d/t/alias").isDirectory()).isTrue();
          assertThat(admin.lstat("/d/t/dangling").isSymlink()).as("not deleted").isTrue();
        });
  }

  @Test
  void unreadableDirectoryFailsADownloadButNotAnUploadBesideIt() throws Exception {
    file("file", 5);
    run(
        "user",
        () -> {
          up(sync());
          admin.mkdir("/d/t/closed", 0744);
          new AtomicFile(admin, "/d/t/closed/secret").write(new byte[3]);
          assertThatThrownBy(() -> down(sync())).hasMessageContaining("cannot search");
          assertThat(contents(back)).containsOnlyKeys("", "closed", "file");
          admin.setattr("/d/t/closed", AttributeChange.NONE.withMode(0700));
          file("file", 6);
          up(new CopyOptions(Way.REPLACE));
          assertThat(admin.readAll("/d/t/file")).hasSize(6);
        });
  }

  @Test
  void uploadIntoAHugeDirectorySkipsMostOfItsListing() throws Exception {
    file("z/same", 1);
    run(
        "raft",
        () -> {
          up(sync());
          long inode = admin.stat("/d/t/z/same").inode();
          FileBatches.publish(
              admin.parts(),
              IntStream.range(0, 30_000)
                  .mapToObj(i -> NewEntry.file(EntryName.of(admin, "/d/t/" + i), 0644))
                  .map(file -> new FileBatches.SmallFile(file, new byte[0]))
                  .toList());
          file("z/new", 1);
          up(sync());
          assertThat(count(h -> h.getAsk().getQuery().hasReadTree())).isLessThanOrEqualTo(5);
          assertThat(admin.stat("/d/t/z/same").inode()).isEqualTo(inode);
          assertThat(admin.readAll("/d/t/z/new")).hasSize(1);
        });
  }

  /**
   * Creates the partial file that an interrupted sync of release 0.4.0 leaves, and returns its
   * path.
   */
  private String namedPartial(Path file, String target) throws IOException {
    String partial = NamedPartials.path(sync(), target, file);
    new AtomicFile(admin, partial)
        .mode(AtomicFile.PRIVATE)
        .write(Arrays.copyOf(Files.readAllBytes(file), MIB));
    return partial;
  }
}
