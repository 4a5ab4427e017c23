package io.sandstore.s3.internal.protocol;

import io.sandstore.rpc.PosixException;
import java.io.IOException;
import java.util.LinkedHashMap;
import java.util.Map;

/** A refusal that the client is told of. */
public final class S3Exception extends IOException {

  private static final long serialVersionUID = 1;

  private final S3Error error;
  private final LinkedHashMap<String, String> details = new LinkedHashMap<>();

  S3Exception(S3Error error, String message) {
    super(message);
    this.error = error;
  }

  /** Translates an error of the cluster. */
  public static S3Exception of(PosixException e) {
    return switch (e.errno()) {
      case ETIMEDOUT, EAGAIN ->
          S3Error.SLOW_DOWN.with("the request to the cluster timed out: retry later");
      case ENAMETOOLONG -> S3Error.KEY_TOO_LONG.with("the key is too long");
      case EACCES, EPERM -> S3Error.ACCESS_DENIED.with("the cluster denied access");
      case EDQUOT -> S3Error.QUOTA_EXCEEDED.with(e.fault().getMessage());
      case EROFS -> inSnapshot();
      default -> S3Error.INTERNAL.with(e.errno() + ": " + e.getMessage());
    };
  }

  public static S3Exception inSnapshot() {
    return S3Error.ACCESS_DENIED.with("the key is in a snapshot, and snapshots are read-only");
  }

  public static S3Exception noSuchBucket(String bucket) {
    return S3Error.NO_SUCH_BUCKET.with("bucket " + bucket + " does not exist");
  }

  public S3Error error() {
    return error;
  }

  /** Adds an element to the error document, and returns this exception. */
  public S3Exception detail(String element, String text) {
    details.put(element, text);
    return this;
  }

  public Map<String, String> details() {
    return details;
  }

  public String message() {
    return String.valueOf(getMessage());
  }
}
