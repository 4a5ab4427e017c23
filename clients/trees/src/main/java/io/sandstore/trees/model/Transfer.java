package io.sandstore.trees.model;

import io.sandstore.client.SandstoreClient;
import io.sandstore.client.internal.tree.Outages;
import io.sandstore.host.internal.IoCall;
import io.sandstore.host.internal.IoTask;
import io.sandstore.task.internal.Parallel;
import io.sandstore.trees.copy.CopyListener;
import java.io.IOException;
import java.time.Duration;
import java.util.List;

/** What the steps of one publication or import share. Thread-safe. */
public final class Transfer {

  /** Receives the progress. */
  public interface Listener extends CopyListener {
    /** Starts a phase, whose files and bytes follow. */
    default void begins(String phase, long bytes, long files) {}
  }

  /** Repeats a request to another server until an outage ends. */
  public interface Retries {
    <T> T get(IoCall<T> request) throws IOException;
  }

  final Parallel parallel;
  final Outages outages;
  final Duration outageLimit;
  private final SandstoreClient client;
  private final Listener listener;

  /**
   * @param files how many are processed concurrently
   * @param outageLimit how long to wait for a cluster that has stopped responding
   */
  public Transfer(SandstoreClient client, int files, Duration outageLimit, Listener listener) {
    this.client = client;
    this.parallel = new Parallel(client.parts().host().threads(), files);
    this.outages = new Outages(client, outageLimit, listener::notice);
    this.outageLimit = outageLimit;
    this.listener = listener;
  }

  public SandstoreClient client() {
    return client;
  }

  public Listener listener() {
    return listener;
  }

  public void begin(String phase, List<HashedFile> files) {
    listener.begins(phase, HashedFile.bytes(files), files.size());
  }

  /** Processes items concurrently, until one fails. */
  public <T> void forEach(List<T> items, Parallel.Job<T> job)
      throws IOException, InterruptedException {
    parallel.untilFailure(items, job);
  }

  /** Repeats a task on a file after an outage of the cluster. */
  public void onFile(String path, IoTask task) throws IOException {
    outages.runOnFile(path, task);
  }

  /**
   * Returns retries for the failures of a type, once the server has responded.
   *
   * @param probe a cheap request
   */
  public Retries retries(
      String server, IoTask probe, Class<? extends IOException> outage, Duration limit) {
    Outages.Server other = new Outages.Server(server, probe, outage::isInstance);
    return new Outages(other, client.parts().host().clock(), limit, listener::notice)::get;
  }
}
