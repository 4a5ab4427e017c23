package io.sandstore.rpc;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.sandstore.host.Deadline;
import io.sandstore.host.DiskFile;
import io.sandstore.host.FileRegion;
import io.sandstore.host.Frame;
import io.sandstore.host.Host;
import io.sandstore.host.Subject.Role;
import io.sandstore.host.Telemetry;
import io.sandstore.host.jvm.Certificates;
import io.sandstore.host.jvm.FileDisk;
import io.sandstore.host.jvm.JvmHost;
import io.sandstore.host.jvm.TestCertificates;
import io.sandstore.wire.Done;
import io.sandstore.wire.Header;
import io.sandstore.wire.Hello;
import io.sandstore.wire.HelloReply;
import io.sandstore.wire.Ping;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.ServerSocket;
import java.net.Socket;
import java.net.SocketException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Random;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.locks.LockSupport;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Who gets in where certificates are asked for, and what the others are told. */
@Timeout(600)
class TlsTest {

  private static final Hello CLIENT = Hello.getDefaultInstance();

  @TempDir Path directory;
  private final String address = "127.0.0.1:" + freePort();
  private final BlockingQueue<Caller> callers = new LinkedBlockingQueue<>();
  private final List<AutoCloseable> open = new ArrayList<>();

  private static int freePort() {
    try (ServerSocket socket = new ServerSocket(0)) {
      return socket.getLocalPort();
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  private static Host machine(Optional<Path> certificates) {
    return JvmHost.create(4, Telemetry.NONE, certificates.map(Certificates::new));
  }

  private static Host machine(TestCertificates who) {
    return machine(Optional.of(who.directory()));
  }

  /** Answers with its own bytes: from memory, and from a file if it is asked by an operator. */
  private final class Server implements RpcServer.Handler, RpcServer.Requests {
    private final String name;
    private Optional<DiskFile> file = Optional.empty();

    Server(String name) {
      this.name = name;
    }

    @Override
    public HelloReply hello(Caller caller, Hello hello) {
      callers.add(caller);
      return HelloReply.newBuilder().setName(name).build();
    }

    @Override
    public RpcServer.Requests forLink(Caller caller, String from) {
      return this;
    }

    @Override
    public Reply handle(Header request, ByteBuffer payload, Deadline deadline) throws IOException {
      Header.Builder done = Header.newBuilder().setDone(Done.getDefaultInstance());
      if (file.isPresent()) {
        int length = (int) file.get().size();
        ByteBuffer bytes = new FileRegion(file.get(), 0, length).read();
        int crc = io.sandstore.host.Crc32c.of(bytes, Telemetry.NONE);
        return new Reply(
            done.setPayloadCrc(crc),
            Frame.NO_PAYLOAD,
            new FileRegion(file.get(), 0, length),
            () -> {});
      }
      ByteBuffer copy = ByteBuffer.allocate(payload.remaining()).put(payload.duplicate()).flip();
      return new Reply(done, copy, null, () -> {});
    }

    @Override
    public void receive(Header message) {}
  }

  private Server serve(Host host, String name) throws IOException {
    Server server = new Server(name);
    open.add(new RpcServer(host, address, server));
    return server;
  }

  private byte[] ask(Host host, Hello hello, Optional<String> expected, byte[] payload)
      throws Exception {
    try (RpcClient peer = new RpcClient(host, address, () -> hello, expected)) {
      return ask(host, peer, payload);
    }
  }

  private static byte[] ask(Host host, RpcClient peer, byte[] payload) throws Exception {
    while (true) {
      try {
        return askOnce(host, peer, payload);
      } catch (UncheckedIOException e) {
        if (e.getCause() instanceof UntrustedException) {
          throw e.getCause();
        }
        // A machine that is busy needs more than the time that a dial has: as clients do, again.
        LockSupport.parkNanos(1_000_000);
      }
    }
  }

  private static byte[] askOnce(Host host, RpcClient peer, byte[] payload) {
    Header.Builder ping = Header.newBuilder().setPing(Ping.getDefaultInstance());
    Deadline limit = host.clock().deadline(Duration.ofSeconds(60));
    try (Frame answer = peer.call(RpcClient.CONTROL, ping, ByteBuffer.wrap(payload), limit)) {
      byte[] bytes = new byte[answer.payload().remaining()];
      answer.payload().duplicate().get(bytes);
      return bytes;
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    } catch (InterruptedException e) {
      throw new AssertionError(e);
    }
  }

  private void ping(Host host, Hello hello) throws Exception {
    ask(host, hello, Optional.empty(), new byte[0]);
  }

  private static Hello from(String node) {
    return Hello.newBuilder().setFrom(node).build();
  }

  @AfterEach
  void closeAll() throws Exception {
    for (AutoCloseable each : open) {
      each.close();
    }
  }

  @Test
  void connectionTransfersAllSizesWithCompactAndThenFullBuffers() throws Exception {
    Server server = serve(machine(TestCertificates.NODE_1), "node-1");
    Host ann = machine(TestCertificates.ANN);

    try (RpcClient peer = new RpcClient(ann, address, () -> CLIENT);
        DiskFile file = new FileDisk(directory.resolve("disk")).open("block", true)) {
      int[] sizes = {1, 980, 1024, 16_384, 40_000, 70_000, 1 << 20};
      for (int i = 0; i < 6 * sizes.length; i++) {
        int size = sizes[i % sizes.length];
        file.truncate(0);
        byte[] bytes = new byte[size];
        new Random(size).nextBytes(bytes);
        server.file = Optional.empty();
        assertThat(askOnce(ann, peer, bytes)).isEqualTo(bytes);
        file.write(ByteBuffer.wrap(bytes), 0);
        server.file = Optional.of(file);
        assertThat(askOnce(ann, peer, new byte[0])).isEqualTo(bytes);
      }
    }
  }

  @Test
  void eachIsWhomItsCertificateNames() throws Exception {
    serve(machine(TestCertificates.NODE_1), "node-1");
    ping(machine(TestCertificates.NODE_2), from("node-2"));
    assertThat(callers).contains(new Caller.Node("node-2"));
    ping(machine(TestCertificates.ANN), CLIENT);
    assertThat(callers).contains(new Caller.Client(Role.ADMIN, "ann"));
    ping(machine(TestCertificates.NODE_2), CLIENT); // a node may do what a client may
  }

  @ParameterizedTest
  @CsvSource({
    "ANN, node-2, certificate of admin 'ann' of cluster 'sand' does not match the claimed node name",
    "NODE_2, node-3, certificate of node 'node-2' of cluster 'sand' does not match the claimed node name",
    "ENDED, ended, certificate of node 'ended' of cluster 'sand' expired at",
    "EARLY, early, certificate of node 'early' of cluster 'sand' is not valid before",
  })
  void whoIsNotWhomItSaysIsToldSo(TestCertificates who, String says, String line) throws Exception {
    serve(machine(TestCertificates.NODE_1), "node-1");
    assertThatThrownBy(() -> ping(machine(who), from(says)))
        .isInstanceOf(UntrustedException.class)
        .hasMessageContaining(line);
    assertThat(callers).isEmpty();
  }

  /** The one who dials sees it first, and says it before anything else. */
  @ParameterizedTest
  @CsvSource({
    "STRANGER, node-1, is not signed by an unexpired CA that node 'node-2' of cluster 'sand' trusts",
    "FOREIGN, node-1, certificate of node 'node-1' of cluster 'stone' was rejected by node 'node-2'",
    "ENDED, ended, expired at",
    "ANN, ann, certificate of admin 'ann' of cluster 'sand' does not identify node 'node-1'",
    "NODE_2, node-2, certificate of node 'node-2' of cluster 'sand' does not identify node 'node-1'",
  })
  void whoIsDialledShowsThatItIsTheNode(TestCertificates who, String name, String line)
      throws Exception {
    serve(machine(who), name);
    assertThatThrownBy(
            () ->
                ask(
                    machine(TestCertificates.NODE_2),
                    from("node-2"),
                    Optional.of("node-1"),
                    new byte[0]))
        .isInstanceOf(UntrustedException.class)
        .hasMessageContaining(line);
    assertThat(callers).isEmpty();
  }

  @Test
  void aNodeCannotAnswerAsAnother() throws Exception {
    serve(machine(TestCertificates.NODE_2), "node-1");
    assertThatThrownBy(() -> ping(machine(TestCertificates.ANN), CLIENT))
        .isInstanceOf(UntrustedException.class)
        .hasMessageContaining("does not match the claimed node name");
  }

  @Test
  void whoComesWithoutTlsIsToldWhatToDo() throws Exception {
    serve(machine(TestCertificates.NODE_1), "node-1");
    assertThatThrownBy(() -> ping(machine(Optional.empty()), CLIENT))
        .isInstanceOf(UntrustedException.class)
        .hasMessageContaining("this port requires TLS: set SANDSTORE_CERTS to a directory");
    assertThat(callers).isEmpty();
  }

  @Test
  void whoComesWithTlsWhereThereIsNoneIsToldWhatToDo() throws Exception {
    serve(machine(Optional.empty()), "node-1");
    assertThatThrownBy(() -> ping(machine(TestCertificates.ANN), CLIENT))
        .isInstanceOf(UntrustedException.class)
        .hasMessageContaining(
            "does not use TLS: configure certificates on that node, or remove them here");
    assertThat(callers).isEmpty();
  }

  @Test
  void bytesOfAllLengthsArriveAsTheyWere() throws Exception {
    serve(machine(TestCertificates.NODE_1), "node-1");
    Host host = machine(TestCertificates.ANN);
    Random random = new Random(1);
    for (int length : new int[] {1, 16_383, 16_384, 16_385, 65_537, Frame.PAYLOAD_BYTES_MAX}) {
      byte[] bytes = new byte[length];
      random.nextBytes(bytes);
      assertThat(ask(host, CLIENT, Optional.empty(), bytes)).isEqualTo(bytes);
    }
  }

  /** Over one connection. */
  @Test
  void manyTalkAtOnce() throws Exception {
    serve(machine(TestCertificates.NODE_1), "node-1");
    Host host = machine(TestCertificates.ANN);
    byte[] bytes = new byte[1_000_003];
    new Random(3).nextBytes(bytes);
    try (RpcClient peer = new RpcClient(host, address, () -> CLIENT)) {
      ask(host, peer, new byte[0]);
      List<CompletableFuture<Void>> all = new ArrayList<>();
      for (int i = 0; i < 4; i++) {
        all.add(
            CompletableFuture.runAsync(
                () -> {
                  for (int round = 0; round < 4; round++) {
                    assertThat(askOnce(host, peer, bytes)).isEqualTo(bytes);
                  }
                },
                task -> Thread.ofPlatform().start(task)));
      }
      for (CompletableFuture<Void> each : all) {
        each.join();
      }
    }
  }

  @Test
  void aPartOfAFileArrivesAsItIsThere() throws Exception {
    byte[] bytes = new byte[3_000_001];
    new Random(2).nextBytes(bytes);
    Files.write(directory.resolve("block"), bytes);
    Server server = serve(machine(TestCertificates.NODE_1), "node-1");
    DiskFile file = new FileDisk(directory).open("block", false);
    open.add(file);
    server.file = Optional.of(file);
    assertThat(ask(machine(TestCertificates.ANN), CLIENT, Optional.empty(), new byte[0]))
        .isEqualTo(bytes);
  }

  /** Half a record, a record of nonsense, and one longer than there may be: nobody else suffers. */
  @Test
  void nonsenseEndsItsOwnConnection() throws Exception {
    serve(machine(TestCertificates.NODE_1), "node-1");
    byte[][] all = {
      {22}, {22, 3, 3, 0, 4, 1, 2, 3, 4}, {22, 3, 3, -1, -1, 1}, {21, 3, 3, 0, 2, 2, 40}
    };
    for (byte[] bytes : all) {
      try (Socket socket = new Socket("127.0.0.1", Integer.parseInt(address.split(":")[1]))) {
        socket.getOutputStream().write(bytes);
        socket.shutdownOutput();
        socket.getInputStream().readAllBytes(); // until it is closed there
      } catch (SocketException e) {
        // Likewise, with bytes that nobody read.
      }
    }
    ping(machine(TestCertificates.ANN), CLIENT);
  }
}
