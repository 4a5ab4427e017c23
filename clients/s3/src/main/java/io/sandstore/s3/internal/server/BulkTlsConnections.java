package io.sandstore.s3.internal.server;

import java.nio.ByteBuffer;
import javax.net.ssl.SSLEngine;
import javax.net.ssl.SSLEngineResult;
import javax.net.ssl.SSLException;
import org.eclipse.jetty.io.ArrayByteBufferPool;
import org.eclipse.jetty.io.ByteBufferPool;
import org.eclipse.jetty.io.EndPoint;
import org.eclipse.jetty.io.RetainableByteBuffer;
import org.eclipse.jetty.io.ssl.SslConnection;
import org.eclipse.jetty.server.Connector;
import org.eclipse.jetty.server.SslConnectionFactory;
import org.eclipse.jetty.util.BufferUtil;
import org.eclipse.jetty.util.ssl.SslContextFactory;

/**
 * Creates TLS connections that move several records per system call. Jetty's own read and write one
 * record of 16 KiB at a time.
 */
final class BulkTlsConnections extends SslConnectionFactory {

  private static final int RECORD_BYTES_MAX = 17 << 10;

  /** A connection holds up to three buffers, and none while it is idle. */
  private static final int BUFFER_BYTES = 4 * RECORD_BYTES_MAX;

  /** Further connections get the usual small buffers. */
  private static final int CONNECTIONS_MAX = 128;

  private static final int POOLED_BUFFERS_MAX = 128;

  private final ByteBufferPool buffers =
      new ByteBufferPool.Wrapper(
          new ArrayByteBufferPool(0, BUFFER_BYTES, BUFFER_BYTES, POOLED_BUFFERS_MAX)) {
        @Override
        public RetainableByteBuffer.Mutable acquire(int size, boolean direct) {
          return super.acquire(Math.max(size, BUFFER_BYTES), direct);
        }
      };

  BulkTlsConnections(SslContextFactory.Server contexts, String nextProtocol) {
    super(contexts, nextProtocol);
  }

  @Override
  protected SslConnection newSslConnection(
      Connector connector, EndPoint endPoint, SSLEngine engine) {
    if (connector.getConnectedEndPoints().size() > CONNECTIONS_MAX) {
      return super.newSslConnection(connector, endPoint, engine);
    }
    return new SslConnection(
        buffers, connector.getExecutor(), getSslContextFactory(), endPoint, engine) {
      @Override
      protected SSLEngineResult wrap(SSLEngine tls, ByteBuffer[] input, ByteBuffer output)
          throws SSLException {
        return wrapRecords(tls, input, output);
      }
    };
  }

  private static SSLEngineResult wrapRecords(
      SSLEngine engine, ByteBuffer[] input, ByteBuffer output) throws SSLException {
    int consumed = 0;
    int produced = 0;
    SSLEngineResult last;
    do {
      last = engine.wrap(input, output);
      consumed += last.bytesConsumed();
      produced += last.bytesProduced();
    } while (isData(last) && output.remaining() >= RECORD_BYTES_MAX && !BufferUtil.isEmpty(input));
    return new SSLEngineResult(last.getStatus(), last.getHandshakeStatus(), consumed, produced);
  }

  private static boolean isData(SSLEngineResult result) {
    return result.getStatus() == SSLEngineResult.Status.OK
        && result.getHandshakeStatus() == SSLEngineResult.HandshakeStatus.NOT_HANDSHAKING
        && result.bytesConsumed() > 0;
  }
}
