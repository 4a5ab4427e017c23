package io.sandstore.s3.internal.lifecycle;

import io.sandstore.s3.internal.protocol.S3Error;
import io.sandstore.s3.internal.protocol.S3Exception;
import io.sandstore.s3.internal.protocol.Xml;
import java.time.DateTimeException;
import java.time.Instant;
import java.time.OffsetDateTime;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.Set;
import java.util.TreeMap;
import java.util.UUID;

/**
 * Reads and writes lifecycle configurations. An unknown or repeated element is an error, because
 * ignoring a condition would delete more than the client asked for.
 */
final class LifecycleXml {

  static final int ID_LENGTH_MAX = 255;

  private static final String ROOT = "LifecycleConfiguration";
  private static final String ABORT = "AbortIncompleteMultipartUpload";
  private static final String LARGER = "ObjectSizeGreaterThan";
  private static final String SMALLER = "ObjectSizeLessThan";
  private static final String DELETE_MARKER = "ExpiredObjectDeleteMarker";

  private LifecycleXml() {}

  /**
   * Parses a configuration, and gives each rule without an ID a random one.
   *
   * @throws S3Exception MalformedXML, InvalidArgument, InvalidRequest or NotImplemented
   */
  static List<LifecycleRule> parse(byte[] document) throws S3Exception {
    List<LifecycleRule> rules = new ArrayList<>();
    Set<String> ids = new HashSet<>();
    Xml.parse(
        document,
        ROOT,
        child -> {
          if (!child.name().equals("Rule")) {
            throw malformed(ROOT + " cannot contain " + child.name());
          }
          LifecycleRule rule = rule(child);
          if (!ids.add(rule.id())) {
            throw S3Error.INVALID_ARGUMENT.with("two rules have the ID " + rule.id());
          }
          rules.add(rule);
        });
    if (rules.isEmpty()) {
      throw malformed("a lifecycle configuration needs at least one rule");
    }
    return List.copyOf(rules);
  }

  private static LifecycleRule rule(Xml.Element rule) throws S3Exception {
    for (Xml.Element child : rule.children()) {
      if (child.name().equals("Transition") || child.name().startsWith("NoncurrentVersion")) {
        throw unsupported(child.name());
      }
    }
    requireOnly(rule, "ID", "Status", "Prefix", "Filter", "Expiration", ABORT);
    String id = rule.child("ID").isEmpty() ? UUID.randomUUID().toString() : rule.child("ID");
    if (id.length() > ID_LENGTH_MAX) {
      throw S3Error.INVALID_ARGUMENT.with(
          "a rule ID has %d characters: the limit is %d".formatted(id.length(), ID_LENGTH_MAX));
    }
    String status = rule.child("Status");
    if (!status.equals("Enabled") && !status.equals("Disabled")) {
      throw malformed("a rule's Status must be Enabled or Disabled");
    }
    LifecycleRule.Filter filter = filter(rule);
    int days = 0;
    Optional<Instant> date = Optional.empty();
    for (Xml.Element expiration : rule.all("Expiration")) {
      requireOnly(expiration, "Days", "Date", DELETE_MARKER);
      if (has(expiration, DELETE_MARKER) && !expiration.child(DELETE_MARKER).equals("false")) {
        throw unsupported(DELETE_MARKER);
      }
      if (has(expiration, "Days") && has(expiration, "Date")) {
        throw malformed("Expiration must have either Days or Date");
      }
      days = has(expiration, "Days") ? days(expiration, "Days") : 0;
      date = has(expiration, "Date") ? Optional.of(date(expiration.child("Date"))) : date;
    }
    int abortDays = 0;
    for (Xml.Element abort : rule.all(ABORT)) {
      requireOnly(abort, "DaysAfterInitiation");
      abortDays = days(abort, "DaysAfterInitiation");
      if (!filter.tags().isEmpty()
          || filter.largerThan().isPresent()
          || filter.smallerThan().isPresent()) {
        throw S3Error.INVALID_REQUEST.with(ABORT + " cannot be combined with tags or sizes");
      }
    }
    if (days == 0 && date.isEmpty() && abortDays == 0) {
      throw S3Error.INVALID_REQUEST.with("a rule needs Expiration or " + ABORT);
    }
    return new LifecycleRule(id, status.equals("Enabled"), filter, days, date, abortDays);
  }

  private static LifecycleRule.Filter filter(Xml.Element rule) throws S3Exception {
    if (has(rule, "Prefix") == has(rule, "Filter")) {
      throw malformed("a rule must have either Filter or Prefix; an empty one selects all objects");
    }
    if (has(rule, "Prefix")) {
      requireOnly(rule.all("Prefix").getFirst());
      return new LifecycleRule.Filter(
          rule.child("Prefix"), Map.of(), OptionalLong.empty(), OptionalLong.empty());
    }
    Xml.Element conditions = rule.all("Filter").getFirst();
    if (has(conditions, "And")) {
      requireOnly(conditions, "And");
      conditions = conditions.all("And").getFirst();
    }
    requireOnly(conditions, "Prefix", "Tag", LARGER, SMALLER);
    for (Xml.Element prefix : conditions.all("Prefix")) {
      requireOnly(prefix);
    }
    Map<String, String> tags = new TreeMap<>();
    for (Xml.Element tag : conditions.all("Tag")) {
      requireOnly(tag, "Key", "Value");
      if (tag.child("Key").isEmpty() || tags.put(tag.child("Key"), tag.child("Value")) != null) {
        throw S3Error.INVALID_REQUEST.with("the tags of a filter need unique, non-empty keys");
      }
    }
    OptionalLong larger = size(conditions, LARGER);
    OptionalLong smaller = size(conditions, SMALLER);
    if (larger.orElse(-1) >= smaller.orElse(Long.MAX_VALUE)) {
      throw S3Error.INVALID_REQUEST.with(LARGER + " must be less than " + SMALLER);
    }
    return new LifecycleRule.Filter(conditions.child("Prefix"), tags, larger, smaller);
  }

  /** Only Tag may be repeated. An element that may have children must have no text. */
  private static void requireOnly(Xml.Element parent, String... names) throws S3Exception {
    if (names.length > 0 && !parent.text().toString().isBlank()) {
      throw malformed(parent.name() + " cannot contain text");
    }
    for (Xml.Element child : parent.children()) {
      if (!List.of(names).contains(child.name())) {
        throw malformed(parent.name() + " cannot contain " + child.name() + " here");
      }
      if (!child.name().equals("Tag") && parent.all(child.name()).size() > 1) {
        throw malformed(parent.name() + " contains " + child.name() + " more than once");
      }
    }
  }

  private static boolean has(Xml.Element parent, String name) {
    return !parent.all(name).isEmpty();
  }

  private static int days(Xml.Element parent, String name) throws S3Exception {
    String text = parent.child(name).strip();
    if (!text.matches("[1-9][0-9]{0,5}")) {
      throw S3Error.INVALID_ARGUMENT.with(name + " must be 1 to 999999, not '" + text + "'");
    }
    return Integer.parseInt(text);
  }

  private static OptionalLong size(Xml.Element parent, String name) throws S3Exception {
    String text = parent.child(name).strip();
    if (has(parent, name) && !text.matches("[0-9]{1,18}")) {
      throw S3Error.INVALID_ARGUMENT.with(name + " must be a number of bytes, not '" + text + "'");
    }
    return text.isEmpty() ? OptionalLong.empty() : OptionalLong.of(Long.parseLong(text));
  }

  private static Instant date(String text) throws S3Exception {
    S3Exception invalid =
        S3Error.INVALID_ARGUMENT.with(
            "Date must be a midnight UTC such as 2030-01-01T00:00:00Z, not '" + text + "'");
    try {
      Instant date = OffsetDateTime.parse(text.strip()).toInstant();
      if (!date.equals(date.truncatedTo(ChronoUnit.DAYS)) || !text.strip().matches("[0-9]{4}-.*")) {
        throw invalid;
      }
      return date;
    } catch (DateTimeException e) {
      throw invalid;
    }
  }

  private static S3Exception malformed(String message) {
    return S3Error.MALFORMED_XML.with(message);
  }

  private static S3Exception unsupported(String action) {
    return S3Error.NOT_IMPLEMENTED.with(
        action + " is not supported: there is one storage class and no versioning");
  }

  /**
   * Validates a configuration and returns it without indentation and with an ID in each rule. All
   * elements keep their order, also empty ones: Terraform waits until it reads back what it sent.
   */
  static byte[] normalize(byte[] document) throws S3Exception {
    Iterator<LifecycleRule> rules = parse(document).iterator();
    Xml xml = Xml.document(ROOT);
    Xml.parse(
        document,
        ROOT,
        rule -> {
          xml.open("Rule").element("ID", rules.next().id());
          copyChildren(rule, xml);
          xml.close();
        });
    byte[] normalized = xml.bytes();
    parse(normalized); // XML 1.1 allows characters that the stored form cannot hold.
    return normalized;
  }

  private static void copyChildren(Xml.Element parent, Xml xml) throws S3Exception {
    for (Xml.Element child : parent.children()) {
      String text = child.text().toString();
      switch (child.name()) {
        case "ID" -> {}
        case "Filter", "And", "Tag", "Expiration", ABORT -> {
          copyChildren(child, xml.open(child.name()));
          xml.close();
        }
        case "Prefix", "Key", "Value" -> xml.element(child.name(), text);
        case "Date" -> xml.element("Date", Xml.time(date(text)));
        default -> xml.element(child.name(), text.strip());
      }
    }
  }
}
