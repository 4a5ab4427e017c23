package io.sandstore.s3;

import java.util.Locale;
import java.util.Map;
import java.util.Set;

/** What a request asks for, by S3's names. */
enum Operation {
  LIST_BUCKETS,
  CREATE_BUCKET,
  DELETE_BUCKET,
  HEAD_BUCKET,
  GET_BUCKET_LOCATION,
  GET_BUCKET_VERSIONING,
  GET_BUCKET_POLICY,
  PUT_BUCKET_POLICY,
  DELETE_BUCKET_POLICY,
  GET_BUCKET_POLICY_STATUS,
  GET_PUBLIC_ACCESS_BLOCK,
  PUT_PUBLIC_ACCESS_BLOCK,
  DELETE_PUBLIC_ACCESS_BLOCK,
  GET_BUCKET_CORS,
  PUT_BUCKET_CORS,
  DELETE_BUCKET_CORS,
  GET_BUCKET_TAGGING,
  PUT_BUCKET_TAGGING,
  DELETE_BUCKET_TAGGING,
  GET_BUCKET_LIFECYCLE,
  PUT_BUCKET_LIFECYCLE,
  DELETE_BUCKET_LIFECYCLE,
  GET_ACL,
  PUT_ACL,
  LIST_OBJECTS,
  DELETE_OBJECTS,
  GET_OBJECT,
  PUT_OBJECT,
  COPY_OBJECT,
  DELETE_OBJECT,
  GET_OBJECT_ATTRIBUTES,
  GET_OBJECT_TAGGING,
  PUT_OBJECT_TAGGING,
  DELETE_OBJECT_TAGGING,
  CREATE_MULTIPART_UPLOAD,
  UPLOAD_PART,
  COMPLETE_MULTIPART_UPLOAD,
  ABORT_MULTIPART_UPLOAD,
  LIST_PARTS,
  LIST_MULTIPART_UPLOADS;

  /** Parameters that ask for something else than a bucket or an object itself. */
  static final Set<String> SUBRESOURCES =
      Set.of(
          "abac",
          "accelerate",
          "acl",
          "analytics",
          "attributes",
          "cors",
          "delete",
          "encryption",
          "intelligent-tiering",
          "inventory",
          "legal-hold",
          "lifecycle",
          "location",
          "logging",
          "metadataConfiguration",
          "metadataInventoryTable",
          "metadataJournalTable",
          "metadataTable",
          "metrics",
          "notification",
          "object-lock",
          "ownershipControls",
          "policy",
          "policyStatus",
          "publicAccessBlock",
          "replication",
          "requestPayment",
          "restore",
          "retention",
          "select",
          "session",
          "tagging",
          "torrent",
          "uploadId",
          "uploads",
          "versioning",
          "versions",
          "website",
          "renameObject");

  private final String title = camelCase(name());

  /**
   * @throws S3Exception NotImplemented, with the name of what is asked for
   */
  static Operation of(
      String method, boolean bucket, boolean key, Map<String, String> parameters, boolean copies)
      throws S3Exception {
    String asked = method + (key ? " object" : bucket ? " bucket" : " all");
    for (String name : parameters.keySet()) {
      if (SUBRESOURCES.contains(name)) {
        asked += " " + name;
        break;
      }
    }
    return switch (asked) {
      case "GET all" -> LIST_BUCKETS;
      case "PUT bucket" -> CREATE_BUCKET;
      case "DELETE bucket" -> DELETE_BUCKET;
      case "HEAD bucket" -> HEAD_BUCKET;
      case "GET bucket location" -> GET_BUCKET_LOCATION;
      case "GET bucket versioning" -> GET_BUCKET_VERSIONING;
      case "GET bucket policy" -> GET_BUCKET_POLICY;
      case "PUT bucket policy" -> PUT_BUCKET_POLICY;
      case "DELETE bucket policy" -> DELETE_BUCKET_POLICY;
      case "GET bucket policyStatus" -> GET_BUCKET_POLICY_STATUS;
      case "GET bucket publicAccessBlock" -> GET_PUBLIC_ACCESS_BLOCK;
      case "PUT bucket publicAccessBlock" -> PUT_PUBLIC_ACCESS_BLOCK;
      case "DELETE bucket publicAccessBlock" -> DELETE_PUBLIC_ACCESS_BLOCK;
      case "GET bucket cors" -> GET_BUCKET_CORS;
      case "PUT bucket cors" -> PUT_BUCKET_CORS;
      case "DELETE bucket cors" -> DELETE_BUCKET_CORS;
      case "GET bucket tagging" -> GET_BUCKET_TAGGING;
      case "PUT bucket tagging" -> PUT_BUCKET_TAGGING;
      case "DELETE bucket tagging" -> DELETE_BUCKET_TAGGING;
      case "GET bucket lifecycle" -> GET_BUCKET_LIFECYCLE;
      case "PUT bucket lifecycle" -> PUT_BUCKET_LIFECYCLE;
      case "DELETE bucket lifecycle" -> DELETE_BUCKET_LIFECYCLE;
      case "GET bucket acl", "GET object acl" -> GET_ACL;
      case "PUT bucket acl", "PUT object acl" -> PUT_ACL;
      case "GET object attributes" -> GET_OBJECT_ATTRIBUTES;
      case "GET bucket", "GET bucket versions" -> LIST_OBJECTS;
      case "GET bucket uploads" -> LIST_MULTIPART_UPLOADS;
      case "POST bucket delete" -> DELETE_OBJECTS;
      case "GET object", "HEAD object" -> GET_OBJECT;
      case "PUT object" -> copies ? COPY_OBJECT : PUT_OBJECT;
      case "DELETE object" -> DELETE_OBJECT;
      case "GET object tagging" -> GET_OBJECT_TAGGING;
      case "PUT object tagging" -> PUT_OBJECT_TAGGING;
      case "DELETE object tagging" -> DELETE_OBJECT_TAGGING;
      case "POST object uploads" -> CREATE_MULTIPART_UPLOAD;
      case "PUT object uploadId" -> UPLOAD_PART;
      case "POST object uploadId" -> COMPLETE_MULTIPART_UPLOAD;
      case "DELETE object uploadId" -> ABORT_MULTIPART_UPLOAD;
      case "GET object uploadId" -> LIST_PARTS;
      default -> throw S3Error.NOT_IMPLEMENTED.with(asked + " is not supported");
    };
  }

  /** As S3 writes it: GetObject. */
  String title() {
    return title;
  }

  private static String camelCase(String name) {
    StringBuilder title = new StringBuilder();
    for (String word : name.split("_", -1)) {
      title.append(word.charAt(0)).append(word.substring(1).toLowerCase(Locale.ROOT));
    }
    return title.toString();
  }
}
