package io.sandstore.s3.internal.extension;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.sandstore.client.Undo;
import io.sandstore.s3.internal.origin.AttachedBuckets;
import io.sandstore.s3.internal.protocol.Exchange;
import io.sandstore.s3.internal.protocol.S3Error;
import io.sandstore.s3.internal.protocol.S3Exception;
import io.sandstore.s3.internal.store.ObjectStore;
import io.sandstore.s3.internal.store.UserStores;
import io.sandstore.wire.Account;
import java.io.IOException;

/**
 * Parses the parameters of a request to {@link WorkspaceRoutes}.
 *
 * @param store has the caller's permissions
 */
record WorkspaceRequest(Exchange exchange, ObjectStore store, AttachedBuckets attached) {

  String text(String name) throws S3Exception {
    if (exchange.parameter(name).isEmpty()) {
      throw S3Error.INVALID_ARGUMENT.with("the parameter '" + name + "' needs a value");
    }
    return exchange.parameter(name);
  }

  long number(String name) throws S3Exception {
    if (!text(name).matches("[0-9]{1,18}")) {
      throw S3Error.INVALID_ARGUMENT.with(
          "%s is '%s': expected 1 to 18 digits".formatted(name, text(name)));
    }
    return Long.parseLong(text(name));
  }

  boolean flag(String name) throws S3Exception {
    return switch (exchange.parameters().getOrDefault(name, "false")) {
      case "true" -> true;
      case "false" -> false;
      default -> throw S3Error.INVALID_ARGUMENT.with(name + " must be true or false");
    };
  }

  Undo.Mode undoMode() throws S3Exception {
    return flag("no-snapshot") ? Undo.Mode.NO_SNAPSHOT : Undo.Mode.SNAPSHOT;
  }

  /** Adds the way back to a response. The snapshot of a removed bucket is outside all buckets. */
  void describe(Undo undo, ObjectNode result) throws IOException {
    BucketDirectory holder = BucketDirectory.at(store, undo.directory()).orElse(null);
    if (holder != null) {
      // The snapshot has moved up from any prefix that was left empty.
      holder = holder.ancestor(Math.max(0, holder.inodes(store).size() - 1));
    }
    result
        .putObject("undo")
        .put("directory", holder == null ? null : holder.toString())
        .put("snapshot", undo.snapshot())
        .put("command", undo.command());
  }

  /** Looks up a user, which only admins may do. */
  Account.User user(String name) throws IOException {
    String user = text(name);
    return new UserStores(store)
        .find(user)
        .orElseThrow(() -> S3Error.INVALID_ARGUMENT.with("user " + user + " does not exist"));
  }

  BucketDirectory directory() throws S3Exception {
    return BucketDirectory.parse(text("directory"));
  }

  /** Returns the path of the directory that the request is about. */
  String path() throws IOException {
    return path(directory());
  }

  /**
   * Returns the path of an existing directory. An attached bucket holds only some of its objects.
   */
  String path(BucketDirectory directory) throws IOException {
    attached.requireWritable(directory.bucket());
    return directory.require(store);
  }
}
