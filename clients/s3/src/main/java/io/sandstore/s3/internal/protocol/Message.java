package io.sandstore.s3.internal.protocol;

import static java.util.Objects.requireNonNullElse;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.eclipse.jetty.http.HttpField;
import org.eclipse.jetty.server.Request;

/**
 * The request line and headers of a request.
 *
 * @param path as it was sent, percent-encoded
 * @param headers by lower-case name; each character of a value is one byte
 */
public record Message(String method, String path, String query, Map<String, List<String>> headers) {

  /** The prefix of user metadata. */
  public static final String META = "x-amz-meta-";

  private static final Pattern NAME = Pattern.compile("[a-z0-9!#$%&'*+.^_`|~-]+");

  /**
   * Parameters of a version 4 URL that stand for headers, in addition to user metadata. An ACL is
   * not among them: release 0.2.0 accepted any there, and kept the object private.
   */
  private static final Set<String> IN_VERSION_4_QUERY =
      Set.of("x-amz-tagging", "x-amz-website-redirect-location");

  public static Message of(Request request) {
    String path = requireNonNullElse(request.getHttpURI().getPath(), "/");
    String query = requireNonNullElse(request.getHttpURI().getQuery(), "");
    Message message = new Message(request.getMethod(), path, query, HashMap.newHashMap(24));
    for (HttpField field : request.getHeaders()) {
      message.add(field.getLowerCaseName(), requireNonNullElse(field.getValue(), ""));
    }
    return message;
  }

  /** Adds the headers that a presigned URL carries in its query, unless they were also sent. */
  public Message withQuery(List<Uris.Parameter> parameters) throws S3Exception {
    Message merged = new Message(method, path, query, new HashMap<>(headers));
    boolean version4 = Uris.has(parameters, "X-Amz-Algorithm");
    for (Uris.Parameter parameter : parameters) {
      String name = parameter.name().toLowerCase(Locale.ROOT);
      boolean isHeader =
          version4
              ? name.startsWith(META)
                  || IN_VERSION_4_QUERY.contains(name)
                  || UnsupportedFeatures.isRequestedBy(name, parameter.value())
              : name.startsWith("x-amz-")
                  || name.equals("content-type")
                  || name.equals("content-md5");
      if (isHeader && !headers.containsKey(name)) {
        merged.addText(name, parameter.value());
      }
    }
    return merged;
  }

  /**
   * Adds a header that arrived as text in a query or a form.
   *
   * @throws S3Exception InvalidArgument if no HTTP header can have this name or value
   */
  public void addText(String name, String text) throws S3Exception {
    if (!NAME.matcher(name).matches() || text.chars().anyMatch(c -> c < ' ' || c == 0x7f)) {
      throw S3Error.INVALID_ARGUMENT.with(name + " has characters that a header cannot have");
    }
    add(name, Uris.asHeader(text));
  }

  private void add(String name, String value) {
    headers.computeIfAbsent(name, _ -> new ArrayList<>(1)).add(value);
  }

  public List<String> values(String name) {
    return headers.getOrDefault(name.toLowerCase(Locale.ROOT), List.of());
  }

  /** Returns the first value of a header, or an empty string. */
  public String header(String name) {
    List<String> values = values(name);
    return values.isEmpty() ? "" : values.getFirst();
  }

  /** Returns the elements of a comma-separated header, including empty ones. */
  public Stream<String> elements(String name) {
    return values(name).stream()
        .flatMap(value -> Stream.of(value.split(",", -1)))
        .map(String::strip);
  }

  public boolean isRead() {
    return method.equals("GET") || method.equals("HEAD");
  }
}
