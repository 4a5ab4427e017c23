package io.sandstore.s3;

import java.io.IOException;

/** A refusal that the client is told of. */
final class S3Exception extends IOException {

  private static final long serialVersionUID = 1;

  private final S3Error error;

  S3Exception(S3Error error, String message) {
    super(message);
    this.error = error;
  }

  S3Error error() {
    return error;
  }

  String message() {
    return String.valueOf(getMessage());
  }
}
