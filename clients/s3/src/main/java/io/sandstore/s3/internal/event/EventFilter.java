package io.sandstore.s3.internal.event;

import io.sandstore.s3.internal.protocol.Exchange;
import io.sandstore.s3.internal.protocol.S3Error;
import io.sandstore.s3.internal.protocol.S3Exception;
import io.sandstore.s3.internal.protocol.Uris;
import java.util.List;

/** The events and keys that a listener has selected. */
public record EventFilter(boolean creations, boolean removals, String prefix, String suffix) {

  private static final String CREATED = "s3:ObjectCreated:";
  private static final String REMOVED = "s3:ObjectRemoved:";

  /**
   * Parses a request. Clients select reads by default, so events that are never sent are accepted
   * in addition to others.
   *
   * @throws S3Exception NotImplemented if the listener would miss creations or receive nothing
   */
  public static EventFilter of(Exchange exchange) throws S3Exception {
    List<String> names =
        Uris.parameters(exchange.message().query()).stream()
            .filter(parameter -> parameter.name().equals("events"))
            .map(Uris.Parameter::value)
            .toList();
    boolean creations = names.contains(CREATED + "*") || names.contains(Event.CREATED);
    boolean removals = names.contains(REMOVED + "*") || names.contains(Event.REMOVED);
    if (!creations && (!removals || names.stream().anyMatch(name -> name.startsWith(CREATED)))) {
      throw S3Error.NOT_IMPLEMENTED.with(
          "cannot listen for %s: the supported events are %s, for every new object, and %s"
              .formatted(names, Event.CREATED, Event.REMOVED));
    }
    return new EventFilter(
        creations, removals, exchange.parameter("prefix"), exchange.parameter("suffix"));
  }

  boolean matches(String key) {
    return key.startsWith(prefix) && key.endsWith(suffix);
  }

  /** Returns true if a key that starts with this text can match. */
  boolean overlaps(String keyStart) {
    return keyStart.startsWith(prefix) || prefix.startsWith(keyStart);
  }
}
