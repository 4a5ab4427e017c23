package io.sandstore.host.jvm;

import java.security.SecureRandom;
import java.util.Arrays;
import java.util.function.Supplier;
import javax.net.ssl.KeyManager;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLContextSpi;
import javax.net.ssl.SSLEngine;
import javax.net.ssl.SSLParameters;
import javax.net.ssl.SSLServerSocketFactory;
import javax.net.ssl.SSLSessionContext;
import javax.net.ssl.SSLSocketFactory;
import javax.net.ssl.TrustManager;

/**
 * Creates each server engine from the context that is current at that time, since HTTP servers keep
 * one context for life. Allows TLS 1.3, and TLS 1.2 with forward secrecy and AEAD ciphers.
 */
final class ServerContext extends SSLContextSpi {

  private static final String SUITES = "TLS_(ECDHE_\\w+_WITH_)?(AES_\\d+_GCM|CHACHA20)_\\w+";

  private final Supplier<SSLContext> current;
  private final String[] suites;

  private ServerContext(Supplier<SSLContext> current) {
    this.current = current;
    this.suites =
        Arrays.stream(current.get().getDefaultSSLParameters().getCipherSuites())
            .filter(suite -> suite.matches(SUITES))
            .toArray(String[]::new);
  }

  static SSLContext of(Supplier<SSLContext> current) {
    return new SSLContext(new ServerContext(current), current.get().getProvider(), "TLS") {};
  }

  @Override
  protected SSLEngine engineCreateSSLEngine() {
    SSLEngine engine = current.get().createSSLEngine();
    engine.setUseClientMode(false);
    engine.setSSLParameters(engineGetDefaultSSLParameters());
    return engine;
  }

  @Override
  protected SSLEngine engineCreateSSLEngine(String host, int port) {
    return engineCreateSSLEngine();
  }

  @Override
  protected SSLParameters engineGetDefaultSSLParameters() {
    SSLParameters parameters = new SSLParameters(suites, new String[] {"TLSv1.3", "TLSv1.2"});
    parameters.setUseCipherSuitesOrder(true);
    return parameters;
  }

  @Override
  protected SSLParameters engineGetSupportedSSLParameters() {
    return engineGetDefaultSSLParameters();
  }

  @Override
  protected SSLSessionContext engineGetServerSessionContext() {
    return current.get().getServerSessionContext();
  }

  @Override
  protected SSLSessionContext engineGetClientSessionContext() {
    return current.get().getClientSessionContext();
  }

  @Override
  protected SSLSocketFactory engineGetSocketFactory() {
    throw new UnsupportedOperationException("only SSLEngine connections are supported");
  }

  @Override
  protected SSLServerSocketFactory engineGetServerSocketFactory() {
    throw new UnsupportedOperationException("only SSLEngine connections are supported");
  }

  @Override
  protected void engineInit(KeyManager[] keys, TrustManager[] trust, SecureRandom random) {
    throw new UnsupportedOperationException("this context is already initialized");
  }
}
