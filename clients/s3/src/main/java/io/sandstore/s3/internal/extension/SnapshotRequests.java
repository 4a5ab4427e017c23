package io.sandstore.s3.internal.extension;

import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.sandstore.client.Snapshots;
import io.sandstore.client.Undo;
import io.sandstore.s3.internal.protocol.S3Error;
import io.sandstore.s3.internal.protocol.Xml;
import io.sandstore.s3.internal.store.KeyNames;
import java.io.IOException;
import java.time.Duration;
import java.util.Optional;

/** Handles one request about the snapshots of a directory. */
final class SnapshotRequests {

  private final WorkspaceRequest request;
  private final Snapshots snapshots;

  SnapshotRequests(WorkspaceRequest request) {
    this.request = request;
    this.snapshots = new Snapshots(request.store().client());
  }

  void create() throws IOException {
    String name = request.text("name");
    if (KeyNames.isMarked(name)) {
      throw S3Error.INVALID_ARGUMENT.with(
          "the snapshot name '" + name + "' is reserved: choose another");
    }
    if (request.exchange().has("ttl-ms")) {
      snapshots.create(request.path(), name, Duration.ofMillis(request.number("ttl-ms")));
    } else {
      snapshots.create(request.path(), name);
    }
  }

  void renew() throws IOException {
    Duration ttl = Duration.ofMillis(request.number("ttl-ms"));
    snapshots.renew(request.path(), request.text("name"), ttl);
  }

  void list(ObjectNode result) throws IOException {
    ArrayNode all = result.putArray("snapshots");
    for (Snapshots.Details snapshot : snapshots.details(request.path())) {
      all.addObject()
          .put("name", snapshot.name())
          .put("created", Xml.time(snapshot.created()))
          .put("expires", snapshot.expires().map(Xml::time).orElse(null))
          .put("creator", Integer.toUnsignedLong(snapshot.creator()))
          .put("bytes", snapshot.bytes())
          .put("files", snapshot.files())
          .put("removed_path", snapshot.removedPath().isEmpty() ? null : snapshot.removedPath());
    }
  }

  void restore(ObjectNode result) throws IOException {
    Optional<Undo> undo =
        snapshots.restore(request.path(), request.text("name"), request.undoMode());
    if (undo.isPresent()) {
      request.describe(undo.get(), result);
    }
  }

  void delete() throws IOException {
    snapshots.delete(request.path(), request.text("name"));
  }
}
