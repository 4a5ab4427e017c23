package io.sandstore.mount.internal.rpc;

import io.sandstore.client.internal.ScopedLock;
import java.io.IOException;
import java.net.Socket;
import java.nio.ByteBuffer;
import java.util.concurrent.Semaphore;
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

  private final Socket socket;
  private final RpcService service;
  private final Admission admission;
  private final Semaphore inFlight;
  private final ScopedLock sending = new ScopedLock();

  /**
   * @param inFlight one permit for each authenticated call, from its start until its reply is sent
   */
  RpcConnection(Socket socket, RpcService service, Admission admission, Semaphore inFlight) {
    this.socket = socket;
    this.service = service;
    this.admission = admission;
    this.inFlight = inFlight;
  }

  boolean isAdmitted() {
    return admission.isAdmitted(socket);
  }

  private boolean admit() {
    boolean admitted = admission.admit(socket);
    if (!admitted) {
      close(); // If it is the kernel, it reconnects and sends the call again.
    }
    return admitted;
  }

  /** Returns when either side has closed the connection. */
  void serve(int recordBytesMax) {
    try {
      socket.setTcpNoDelay(true);
      RecordReader records = new RecordReader(socket.getInputStream(), recordBytesMax);
      while (!socket.isClosed()) {
        dispatch(service.accept(records.next(), this::admit));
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
        inFlight.acquireUninterruptibly();
        Thread.startVirtualThread(() -> run(deferred));
      }
    }
  }

  private void run(RpcService.Deferred deferred) {
    try {
      send(deferred.work().get());
    } finally {
      inFlight.release();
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
    socket.getOutputStream().write(bytes.array(), start, bytes.remaining());
  }

  private void rejectAndDrain(int xid) {
    send(RpcReplies.garbage(xid));
    try {
      socket.shutdownOutput();
      socket.setSoTimeout(DRAIN_TIMEOUT_MS);
      socket.getInputStream().skipNBytes(DRAIN_BYTES_MAX);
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
