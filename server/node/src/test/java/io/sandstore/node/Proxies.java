package io.sandstore.node;

import java.lang.reflect.InvocationHandler;
import java.lang.reflect.Proxy;

/** Implements large interfaces with one lambda. */
public final class Proxies {

  private Proxies() {}

  public static <T> T proxy(Class<T> type, InvocationHandler handler) {
    return type.cast(Proxy.newProxyInstance(type.getClassLoader(), new Class<?>[] {type}, handler));
  }
}
