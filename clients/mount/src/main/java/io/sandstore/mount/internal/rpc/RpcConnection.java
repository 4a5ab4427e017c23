package io.sandstore.mount.internal.rpc;

import io.sandstore.host.internal.ScopedLock;
import java.io.IOException;
import java.io.InputStream;
import java.net.InetSocketAddress;
import java.net.SocketAddress;
import java.net.StandardSocketOptions;
import java.nio.ByteBuffer;
import java.nio.channels.Channels;
import java.nio.channels.SocketChannel;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Reads the calls of one connection and sends their replies, in any order. */
final class RpcConnection {

  private static final Logger LOG = LoggerFactory.getLogger(RpcConnection.class);

  /** Closing with unread input resets the connection, which can discard the last reply. */
  private static final int DRAIN_BYTES_MAX = 4 << 20;

  private static final int DRAIN_TIMEOUT_MS = 1000;

  /** Up to this size, a reply is copied so that it shares a packet with its record mark. */
  private static final int JOINED_BYTES_MAX = 8 << 10;

  /** The default of macOS, 8 KiB, would split a large reply into a hundred writes. */
  private static final int UNIX_BUFFER_BYTES = 1 << 20;

  private final SocketChannel socket;
  private final RpcService service;
  private final Admission admission;
  private final Semaphore inFlight;
  private final ScopedLock sending = new ScopedLock();

  /**
   * @param inFlight permits for each authenticated call, from its start until its reply is sent
   */
  RpcConnection(SocketChannel socket, RpcService service, Admission admission, Semaphore inFlight) {
    this.socket = socket;
    this.service = service;
    this.admission = admission;
    this.inFlight = inFlight;
  }

  boolean isAdmitted() {
    return admission.isAdmitted(socket);
  }

  private boolean admit(SocketAddress peer) {
    boolean admitted = admission.admit(socket, peer);
    if (!admitted) {
      close(); // If it is the kernel, it reconnects and sends the call again.
    }
    return admitted;
  }

  /** Returns when either side has closed the connection. */
  void serve(int recordBytesMax) {
    try {
      SocketAddress peer = socket.getRemoteAddress();
      if (peer instanceof InetSocketAddress) {
        socket.setOption(StandardSocketOptions.TCP_NODELAY, true);
      } else {
        socket.setOption(StandardSocketOptions.SO_SNDBUF, UNIX_BUFFER_BYTES);
        socket.setOption(StandardSocketOptions.SO_RCVBUF, UNIX_BUFFER_BYTES);
      }
      RecordReader records = new RecordReader(Channels.newInputStream(socket), recordBytesMax);
      while (socket.isOpen()) {
        dispatch(service.accept(records.next(), () -> admit(peer)));
      }
    } catch (RecordReader.OversizedException e) {
      rejectAndDrain(e.xid());
    } catch (IOException e) {
      LOG.debug("connection closed: {}", e.toString());
    } finally {
      admission.release(socket);
      close();
    }
  }

  private void dispatch(RpcService.Response response) {
    switch (response) {
      case RpcService.Immediate immediate -> send(immediate.reply());
      case RpcService.Deferred deferred -> {
        inFlight.acquireUninterruptibly(deferred.permits());
        Thread.startVirtualThread(() -> run(deferred));
      }
    }
  }

  private void run(RpcService.Deferred deferred) {
    try {
      send(deferred.work().get());
    } finally {
      inFlight.release(deferred.permits());
    }
  }

  /** Closes the connection on failure. The peer then reconnects and sends the call again. */
  private void send(ByteBuffer reply) {
    int length = reply.remaining();
    boolean joined = length <= JOINED_BYTES_MAX;
    ByteBuffer first = ByteBuffer.allocate(Integer.BYTES + (joined ? length : 0));
    first.putInt(RecordReader.LAST_FRAGMENT | length);
    if (joined) {
      first.put(reply.duplicate());
    }
    try (var _ = sending.hold()) {
      write(first.flip());
      if (!joined) {
        write(reply);
      }
    } catch (IOException e) {
      close();
    }
  }

  @SuppressWarnings("ByteBufferBackingArray") // XdrWriter's buffers have an array.
  private void write(ByteBuffer bytes) throws IOException {
    int start = bytes.arrayOffset() + bytes.position();
    Channels.newOutputStream(socket).write(bytes.array(), start, bytes.remaining());
  }

  private void rejectAndDrain(int xid) {
    send(RpcReplies.garbage(xid));
    CompletableFuture.delayedExecutor(DRAIN_TIMEOUT_MS, TimeUnit.MILLISECONDS).execute(this::close);
    try (InputStream in = Channels.newInputStream(socket)) {
      socket.shutdownOutput();
      in.skipNBytes(DRAIN_BYTES_MAX);
    } catch (IOException e) {
      LOG.debug("connection closed after an oversized call: {}", e.toString());
    }
  }

  void close() {
    try {
      socket.close();
    } catch (IOException e) {
      LOG.debug("cannot close a connection: {}", e.toString());
    }
  }
}
