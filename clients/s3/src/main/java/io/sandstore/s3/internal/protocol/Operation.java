package io.sandstore.s3.internal.protocol;

import java.util.Arrays;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;

/** The S3 operations, each with the method, target and subresource that select it. */
public enum Operation {
  LIST_BUCKETS("GET all"),
  CREATE_BUCKET("PUT bucket"),
  DELETE_BUCKET("DELETE bucket"),
  HEAD_BUCKET("HEAD bucket"),
  GET_BUCKET_LOCATION("GET bucket location"),
  GET_BUCKET_VERSIONING("GET bucket versioning"),
  GET_BUCKET_POLICY("GET bucket policy"),
  PUT_BUCKET_POLICY("PUT bucket policy"),
  DELETE_BUCKET_POLICY("DELETE bucket policy"),
  GET_BUCKET_POLICY_STATUS("GET bucket policyStatus"),
  GET_PUBLIC_ACCESS_BLOCK("GET bucket publicAccessBlock"),
  PUT_PUBLIC_ACCESS_BLOCK("PUT bucket publicAccessBlock"),
  DELETE_PUBLIC_ACCESS_BLOCK("DELETE bucket publicAccessBlock"),
  GET_BUCKET_CORS("GET bucket cors"),
  PUT_BUCKET_CORS("PUT bucket cors"),
  DELETE_BUCKET_CORS("DELETE bucket cors"),
  GET_BUCKET_TAGGING("GET bucket tagging"),
  PUT_BUCKET_TAGGING("PUT bucket tagging"),
  DELETE_BUCKET_TAGGING("DELETE bucket tagging"),
  GET_BUCKET_LIFECYCLE("GET bucket lifecycle"),
  PUT_BUCKET_LIFECYCLE("PUT bucket lifecycle"),
  DELETE_BUCKET_LIFECYCLE("DELETE bucket lifecycle"),
  GET_ACL("GET bucket acl, GET object acl"),
  PUT_ACL("PUT bucket acl, PUT object acl"),
  LIST_OBJECTS("GET bucket, GET bucket versions"),
  LISTEN_BUCKET_NOTIFICATION("GET bucket events"),
  DELETE_OBJECTS("POST bucket delete"),
  GET_OBJECT("GET object, HEAD object"),
  PUT_OBJECT("PUT object"),
  COPY_OBJECT(""), // PutObject with a source
  DELETE_OBJECT("DELETE object"),
  GET_OBJECT_ATTRIBUTES("GET object attributes"),
  GET_OBJECT_TAGGING("GET object tagging"),
  PUT_OBJECT_TAGGING("PUT object tagging"),
  DELETE_OBJECT_TAGGING("DELETE object tagging"),
  CREATE_MULTIPART_UPLOAD("POST object uploads"),
  UPLOAD_PART("PUT object uploadId"),
  COMPLETE_MULTIPART_UPLOAD("POST object uploadId"),
  ABORT_MULTIPART_UPLOAD("DELETE object uploadId"),
  LIST_PARTS("GET object uploadId"),
  LIST_MULTIPART_UPLOADS("GET bucket uploads");

  /** The subresources of S3 that no operation here has. */
  private static final String UNSUPPORTED =
      """
      abac accelerate analytics encryption intelligent-tiering inventory legal-hold logging
      metadataConfiguration metadataInventoryTable metadataJournalTable metadataTable metrics
      notification object-lock ownershipControls replication requestPayment restore retention
      select session torrent website renameObject
      """;

  private static final String EVENTS = "events";

  /** The parameters that address something other than a bucket or an object itself. */
  public static final Set<String> SUBRESOURCES;

  private static final Map<String, Operation> BY_ROUTE = new HashMap<>();

  static {
    Set<String> names = new HashSet<>(List.of(UNSUPPORTED.split("\\s")));
    for (Operation operation : values()) {
      for (String route : operation.routes.split(", ")) {
        BY_ROUTE.put(route, operation);
        Arrays.stream(route.split(" ")).skip(2).forEach(names::add);
      }
    }
    names.remove(EVENTS); // No client signs it with version 2.
    SUBRESOURCES = Set.copyOf(names);
  }

  private final String title = camelCase(name());
  private final String routes;

  Operation(String routes) {
    this.routes = routes;
  }

  /**
   * @throws S3Exception NotImplemented, with the name of what is asked for
   */
  public static Operation of(Exchange exchange) throws S3Exception {
    String container = exchange.bucket().isEmpty() ? " all" : " bucket";
    String asked = exchange.message().method() + (exchange.key().isEmpty() ? container : " object");
    for (String name : exchange.parameters().keySet()) {
      if (SUBRESOURCES.contains(name) || (name.equals(EVENTS) && exchange.key().isEmpty())) {
        asked += " " + name;
      }
    }
    Operation operation = BY_ROUTE.get(asked);
    if (operation == null) {
      throw S3Error.NOT_IMPLEMENTED.with(asked + " is not supported");
    }
    UnsupportedFeatures.rejectParameters(exchange);
    if (operation == PUT_OBJECT && exchange.has("partNumber")) {
      throw S3Error.INVALID_ARGUMENT.with("partNumber needs an uploadId");
    }
    boolean copies = operation == PUT_OBJECT && !exchange.header("x-amz-copy-source").isEmpty();
    return copies ? COPY_OBJECT : operation;
  }

  /** As S3 writes it: GetObject. */
  public String title() {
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
