package io.sandstore.mount.internal.rpc;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.net.Socket;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Semaphore;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** The listener's framing and bounds, on a real socket. */
@Timeout(60)
class RpcListenerTest {

  private static final int RECORD_BYTES_MAX = 20_000;

  // The second word of a record selects what the service does. It always echoes the record.
  private static final int IMMEDIATE = 0;
  private static final int DEFERRED = 1;
  private static final int BLOCKED = 2;

  private final List<Socket> sockets = new ArrayList<>();
  private final Semaphore accepted = new Semaphore(0);
  private final Semaphore started = new Semaphore(0);
  private final CompletableFuture<Boolean> unblocked = new CompletableFuture<>();
  private volatile boolean allowsPorts = true;
  private RpcListener listener;

  @BeforeEach
  void listen() throws IOException {
    listener =
        RpcListener.start(RpcListener.loopback(0), this::echo, _ -> allowsPorts, RECORD_BYTES_MAX);
  }

  @AfterEach
  void close() throws IOException {
    unblocked.complete(true);
    listener.close();
    for (Socket socket : sockets) {
      socket.close();
    }
  }

  @Test
  void fragmentsAreJoinedUpToTheLimit() throws IOException {
    Socket socket = connect();
    out(socket).writeInt(4);
    out(socket).writeInt(7);
    out(socket).writeInt(RecordReader.LAST_FRAGMENT | (RECORD_BYTES_MAX - 4));
    out(socket).write(new byte[RECORD_BYTES_MAX - 4]);
    ByteBuffer reply = receive(socket);
    assertThat(reply.remaining()).isEqualTo(RECORD_BYTES_MAX);
    assertThat(reply.getInt()).isEqualTo(7);
  }

  @Test
  void oversizedRecordGetsAnErrorAndEndsOnlyItsConnection() throws IOException {
    for (int length : new int[] {RECORD_BYTES_MAX + 1, Integer.MAX_VALUE}) {
      Socket socket = connect();
      out(socket).writeInt(RecordReader.LAST_FRAGMENT | length);
      out(socket).writeInt(7);
      assertThat(receive(socket)).isEqualTo(RpcReplies.garbage(7));
      assertThat(socket.getInputStream().read()).isEqualTo(-1);
    }
    assertThat(exchange(connect(), 8, IMMEDIATE)).isEqualTo(8);
  }

  @Test
  void endlessEmptyFragmentsGetAnError() throws IOException {
    Socket socket = connect();
    out(socket).write(new byte[4 * (RecordReader.FRAGMENTS_MAX + 1)]);
    assertThat(receive(socket)).isEqualTo(RpcReplies.garbage(0));
  }

  @Test
  void unauthenticatedConnectionsDisplaceOnlyEachOther() throws IOException {
    Socket kernel = connect();
    exchange(kernel, 1, DEFERRED);
    Socket oldest = connect();
    for (int i = 1; i < RpcListener.CONNECTIONS_MAX; i++) {
      exchange(connect(), i, IMMEDIATE);
    }
    assertThat(oldest.getInputStream().read()).isEqualTo(-1);
    assertThat(exchange(kernel, 2, DEFERRED)).isEqualTo(2);
    assertThat(listener.hasAdmittedPeer()).isTrue();
  }

  @Test
  void secondConnectionIsServedOnlyAfterTheFirstIsClosed() throws IOException {
    Socket kernel = connect();
    exchange(kernel, 1, DEFERRED);
    assertRejected(connect());
    assertThat(exchange(kernel, 2, DEFERRED)).isEqualTo(2);

    kernel.shutdownOutput();
    assertThat(kernel.getInputStream().read()).isEqualTo(-1);
    assertThat(exchange(connect(), 3, DEFERRED)).isEqualTo(3);
  }

  @Test
  void connectionFromADisallowedPortIsNotServed() throws IOException {
    allowsPorts = false;
    assertRejected(connect());
    assertThat(listener.hasAdmittedPeer()).isFalse();
  }

  private void assertRejected(Socket socket) throws IOException {
    send(socket, 9, BLOCKED);
    assertThat(socket.getInputStream().read()).isEqualTo(-1);
    assertThat(started.availablePermits()).isZero();
  }

  @Test
  void callsRunConcurrentlyUpToTheLimit() throws Exception {
    Socket socket = connect();
    int calls = RpcListener.CALLS_MAX + 10;
    for (int xid = 0; xid < calls; xid++) {
      send(socket, xid, BLOCKED);
    }
    started.acquire(RpcListener.CALLS_MAX);
    accepted.acquire(RpcListener.CALLS_MAX + 1);
    assertThat(started.availablePermits()).isZero();
    assertThat(accepted.availablePermits()).isZero();

    unblocked.complete(true);
    Set<Integer> answered = new HashSet<>();
    for (int i = 0; i < calls; i++) {
      answered.add(receive(socket).getInt());
    }
    assertThat(answered).hasSize(calls);
  }

  private RpcService.Response echo(byte[] record, RpcService.Peer peer) {
    accepted.release();
    ByteBuffer reply = ByteBuffer.wrap(record);
    return switch (reply.getInt(4) == IMMEDIATE || !peer.admit() ? IMMEDIATE : reply.getInt(4)) {
      case IMMEDIATE -> new RpcService.Immediate(reply);
      case DEFERRED -> new RpcService.Deferred(() -> reply);
      default ->
          new RpcService.Deferred(
              () -> {
                started.release();
                unblocked.join();
                return reply;
              });
    };
  }

  private Socket connect() throws IOException {
    Socket socket = new Socket(RpcListener.ADDRESS, listener.port());
    sockets.add(socket);
    socket.setTcpNoDelay(true);
    socket.setSoTimeout(30_000);
    return socket;
  }

  private static DataOutputStream out(Socket socket) throws IOException {
    return new DataOutputStream(socket.getOutputStream());
  }

  private static void send(Socket socket, int xid, int kind) throws IOException {
    out(socket).writeInt(RecordReader.LAST_FRAGMENT | 8);
    out(socket).writeInt(xid);
    out(socket).writeInt(kind);
  }

  private static ByteBuffer receive(Socket socket) throws IOException {
    DataInputStream in = new DataInputStream(socket.getInputStream());
    return ByteBuffer.wrap(in.readNBytes(in.readInt() & ~RecordReader.LAST_FRAGMENT));
  }

  /** Returns the transaction ID of the reply. */
  private static int exchange(Socket socket, int xid, int kind) throws IOException {
    send(socket, xid, kind);
    return receive(socket).getInt();
  }
}
