package io.sandstore.s3.internal.protocol;

/** Why a request is refused, in the words of S3 or of the Hugging Face Hub. */
public enum S3Error {
  ACCESS_DENIED("AccessDenied", 403),
  ALREADY_EXISTS("AlreadyExists", 409),
  AUTHORIZATION_MALFORMED("AuthorizationHeaderMalformed", 400),
  BAD_DIGEST("BadDigest", 400),
  BUCKET_EXISTS("BucketAlreadyExists", 409),
  BUCKET_NOT_EMPTY("BucketNotEmpty", 409),
  CONFLICT("OperationAborted", 409),
  CORS_FORBIDDEN("AccessForbidden", 403),
  ENTITY_TOO_LARGE("EntityTooLarge", 400),
  ENTITY_TOO_SMALL("EntityTooSmall", 400),
  HUB_NO_ENTRY("EntryNotFound", 404),
  HUB_NO_REPOSITORY("RepoNotFound", 404),
  HUB_NO_REVISION("RevisionNotFound", 404),
  HUB_NO_ROUTE("RouteNotFound", 404),
  HUB_NO_TOKEN("RepoNotFound", 401),
  HUB_WRONG_TOKEN("InvalidToken", 401),
  INCOMPLETE_BODY("IncompleteBody", 400),
  INTERNAL("InternalError", 500),
  INVALID_ACCESS_KEY("InvalidAccessKeyId", 403),
  INVALID_ARGUMENT("InvalidArgument", 400),
  INVALID_BUCKET_NAME("InvalidBucketName", 400),
  INVALID_DIGEST("InvalidDigest", 400),
  INVALID_PART("InvalidPart", 400),
  INVALID_PART_ORDER("InvalidPartOrder", 400),
  INVALID_POLICY_DOCUMENT("InvalidPolicyDocument", 400),
  INVALID_RANGE("InvalidRange", 416),
  INVALID_REQUEST("InvalidRequest", 400),
  INVALID_TAG("InvalidTag", 400),
  INVALID_URI("InvalidURI", 400),
  KEY_TOO_LONG("KeyTooLongError", 400),
  MALFORMED_POLICY("MalformedPolicy", 400),
  MALFORMED_POST("MalformedPOSTRequest", 400),
  MALFORMED_XML("MalformedXML", 400),
  METADATA_TOO_LARGE("MetadataTooLarge", 400),
  MISSING_LENGTH("MissingContentLength", 411),
  NO_SUCH_BUCKET("NoSuchBucket", 404),
  NO_SUCH_BUCKET_POLICY("NoSuchBucketPolicy", 404),
  NO_SUCH_CORS("NoSuchCORSConfiguration", 404),
  NO_SUCH_KEY("NoSuchKey", 404),
  NO_SUCH_PUBLIC_ACCESS_BLOCK("NoSuchPublicAccessBlockConfiguration", 404),
  NO_SUCH_TAG_SET("NoSuchTagSet", 404),
  NO_SUCH_LIFECYCLE("NoSuchLifecycleConfiguration", 404),
  NO_SUCH_UPLOAD("NoSuchUpload", 404),
  NOT_IMPLEMENTED("NotImplemented", 501),
  NOT_MODIFIED("NotModified", 304),
  ORIGIN_REJECTED("OriginRejected", 424),
  ORIGIN_UNAVAILABLE("OriginUnavailable", 503),
  OUTCOME_UNKNOWN("OutcomeUnknown", 504),
  PRECONDITION_FAILED("PreconditionFailed", 412),
  QUOTA_EXCEEDED("QuotaExceeded", 403),
  REQUEST_TIMEOUT("RequestTimeout", 400),
  REQUEST_EXPIRED("AccessDenied", 403),
  SIGNATURE_DOES_NOT_MATCH("SignatureDoesNotMatch", 403),
  SLOW_DOWN("SlowDown", 503),
  TIME_TOO_SKEWED("RequestTimeTooSkewed", 403),
  WRONG_BODY_HASH("XAmzContentSHA256Mismatch", 400);

  public final String code;
  public final int status;

  S3Error(String code, int status) {
    this.code = code;
    this.status = status;
  }

  public S3Exception with(String message) {
    return new S3Exception(this, message);
  }
}
