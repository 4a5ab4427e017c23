package io.sandstore.s3.internal.extension;

import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.sandstore.client.Quotas;
import io.sandstore.s3.internal.protocol.S3Error;
import java.io.IOException;
import java.util.List;
import java.util.OptionalLong;
import org.jspecify.annotations.Nullable;

/** Handles one request to read or set a quota. */
final class QuotaRequests {

  private final WorkspaceRequest request;
  private final Quotas quotas;

  QuotaRequests(WorkspaceRequest request) {
    this.request = request;
    this.quotas = new Quotas(request.store().client());
  }

  /** Names directories by their inodes, because a recorded path may be old or outside the root. */
  void get(ObjectNode result) throws IOException {
    BucketDirectory directory = request.directory();
    List<Long> inodes = directory.inodes(request.store());
    ArrayNode all = result.putArray("quotas");
    for (Quotas.Quota quota : quotas.at(directory.require(request.store()))) {
      int depth = inodes.indexOf(quota.directory());
      add(all, quota, depth < 0 ? null : directory.ancestor(depth).toString());
    }
  }

  void getOfUser(ObjectNode result) throws IOException {
    int uid = request.user("user").getUid();
    ArrayNode all = result.putArray("quotas");
    quotas.list().stream()
        .filter(quota -> quota.isOfUser() && quota.uid() == uid)
        .forEach(quota -> add(all, quota, null));
  }

  private static void add(ArrayNode all, Quotas.Quota quota, @Nullable String directory) {
    all.addObject()
        .put("directory", directory)
        .put("uid", quota.isOfUser() ? Long.valueOf(Integer.toUnsignedLong(quota.uid())) : null)
        .put("max_bytes", quota.bytesMax())
        .put("max_files", quota.filesMax())
        .put("bytes", quota.bytes())
        .put("files", quota.files());
  }

  void set() throws IOException {
    quotas.changeForDirectory(request.path(), limit("max-bytes"), limit("max-files"));
  }

  private OptionalLong limit(String name) throws IOException {
    if (!request.exchange().has("max-bytes") && !request.exchange().has("max-files")) {
      throw S3Error.INVALID_ARGUMENT.with("give max-bytes, max-files or both; 0 removes a limit");
    }
    return request.exchange().has(name)
        ? OptionalLong.of(request.number(name))
        : OptionalLong.empty();
  }

  void setForUser() throws IOException {
    quotas.changeForUser(request.user("user").getUid(), limit("max-bytes"), limit("max-files"));
  }
}
