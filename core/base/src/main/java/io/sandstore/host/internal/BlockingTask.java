package io.sandstore.host.internal;

import java.io.IOException;

/** An {@link IoTask} that can also be interrupted while it waits. */
@FunctionalInterface
public interface BlockingTask {
  void run() throws IOException, InterruptedException;
}
