package io.sandstore.host.internal;

import java.io.IOException;

/** An {@link IoCall} that can also be interrupted while it waits. */
@FunctionalInterface
public interface BlockingCall<T> {
  T run() throws IOException, InterruptedException;
}
