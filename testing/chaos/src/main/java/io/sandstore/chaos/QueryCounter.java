package io.sandstore.chaos;

import io.sandstore.host.Frame;
import io.sandstore.host.Host;
import io.sandstore.host.Link;
import io.sandstore.host.Network;
import java.lang.reflect.InvocationHandler;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Proxy;
import java.util.concurrent.atomic.AtomicLong;

/** Counts the metadata queries that a client sends. Thread-safe. */
final class QueryCounter {

  private final AtomicLong queries = new AtomicLong();

  long queries() {
    return queries.get();
  }

  /** Returns the same host, with a network whose queries are counted. */
  Host observe(Host host) {
    return new Host(
        host.clock(),
        host.random(),
        host.threads(),
        observe(Network.class, host.network()),
        host.buffers(),
        host.memory(),
        host.telemetry(),
        host.halt());
  }

  private <T> T observe(Class<T> type, T target) {
    InvocationHandler forward =
        (_, method, arguments) -> {
          if (method.getName().equals("send") && ((Frame) arguments[0]).header().hasAsk()) {
            queries.incrementAndGet();
          }
          try {
            Object result = method.invoke(target, arguments);
            return result instanceof Link link ? observe(Link.class, link) : result;
          } catch (InvocationTargetException e) {
            throw e.getCause();
          }
        };
    return type.cast(Proxy.newProxyInstance(type.getClassLoader(), new Class<?>[] {type}, forward));
  }
}
