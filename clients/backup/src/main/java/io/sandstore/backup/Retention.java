package io.sandstore.backup;

import java.time.DayOfWeek;
import java.time.Duration;
import java.time.Instant;
import java.time.LocalDate;
import java.time.ZoneOffset;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.function.Function;

/**
 * Selects the backups of one directory to keep. A backup stays if any rule selects it, and zero
 * disables a rule. A calendar rule keeps the latest backup in each of the last so many periods that
 * have one. Periods are in UTC, and weeks start on Monday. Without rules, all backups stay.
 *
 * @param within keeps the backups that are at most this much older than the latest
 */
public record Retention(
    int last, int hourly, int daily, int weekly, int monthly, int yearly, Duration within) {

  /** Has no rules. */
  public static final Retention KEEP_ALL = new Retention(0, 0, 0, 0, 0, 0, Duration.ZERO);

  public Retention {
    if ((last | hourly | daily | weekly | monthly | yearly) < 0 || within.isNegative()) {
      throw new IllegalArgumentException("a --keep option is negative: use 0 or more");
    }
  }

  /**
   * Returns the rules that keep each backup. One from the future stays and counts for no rule, so
   * that a wrong clock cannot displace the others.
   *
   * @param times latest first
   */
  List<List<String>> reasons(List<Instant> times, Instant now) {
    List<Rule> rules =
        List.of(
            new Rule("hourly", hourly, time -> time.truncatedTo(ChronoUnit.HOURS)),
            new Rule("daily", daily, Retention::day),
            new Rule("weekly", weekly, time -> day(time).with(DayOfWeek.MONDAY)),
            new Rule("monthly", monthly, time -> day(time).withDayOfMonth(1)),
            new Rule("yearly", yearly, time -> day(time).getYear()));
    Instant latest = times.stream().filter(time -> !time.isAfter(now)).findFirst().orElse(now);
    List<List<String>> all = new ArrayList<>();
    int counted = 0;
    for (Instant time : times) {
      if (equals(KEEP_ALL) || time.isAfter(now)) {
        all.add(List.of(time.isAfter(now) ? "future" : "no policy"));
        continue;
      }
      List<String> reasons = new ArrayList<>();
      if (counted++ < last) {
        reasons.add("last");
      }
      if (!within.isZero() && Duration.between(time, latest).compareTo(within) <= 0) {
        reasons.add("within");
      }
      for (Rule rule : rules) {
        if (rule.seen.size() < rule.count && rule.seen.add(rule.period.apply(time))) {
          reasons.add(rule.name);
        }
      }
      all.add(List.copyOf(reasons));
    }
    return all;
  }

  private static LocalDate day(Instant time) {
    return LocalDate.ofInstant(time, ZoneOffset.UTC);
  }

  private record Rule(String name, int count, Function<Instant, Object> period, Set<Object> seen) {
    Rule(String name, int count, Function<Instant, Object> period) {
      this(name, count, period, new HashSet<>());
    }
  }
}
