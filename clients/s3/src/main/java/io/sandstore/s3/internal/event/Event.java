package io.sandstore.s3.internal.event;

import com.fasterxml.jackson.databind.node.JsonNodeFactory;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.sandstore.s3.internal.object.ObjectMetadata;
import io.sandstore.s3.internal.protocol.Xml;
import io.sandstore.s3.internal.store.StoredObject;
import java.time.Instant;
import java.util.Map;
import java.util.Optional;

/**
 * The creation or removal of an object.
 *
 * @param position of the change in the feed
 * @param object empty for a removal, and if the new object is already gone
 */
record Event(String name, String key, String position, Optional<StoredObject> object) {

  static final String CREATED = "s3:ObjectCreated:Put";
  static final String REMOVED = "s3:ObjectRemoved:Delete";

  /** Returns a line of the stream. The feed does not record who made a change, or from where. */
  String toJson(String bucket, Instant now) {
    ObjectNode line = JsonNodeFactory.instance.objectNode();
    ObjectNode event = line.putArray("Records").addObject();
    event.put("eventVersion", "2.0").put("eventSource", "minio:s3").put("awsRegion", "");
    event.put("eventTime", Xml.time(now)).put("eventName", name);
    event.putObject("userIdentity").put("principalId", "");
    event.putObject("requestParameters");
    event.putObject("responseElements");
    event.putObject("source").put("host", "").put("port", "").put("userAgent", "");
    ObjectNode s3 = event.putObject("s3");
    s3.put("s3SchemaVersion", "1.0").put("configurationId", "Config");
    ObjectNode container = s3.putObject("bucket");
    container.put("name", bucket).put("arn", "arn:aws:s3:::" + bucket);
    container.putObject("ownerIdentity").put("principalId", Xml.OWNER);
    ObjectNode subject = s3.putObject("object").put("key", key).put("sequencer", sequencer());
    object.ifPresent(found -> describe(subject, found));
    return line.toString();
  }

  private void describe(ObjectNode subject, StoredObject found) {
    Map<String, String> headers = ObjectMetadata.headers(key, found.attributes());
    subject
        .put("size", found.file().isDirectory() ? 0 : found.file().size())
        .put("eTag", found.etag());
    subject.put("contentType", headers.get("content-type"));
    headers.forEach(subject.putObject("userMetadata")::put);
  }

  /** Returns the position in a form that sorts as text. */
  private String sequencer() {
    String[] parts = position.split("\\.", 2);
    return "%016X%08X".formatted(Long.parseLong(parts[0]), Integer.parseInt(parts[1]));
  }
}
