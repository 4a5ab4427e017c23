package io.sandstore.s3.internal.server;

import io.sandstore.host.jvm.ServerCertificate;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import org.eclipse.jetty.io.EndPoint;
import org.eclipse.jetty.server.ConnectionFactory;
import org.eclipse.jetty.server.Connector;
import org.eclipse.jetty.server.DetectorConnectionFactory;
import org.eclipse.jetty.server.HttpConnectionFactory;
import org.eclipse.jetty.server.SecureRequestCustomizer;
import org.eclipse.jetty.server.SslConnectionFactory;
import org.eclipse.jetty.util.Callback;
import org.eclipse.jetty.util.ssl.SslContextFactory;

/** Accepts TLS connections, and answers any other with an S3 error that names the mistake. */
public final class HttpsConnections extends DetectorConnectionFactory {

  private static final String ERROR =
      "<Error><Code>InvalidRequest</Code>"
          + "<Message>this gateway serves HTTPS: use an https:// endpoint</Message></Error>";
  private static final String RESPONSE =
      "HTTP/1.1 400 Bad Request\r\nContent-Type: application/xml\r\nConnection: close\r\n"
          + ("Content-Length: " + ERROR.length() + "\r\n\r\n" + ERROR);

  private HttpsConnections(SslConnectionFactory tls) {
    super(tls);
  }

  /** Returns the factories of a connector that serves {@code http} inside TLS. */
  public static ConnectionFactory[] around(
      HttpConnectionFactory http, ServerCertificate certificate) {
    SslContextFactory.Server contexts = new SslContextFactory.Server();
    contexts.setSslContext(certificate.sslContext());
    contexts.setRenegotiationAllowed(false);
    // Probes and Prometheus connect to a pod's address, which is in no certificate.
    SecureRequestCustomizer anyHost = new SecureRequestCustomizer();
    anyHost.setSniHostCheck(false);
    http.getHttpConfiguration().addCustomizer(anyHost);
    return new ConnectionFactory[] {
      new HttpsConnections(new BulkTlsConnections(contexts, http.getProtocol())), http
    };
  }

  @Override
  protected void nextProtocol(Connector connector, EndPoint endPoint, ByteBuffer received) {
    endPoint.write(
        Callback.from(endPoint::close),
        ByteBuffer.wrap(RESPONSE.getBytes(StandardCharsets.US_ASCII)));
  }
}
