package io.sandstore.cli.internal.file;

import io.sandstore.cli.internal.connection.FileCommand;
import io.sandstore.cli.internal.connection.Quantity;
import io.sandstore.cli.internal.output.Output;
import io.sandstore.cli.internal.output.Table;
import io.sandstore.client.SandDirectory;
import io.sandstore.client.SandstoreClient;
import io.sandstore.client.Schedules;
import io.sandstore.client.Schedules.Schedule;
import io.sandstore.text.Escapes;
import java.io.IOException;
import java.time.Duration;
import java.time.temporal.ChronoUnit;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** The command {@code snapshot schedule}. */
@Command(
    name = "schedule",
    description = {
      "Set, list or remove the schedules by which the cluster takes snapshots.",
      "Without options, lists the schedules that cover DIR, or all of yours.",
      "See docs/guides/undelete.md."
    })
final class ScheduleCommand extends FileCommand {
  @Parameters(arity = "0..1", paramLabel = "DIR", description = "directory in the cluster")
  @Nullable String directory;

  @Option(
      names = "--every",
      paramLabel = "TIME",
      converter = Quantity.Seconds.class,
      description = "interval between snapshots, such as 5m or 1d; at least 10s")
  @Nullable Integer every;

  @Option(
      names = "--keep",
      paramLabel = "TIME",
      converter = Quantity.Seconds.class,
      description = "lifetime of each snapshot, such as 2h or 14d")
  @Nullable Integer keep;

  @Option(
      names = "--remove",
      description = "remove the schedules, or only that of --every; their snapshots expire later")
  boolean remove;

  @Option(names = "--purge", description = "remove all schedules and delete their snapshots now")
  boolean purge;

  @Option(names = "--json", description = "list as JSON")
  boolean json;

  @Override
  protected void run(SandstoreClient client) throws IOException {
    Schedules schedules = new Schedules(client);
    if (purge) {
      require(every == null && keep == null, "--purge cannot be combined with --every or --keep");
      schedules.purge(client.openDirectory(path()));
    } else if (remove) {
      require(keep == null, "--remove cannot be combined with --keep");
      require(every == null || every > 0, "--every must be positive");
      schedules.remove(path(), Duration.ofSeconds(every == null ? 0 : every));
    } else if (every != null && keep != null) {
      schedules.set(path(), Duration.ofSeconds(every), Duration.ofSeconds(keep));
      warnAboutCache(schedules, client.openDirectory(path()));
    } else {
      require(every == null && keep == null, "a schedule needs both --every and --keep");
      print(directory == null ? schedules.list() : schedules.covering(path()));
    }
  }

  private String path() {
    if (directory == null) {
      throw new IllegalArgumentException("DIR is missing");
    }
    return absolute(directory);
  }

  private static void require(boolean condition, String otherwise) {
    if (!condition) {
      throw new IllegalArgumentException(otherwise);
    }
  }

  private void warnAboutCache(Schedules schedules, SandDirectory scheduled) throws IOException {
    if (schedules.covering(path()).stream()
        .anyMatch(each -> each.directory() == scheduled.inode() && each.overCache())) {
      Output.warn(
          Escapes.value(path())
              + " has cache files: while a snapshot holds them, eviction cannot free their space");
    }
  }

  private void print(List<Schedule> all) throws IOException {
    if (json) {
      Output.json(all.stream().map(ScheduleCommand::fields).toList());
      return;
    }
    Table table =
        new Table()
            .right("EVERY", 6)
            .right("KEEP", 6)
            .gap(2)
            .left("LAST RUN", 20)
            .right("CREATOR", 8)
            .gap(2)
            .left("DIRECTORY");
    for (Schedule each : all) {
      table.row(
          text(each.every()),
          text(each.keep()),
          each.lastRun().truncatedTo(ChronoUnit.SECONDS),
          Integer.toUnsignedString(each.creator()),
          Escapes.value(each.path()));
    }
    table.print();
  }

  /** Uses the largest unit that loses nothing. */
  private static String text(Duration duration) {
    long[] millis = {86_400_000, 3_600_000, 60_000, 1000, 1};
    String[] units = {"d", "h", "m", "s", "ms"};
    int unit = 0;
    while (duration.toMillis() % millis[unit] != 0) {
      unit++;
    }
    return duration.toMillis() / millis[unit] + units[unit];
  }

  private static Map<String, Object> fields(Schedule schedule) {
    Map<String, Object> fields = new LinkedHashMap<>();
    fields.put("path", schedule.path());
    fields.put("every_ms", schedule.every().toMillis());
    fields.put("keep_ms", schedule.keep().toMillis());
    fields.put("creator_uid", Integer.toUnsignedLong(schedule.creator()));
    fields.put("last_run_ms", schedule.lastRun().toEpochMilli());
    return fields;
  }
}
