package io.sandstore.host.internal;

import java.io.IOException;

/** An operation without arguments that returns a result. */
@FunctionalInterface
public interface IoCall<T> {
  T run() throws IOException;
}
