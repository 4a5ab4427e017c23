package io.sandstore.s3.internal.protocol;

import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** Bytes from one to before another. */
public record Range(long start, long end) {

  private static final Pattern RANGE = Pattern.compile("bytes=([0-9]{0,18})-([0-9]{0,18})");

  /** Empty: all, as for a header that says nothing that is understood. */
  public static Optional<Range> of(String header, long size) throws S3Exception {
    Matcher matcher = RANGE.matcher(header.strip());
    if (!matcher.matches() || (matcher.group(1).isEmpty() && matcher.group(2).isEmpty())) {
      return Optional.empty();
    }
    boolean suffix = matcher.group(1).isEmpty();
    long second =
        matcher.group(2).isEmpty() ? Long.MAX_VALUE - 1 : Long.parseLong(matcher.group(2));
    long start = suffix ? Math.max(0, size - second) : Long.parseLong(matcher.group(1));
    if (!suffix && second < start) {
      return Optional.empty();
    }
    if (start >= size || (suffix && second == 0)) {
      // AWS's CRT clients always request a range, and recognize an empty object by this size.
      throw S3Error.INVALID_RANGE
          .with("the range is outside the object, which has %d bytes".formatted(size))
          .detail("RangeRequested", matcher.group())
          .detail("ActualObjectSize", Long.toString(size));
    }
    return Optional.of(new Range(start, suffix ? size : Math.min(size, second + 1)));
  }

  /**
   * Of what is copied: all without a header. Who misspells one does not want something else.
   *
   * @throws S3Exception if it is no range, or one that the source does not have
   */
  public static Range ofCopy(String header, long size) throws S3Exception {
    Matcher matcher = RANGE.matcher(header.strip());
    boolean whole = header.isEmpty();
    if (!whole
        && !(matcher.matches() && !matcher.group(1).isEmpty() && !matcher.group(2).isEmpty())) {
      throw S3Error.INVALID_ARGUMENT.with("x-amz-copy-source-range must be bytes=FIRST-LAST");
    }
    long start = whole ? 0 : Long.parseLong(matcher.group(1));
    long end = whole ? size : Long.parseLong(matcher.group(2)) + 1;
    if (!whole && (start >= end || end > size)) {
      throw S3Error.INVALID_RANGE.with(
          "the range is outside the source object, which has %d bytes".formatted(size));
    }
    return new Range(start, end);
  }
}
