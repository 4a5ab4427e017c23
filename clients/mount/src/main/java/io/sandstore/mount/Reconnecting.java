package io.sandstore.mount;

import io.sandstore.client.SandstoreClient;
import io.sandstore.rpc.PosixException;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.Set;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.BiFunction;
import java.util.function.IntConsumer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Continues a mount with the new cluster after an in-memory cluster has lost its state. Files and
 * directories that were open in the old one fail with ESTALE. Thread-safe.
 */
final class Reconnecting implements FuseSession.Handler {

  private static final Logger LOG = LoggerFactory.getLogger(Reconnecting.class);

  private record Connection(SandstoreClient client, NodeIds ids, Operations operations) {}

  private final BiFunction<SandstoreClient, NodeIds, Operations> factory;
  private final IntConsumer saveGeneration;
  private final SandstoreClient callersClient;
  private final ReentrantLock reconnecting = new ReentrantLock();
  private volatile Connection current;

  Reconnecting(
      SandstoreClient client,
      NodeIds ids,
      IntConsumer saveGeneration,
      BiFunction<SandstoreClient, NodeIds, Operations> factory) {
    this.factory = factory;
    this.saveGeneration = saveGeneration;
    this.callersClient = client;
    this.current = connect(client, ids);
  }

  private Connection connect(SandstoreClient client, NodeIds ids) {
    Operations operations = factory.apply(client, ids);
    operations.start();
    return new Connection(client, ids, operations);
  }

  @Override
  public ByteBuffer handle(FuseRequest request) throws IOException {
    Connection used = current;
    try {
      return used.operations.handle(request);
    } catch (PosixException e) {
      if (e.errno() != Errno.ESTALE || !reconnect(used)) {
        throw e;
      }
      return current.operations.handle(request.rewind());
    }
  }

  /** Returns false if the cluster is still the same. */
  private boolean reconnect(Connection failed) throws IOException {
    reconnecting.lock();
    try {
      if (current == failed && failed.client.isClusterReplaced()) {
        LOG.warn("the cluster has lost its data; the mount continues with the new, empty cluster");
        NodeIds ids = new NodeIds(failed.ids.generation() + 1);
        saveGeneration.accept(ids.generation());
        failed.operations.closeAll();
        current = connect(failed.client.reconnect(), ids);
      }
      return current != failed;
    } finally {
      reconnecting.unlock();
    }
  }

  @Override
  public void answered(FuseRequest request) {
    current.operations.answered(request);
  }

  @Override
  public void takeOver(Set<Long> unanswered) throws IOException {
    current.operations.takeOver(unanswered);
  }

  /** Closes the files that are still open, and the client if it was created here. */
  void closeAll() {
    Connection last = current;
    last.operations.closeAll();
    if (last.client != callersClient) {
      try {
        last.client.close();
      } catch (IOException e) {
        LOG.warn("buffered writes were lost: {}", e.getMessage());
      }
    }
  }
}
