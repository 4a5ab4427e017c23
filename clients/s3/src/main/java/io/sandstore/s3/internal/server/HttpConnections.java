package io.sandstore.s3.internal.server;

import org.eclipse.jetty.http.HttpField;
import org.eclipse.jetty.http.HttpHeader;
import org.eclipse.jetty.http.HttpHeaderValue;
import org.eclipse.jetty.io.Connection;
import org.eclipse.jetty.io.EndPoint;
import org.eclipse.jetty.server.Connector;
import org.eclipse.jetty.server.HttpConfiguration;
import org.eclipse.jetty.server.HttpConnectionFactory;
import org.eclipse.jetty.server.internal.HttpConnection;

/**
 * Creates HTTP connections that ignore an {@code Expect} header other than {@code 100-continue}.
 * Jetty rejects one with 417 before any handler runs, and has no setting for that.
 */
public final class HttpConnections extends HttpConnectionFactory {

  public HttpConnections(HttpConfiguration configuration) {
    super(configuration);
  }

  @Override
  public Connection newConnection(Connector connector, EndPoint endPoint) {
    HttpConnection connection =
        new HttpConnection(getHttpConfiguration(), connector, endPoint) {
          @Override
          protected RequestHandler newRequestHandler() {
            return new RequestHandler() {
              @Override
              public void parsedHeader(HttpField field) {
                super.parsedHeader(hideUnknownExpectation(field));
              }
            };
          }
        };
    connection.setTransferEncodingChunkMaxLength(getTransferEncodingChunkMaxLength());
    return configure(connection, connector, endPoint);
  }

  /** Removes the type by which Jetty recognizes the header. Its text stays: it may be signed. */
  private static HttpField hideUnknownExpectation(HttpField field) {
    return field.getHeader() == HttpHeader.EXPECT && !HttpHeaderValue.CONTINUE.is(field.getValue())
        ? new HttpField(null, field.getName(), field.getValue())
        : field;
  }
}
