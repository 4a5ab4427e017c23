package io.sandstore.control;

import java.net.InetAddress;
import java.net.UnknownHostException;
import java.net.spi.InetAddressResolver;
import java.net.spi.InetAddressResolverProvider;
import java.util.concurrent.Executor;
import java.util.stream.Stream;

/**
 * Fails reverse DNS lookups in chosen tasks, and leaves all other lookups to the JDK's resolver.
 *
 * <p>The JDK's HTTPS server looks up the name of every client before the handshake, and has no
 * option against that. A slow DNS server would make the probes of a healthy node time out.
 */
public final class NoReverseLookups extends InetAddressResolverProvider {

  private static final ScopedValue<Boolean> ACTIVE = ScopedValue.newInstance();

  /** Returns an executor whose tasks make no reverse lookups. */
  static Executor in(Executor executor) {
    return task -> executor.execute(() -> ScopedValue.where(ACTIVE, true).run(task));
  }

  @Override
  public InetAddressResolver get(Configuration configuration) {
    InetAddressResolver builtin = configuration.builtinResolver();
    return new InetAddressResolver() {
      @Override
      public Stream<InetAddress> lookupByName(String host, LookupPolicy policy)
          throws UnknownHostException {
        return builtin.lookupByName(host, policy);
      }

      @Override
      public String lookupByAddress(byte[] address) throws UnknownHostException {
        if (ACTIVE.isBound()) {
          throw new UnknownHostException("reverse lookups are disabled");
        }
        return builtin.lookupByAddress(address);
      }
    };
  }

  @Override
  public String name() {
    return "sandstore";
  }
}
