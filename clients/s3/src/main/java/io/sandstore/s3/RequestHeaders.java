package io.sandstore.s3;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_8;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.regex.Pattern;
import org.eclipse.jetty.http.HttpField;
import org.eclipse.jetty.http.HttpFields;

/** The headers of a request by lower-case name. Each character of a value is one byte. */
final class RequestHeaders implements Signatures.Headers {

  private static final Pattern NAME = Pattern.compile("[a-z0-9!#$%&'*+.^_`|~-]+");

  /**
   * Parameters of a version 4 URL that stand for headers, in addition to user metadata. An ACL is
   * not among them: release 0.2.0 accepted any there, and kept the object private.
   */
  private static final Set<String> IN_VERSION_4_QUERY =
      Set.of("x-amz-tagging", "x-amz-website-redirect-location");

  private final Map<String, List<String>> values = HashMap.newHashMap(24);

  static RequestHeaders of(HttpFields fields) {
    RequestHeaders headers = new RequestHeaders();
    for (HttpField field : fields) {
      String value = field.getValue();
      headers.add(field.getLowerCaseName(), value == null ? "" : value);
    }
    return headers;
  }

  /** Adds the headers that a presigned URL carries in its query, unless they were also sent. */
  static Signatures.Message withQuery(Signatures.Message message, List<Uris.Parameter> query)
      throws S3Exception {
    RequestHeaders headers = new RequestHeaders();
    for (String name : message.headers().names()) {
      message.headers().values(name).forEach(value -> headers.add(name, value));
    }
    boolean version4 = Uris.has(query, "X-Amz-Algorithm");
    for (Uris.Parameter parameter : query) {
      String name = parameter.name().toLowerCase(Locale.ROOT);
      boolean isHeader =
          version4
              ? name.startsWith(Attributes.META)
                  || IN_VERSION_4_QUERY.contains(name)
                  || UnsupportedFeatures.isRequestedBy(name, parameter.value())
              : name.startsWith("x-amz-")
                  || name.equals("content-type")
                  || name.equals("content-md5");
      if (isHeader && message.headers().values(name).isEmpty()) {
        headers.addText(name, parameter.value());
      }
    }
    return new Signatures.Message(message.method(), message.path(), message.query(), headers);
  }

  /**
   * Adds a header that arrived as text in a query or a form.
   *
   * @throws S3Exception InvalidArgument if no HTTP header can have this name or value
   */
  void addText(String name, String text) throws S3Exception {
    if (!NAME.matcher(name).matches() || text.chars().anyMatch(c -> c < ' ' || c == 0x7f)) {
      throw S3Error.INVALID_ARGUMENT.with(name + " has characters that a header cannot have");
    }
    add(name, new String(text.getBytes(UTF_8), ISO_8859_1));
  }

  private void add(String name, String value) {
    values.computeIfAbsent(name, _ -> new ArrayList<>(1)).add(value);
  }

  @Override
  public List<String> values(String name) {
    return values.getOrDefault(name.toLowerCase(Locale.ROOT), List.of());
  }

  @Override
  public Set<String> names() {
    return values.keySet();
  }
}
