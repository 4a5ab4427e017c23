package io.sandstore.s3.internal.server;

import io.sandstore.client.ShardIndexStore;
import io.sandstore.s3.internal.auth.KeyRing;
import io.sandstore.s3.internal.auth.Signatures;
import io.sandstore.s3.internal.bucket.BucketSettings;
import io.sandstore.s3.internal.bucket.Cors;
import io.sandstore.s3.internal.extension.Batches;
import io.sandstore.s3.internal.extension.WorkspaceRoutes;
import io.sandstore.s3.internal.hub.HubRoutes;
import io.sandstore.s3.internal.lifecycle.Sweeper;
import io.sandstore.s3.internal.origin.AttachedBuckets;
import io.sandstore.s3.internal.store.ObjectStore;
import io.sandstore.s3.internal.store.UserStores;
import java.time.Duration;
import java.time.Instant;

/** The parts of a gateway that belong to one cluster, with all their caches. */
public record Backend(
    ObjectStore store,
    Signatures signatures,
    Cors cors,
    Dispatcher dispatcher,
    FormUploads forms,
    Batches batches,
    WorkspaceRoutes workspaces,
    HubRoutes hub,
    Sweeper sweeper) {

  /** The directory of shard indexes. No bucket can have this name. */
  private static final String INDEXES = ".s3-indexes";

  /** Builds the request handlers, and starts the periodic cleanup. */
  public static Backend start(
      ObjectStore store,
      KeyRing keys,
      AttachedBuckets attached,
      int bucketMode,
      Duration uploadsKept) {
    Signatures signatures = new Signatures(keys, Instant::now);
    BucketSettings settings = new BucketSettings(store);
    Dispatcher dispatcher = new Dispatcher(store, settings, bucketMode, attached);
    Sweeper sweeper = new Sweeper(store, dispatcher.lifecycles(), uploadsKept);
    ShardIndexStore indexes = ShardIndexStore.attach(store.client(), store.path(INDEXES));
    sweeper.start(indexes);
    return new Backend(
        store,
        signatures,
        new Cors(settings),
        dispatcher,
        new FormUploads(signatures, dispatcher),
        new Batches(attached, indexes),
        new WorkspaceRoutes(settings, bucketMode, attached),
        new HubRoutes(store.client(), settings, dispatcher.objects()),
        sweeper);
  }

  ObjectStore view(String user) {
    return new UserStores(store).of(user);
  }

  public void stop() {
    sweeper.close();
  }
}
