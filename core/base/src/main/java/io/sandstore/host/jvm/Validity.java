package io.sandstore.host.jvm;

import java.io.IOException;
import java.time.DateTimeException;
import java.time.Duration;
import java.time.Instant;
import java.time.LocalDate;
import java.time.LocalTime;
import java.time.ZoneId;
import java.time.ZonedDateTime;
import java.time.temporal.ChronoUnit;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** The period in which a certificate is valid. */
record Validity(Instant from, Instant until) {

  private static final Pattern OFFSET = Pattern.compile("([+-]\\d{1,9})([ymdHMS])");

  /**
   * Parses the arguments of {@link Authority#issue(io.sandstore.host.Subject.Role, String, String,
   * int)}.
   *
   * @throws IOException if the start is malformed or {@code days} is not positive
   */
  static Validity of(String begin, int days) throws IOException {
    if (days <= 0) {
      throw new IOException(
          "cannot issue a certificate for %d days: the minimum is 1; if the CA expires, replace it (sandstore certs rotate --help)"
              .formatted(days));
    }
    try {
      Instant from = parse(begin, ZonedDateTime.now(ZoneId.systemDefault())).toInstant();
      return new Validity(from, from.plus(Duration.ofDays(days)));
    } catch (DateTimeException e) {
      throw new IOException(
          "invalid start '%s' of a certificate: use offsets such as -1d+2H, or yyyy/mm/dd HH:MM:SS"
              .formatted(begin),
          e);
    }
  }

  static ZonedDateTime parse(String begin, ZonedDateTime now) {
    ZonedDateTime time = now;
    if (!begin.isEmpty() && OFFSET.matcher(begin).replaceAll("").isEmpty()) {
      for (Matcher offset = OFFSET.matcher(begin); offset.find(); ) {
        time = time.plus(Integer.parseInt(offset.group(1)), unit(offset.group(2)));
      }
      return time;
    }
    for (String part : begin.split(" ", 2)) {
      time =
          part.contains("/")
              ? time.with(LocalDate.parse(part.replace('/', '-')))
              : time.with(LocalTime.parse(part));
    }
    return time;
  }

  private static ChronoUnit unit(String letter) {
    return switch (letter) {
      case "y" -> ChronoUnit.YEARS;
      case "m" -> ChronoUnit.MONTHS;
      case "d" -> ChronoUnit.DAYS;
      case "H" -> ChronoUnit.HOURS;
      case "M" -> ChronoUnit.MINUTES;
      default -> ChronoUnit.SECONDS;
    };
  }
}
