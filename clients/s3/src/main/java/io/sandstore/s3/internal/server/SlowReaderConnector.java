package io.sandstore.s3.internal.server;

import java.io.IOException;
import java.net.Socket;
import java.net.SocketException;
import java.nio.ByteBuffer;
import java.nio.channels.SelectionKey;
import java.nio.channels.SocketChannel;
import java.util.concurrent.TimeoutException;
import org.eclipse.jetty.io.ManagedSelector;
import org.eclipse.jetty.io.SocketChannelEndPoint;
import org.eclipse.jetty.server.ConnectionFactory;
import org.eclipse.jetty.server.Server;
import org.eclipse.jetty.server.ServerConnector;
import org.eclipse.jetty.util.BufferUtil;
import org.eclipse.jetty.util.thread.Scheduler;

/**
 * A connector whose idle timeout spares a client that is still reading. The kernel reports a socket
 * as writable only after a third of its send buffer has drained, which can be over a megabyte. A
 * write succeeds much earlier, so the connector tries one at each timeout.
 *
 * <p>A blocked write fails only at the second timeout without progress, because a client that reads
 * 1 KiB/s may reopen its TCP window only every two minutes.
 */
public final class SlowReaderConnector extends ServerConnector {

  /** Linux doubles it. Its own choice of 4 MiB leaves the processor's cache before it is read. */
  private static final int LOOPBACK_SEND_BUFFER_BYTES = 256 << 10;

  public SlowReaderConnector(Server server, ConnectionFactory... factories) {
    super(server, factories);
  }

  public SlowReaderConnector(
      Server server, int acceptors, int selectors, ConnectionFactory... factories) {
    super(server, acceptors, selectors, factories);
  }

  @Override
  protected void configure(Socket socket) {
    super.configure(socket);
    try {
      if (socket.getInetAddress().isLoopbackAddress()) {
        socket.setSendBufferSize(LOOPBACK_SEND_BUFFER_BYTES);
      }
    } catch (SocketException _) {
      // The client has closed the connection, which the first read reports.
    }
  }

  @Override
  protected SocketChannelEndPoint newEndPoint(
      SocketChannel channel, ManagedSelector selector, SelectionKey key) {
    SocketChannelEndPoint endPoint = new ProbingEndPoint(channel, selector, key, getScheduler());
    endPoint.setIdleTimeout(getIdleTimeout());
    return endPoint;
  }

  private static final class ProbingEndPoint extends SocketChannelEndPoint {

    /** True if no byte was written since the last timeout. */
    private volatile boolean stalled;

    ProbingEndPoint(
        SocketChannel channel, ManagedSelector selector, SelectionKey key, Scheduler scheduler) {
      super(channel, selector, key, scheduler);
    }

    @Override
    public boolean flush(ByteBuffer... buffers) throws IOException {
      if (!stalled) {
        return super.flush(buffers);
      }
      long before = BufferUtil.remaining(buffers);
      boolean complete = super.flush(buffers);
      stalled = BufferUtil.remaining(buffers) == before;
      return complete;
    }

    @Override
    protected void onIdleExpired(TimeoutException timeout) {
      if (!getWriteFlusher().isPending()) {
        super.onIdleExpired(timeout);
        return;
      }
      boolean second = stalled;
      stalled = true;
      getWriteFlusher().completeWrite();
      if (second && stalled) {
        super.onIdleExpired(timeout);
      }
    }
  }
}
