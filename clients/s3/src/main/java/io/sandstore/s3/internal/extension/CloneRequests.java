package io.sandstore.s3.internal.extension;

import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.sandstore.client.AttributeChange;
import io.sandstore.client.FileStat;
import io.sandstore.client.TreeDiff;
import io.sandstore.client.TreeRemoval;
import io.sandstore.client.Undo;
import io.sandstore.client.Workspaces;
import io.sandstore.client.internal.merge.Landed;
import io.sandstore.rpc.PosixException;
import io.sandstore.rpc.internal.Attempts;
import io.sandstore.s3.internal.protocol.Exchange;
import io.sandstore.s3.internal.protocol.S3Error;
import io.sandstore.s3.internal.protocol.Uris;
import io.sandstore.s3.internal.protocol.Xml;
import io.sandstore.s3.internal.store.KeyNames;
import io.sandstore.s3.internal.store.ObjectStore;
import io.sandstore.wire.Account;
import io.sandstore.wire.Errno;
import io.sandstore.workspaces.WorkspaceService;
import java.io.IOException;
import java.util.List;
import java.util.Locale;
import java.util.Optional;

/** Handles one request to create, inspect, promote or discard a clone. */
final class CloneRequests {

  private static final int ENTRIES_MAX = 1000;

  private final WorkspaceRequest request;
  private final Exchange exchange;
  private final ObjectStore store;
  private final Workspaces workspaces;
  private final WorkspaceService service;

  CloneRequests(WorkspaceRequest request) {
    this.request = request;
    this.exchange = request.exchange();
    this.store = request.store();
    this.workspaces = new Workspaces(store.client());
    this.service = new WorkspaceService(store.client());
  }

  /**
   * @param bucketMode limits the permission bits of a clone that is a bucket
   */
  void create(int bucketMode) throws IOException {
    String source = request.path(BucketDirectory.parse(request.text("source")));
    BucketDirectory target = request.directory();
    request.attached().requireWritable(target.bucket());
    Optional<Account.User> owner =
        exchange.has("owner") ? Optional.of(request.user("owner")) : Optional.empty();
    String path = target.path(store);
    if (target.names().isEmpty()) {
      copy(source, path, owner);
      FileStat bucket = store.client().lstat(path);
      int excess = bucket.mode() & 0777 & ~bucketMode;
      if (excess != 0) {
        store
            .client()
            .inode(bucket.inode())
            .setattr(AttributeChange.NONE.withMode(bucket.mode() & ~excess));
      }
      return;
    }
    String bucket = target.ancestor(0).require(store);
    BucketDirectory parent = target.ancestor(target.names().size() - 1);
    try {
      // Each pass creates at least one directory, or moves an object out of its way.
      for (int pass = 0;
          pass <= parent.names().size() && parent.inodes(store).size() <= parent.names().size();
          pass++) {
        store.directories().create(bucket, parent.names());
      }
      copy(source, path, owner);
    } catch (PosixException e) {
      if (e.errno() != Errno.ETIMEDOUT) {
        store.directories().prune(bucket, parent.names());
      }
      throw e;
    }
  }

  private void copy(String source, String target, Optional<Account.User> owner) throws IOException {
    service.clone(
        source, target, owner.map(user -> new Workspaces.Owner(user.getUid(), user.getGid())));
  }

  void origin(ObjectNode result) throws IOException {
    result.putNull("origin");
    workspaces
        .origin(request.path())
        .ifPresent(
            origin ->
                result
                    .putObject("origin")
                    .put(
                        "source",
                        BucketDirectory.at(store, origin.source())
                            .map(BucketDirectory::toString)
                            .orElse(null))
                    .put("source_version", origin.sourceVersion())
                    .put("created", Xml.time(origin.created()))
                    .put("bytes", origin.bytes())
                    .put("files", origin.files()));
  }

  void version(ObjectNode result) throws IOException {
    result.put("version", workspaces.version(request.path()));
  }

  void diff(ObjectNode result) throws IOException {
    int most = exchange.number("max-entries", ENTRIES_MAX, ENTRIES_MAX);
    if (most == 0) {
      throw S3Error.INVALID_ARGUMENT.with("max-entries must be at least 1");
    }
    String path = request.path();
    String base = source(path, "base");
    String after = Uris.fromToken(exchange.parameter("continuation-token"));
    TreeDiff diff = TreeDiff.sinceCloned(store.client(), path, base, after);
    Optional<List<TreeDiff.Entry>> own =
        exchange.has("base") ? Optional.empty() : Attempts.get(diff::nextPage, Errno.EPROTO);
    if (own.isEmpty()) {
      diff = new TreeDiff(store.client(), base, path, after);
    }
    List<TreeDiff.Entry> found = own.orElse(List.of());
    while (found.isEmpty() && diff.hasMore()) {
      found = diff.nextPage();
    }
    List<TreeDiff.Entry> page = found.subList(0, Math.min(most, found.size()));
    ArrayNode changes = result.putArray("changes");
    for (TreeDiff.Entry entry : page) {
      describe(entry, diff.attributes(entry), changes);
    }
    result.put(
        "next",
        diff.hasMore() || page.size() < found.size() ? Uris.toToken(page.getLast().path()) : null);
  }

  private static void describe(TreeDiff.Entry entry, List<String> attributes, ArrayNode changes) {
    FileStat stat = entry.stat();
    String key =
        entry.path().equals(".")
            ? ""
            : KeyNames.keyOf(BucketDirectory.split(entry.path()), stat.isDirectory());
    if (stat.isDirectory() && !key.endsWith("/") && attributes.isEmpty()) {
      return; // It only holds the rest of a long name.
    }
    ObjectNode change =
        changes
            .addObject()
            .put("key", key)
            .put("kind", entry.kind().name().toLowerCase(Locale.ROOT))
            .put("type", stat.isFile() ? "file" : stat.type().name().toLowerCase(Locale.ROOT))
            .put("size", stat.isFile() ? stat.size() : 0);
    attributes.forEach(change.putArray("attributes")::add);
  }

  void promote(ObjectNode result) throws IOException {
    String path = request.path();
    String source = source(path, "source");
    Optional<String> version = Optional.ofNullable(exchange.parameters().get("version"));
    if (request.flag("merge") && request.flag("force")) {
      throw new PosixException(Errno.EINVAL, "merge and force exclude each other");
    }
    Landed landed =
        request.flag("merge")
            ? service.merge(path, source, version, request.undoMode())
            : service.promote(path, source, request.flag("force"), version, request.undoMode());
    landed.notes().forEach(result.putArray("notes")::add);
    landed.snapshot().ifPresent(name -> result.put("snapshot", name));
    pruneParents();
  }

  void discard(ObjectNode result) throws IOException {
    Optional<Undo> undo = service.discard(request.path(), 0, request.undoMode());
    pruneParents();
    if (undo.isPresent()) {
      request.describe(undo.get(), result);
    }
  }

  /** Like {@link #discard}, for any directory. */
  void remove(ObjectNode result) throws IOException {
    var undos = TreeRemoval.remove(store.client(), request.path(), request.undoMode());
    pruneParents();
    for (Undo undo : undos) {
      request.describe(undo, result);
    }
  }

  private void pruneParents() throws IOException {
    BucketDirectory clone = request.directory();
    if (!clone.names().isEmpty()) {
      store
          .directories()
          .prune(store.path(clone.bucket()), clone.ancestor(clone.names().size() - 1).names());
    }
  }

  /**
   * Returns the directory that a parameter names, or else the clone's source. Both get the same
   * checks.
   */
  private String source(String clone, String parameter) throws IOException {
    if (exchange.has(parameter)) {
      return request.path(BucketDirectory.parse(request.text(parameter)));
    }
    return request.path(
        BucketDirectory.at(store, workspaces.source(clone))
            .orElseThrow(
                () ->
                    S3Error.ACCESS_DENIED.with(
                        "the clone's source is outside this gateway's buckets")));
  }
}
