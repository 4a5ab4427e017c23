package io.sandstore.cli;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.sandstore.cli.internal.output.ExitCode;
import io.sandstore.client.AttributeChange;
import io.sandstore.client.ClientConfig;
import io.sandstore.client.DirectoryPage;
import io.sandstore.client.OpenFlag;
import io.sandstore.client.SandFile;
import io.sandstore.client.SandstoreClient;
import io.sandstore.devcluster.Failover;
import io.sandstore.devcluster.Smoke;
import io.sandstore.host.jvm.JvmHost;
import io.sandstore.integration.TestCluster;
import io.sandstore.rpc.PosixException;
import io.sandstore.wire.ClusterStatus;
import io.sandstore.wire.Errno;
import java.io.InputStream;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.net.InetAddress;
import java.net.Socket;
import java.net.URI;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.nio.file.DirectoryNotEmptyException;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.FileSystem;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.StandardOpenOption;
import java.util.ArrayList;
import java.util.EnumSet;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import picocli.CommandLine;

/** What clients see of a healthy cluster of three real processes, and of what they do wrong. */
@Tag("slow")
class ClusterTest {

  @TempDir static Path directory;
  private static TestCluster cluster;
  private static SandstoreClient client;

  @BeforeAll
  static void start() throws Exception {
    cluster = new TestCluster(directory.resolve("cluster"), Map.of());
    client = cluster.client();
  }

  @AfterAll
  static void stop() throws Exception {
    client.close();
    cluster.close();
  }

  private static void refused(
      Errno errno, org.assertj.core.api.ThrowableAssert.ThrowingCallable call) {
    assertThatThrownBy(call)
        .isInstanceOfSatisfying(PosixException.class, e -> assertThat(e.errno()).isEqualTo(errno));
  }

  @Test
  void theSmokeTestPasses() throws Exception {
    List<Smoke.Step> steps = new Smoke(client, "/smoke", step -> {}).run();
    assertThat(steps).hasSizeGreaterThan(20).allMatch(Smoke.Step::passed);
  }

  // --- The defects of the Go original, none of which may come back ---

  @Test
  void readHonoursOffsetAndLength() throws Exception {
    byte[] data = TestCluster.content(1, 300_000);
    TestCluster.write(client, "/ranged", data);
    Random random = new Random(5);
    try (SandFile file = client.open("/ranged", TestCluster.READ, 0)) {
      for (int i = 0; i < 50; i++) {
        int at = random.nextInt(data.length);
        ByteBuffer some = ByteBuffer.allocate(1 + random.nextInt(1000));
        int count = file.read(some, at);
        assertThat(count).isEqualTo(Math.min(some.capacity(), data.length - at));
        assertThat(some.array()).startsWith(java.util.Arrays.copyOfRange(data, at, at + count));
      }
    }
  }

  @Test
  void aSparseWriteLandsWhereItBelongsAndCostsNothingBefore() throws Exception {
    try (SandFile file = client.open("/sparse", TestCluster.CREATE, 0644)) {
      file.write(ByteBuffer.wrap(new byte[] {9}), 1L << 40);
      file.fsync();
      assertThat(file.stat().size()).isEqualTo((1L << 40) + 1);
      ByteBuffer one = ByteBuffer.allocate(2);
      file.read(one, (1L << 40) - 1);
      assertThat(one.array()).containsExactly(0, 9);
    }
  }

  @Test
  void concurrentAppendersLoseNothing() throws Exception {
    client.open("/log", TestCluster.CREATE, 0644).close();
    List<Thread> threads = new ArrayList<>();
    for (int t = 0; t < 4; t++) {
      int writer = t;
      threads.add(
          Thread.ofVirtual()
              .start(
                  () -> {
                    try (SandstoreClient mine = cluster.client();
                        SandFile file =
                            mine.open(
                                "/log", EnumSet.of(OpenFlag.O_WRONLY, OpenFlag.O_APPEND), 0)) {
                      for (int i = 0; i < 25; i++) {
                        file.write(
                            ByteBuffer.wrap(
                                "%d-%02d\n".formatted(writer, i).getBytes(StandardCharsets.UTF_8)));
                        file.fsync();
                      }
                    } catch (java.io.IOException e) {
                      throw new java.io.UncheckedIOException(e);
                    }
                  }));
    }
    for (Thread thread : threads) {
      thread.join();
    }
    String[] lines =
        new String(TestCluster.read(client, "/log"), StandardCharsets.UTF_8).split("\n");
    assertThat(lines).hasSize(100).doesNotHaveDuplicates();
  }

  @Test
  void concurrentWritersOfDisjointRangesLoseNothing() throws Exception {
    client.open("/shared", TestCluster.CREATE, 0644).close();
    byte[] data = TestCluster.content(3, 8 * 100_000);
    List<Thread> threads = new ArrayList<>();
    for (int t = 0; t < 8; t++) {
      int at = t * 100_000;
      threads.add(
          Thread.ofVirtual()
              .start(
                  () -> {
                    try (SandFile file = client.open("/shared", EnumSet.of(OpenFlag.O_WRONLY), 0)) {
                      file.write(ByteBuffer.wrap(data, at, 100_000), at);
                    } catch (java.io.IOException e) {
                      throw new java.io.UncheckedIOException(e);
                    }
                  }));
    }
    for (Thread thread : threads) {
      thread.join();
    }
    assertThat(TestCluster.read(client, "/shared")).isEqualTo(data);
  }

  /** One thread, many files, all with something in their buffers. */
  @Test
  void anyNumberOfFilesMayBeOpenForWriting() throws Exception {
    client.mkdir("/open", 0755);
    List<SandFile> files = new ArrayList<>();
    for (int i = 0; i < 60; i++) {
      files.add(client.open("/open/" + i, TestCluster.CREATE, 0644));
    }
    byte[] data = TestCluster.content(12, 100_000);
    for (SandFile file : files) {
      file.write(ByteBuffer.wrap(data));
    }
    for (SandFile file : files) {
      file.close();
    }
    assertThat(TestCluster.read(client, "/open/59")).isEqualTo(data);
  }

  /**
   * The Go original rewrote a whole chunk for every flush. What others of these tests wrote may be
   * merged meanwhile, into less than a MiB; and copies of what was there come to a node late.
   */
  @Test
  void aSmallOverwriteWritesASmallBlock() throws Exception {
    TestCluster.write(client, "/amplify", TestCluster.content(2, 8 << 20));
    Set<String> before = blocksOnDisks().keySet();
    try (SandFile file = client.open("/amplify", EnumSet.of(OpenFlag.O_WRONLY), 0)) {
      file.write(ByteBuffer.wrap(new byte[50_000]), 3_000_000);
    }
    assertThat(TestCluster.read(client, "/amplify")[3_000_000]).isZero();
    Map<String, Long> written = blocksOnDisks();
    written.keySet().removeAll(before);
    assertThat(written.values())
        .anyMatch(bytes -> bytes > 50_000 && bytes < 51_000)
        .allMatch(bytes -> bytes < 1 << 20);
  }

  /** The blocks that any node has, and their bytes on its disk. */
  private static Map<String, Long> blocksOnDisks() throws Exception {
    Map<String, Long> blocks = new TreeMap<>();
    for (String node : cluster.nodes.names()) {
      for (Path file : TestCluster.files(cluster.nodes.data(node).resolve("blocks"))) {
        blocks.merge(file.getFileName().toString(), file.toFile().length(), Math::max);
      }
    }
    return blocks;
  }

  @Test
  void removeAndRenameOverRefuseDirectoriesWithFiles() throws Exception {
    client.mkdirs("/full/inside");
    client.mkdir("/other", 0755);
    refused(Errno.ENOTEMPTY, () -> client.rmdir("/full"));
    refused(Errno.EISDIR, () -> client.unlink("/full"));
    refused(Errno.ENOTEMPTY, () -> client.rename("/other", "/full"));
    client.rename("/full", "/other");
    assertThat(client.stat("/other/inside").isDirectory()).isTrue();
  }

  @Test
  void overwrittenAndRemovedDataIsCollected() throws Exception {
    try (Stream<Path> ignored = Files.list(directory)) {
      byte[] data = TestCluster.content(4, 9 << 20);
      TestCluster.write(client, "/big", data);
      long full = blocks();
      TestCluster.write(client, "/big", new byte[10]);
      TestCluster.await(() -> blocks() <= full - 2);
      TestCluster.write(client, "/big", data);
      client.unlink("/big");
      TestCluster.await(() -> blocks() <= full - 2);
    }
  }

  private static long blocks() throws Exception {
    return TestCluster.status(client, "sandstore-0").getBlocks();
  }

  @Test
  void flagsAreHonoured() throws Exception {
    TestCluster.write(client, "/flags", new byte[] {1, 2, 3});
    refused(
        Errno.EEXIST,
        () ->
            client.open(
                "/flags", EnumSet.of(OpenFlag.O_WRONLY, OpenFlag.O_CREAT, OpenFlag.O_EXCL), 0));
    client.open("/flags", EnumSet.of(OpenFlag.O_WRONLY, OpenFlag.O_TRUNC), 0).close();
    assertThat(client.stat("/flags").size()).isZero();
    refused(
        Errno.EINVAL,
        () -> client.open("/flags", EnumSet.of(OpenFlag.O_RDONLY, OpenFlag.O_TRUNC), 0));
    refused(Errno.EINVAL, () -> client.open("/flags", EnumSet.of(OpenFlag.O_CREAT), 0));
    refused(
        Errno.ENOENT,
        () -> client.open("/nothing", EnumSet.of(OpenFlag.O_WRONLY, OpenFlag.O_TRUNC), 0));
  }

  /** A client that knows a single node, and not the primary, does everything through it. */
  @Test
  void anyNodeIsACorrectEntry() throws Exception {
    byte[] data = TestCluster.content(6, 5 << 20);
    for (String name : cluster.nodes.names()) {
      try (SandstoreClient one = SandstoreClient.connect(cluster.nodes.address(name))) {
        TestCluster.write(one, "/via-" + name, data);
        for (String other : cluster.nodes.names()) {
          try (SandstoreClient reader = SandstoreClient.connect(cluster.nodes.address(other))) {
            assertThat(TestCluster.read(reader, "/via-" + name)).isEqualTo(data);
          }
        }
      }
    }
  }

  // --- Metadata ---

  @Test
  void attributesAreKept() throws Exception {
    TestCluster.write(client, "/attributes", new byte[5]);
    var changed =
        client.setattr(
            "/attributes",
            AttributeChange.NONE.withMode(0640).withOwner(12, 34).withMtime(1234567));
    assertThat(changed.mode()).isEqualTo(0640);
    assertThat(client.stat("/attributes")).isEqualTo(changed);
    assertThat(List.of(changed.uid(), changed.gid())).containsExactly(12, 34);
    assertThat(changed.mtimeMs()).isEqualTo(1234567);
  }

  @Test
  void aLargeDirectoryComesInPages() throws Exception {
    client.mkdir("/many", 0755);
    List<java.util.concurrent.Future<?>> creates = new ArrayList<>();
    try (var threads = java.util.concurrent.Executors.newVirtualThreadPerTaskExecutor()) {
      for (int i = 0; i < 2500; i++) {
        String path = "/many/%05d".formatted(i);
        creates.add(
            threads.submit(
                () -> {
                  client.open(path, EnumSet.of(OpenFlag.O_WRONLY, OpenFlag.O_CREAT), 0644).close();
                  return null;
                }));
      }
    }
    for (java.util.concurrent.Future<?> create : creates) {
      create.get();
    }
    List<DirectoryPage.Entry> all = client.readdir("/many");
    assertThat(all.size()).isEqualTo(2500);
    assertThat(all.stream().map(DirectoryPage.Entry::name)).isSorted();
    assertThat(client.readdir("/many", "00999", 10).entries())
        .hasSize(10)
        .first()
        .extracting(DirectoryPage.Entry::name)
        .isEqualTo("01000");
  }

  @Test
  void symbolicLinksAreFollowedAndLoopsRefused() throws Exception {
    client.mkdirs("/links/dir");
    TestCluster.write(client, "/links/dir/file", new byte[] {4});
    client.symlink("dir", "/links/relative");
    client.symlink("/links/dir", "/links/absolute");
    client.symlink("../links/dir/file", "/links/dotted");
    client.symlink("loop", "/links/loop");
    for (String path : List.of("/links/relative/file", "/links/absolute/file", "/links/dotted")) {
      assertThat(TestCluster.read(client, path)).containsExactly(4);
    }
    refused(Errno.ELOOP, () -> client.stat("/links/loop"));
    assertThat(client.lstat("/links/loop").isSymlink()).isTrue();
  }

  // --- java.nio.file ---

  @Test
  void anyJavaProgramWorksThroughTheNioProvider(@TempDir Path local) throws Exception {
    Path root = Path.of(URI.create("sand://" + cluster.nodes.seeds() + "/nio"));
    try (FileSystem ignored = root.getFileSystem()) {
      Files.createDirectories(root.resolve("a/b"));
      byte[] data = TestCluster.content(8, 3 << 20);
      Path source = Files.write(local.resolve("source"), data);
      Path copied = Files.copy(source, root.resolve("a/b/file"));
      assertThat(Files.readAllBytes(copied)).isEqualTo(data);
      assertThat(Files.size(copied)).isEqualTo(data.length);
      assertThat(Files.mismatch(Files.copy(copied, local.resolve("back")), source)).isEqualTo(-1);
      Files.writeString(root.resolve("text"), "one\n");
      Files.writeString(root.resolve("text"), "two\n", StandardOpenOption.APPEND);
      assertThat(Files.readAllLines(root.resolve("text"))).containsExactly("one", "two");
      try (Stream<Path> walk = Files.walk(root)) {
        assertThat(walk.map(p -> root.relativize(p).toString()))
            .containsExactlyInAnyOrder("", "a", "a/b", "a/b/file", "text");
      }
      assertThatThrownBy(() -> Files.delete(root.resolve("a")))
          .isInstanceOf(DirectoryNotEmptyException.class);
      assertThatThrownBy(() -> Files.readString(root.resolve("none")))
          .isInstanceOf(NoSuchFileException.class);
      assertThatThrownBy(() -> Files.createDirectory(root.resolve("a")))
          .isInstanceOf(FileAlreadyExistsException.class);
      assertThatThrownBy(() -> Files.move(copied, root.resolve("text")))
          .isInstanceOf(FileAlreadyExistsException.class);
      Files.move(copied, root.resolve("text"), StandardCopyOption.REPLACE_EXISTING);
      assertThat(Files.size(root.resolve("text"))).isEqualTo(data.length);
      Files.createSymbolicLink(root.resolve("link"), root.getFileSystem().getPath("text"));
      assertThat(Files.isSameFile(root.resolve("link"), root.resolve("text"))).isTrue();
      assertThat(Files.readSymbolicLink(root.resolve("link")).toString()).isEqualTo("text");
      Files.setPosixFilePermissions(
          root.resolve("text"),
          java.nio.file.attribute.PosixFilePermissions.fromString("r--r-----"));
      assertThat(
              java.nio.file.attribute.PosixFilePermissions.toString(
                  Files.getPosixFilePermissions(root.resolve("text"))))
          .isEqualTo("r--r-----");
      assertThat(Files.getFileStore(root).getTotalSpace()).isPositive();
      try (var files = Files.newDirectoryStream(root, "t*")) {
        assertThat(files).extracting(p -> p.getFileName().toString()).containsExactly("text");
      }
    }
  }

  // --- Bad input ---

  @Test
  void badPathsGetATypedRefusal() {
    refused(Errno.EINVAL, () -> client.mkdir("/a/../b", 0755));
    refused(Errno.EINVAL, () -> client.mkdir("/.", 0755));
    refused(Errno.EINVAL, () -> client.mkdir("/nul\0name", 0755));
    refused(Errno.ENAMETOOLONG, () -> client.mkdir("/" + "x".repeat(256), 0755));
    refused(Errno.ENAMETOOLONG, () -> client.mkdir("/" + "é".repeat(128), 0755));
    refused(Errno.ENAMETOOLONG, () -> client.stat("/x".repeat(3000)));
    refused(Errno.EINVAL, () -> client.rename("/", "/somewhere"));
    refused(Errno.EEXIST, () -> client.mkdir("/", 0755));
    refused(
        Errno.EFBIG, () -> client.open("/far", TestCluster.CREATE, 0644).truncate(Long.MAX_VALUE));
  }

  @Test
  void garbageOnThePortEndsNoNode() throws Exception {
    Set<Long> before = pids();
    Random random = new Random(11);
    String preface = "SANDST\0\1";
    List<byte[]> attacks = new ArrayList<>();
    attacks.add("GET / HTTP/1.1\r\nHost: x\r\n\r\n".getBytes(StandardCharsets.US_ASCII));
    attacks.add(
        (preface + "\u007f\u007f\u007f\u007f\u007f\u007f\u007f\u007f")
            .getBytes(StandardCharsets.ISO_8859_1));
    attacks.add((preface + "\0\0\0\4\0\0\0\0abcd").getBytes(StandardCharsets.ISO_8859_1));
    attacks.add((preface + "\0\0\0\0\0\0\0\0").getBytes(StandardCharsets.ISO_8859_1));
    for (int i = 0; i < 40; i++) {
      byte[] noise = new byte[random.nextInt(5000)];
      random.nextBytes(noise);
      attacks.add(noise);
    }
    for (byte[] attack : attacks) {
      try (Socket socket = connect()) {
        socket.getOutputStream().write(attack);
        socket.shutdownOutput();
        InputStream in = socket.getInputStream();
        while (in.read() >= 0) {
          // What it answers does not matter, but it must hang up.
        }
      } catch (java.net.SocketException e) {
        // Hung up at once, which is as good.
      }
    }
    assertThat(pids()).isEqualTo(before);
    client.stat("/");
  }

  @Test
  void anotherVersionIsToldSo() throws Exception {
    try (Socket socket = connect()) {
      socket.getOutputStream().write("SANDST\0\2".getBytes(StandardCharsets.ISO_8859_1));
      socket.getOutputStream().flush();
      assertThat(new String(socket.getInputStream().readNBytes(8), StandardCharsets.ISO_8859_1))
          .as("the node's own version, so that the other side can say what is wrong")
          .isEqualTo("SANDST\0\1");
      assertThat(socket.getInputStream().read()).isEqualTo(-1);
    }
  }

  private static Socket connect() throws Exception {
    String address = cluster.nodes.address("sandstore-0");
    Socket socket =
        new Socket(
            InetAddress.getLoopbackAddress(),
            Integer.parseInt(address.substring(address.indexOf(':') + 1)));
    socket.setSoTimeout(20_000);
    return socket;
  }

  private static Set<Long> pids() throws Exception {
    Set<Long> pids = new TreeSet<>();
    for (ClusterStatus.Entry node : client.status().getNodesList()) {
      pids.add(node.getStatus().getPid());
    }
    return pids;
  }

  // --- The command line ---

  private record Run(int code, String err) {}

  private static Run run(String... args) {
    StringWriter err = new StringWriter();
    CommandLine line = Main.commandLine().setErr(new PrintWriter(err, true));
    List<String> all = new ArrayList<>(List.of(args));
    all.addAll(List.of("--target", cluster.nodes.seeds()));
    return new Run(line.execute(all.toArray(String[]::new)), err.toString());
  }

  private static int bench(Path csv, String label, String phases, String... more) throws Exception {
    List<String> words =
        new java.util.ArrayList<>(
            List.of("bench", "--phases", phases, "--duration", "3", "--warm-up", "0"));
    words.addAll(List.of("--concurrency", "2", "--block-size", "65536"));
    words.addAll(List.of("--csv", csv.toString(), "--label", label));
    words.addAll(List.of(more));
    return run(words.toArray(String[]::new)).code();
  }

  @Test
  @Tag("long")
  @Tag("integration")
  void benchWritesTheColumnsOfTheOriginalAndRemovesItsFiles(@TempDir Path local) throws Exception {
    Path csv = local.resolve("bench.csv");
    List<String> phases =
        List.of("PING", "WRITE", "READ", "STAT", "CREATE", "LISTDIR", "SMALL_FILE", "MIXED");
    Path plot = local.resolve("plot.svg");
    assertThat(bench(csv, "one", String.join(",", phases), "--plot", plot.toString())).isZero();
    List<String> lines = Files.readAllLines(csv);
    assertThat(lines.getFirst())
        .startsWith(
            "operation,concurrency,block_size_bytes,p50_ms,p95_ms,p99_ms,p100_ms,total_ops,"
                + "error_count");
    assertThat(lines.subList(1, lines.size()))
        .hasSize(phases.size())
        .allMatch(line -> line.split(",", -1)[1].equals("2") && line.split(",", -1)[8].equals("0"))
        .noneMatch(line -> line.split(",", -1)[7].equals("0"));
    assertThat(Files.readString(plot)).startsWith("<svg").contains("small-file x2", "p99.9");
    assertThat(local.resolve("bench.csv.machine.json")).content().contains("diskMegabytes");
    assertThat(client.readdir("/")).noneMatch(entry -> entry.name().startsWith("bench"));
    assertThat(run("bench", "--concurrency", "0").code()).isEqualTo(ExitCode.USAGE.number());

    assertThat(bench(csv, "other", "STAT", "--rate", "50")).isZero();
    String[] ratios = {"ratios", csv.toString(), "--of", "other", "--over", "one"};
    assertThat(Main.commandLine().execute(ratios)).isZero();
    ratios[3] = "nobody";
    assertThat(Main.commandLine().execute(ratios)).isEqualTo(ExitCode.USAGE.number());
    ratios =
        new String[] {
          "ratios", csv.toString(), "--of", "other", "--over", "one", "--at-least", "1e6"
        };
    assertThat(Main.commandLine().execute(ratios)).isEqualTo(ExitCode.DATA.number());
  }

  @Test
  @Tag("long")
  @Tag("integration")
  void anOutageIsMeasuredUnderLoad() throws Exception {
    Failover.Outcome calm = Failover.measure(client, "/calm", "true");
    assertThat(calm.errors()).isZero();
    assertThat(calm.writes()).isPositive();
    assertThatThrownBy(() -> Failover.measure(client, "/failing", "exit 3"))
        .hasMessageContaining("failed with exit code 3");
  }

  @Test
  void theStatusOfAllNodesComesThroughAnyOne() throws Exception {
    for (String name : cluster.nodes.names()) {
      try (SandstoreClient one =
          new SandstoreClient(JvmHost.create(4), ClientConfig.of(cluster.nodes.address(name)))) {
        assertThat(one.status().getNodesList())
            .hasSize(3)
            .allMatch(ClusterStatus.Entry::hasStatus)
            .extracting(ClusterStatus.Entry::getName)
            .isEqualTo(cluster.nodes.names());
      }
    }
  }

  @Test
  void commandsCopyTreesAndExitWithCodesAScriptCanUse(@TempDir Path local) throws Exception {
    Path tree = Files.createDirectories(local.resolve("tree/sub"));
    Files.write(tree.resolve("file"), TestCluster.content(9, 100_000));
    Files.createSymbolicLink(local.resolve("tree/link"), Path.of("sub/file"));
    assertThat(run("put", "-q", local.resolve("tree").toString(), "/cli").code()).isZero();
    assertThat(run("get", "-q", "/cli", local.resolve("back").toString()).code()).isZero();
    assertThat(Files.mismatch(tree.resolve("file"), local.resolve("back/sub/file"))).isEqualTo(-1);
    assertThat(Files.readSymbolicLink(local.resolve("back/link")).toString()).isEqualTo("sub/file");
    assertThat(run("ls", "-l", "/cli").code()).isZero();
    assertThat(run("stat", "--json", "/cli/sub/file").code()).isZero();
    assertThat(run("mv", "/cli/sub/file", "/cli/moved").code()).isZero();
    assertThat(run("truncate", "-s", "10", "/cli/moved").code()).isZero();
    assertThat(client.stat("/cli/moved").size()).isEqualTo(10);
    assertThat(run("mkdir", "-p", "/cli/x/y").code()).isZero();
    assertThat(run("df").code()).isZero();
    assertThat(run("status").code()).isZero();
    assertThat(run("rm", "/cli"))
        .satisfies(r -> assertThat(r.code()).isEqualTo(ExitCode.NOT_CREATED.number()))
        .satisfies(r -> assertThat(r.err()).contains("EISDIR"));
    assertThat(run("rm", "-r", "/cli").code()).isZero();
    assertThat(run("cat", "/cli").code()).isEqualTo(ExitCode.NOT_FOUND.number());
    assertThat(run("ls", "--no-such-option").code()).isEqualTo(ExitCode.USAGE.number());
    assertThat(
            Main.commandLine()
                .setErr(new PrintWriter(new StringWriter()))
                .execute("ls", "--timeout", "1", "--target", "127.0.0.1:1"))
        .isEqualTo(ExitCode.UNAVAILABLE.number());
  }
}
