package io.sandstore.node.internal.peer;

import io.sandstore.host.Deadline;
import java.io.IOException;

/** Collects the status of nodes, without those that do not respond before the deadline. */
@FunctionalInterface
public interface StatusPoll<T> {
  T get(Deadline deadline) throws IOException, InterruptedException;
}
