package io.sandstore.s3.internal.extension;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.fasterxml.jackson.databind.node.JsonNodeFactory;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.sandstore.rpc.PosixException;
import io.sandstore.s3.internal.bucket.BucketSettings;
import io.sandstore.s3.internal.origin.AttachedBuckets;
import io.sandstore.s3.internal.protocol.Documents;
import io.sandstore.s3.internal.protocol.Exchange;
import io.sandstore.s3.internal.protocol.S3Error;
import io.sandstore.s3.internal.protocol.S3Exception;
import io.sandstore.s3.internal.protocol.Target;
import io.sandstore.s3.internal.store.ObjectStore;
import java.io.IOException;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;

/**
 * Routes the requests below {@code /v1/workspace/}, for snapshots, clones and quotas. Thread-safe.
 */
public final class WorkspaceRoutes {

  public static final String PREFIX = "workspace/";

  /** Further requests wait for up to 10 s. A diff holds a page and two buffers of 1 MiB. */
  private static final int REQUESTS_MAX = 8;

  /** A merge plan holds all changed paths and up to 64 MiB of contents, so only two may run. */
  private static final int PLAN_SLOTS = 3;

  public enum Action {
    CREATE_SNAPSHOT("CreateSnapshot", "POST snapshots", "directory name ttl-ms"),
    RENEW_SNAPSHOT("RenewSnapshot", "PUT snapshots", "directory name ttl-ms"),
    LIST_SNAPSHOTS("ListSnapshots", "GET snapshots", "directory"),
    DELETE_SNAPSHOT("DeleteSnapshot", "DELETE snapshots", "directory name"),
    RESTORE_SNAPSHOT("RestoreSnapshot", "POST restore", "directory name no-snapshot"),
    CLONE("CreateClone", "POST clone", "directory source owner"),
    ORIGIN("GetOrigin", "GET origin", "directory"),
    VERSION("GetVersion", "GET version", "directory"),
    DIFF("GetDiff", "GET diff", "directory base max-entries continuation-token"),
    PROMOTE("PromoteClone", "POST promote", "directory source force merge version no-snapshot"),
    DISCARD("DiscardClone", "POST discard", "directory no-snapshot"),
    REMOVE("RemoveTree", "POST remove", "directory no-snapshot"),
    GET_QUOTAS("GetQuotas", "GET quota", "directory"),
    PUT_QUOTA("PutQuota", "PUT quota", "directory max-bytes max-files"),
    GET_USER_QUOTA("GetUserQuota", "GET user-quota", "user"),
    PUT_USER_QUOTA("PutUserQuota", "PUT user-quota", "user max-bytes max-files");

    public final String title;
    private final String route;
    private final String parameters;

    Action(String title, String route, String parameters) {
      this.title = title;
      this.route = route;
      this.parameters = parameters;
    }

    public static Action of(String method, Target target) throws S3Exception {
      String route = method + " " + target.key().substring(PREFIX.length());
      for (Action action : values()) {
        if (action.route.equals(route)) {
          return action;
        }
      }
      throw S3Error.NOT_IMPLEMENTED.with(
          route
              + " is not supported: use one of "
              + Arrays.stream(values()).map(each -> each.route).toList());
    }

    private boolean isRepeatable() {
      return route.startsWith("GET") || route.startsWith("PUT");
    }
  }

  private final BucketSettings settings;
  private final AttachedBuckets attached;
  private final int bucketMode;
  private final Documents slots = new Documents(REQUESTS_MAX, Duration.ofSeconds(10));

  public WorkspaceRoutes(BucketSettings settings, int bucketMode, AttachedBuckets attached) {
    this.settings = settings;
    this.bucketMode = bucketMode;
    this.attached = attached;
  }

  public void answer(Action action, Exchange exchange, ObjectStore view) throws IOException {
    checkParameters(action, exchange);
    exchange.body().discard();
    WorkspaceRequest request = new WorkspaceRequest(exchange, view, attached);
    ObjectNode result = JsonNodeFactory.instance.objectNode();
    boolean plans = action == Action.PROMOTE && (request.flag("merge") || exchange.has("version"));
    try (var _ = slots.reserve(plans ? PLAN_SLOTS : 1)) {
      run(action, request, result);
    } catch (PosixException e) {
      throw translate(action, e);
    }
    if (List.of(Action.CLONE, Action.PROMOTE, Action.DISCARD, Action.REMOVE).contains(action)) {
      settings.invalidate(); // The directory may be a bucket.
    }
    exchange.answer(200, "application/json", result.toString().getBytes(UTF_8));
  }

  /**
   * A misspelled condition must not be ignored, and Signature V2 does not sign these parameters.
   */
  private static void checkParameters(Action action, Exchange exchange) throws S3Exception {
    if (exchange.header("authorization").startsWith("AWS ") || exchange.has("AWSAccessKeyId")) {
      throw S3Error.INVALID_REQUEST.with(action.title + " needs Signature Version 4");
    }
    List<String> known = List.of(action.parameters.split(" ", -1));
    for (String name : exchange.parameters().keySet()) {
      if (!known.contains(name) && !name.startsWith("X-Amz-")) {
        throw S3Error.INVALID_ARGUMENT.with(
            "the parameter '%s' is not supported: use %s".formatted(name, known));
      }
    }
  }

  private void run(Action action, WorkspaceRequest request, ObjectNode result) throws IOException {
    switch (action) {
      case CREATE_SNAPSHOT -> new SnapshotRequests(request).create();
      case RENEW_SNAPSHOT -> new SnapshotRequests(request).renew();
      case LIST_SNAPSHOTS -> new SnapshotRequests(request).list(result);
      case DELETE_SNAPSHOT -> new SnapshotRequests(request).delete();
      case RESTORE_SNAPSHOT -> new SnapshotRequests(request).restore(result);
      case CLONE -> new CloneRequests(request).create(bucketMode);
      case ORIGIN -> new CloneRequests(request).origin(result);
      case VERSION -> new CloneRequests(request).version(result);
      case DIFF -> new CloneRequests(request).diff(result);
      case PROMOTE -> new CloneRequests(request).promote(result);
      case DISCARD -> new CloneRequests(request).discard(result);
      case REMOVE -> new CloneRequests(request).remove(result);
      case GET_QUOTAS -> new QuotaRequests(request).get(result);
      case PUT_QUOTA -> new QuotaRequests(request).set();
      case GET_USER_QUOTA -> new QuotaRequests(request).getOfUser(result);
      case PUT_USER_QUOTA -> new QuotaRequests(request).setForUser();
    }
  }

  private static IOException translate(Action action, PosixException e) {
    String message = e.fault().getMessage();
    return switch (e.errno()) {
      case ENOENT, ENOTDIR -> S3Error.NO_SUCH_KEY.with(message);
      case EEXIST -> S3Error.ALREADY_EXISTS.with(message);
      case EACCES, EPERM, EROFS -> S3Error.ACCESS_DENIED.with(message);
      case EINVAL, ENAMETOOLONG -> S3Error.INVALID_ARGUMENT.with(message);
      case ENOTEMPTY, EMLINK, EXDEV, ENOSPC -> S3Error.INVALID_REQUEST.with(message);
      case E2BIG -> S3Error.ENTITY_TOO_LARGE.with(message);
      case EPROTO -> S3Error.NOT_IMPLEMENTED.with(message);
      case ESTALE ->
          (action.isRepeatable() ? S3Error.CONFLICT : S3Error.PRECONDITION_FAILED).with(message);
      case ETIMEDOUT ->
          action.isRepeatable()
              ? e
              : S3Error.OUTCOME_UNKNOWN.with(
                  action.title + " timed out and may still take effect: check before repeating it");
      default -> e;
    };
  }
}
