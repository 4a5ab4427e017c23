package io.sandstore.replication;

import io.sandstore.host.Deadline;
import io.sandstore.rpc.RpcClient;
import io.sandstore.wire.Answer;
import io.sandstore.wire.Command;
import io.sandstore.wire.Outcome;
import io.sandstore.wire.Query;
import java.io.IOException;

/** The rest of the cluster, as the block plane needs it. */
public interface Cluster {

  /** This node's name. */
  String self();

  /** The process of that name. */
  RpcClient peer(String name) throws IOException;

  /** Has a command applied, wherever they are ordered; retries until the deadline. */
  Outcome mutate(Command command, Deadline deadline) throws IOException, InterruptedException;

  /**
   * Returns false until this node has applied the log that it had when it started. Until then its
   * {@link Catalog} may list blocks that it has already deleted.
   */
  default boolean hasReplayed() {
    return true;
  }

  /** Has a query answered, wherever that is done; retries until the deadline. */
  Answer ask(Query query, Deadline deadline) throws IOException, InterruptedException;
}
