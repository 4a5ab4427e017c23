package io.sandstore.s3.internal.bucket;

import io.sandstore.s3.internal.protocol.S3Error;
import io.sandstore.s3.internal.protocol.S3Exception;
import io.sandstore.s3.internal.protocol.Xml;
import java.util.HashSet;
import java.util.List;
import java.util.Set;

/** The switches with which an owner keeps a bucket private, as the names of those that are on. */
record PublicAccessBlock(Set<String> enabled) {

  static final PublicAccessBlock NONE = new PublicAccessBlock(Set.of());

  static final String BLOCK_ACLS = "BlockPublicAcls";
  static final String IGNORE_ACLS = "IgnorePublicAcls";
  static final String BLOCK_POLICY = "BlockPublicPolicy";
  static final String IGNORE_POLICY = "RestrictPublicBuckets";

  private static final String ROOT = "PublicAccessBlockConfiguration";
  private static final List<String> SWITCHES =
      List.of(BLOCK_ACLS, IGNORE_ACLS, BLOCK_POLICY, IGNORE_POLICY);

  static PublicAccessBlock parse(byte[] document) throws S3Exception {
    Set<String> enabled = new HashSet<>();
    Xml.parse(
        document,
        ROOT,
        child -> {
          String value = child.text().toString().strip();
          boolean on = value.equalsIgnoreCase("true");
          if (!SWITCHES.contains(child.name()) || !(on || value.equalsIgnoreCase("false"))) {
            throw S3Error.MALFORMED_XML.with("expected true or false in each of " + SWITCHES);
          }
          if (on) {
            enabled.add(child.name());
          }
        });
    return new PublicAccessBlock(Set.copyOf(enabled));
  }

  boolean has(String name) {
    return enabled.contains(name);
  }

  /**
   * @throws S3Exception AccessDenied if the switch is on
   */
  void requireOff(String name) throws S3Exception {
    if (has(name)) {
      throw S3Error.ACCESS_DENIED.with(name + " is set in the bucket's public access block");
    }
  }

  Xml xml() {
    Xml xml = Xml.document(ROOT);
    SWITCHES.forEach(name -> xml.element(name, Boolean.toString(has(name))));
    return xml;
  }
}
