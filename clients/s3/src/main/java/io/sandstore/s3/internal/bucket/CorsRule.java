package io.sandstore.s3.internal.bucket;

import io.sandstore.s3.internal.protocol.S3Error;
import io.sandstore.s3.internal.protocol.S3Exception;
import io.sandstore.s3.internal.protocol.Xml;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Set;
import java.util.regex.Pattern;

/** One rule of a bucket's CORS configuration, as the values of its XML elements. */
record CorsRule(
    List<String> id,
    List<String> origins,
    List<String> methods,
    List<String> headers,
    List<String> exposed,
    List<String> maxAge) {

  static final int RULES_MAX = 100;

  private static final String ROOT = "CORSConfiguration";
  private static final Set<String> ELEMENTS =
      Set.of(
          "ID", "AllowedOrigin", "AllowedMethod", "AllowedHeader", "ExposeHeader", "MaxAgeSeconds");
  private static final Pattern ID = Pattern.compile(".{0,255}");
  private static final Pattern METHOD = Pattern.compile("GET|PUT|POST|DELETE|HEAD");
  private static final Pattern ONE_WILDCARD =
      Pattern.compile("(?=.)[!-~&&[^*]]*+\\*?[!-~&&[^*]]*+");
  private static final Pattern HEADER = Pattern.compile("[A-Za-z0-9!#$%&'*+.^_`|~-]+");
  private static final Pattern SECONDS = Pattern.compile("[0-9]{1,9}");

  /**
   * @throws S3Exception MalformedXML or InvalidRequest
   */
  static List<CorsRule> parse(byte[] document) throws S3Exception {
    List<CorsRule> rules = new ArrayList<>();
    Xml.parse(document, ROOT, child -> rules.add(of(child)));
    if (rules.isEmpty() || rules.size() > RULES_MAX) {
      throw S3Error.MALFORMED_XML.with("a CORS configuration needs 1 to " + RULES_MAX + " rules");
    }
    return rules;
  }

  private static CorsRule of(Xml.Element element) throws S3Exception {
    CorsRule rule =
        new CorsRule(
            values(element, "ID", ID, "at most 255 characters"),
            values(element, "AllowedOrigin", ONE_WILDCARD, "an origin with at most one *"),
            values(element, "AllowedMethod", METHOD, "GET, PUT, POST, DELETE or HEAD"),
            values(element, "AllowedHeader", ONE_WILDCARD, "a header name with at most one *"),
            values(element, "ExposeHeader", HEADER, "a header name"),
            values(element, "MaxAgeSeconds", SECONDS, "a number"));
    if (!element.name().equals("CORSRule")
        || !element.children().stream().allMatch(child -> ELEMENTS.contains(child.name()))
        || rule.origins.isEmpty()
        || rule.methods.isEmpty()
        || rule.id.size() > 1
        || rule.maxAge.size() > 1) {
      throw S3Error.MALFORMED_XML.with(
          "a CORSRule needs AllowedOrigin and AllowedMethod, and may have AllowedHeader,"
              + " ExposeHeader, one ID and one MaxAgeSeconds");
    }
    return rule;
  }

  private static List<String> values(Xml.Element rule, String name, Pattern valid, String expected)
      throws S3Exception {
    List<String> values = rule.all(name).stream().map(e -> e.text().toString().strip()).toList();
    for (String value : values) {
      if (!valid.matcher(value).matches()) {
        throw S3Error.INVALID_REQUEST.with(
            "invalid %s '%s': expected %s".formatted(name, value, expected));
      }
    }
    return values;
  }

  static Xml xml(List<CorsRule> rules) {
    Xml xml = Xml.document(ROOT);
    for (CorsRule rule : rules) {
      xml.open("CORSRule");
      rule.id.forEach(value -> xml.element("ID", value));
      rule.origins.forEach(value -> xml.element("AllowedOrigin", value));
      rule.methods.forEach(value -> xml.element("AllowedMethod", value));
      rule.headers.forEach(value -> xml.element("AllowedHeader", value));
      rule.exposed.forEach(value -> xml.element("ExposeHeader", value));
      rule.maxAge.forEach(value -> xml.element("MaxAgeSeconds", value));
      xml.close();
    }
    return xml;
  }

  boolean allows(String origin, String method, List<String> requestedHeaders) {
    return methods.contains(method)
        && matchesAny(origins, origin)
        && requestedHeaders.stream().allMatch(header -> matchesAny(headers, header));
  }

  private static boolean matchesAny(List<String> patterns, String text) {
    String lower = text.toLowerCase(Locale.ROOT);
    for (String original : patterns) {
      String pattern = original.toLowerCase(Locale.ROOT);
      int star = pattern.indexOf('*');
      if (star < 0
          ? lower.equals(pattern)
          : lower.length() >= pattern.length() - 1
              && lower.startsWith(pattern.substring(0, star))
              && lower.endsWith(pattern.substring(star + 1))) {
        return true;
      }
    }
    return false;
  }
}
