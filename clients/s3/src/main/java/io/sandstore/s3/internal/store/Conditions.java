package io.sandstore.s3.internal.store;

import io.sandstore.s3.internal.protocol.S3Error;
import io.sandstore.s3.internal.protocol.S3Exception;
import java.time.Instant;
import java.time.ZonedDateTime;
import java.time.format.DateTimeFormatter;
import java.time.format.DateTimeParseException;
import java.util.Arrays;
import java.util.Optional;
import java.util.function.UnaryOperator;

/**
 * What must be true of an object for a request to go on. Empty texts ask for nothing.
 *
 * @param match entity tags, of which it must have one; *: it must be there
 * @param noneMatch entity tags, of which it must have none; *: it must not be there
 * @param linked the inode of another file that must still exist when the object is written, or 0
 */
public record Conditions(
    String match, String noneMatch, String modifiedSince, String unmodifiedSince, long linked) {

  public Conditions(String match, String noneMatch, String modifiedSince, String unmodifiedSince) {
    this(match, noneMatch, modifiedSince, unmodifiedSince, 0);
  }

  public Conditions whileLinked(long inode) {
    return new Conditions(match, noneMatch, modifiedSince, unmodifiedSince, inode);
  }

  /**
   * @param header value of a header, or nothing
   * @param prefix before the names: of a copy's source they have one
   */
  public static Conditions of(UnaryOperator<String> header, String prefix) {
    return new Conditions(
        header.apply(prefix + "if-match"),
        header.apply(prefix + "if-none-match"),
        header.apply(prefix + "if-modified-since"),
        header.apply(prefix + "if-unmodified-since"));
  }

  /** Nothing is asked of what is there. */
  public boolean isEmptyForWrites() {
    return match.isEmpty() && noneMatch.isEmpty();
  }

  /**
   * @throws S3Exception NotModified or PreconditionFailed
   */
  public void requireToRead(StoredObject object) throws S3Exception {
    requireUnchanged(object, "");
    Optional<String> header = notModified(object);
    if (header.isPresent()) {
      throw S3Error.NOT_MODIFIED.with(header.get());
    }
  }

  private void requireUnchanged(StoredObject object, String prefix) throws S3Exception {
    if (!match.isEmpty()) {
      if (!lists(match, object.etag())) {
        throw failed(prefix + "If-Match");
      }
    } else if (time(unmodifiedSince).filter(object.modified()::isAfter).isPresent()) {
      throw failed(prefix + "If-Unmodified-Since");
    }
  }

  /** Returns the header by which the client already has this version, if there is one. */
  private Optional<String> notModified(StoredObject object) {
    return noneMatch.isEmpty()
        ? time(modifiedSince)
            .filter(t -> !object.modified().isAfter(t))
            .map(_ -> "If-Modified-Since")
        : Optional.of("If-None-Match").filter(_ -> lists(noneMatch, object.etag()));
  }

  /**
   * @param object that has the name now
   * @throws S3Exception PreconditionFailed, or NoSuchKey where one is to be replaced
   */
  public void requireToWrite(Optional<StoredObject> object) throws S3Exception {
    if (!match.isEmpty()) {
      if (object.isEmpty()) {
        throw S3Error.NO_SUCH_KEY.with("If-Match was given, but the object does not exist");
      }
      requireUnchanged(object.get(), "");
    }
    if (object.isPresent() && !noneMatch.isEmpty() && lists(noneMatch, object.get().etag())) {
      throw failed("If-None-Match");
    }
  }

  /** Returns the 412 for a header. Clients such as s3fs choose their exception by the element. */
  static S3Exception failed(String header) {
    return S3Error.PRECONDITION_FAILED
        .with("the precondition " + header + " does not hold")
        .detail("Condition", header);
  }

  /** Like {@link #requireToRead}, but every failure is a 412 that names a header of the copy. */
  public void requireToCopy(StoredObject source) throws S3Exception {
    requireUnchanged(source, "x-amz-copy-source-");
    Optional<String> header = notModified(source);
    if (header.isPresent()) {
      throw failed("x-amz-copy-source-" + header.get());
    }
  }

  private static boolean lists(String tags, String etag) {
    return Arrays.stream(tags.split(",", -1))
        .map(tag -> tag.strip().replaceFirst("^W/", "").replace("\"", ""))
        .anyMatch(tag -> tag.equals("*") || tag.equals(etag));
  }

  /** Dates that are none ask for nothing, as RFC 9110 has it. */
  private static Optional<Instant> time(String text) {
    if (text.isEmpty()) {
      return Optional.empty();
    }
    try {
      return Optional.of(
          ZonedDateTime.parse(text, DateTimeFormatter.RFC_1123_DATE_TIME).toInstant());
    } catch (DateTimeParseException e) {
      return Optional.empty();
    }
  }
}
