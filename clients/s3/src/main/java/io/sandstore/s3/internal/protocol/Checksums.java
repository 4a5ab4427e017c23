package io.sandstore.s3.internal.protocol;

import java.util.EnumMap;
import java.util.Map;
import java.util.Optional;

/**
 * The x-amz-checksum values of an object or a part, as requests and responses carry them.
 *
 * @param values in base64; a composite checksum ends in a hyphen and the number of parts
 */
public record Checksums(Map<Sum, String> values) {

  public static final String TYPE = "x-amz-checksum-type";
  public static final String COMPOSITE = "COMPOSITE";
  public static final String FULL_OBJECT = "FULL_OBJECT";

  /**
   * @param byHeader values by {@link Sum#header}; other entries are ignored
   */
  public static Checksums of(Map<String, String> byHeader) {
    Map<Sum, String> values = new EnumMap<>(Sum.class);
    for (Sum sum : Sum.CHECKSUMS) {
      Optional.ofNullable(byHeader.get(sum.header())).ifPresent(value -> values.put(sum, value));
    }
    return new Checksums(values);
  }

  /** Returns the checksum type; empty without checksums. */
  public String type() {
    if (values.isEmpty()) {
      return "";
    }
    return values.values().stream().anyMatch(v -> v.contains("-")) ? COMPOSITE : FULL_OBJECT;
  }

  public void set(Exchange exchange) {
    values.forEach((sum, value) -> exchange.set(sum.header(), value));
  }

  public void setWithType(Exchange exchange) {
    if (!values.isEmpty()) {
      set(exchange);
      exchange.set(TYPE, type());
    }
  }

  public void add(Xml xml) {
    values.forEach((sum, value) -> xml.element(sum.element(), value));
  }

  public void addWithType(Xml xml) {
    add(xml);
    xml.optional("ChecksumType", type());
  }
}
