package io.sandstore.s3.internal.auth;

import static java.util.stream.Collectors.joining;

import io.sandstore.s3.internal.protocol.Message;
import io.sandstore.s3.internal.protocol.S3Exception;
import io.sandstore.s3.internal.protocol.Uris;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/**
 * The text that a client hashes for Signature Version 4. Clients disagree on its spelling. Every
 * spelling here decodes to the request's own path and parameters, so a signature is never valid for
 * another key.
 *
 * @param signed the names of the signed headers
 */
record CanonicalRequest(
    Message message, List<Uris.Parameter> query, List<String> signed, String bodyHash) {

  private static final String SIGNATURE = "X-Amz-Signature";
  private static final Pattern SPACES = Pattern.compile(" +");
  private static final Pattern BLANKS = Pattern.compile("[ \t]+");
  private static final Comparator<Uris.Parameter> BY_NAME =
      Comparator.comparing(Uris.Parameter::name);
  private static final Comparator<Uris.Parameter> BY_NAME_AND_VALUE =
      BY_NAME.thenComparing(Uris.Parameter::value);

  /** Returns the spelling that AWS specifies. */
  String standard() throws S3Exception {
    return text(pathBySegment(), standardQuery(), headers(SPACES));
  }

  /** Returns all spellings, at most 24. */
  List<String> variants() throws S3Exception {
    String path = message.path();
    Set<String> paths =
        distinct(pathBySegment(), Uris.encode(Uris.decode(path, false), true), path);
    List<String> sent =
        Stream.of(message.query().split("&", -1))
            .filter(part -> !part.isEmpty() && !part.startsWith(SIGNATURE + "="))
            .toList();
    Set<String> queries =
        distinct(
            standardQuery(),
            // Go sorts before it encodes, and keeps the order of a repeated parameter's values.
            join(unsigned().sorted(BY_NAME).map(CanonicalRequest::encode)),
            join(sent.stream().map(CanonicalRequest::split).sorted(BY_NAME_AND_VALUE)),
            String.join("&", sent));
    List<String> variants = new ArrayList<>();
    for (String headers : distinct(headers(SPACES), headers(BLANKS))) {
      paths.forEach(each -> queries.forEach(other -> variants.add(text(each, other, headers))));
    }
    return variants;
  }

  private static Set<String> distinct(String... spellings) {
    return new LinkedHashSet<>(List.of(spellings));
  }

  private String text(String path, String parameters, String headers) {
    return String.join(
        "\n", message.method(), path, parameters, headers, String.join(";", signed), bodyHash);
  }

  /** Normalizes the percent-encoding. An encoded slash stays encoded. */
  private String pathBySegment() throws S3Exception {
    if (Uris.isPlain(message.path(), true)) {
      return message.path();
    }
    List<String> parts = new ArrayList<>();
    for (String part : message.path().split("/", -1)) {
      parts.add(Uris.encode(Uris.decode(part, false), false));
    }
    return String.join("/", parts);
  }

  private String standardQuery() {
    return query.isEmpty()
        ? ""
        : join(unsigned().map(CanonicalRequest::encode).sorted(BY_NAME_AND_VALUE));
  }

  /** Returns the parameters without the signature. */
  private Stream<Uris.Parameter> unsigned() {
    return query.stream().filter(parameter -> !parameter.name().equals(SIGNATURE));
  }

  private static Uris.Parameter encode(Uris.Parameter parameter) {
    return new Uris.Parameter(
        Uris.encode(parameter.name(), false), Uris.encode(parameter.value(), false));
  }

  private static Uris.Parameter split(String part) {
    String[] halves = part.split("=", 2);
    return new Uris.Parameter(halves[0], halves.length == 2 ? halves[1] : "");
  }

  private static String join(Stream<Uris.Parameter> parameters) {
    return parameters.map(each -> each.name() + "=" + each.value()).collect(joining("&"));
  }

  /**
   * @param run the white space that becomes one space
   */
  private String headers(Pattern run) {
    StringBuilder text = new StringBuilder(256);
    for (String name : signed) {
      text.append(name).append(':');
      String separator = "";
      for (String raw : message.values(name)) {
        String value = Uris.text(raw).strip();
        boolean plain = !value.contains("  ") && value.indexOf('\t') < 0;
        text.append(separator).append(plain ? value : run.matcher(value).replaceAll(" "));
        separator = ",";
      }
      text.append('\n');
    }
    return text.toString();
  }
}
