package io.sandstore.s3;

import io.sandstore.client.AccountBook;
import io.sandstore.client.SandstoreClient;
import java.io.IOException;
import java.time.Instant;
import java.util.List;

/** The parts of a gateway that belong to one cluster, with all their caches. */
record Backend(
    ObjectStore store,
    Signatures signatures,
    Cors cors,
    Dispatcher dispatcher,
    FormUploads forms,
    Batches batches,
    WorkspaceRoutes workspaces,
    Sweeper sweeper) {

  /** Creates the root directory and the attached buckets, and starts the periodic cleanup. */
  static Backend start(
      SandstoreClient client,
      AccessKeys keys,
      Gateway.Options options,
      int bucketMode,
      List<Attachment> attachments)
      throws IOException {
    client.mkdirs(options.root());
    ObjectStore store = new ObjectStore(client, options.root());
    Buckets.markRoot(store);
    AttachedBuckets attached = new AttachedBuckets(store, attachments, bucketMode);
    Signatures signatures = new Signatures(keys.with(new AccountBook(client)), Instant::now);
    BucketSettings settings = new BucketSettings(store);
    Dispatcher dispatcher = new Dispatcher(store, settings, bucketMode, attached);
    Sweeper sweeper = new Sweeper(store, dispatcher.lifecycles(), options.uploadsKept());
    sweeper.start();
    return new Backend(
        store,
        signatures,
        new Cors(settings),
        dispatcher,
        new FormUploads(signatures, dispatcher),
        new Batches(store, attached),
        new WorkspaceRoutes(store, settings, bucketMode, attached),
        sweeper);
  }

  void stop() {
    sweeper.close();
  }
}
