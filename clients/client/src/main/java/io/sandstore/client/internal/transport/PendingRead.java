package io.sandstore.client.internal.transport;

/** A read in flight. One caller passes it to {@code ClusterClient.await}, once, or gives it up. */
public interface PendingRead {

  /** Releases the result when it arrives. */
  void giveUp();
}
