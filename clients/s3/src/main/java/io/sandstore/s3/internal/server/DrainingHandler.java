package io.sandstore.s3.internal.server;

import org.eclipse.jetty.http.HttpFields;
import org.eclipse.jetty.http.HttpHeader;
import org.eclipse.jetty.http.HttpHeaderValue;
import org.eclipse.jetty.server.Handler;
import org.eclipse.jetty.server.HttpStream;
import org.eclipse.jetty.server.Request;
import org.eclipse.jetty.server.Response;
import org.eclipse.jetty.server.handler.GracefulHandler;
import org.eclipse.jetty.util.Callback;

/**
 * Counts the requests in flight. While draining, it closes each connection after its next response,
 * so that the client's next request goes to another gateway. Jetty's own shutdown would answer 503.
 */
public final class DrainingHandler extends GracefulHandler {

  private volatile boolean draining;

  public DrainingHandler(Handler handler) {
    super(handler);
  }

  public void startDraining() {
    draining = true;
  }

  @Override
  public boolean handle(Request request, Response response, Callback callback) throws Exception {
    request.addHttpStreamWrapper(
        stream ->
            new HttpStream.Wrapper(stream) {
              @Override
              public void prepareResponse(HttpFields.Mutable headers) {
                if (draining) {
                  headers.put(HttpHeader.CONNECTION, HttpHeaderValue.CLOSE.asString());
                }
                super.prepareResponse(headers);
              }
            });
    return super.handle(request, response, callback);
  }
}
